/**
 * Marks tell to which point of the replication stream an append-only file reaches. So a primary that has lost the end of
 * its file knows which replicas have more. A mark is an annotation, which Redis skips:
 *
 *   #REPL:<replication ID>:<replication offset>:<position of this line in the file> CRLF
 *
 * After a mark, file and stream grow by the same bytes; the next one is written when they have not. The position tells a
 * mark from a value that looks like one.
 *
 * An earlier file of commands that is cut between two of them looks whole. While there is such a file, this line stands
 * before each mark:
 *
 *   #FRONT:<sequence number of the base file>:<bytes of all earlier files> CRLF
 */

import { latin1, latin1Text } from "../base/bytes/bytes.ts";
import type { StreamPoint } from "../base/redis/lineage.ts";

/** The bytes of a file. A view is valid until the next call; it is empty at the end. */
export interface ReadableFile {
  readonly length: number;
  read(position: number, max: number): Uint8Array;
}

/** The files before one incremental file. A new base replaces them all. */
export interface EarlierFiles {
  readonly baseSequence: number;
  readonly bytes: number;
}

/** The greatest distance between marks, except for single large writes. It keeps the search for the last one short. */
export const markDistanceBytes = 1024 * 1024;
const markBytesMax = 80;
export const markPattern = /#REPL:([0-9a-f]{40}):(\d{1,15}):(\d{1,15})\r\n/g;

const frontPattern = /#FRONT:(\d{1,15}):(\d{1,15})\r\n$/;

/** Decides when one file gets a mark. */
export class AofMarks {
  private replid = "";
  private offset = 0;
  /** The position after the last mark. */
  private end = 0;
  private readonly frontLine: string;

  constructor(front?: EarlierFiles) {
    this.frontLine = front === undefined ? "" : `#FRONT:${front.baseSequence}:${front.bytes}\r\n`;
  }

  /**
   * Returns true if no mark is needed at `position`, where the stream is at `offset`. A replica counts its offset a little
   * after it writes, so there the offset is not compared (`isExact`).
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

  /** The file has got a line of `position-marks.ts`, which tells the offset itself. */
  skip(bytes: number): void {
    this.end += bytes;
  }
}

/** Returns the point that the end of a file has reached, and what was before the file; undefined if it has no mark. */
export function reachedPoint(
  file: ReadableFile,
): (StreamPoint & { readonly front: EarlierFiles | undefined }) | undefined {
  const last = lastMark(file, markPattern);
  if (last === undefined) return undefined;
  const [line, replid = "", offset, position] = last;
  const front = frontBefore(file, Number(position));
  return { replid, offset: Number(offset) + file.length - Number(position) - line.length, front };
}

/** Returns the last match within a range whose last group is its own position in the file. */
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
