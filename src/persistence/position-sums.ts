/**
 * The running checksums of an append-only file, which keep a node from serving data that its disk has changed. Each
 * line begins with a CRC that covers the file from `start` up to that line, and the marker that follows it. Each
 * process starts a new checksum range. In durable mode, the marker is a position (`position-markers.ts`). Servers whose
 * files have no check markers write only the marker's own place in the file.
 *
 *   #SUM:<start>:<CRC-32>#HELD:...
 *   #SUM:<start>:<CRC-32>#AT:<position of this marker in the file> CRLF
 *
 * A marker counts only at the place that it names, so no value can imitate one. An operator who removes a command with
 * an editor moves the later markers, and so turns them off. A disk never does that.
 */

import { latin1, latin1Text } from "../base/bytes/bytes.ts";
import { crcDigits } from "../base/hashes/checksums.ts";
import { crc32 } from "../base/hashes/crc32.ts";
import { loadChunkBytes } from "../base/limits.ts";
import { lastMarker, markerBytesMax, matchBefore, type ReadableFile } from "./aof-markers.ts";
import { type PositionMarker, positionLine } from "./position-markers.ts";

const sumPattern = /#SUM:(\d{1,15}):([0-9a-f]{8})$/;
export const plainPattern = /#AT:(\d{1,15})\r\n/g;
const firstSearchBytes = 1024;

/** The part of a file between its last checksum that matches and the first one that does not. */
export interface ChangedSpan {
  readonly start: number;
  readonly end: number;
}

interface StoredSum {
  /** The first byte that the checksum covers. */
  readonly start: number;
  readonly lineStart: number;
  readonly lineEnd: number;
  readonly marker: string;
  readonly crc: number;
}

/** A running checksum of the bytes appended to a file from position `start` onward. */
export class RunningSum {
  private crc = 0;
  private end: number;

  constructor(private readonly start: number) {
    this.end = start;
  }

  add(bytes: Uint8Array): void {
    this.crc = crc32(bytes, this.crc);
    this.end += bytes.length;
  }

  /** Returns the line with the checksum, and with the position if there is one. It must be appended next. */
  line(position?: PositionMarker): Uint8Array {
    const head = `#SUM:${this.start}:`;
    const at = this.end + head.length + 8;
    const marker = position ? positionLine(position, at) : latin1(`#AT:${at}\r\n`);
    const digits = crcDigits(crc32(marker, this.crc));
    return latin1(head + digits + latin1Text(marker));
  }
}

/**
 * Verifies a file's checksums with the bytes that its loader reads anyway. It only confirms an intact file. For any
 * other, `findChange` tells whether and where the file differs.
 */
export class PassingCheck {
  /** The checksum of the bytes from the start of the next range up to `end`. */
  private crc = 0;
  private end = 0;

  /** The first range comes last in `ranges`. */
  private constructor(private readonly ranges: StoredSum[]) {}

  /** Finds the ranges of the file, and yields between its reads. */
  static *of(file: ReadableFile): Generator<void, PassingCheck> {
    return new PassingCheck(yield* lastSums(file, plainPattern));
  }

  get isConfirmed(): boolean {
    return this.ranges.length === 0;
  }

  /** Takes the bytes at this position of the file. They must come in order. */
  add(bytes: Uint8Array, position: number): void {
    for (let range = this.ranges.at(-1); range !== undefined; range = this.ranges.at(-1)) {
      const from = Math.max(this.end, range.start);
      const to = Math.min(position + bytes.length, range.lineStart);
      if (from < position || from > to) return;
      this.crc = crc32(bytes.subarray(from - position, to - position), this.crc);
      this.end = to;
      if (to < range.lineStart || crc32(latin1(range.marker), this.crc) !== range.crc) return;
      this.ranges.pop();
      this.crc = 0;
    }
  }
}

/** Returns the first span that differs from its checksum, among the markers of this form. Reads the whole file. */
export function findChange(file: ReadableFile, pattern: RegExp): ChangedSpan | undefined {
  const search = lastSums(file, pattern);
  let step = search.next();
  while (!step.done) step = search.next();
  const failed = step.value.findLast((sum) => !matches(file, sum));
  return failed && narrowDown(file, pattern, failed);
}

/**
 * Returns the last checksum of each range, from the end of the file to its start. Each is usually just in front of the
 * next range, so the search begins with a short read.
 */
function* lastSums(file: ReadableFile, pattern: RegExp): Generator<void, StoredSum[]> {
  const sums: StoredSum[] = [];
  let searchBytes = firstSearchBytes;
  for (let to = file.length; to > 0;) {
    const from = Math.max(0, to - searchBytes);
    const found = lastMarker(file, pattern, from, to);
    if (found === undefined) {
      // A marker may lie across the start of what was searched.
      to = from === 0 ? 0 : from + markerBytesMax;
      searchBytes = Math.min(2 * searchBytes, loadChunkBytes);
    } else {
      const sum = sumOfMarker(file, found);
      if (sum === undefined) break;
      sums.push(sum);
      to = Math.min(sum.start, sum.lineStart);
      searchBytes = firstSearchBytes;
    }
    yield;
  }
  return sums;
}

export function changeText(name: string, { start, end }: ChangedSpan): string {
  return `The append only file ${name} does not match its checksum between the offsets ${start} and ${end}`;
}

/** Bisects a range. Once one of its checksums fails, all later ones do. */
function narrowDown(file: ReadableFile, pattern: RegExp, failed: StoredSum): ChangedSpan {
  let start = Math.min(failed.start, failed.lineStart);
  let end = failed.lineStart;
  for (let searched = start; searched < end;) {
    const middle = Math.ceil((searched + end) / 2);
    const sum = lastSum(file, pattern, start, middle);
    if (sum !== undefined && !matches(file, sum)) end = sum.lineStart;
    else {
      start = sum?.lineEnd ?? start;
      searched = middle;
    }
  }
  return { start, end };
}

function lastSum(
  file: ReadableFile,
  pattern: RegExp,
  from: number,
  to: number,
): StoredSum | undefined {
  const found = lastMarker(file, pattern, from, to);
  return found && sumOfMarker(file, found);
}

/** Returns undefined if the marker has no checksum, as in the files of early releases. */
function sumOfMarker(file: ReadableFile, found: RegExpExecArray): StoredSum | undefined {
  const at = Number(found.at(-1));
  const [head, start, digits = ""] = matchBefore(file, sumPattern, at) ?? [];
  if (head === undefined) return undefined;
  const [marker] = found;
  return {
    start: Number(start),
    lineStart: at - head.length,
    lineEnd: at + marker.length,
    marker,
    crc: Number.parseInt(digits, 16),
  };
}

function matches(file: ReadableFile, { start, lineStart, marker, crc }: StoredSum): boolean {
  return start <= lineStart && crc32(latin1(marker), crcOf(file, start, lineStart)) === crc;
}

function crcOf(file: ReadableFile, start: number, end: number): number {
  let crc = 0;
  for (let at = start; at < end;) {
    const chunk = file.read(at, Math.min(loadChunkBytes, end - at));
    if (chunk.length === 0) break;
    crc = crc32(chunk, crc);
    at += chunk.length;
  }
  return crc;
}
