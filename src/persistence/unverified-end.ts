/**
 * Handles the "unverified end" of the append-only files: the commands after the last checksum. A disk that loses power
 * during a sync may have stored only some of their pages. `StreamIndex` uses this file to find where the unverified end
 * begins, and the loader uses it to search that part for zeroed pages.
 */
import { crc32 } from "../base/hashes/crc32.ts";
import { lastMarker, markerPattern, matchBefore, type ReadableFile } from "./aof-markers.ts";
import { AofScanner } from "./aof-scan.ts";
import { isTorn, scanUntil } from "./aof-tail.ts";
import type { Item } from "./check-markers.ts";
import { positionPattern } from "./position-markers.ts";

/** Tracks where the commands without a checksum begin, as it is fed the commands and markers of the files in order. */
export class UnverifiedEnd {
  /** The offset in an `#UNVERIFIED` line that still applies. */
  recordedFrom: number | undefined;
  /** The offset of the first command since the last checksum. */
  private openFrom: number | undefined;
  /** The last run of commands that no marker interrupts: its replication offset, length and CRC-32. */
  lastRun: { readonly offset: number; length: number; crc: number } | undefined;
  private held: string | undefined;

  /** The replication offset at which the unverified commands begin, or undefined if all commands are verified. */
  get from(): number | undefined {
    return this.recordedFrom ?? this.openFrom;
  }

  /**
   * Processes the next item. `offset` is the replication offset before it, or undefined where the files do not mirror
   * the stream.
   */
  add(item: Item, offset: number | undefined): void {
    if (item.kind === "commands") this.addToRun(item.bytes, offset);
    this.openFrom = item.kind === "commands" ? (this.openFrom ?? offset) : undefined;
    if (item.kind === "unverified") this.recordedFrom = item.offset;
    if (item.kind !== "sum") return;
    // A changed position marker cancels the `#UNVERIFIED` line, since the file may have been continued by a release
    // that did not know the line. A durable node must never truncate writes that its position covers.
    if (item.held !== (this.held ?? item.held)) this.recordedFrom = undefined;
    this.held = item.held;
  }

  private addToRun(bytes: Uint8Array, offset: number | undefined): void {
    if (this.openFrom === undefined)
      this.lastRun = offset === undefined ? undefined : { offset, length: 0, crc: 0 };
    if (this.lastRun === undefined) return;
    this.lastRun.length += bytes.length;
    this.lastRun.crc = crc32(bytes, this.lastRun.crc);
  }
}

const pageBytes = 4096;
const carriageReturn = 0x0d;
const lineFeed = 0x0a;
/** Matches the end of a check marker that directly precedes a `#REPL` marker (`aof-markers.ts`). */
const checkEndPattern = /:[0-9a-f]{8}\r\n(?:#FRONT:\d+:\d+\r\n)?$/;

/**
 * Returns the file position of the first command or transaction after the last checksum that has zeroed pages (a
 * `hole`) inside a value. Any other damage is left to the loader, because it may have destroyed markers.
 */
export function commandWithHole(file: ReadableFile): number | undefined {
  const start = lastChecksumPosition(file);
  if (start === undefined) return undefined;
  const hole = firstHole(file, start);
  if (hole === undefined) return undefined;
  const scanner = new AofScanner(start);
  scanUntil(file, scanner, { start, end: hole });
  const whole = new AofScanner(start);
  scanUntil(file, whole, { start, end: file.length });
  return hole < whole.validEnd && isTorn(file, whole.validEnd) ? scanner.validEnd : undefined;
}

function lastChecksumPosition(file: ReadableFile): number | undefined {
  const marker = lastMarker(file, markerPattern);
  if (marker === undefined) return undefined;
  const position = Number(marker.at(-1));
  const durableMarker = lastMarker(file, positionPattern, position);
  if (durableMarker !== undefined) return Number(durableMarker.at(-1));
  // Without a check marker, the file was not being checksummed, so the commands after this position may already have
  // been synced.
  return matchBefore(file, checkEndPattern, position) === null ? undefined : position;
}

/**
 * Returns the position of the first `hole`: a run of zeros that begins and ends exactly at page boundaries, as
 * unwritten pages do. Zeros in a client's value are almost never aligned like that.
 */
function firstHole(file: ReadableFile, start: number): number | undefined {
  let runStart: number | undefined;
  for (
    let at = (Math.floor(start / pageBytes) + 1) * pageBytes;
    at < file.length;
    at += pageBytes
  ) {
    if (file.read(at, pageBytes).every((byte) => byte === 0)) {
      runStart ??= at;
      continue;
    }
    if (runStart !== undefined && hasSharpEdges(file, runStart, at)) return runStart;
    runStart = undefined;
  }
  return undefined;
}

/**
 * Returns true if the run of zeros stops at both page boundaries. One extra zero on each side is tolerated, since
 * binary data may have one there. A value that consists entirely of zeros does not count as damage.
 */
function hasSharpEdges(file: ReadableFile, start: number, end: number): boolean {
  const before = file.read(start - 2, 2).findLast((byte) => byte !== 0);
  const after = file.read(end, 2).find((byte) => byte !== 0);
  if (before === undefined || after === undefined) return false;
  return before !== lineFeed || after !== carriageReturn;
}
