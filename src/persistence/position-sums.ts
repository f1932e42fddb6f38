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
import { lastMarker, matchBefore, type ReadableFile } from "./aof-markers.ts";
import { type PositionMarker, positionLine } from "./position-markers.ts";

const sumPattern = /#SUM:(\d{1,15}):([0-9a-f]{8})$/;
export const plainPattern = /#AT:(\d{1,15})\r\n/g;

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

/** Returns the first span that differs from its checksum, among the markers of this form. Reads the whole file. */
export function findChange(file: ReadableFile, pattern: RegExp): ChangedSpan | undefined {
  let failed: StoredSum | undefined;
  let sum = lastSum(file, pattern, 0, file.length);
  while (sum !== undefined) {
    if (!matches(file, sum)) failed = sum;
    sum = lastSum(file, pattern, 0, Math.min(sum.start, sum.lineStart));
  }
  return failed && narrowDown(file, pattern, failed);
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

/** Returns undefined if the last marker has no checksum, as in the files of early releases. */
function lastSum(
  file: ReadableFile,
  pattern: RegExp,
  from: number,
  to: number,
): StoredSum | undefined {
  const found = lastMarker(file, pattern, from, to);
  if (found === undefined) return undefined;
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
