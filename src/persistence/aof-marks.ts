/**
 * Writes and finds the marks that record which replication offset an append-only file has reached. They let a primary
 * that has lost the tail of its file tell which replicas have more data. A mark is an annotation line, which Redis
 * skips:
 *
 *   #REPL:<replication ID>:<replication offset>:<position of this line in the file> CRLF
 *
 * After a mark, the file and the replication stream are assumed to grow by the same number of bytes. A new mark is
 * written when they have not. The position field distinguishes a real mark from a stored value that looks like one.
 *
 * An earlier file that is truncated exactly between two commands still looks complete. To detect that, this line
 * precedes each mark for as long as there is an earlier file of commands:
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

/** The greatest distance between marks, except for single large writes. It keeps the search for the last one short. */
export const markDistanceBytes = 1024 * 1024;
const markBytesMax = 80;
export const markPattern = /#REPL:([0-9a-f]{40}):(\d{1,15}):(\d{1,15})\r\n/g;

const frontPattern = /#FRONT:(\d{1,15}):(\d{1,15})\r\n$/;

/** Decides when an incremental file needs a new `#REPL` mark, and formats that mark. */
export class AofMarks {
  private replid = "";
  private offset = 0;
  /** The file position just after the last mark. */
  private end = 0;
  private readonly frontLine: string;

  constructor(front?: EarlierFiles) {
    this.frontLine = front === undefined ? "" : `#FRONT:${front.baseSequence}:${front.bytes}\r\n`;
  }

  /**
   * Returns true if the last mark already implies that file position `position` corresponds to this replication ID and
   * offset, so no new mark is needed. Replicas pass false for `isExact` to skip the offset comparison, because their
   * offset advances slightly after they write.
   */
  implies(position: number, replid: string, offset: number, isExact: boolean): boolean {
    const distance = position - this.end;
    const isImplied = replid === this.replid && (!isExact || offset === this.offset + distance);
    return isImplied && distance < markDistanceBytes;
  }

  /** Returns the mark that must now be appended at `position`. */
  next(position: number, replid: string, offset: number): Uint8Array {
    const { frontLine } = this;
    const mark = latin1(`${frontLine}#REPL:${replid}:${offset}:${position + frontLine.length}\r\n`);
    this.replid = replid;
    this.offset = offset;
    this.end = position + mark.length;
    return mark;
  }

  /**
   * Excludes an annotation of this length from the offset calculation. Used for lines such as those of
   * `position-marks.ts`, which state the offset themselves.
   */
  skip(bytes: number): void {
    this.end += bytes;
  }
}

/**
 * Returns the replication ID and offset at the end of a file, and the recorded size of the files before it. Returns
 * undefined if the file has no mark.
 */
export function reachedPoint(
  file: ReadableFile,
): (StreamPoint & { readonly front: EarlierFiles | undefined }) | undefined {
  const last = lastMark(file, markPattern);
  if (last === undefined) return undefined;
  const [line, replid = "", offset, position] = last;
  const front = frontBefore(file, Number(position));
  return { replid, offset: Number(offset) + file.length - Number(position) - line.length, front };
}

/**
 * Returns the last genuine mark between `from` and `to`. A match of `pattern` is genuine if its last capture group
 * equals its own position in the file.
 */
export function lastMark(
  file: ReadableFile,
  pattern: RegExp,
  from = 0,
  to = file.length,
): RegExpExecArray | undefined {
  for (let end = to; end > from; end -= markDistanceBytes) {
    const start = Math.max(from, end - markDistanceBytes);
    const text = latin1Text(file.read(start, Math.min(to, end + markBytesMax) - start));
    const marks = [...text.matchAll(pattern)];
    const last = marks.findLast((mark) => Number(mark.at(-1)) === start + mark.index);
    if (last !== undefined) return last;
  }
  return undefined;
}

/** Matches a pattern that ends with `$` against the text in front of a mark. */
export function matchBefore(
  file: ReadableFile,
  pattern: RegExp,
  position: number,
): RegExpExecArray | null {
  const start = Math.max(0, position - markBytesMax);
  return pattern.exec(latin1Text(file.read(start, position - start)));
}

function frontBefore(file: ReadableFile, position: number): EarlierFiles | undefined {
  const found = matchBefore(file, frontPattern, position);
  return found === null ? undefined : { baseSequence: Number(found[1]), bytes: Number(found[2]) };
}
