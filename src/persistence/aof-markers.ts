/**
 * Writes and finds the markers that record which replication offset an append-only file has reached. They let a primary
 * that has lost the tail of its file tell which replicas have more data. A marker is an annotation line, which Redis
 * skips:
 *
 *   #REPL:<replication ID>:<replication offset>:<position of this line in the file> CRLF
 *
 * After a marker, the file and the replication stream are assumed to grow by the same number of bytes. A new marker is
 * written when they have not. The position field distinguishes a real marker from a stored value that looks like one.
 *
 * An earlier file that is truncated exactly between two commands still looks complete. To detect that, this line
 * precedes each marker for as long as there is an earlier file of commands:
 *
 *   #FRONT:<sequence number of the base file>:<bytes of all earlier files> CRLF
 */

import { latin1, latin1Text } from "../base/bytes/bytes.ts";
import type { StreamPoint } from "../base/redis/lineage.ts";

/**
 * Random read access to a file. The bytes that `read` returns are valid until its next call, and are empty at the end
 * of the file.
 */
export interface ReadableFile {
  readonly length: number;
  read(position: number, max: number): Uint8Array;
}

/**
 * Describes the files that precede an incremental file: the base file's sequence number, and their total size. It no
 * longer applies once a new base file has replaced them.
 */
export interface EarlierFiles {
  readonly baseSequence: number;
  readonly bytes: number;
}

/**
 * The greatest distance between markers, except for single large writes. It keeps the search for the last one short.
 */
export const markerDistanceBytes = 1024 * 1024;
export const markerBytesMax = 80;
export const markerPattern = /#REPL:([0-9a-f]{40}):(\d{1,15}):(\d{1,15})\r\n/g;

const frontPattern = /#FRONT:(\d{1,15}):(\d{1,15})\r\n$/;

/** Decides when an incremental file needs a new `#REPL` marker, and formats that marker. */
export class AofMarkers {
  private replid = "";
  private offset = 0;
  /** The file position just after the last marker. */
  private end = 0;
  private readonly frontLine: string;

  constructor(front?: EarlierFiles) {
    this.frontLine = front === undefined ? "" : `#FRONT:${front.baseSequence}:${front.bytes}\r\n`;
  }

  /**
   * Returns true if the last marker already implies that file position `position` corresponds to this replication ID
   * and offset, so no new marker is needed. Replicas pass false for `isExact` to skip the offset comparison, because
   * their offset advances slightly after they write.
   */
  implies(position: number, replid: string, offset: number, isExact: boolean): boolean {
    const distance = position - this.end;
    const isImplied = replid === this.replid && (!isExact || offset === this.offset + distance);
    return isImplied && distance < markerDistanceBytes;
  }

  /** Returns the marker that must now be appended at `position`. */
  next(position: number, replid: string, offset: number): Uint8Array {
    const { frontLine } = this;
    const marker = latin1(
      `${frontLine}#REPL:${replid}:${offset}:${position + frontLine.length}\r\n`,
    );
    this.replid = replid;
    this.offset = offset;
    this.end = position + marker.length;
    return marker;
  }

  /**
   * Excludes an annotation of this length from the offset calculation. Used for lines such as those of
   * `position-markers.ts`, which state the offset themselves.
   */
  skip(bytes: number): void {
    this.end += bytes;
  }
}

/**
 * Returns the replication ID and offset at the end of a file, and the recorded size of the files before it. Returns
 * undefined if the file has no marker.
 */
export function reachedPoint(
  file: ReadableFile,
): (StreamPoint & { readonly front: EarlierFiles | undefined }) | undefined {
  const last = lastMarker(file, markerPattern);
  if (last === undefined) return undefined;
  const [line, replid = "", offset, position] = last;
  const front = frontBefore(file, Number(position));
  return { replid, offset: Number(offset) + file.length - Number(position) - line.length, front };
}

/**
 * Returns the last genuine marker between `from` and `to`. A match of `pattern` is genuine if its last capture group
 * equals its own position in the file.
 */
export function lastMarker(
  file: ReadableFile,
  pattern: RegExp,
  from = 0,
  to = file.length,
): RegExpExecArray | undefined {
  for (let end = to; end > from; end -= markerDistanceBytes) {
    const start = Math.max(from, end - markerDistanceBytes);
    const text = latin1Text(file.read(start, Math.min(to, end + markerBytesMax) - start));
    const markers = [...text.matchAll(pattern)];
    const last = markers.findLast((marker) => Number(marker.at(-1)) === start + marker.index);
    if (last !== undefined) return last;
  }
  return undefined;
}

/** Matches a pattern that ends with `$` against the text in front of a marker. */
export function matchBefore(
  file: ReadableFile,
  pattern: RegExp,
  position: number,
): RegExpExecArray | null {
  const start = Math.max(0, position - markerBytesMax);
  return pattern.exec(latin1Text(file.read(start, position - start)));
}

function frontBefore(file: ReadableFile, position: number): EarlierFiles | undefined {
  const found = matchBefore(file, frontPattern, position);
  return found === null ? undefined : { baseSequence: Number(found[1]), bytes: Number(found[2]) };
}
