/**
 * Checksums for the position markers of durable mode (`position-markers.ts`), which keep a corrupted copy from
 * replacing the good ones. Each marker's line begins with a CRC that covers the file from `start` up to that line,
 * followed by the marker itself. Each process starts a new checksum range. Markers written by earlier releases have no
 * checksum.
 *
 *   #SUM:<start>:<CRC-32>#HELD:...
 */

import { latin1, latin1Text } from "../base/bytes/bytes.ts";
import { crcDigits } from "../base/hashes/checksums.ts";
import { crc32 } from "../base/hashes/crc32.ts";
import { loadChunkBytes } from "../base/limits.ts";
import { lastMarker, matchBefore, type ReadableFile } from "./aof-markers.ts";
import { type PositionMarker, positionLine, positionPattern } from "./position-markers.ts";

const sumPattern = /#SUM:(\d{1,15}):([0-9a-f]{8})$/;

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

  /** Returns the line with the checksum and the position marker. It must be the next thing appended to the file. */
  line(position: PositionMarker): Uint8Array {
    const head = `#SUM:${this.start}:`;
    const marker = positionLine(position, this.end + head.length + 8);
    const digits = crcDigits(crc32(marker, this.crc));
    return latin1(head + digits + latin1Text(marker));
  }
}

/** Returns true if a part of the file differs from its checksum. Reads the whole file. */
export function hasChangedBytes(file: ReadableFile): boolean {
  for (let end = file.length; ;) {
    const marker = lastMarker(file, positionPattern, 0, end);
    if (marker === undefined) return false;
    const at = Number(marker.at(-1));
    const [head, start, digits = ""] = matchBefore(file, sumPattern, at) ?? [];
    if (head === undefined) return false;
    end = Number(start);
    if (end > at - head.length) return true;
    const crc = crc32(latin1(marker[0]), crcOf(file, end, at - head.length));
    if (crc !== Number.parseInt(digits, 16)) return true;
  }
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
