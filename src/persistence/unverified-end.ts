/**
 * The unverified end of the append-only files is the commands after their last checksum. A disk that loses power during a
 * sync may have stored only some of their pages. `StreamIndex` finds where that end begins, and the loader looks for holes in it.
 */
import { crc32 } from "../base/hashes/crc32.ts";
import { lastMark, markPattern, matchBefore, type ReadableFile } from "./aof-marks.ts";
import { AofScanner } from "./aof-scan.ts";
import { isTorn, scanUntil } from "./aof-tail.ts";
import type { Item } from "./check-marks.ts";
import { positionPattern } from "./position-marks.ts";

/** Follows the items of the files in their order. */
export class UnverifiedEnd {
  /** The offset in an `#UNVERIFIED` line that still applies. */
  recordedFrom: number | undefined;
  /** The offset of the first command since the last checksum. */
  private openFrom: number | undefined;
  /** The last commands that follow each other without a mark, with their place in the stream and their CRC-32. */
  lastRun: { readonly offset: number; length: number; crc: number } | undefined;
  private held: string | undefined;

  /** The stream offset at which the end begins; undefined if all commands are verified. */
  get from(): number | undefined {
    return this.recordedFrom ?? this.openFrom;
  }

  /** `offset` is that of the stream before the item; undefined where the files are no record of the stream. */
  add(item: Item, offset: number | undefined): void {
    if (item.kind === "commands") this.addToRun(item.bytes, offset);
    this.openFrom = item.kind === "commands" ? (this.openFrom ?? offset) : undefined;
    if (item.kind === "unverified") this.recordedFrom = item.offset;
    if (item.kind !== "sum") return;
    // An earlier release may have continued the file. A durable copy must never cut off what its position includes.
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
/** The end of a check mark, as it stands before a mark of `aof-marks.ts`. */
const checkEndPattern = /:[0-9a-f]{8}\r\n(?:#FRONT:\d+:\d+\r\n)?$/;

/**
 * Returns the position of the first unverified command or transaction that has a hole inside a value. Any other damage is
 * left to the loader, because it may have destroyed marks.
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
  const mark = lastMark(file, markPattern);
  if (mark === undefined) return undefined;
  const position = Number(mark.at(-1));
  const durableMark = lastMark(file, positionPattern, position);
  if (durableMark !== undefined) return Number(durableMark.at(-1));
  // Without a check mark the file is no record, and its end may have been synced.
  return matchBefore(file, checkEndPattern, position) === null ? undefined : position;
}

/** A hole is a run of zeros that begins and ends at the edges of pages. The zeros of a client's value almost never do. */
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

/** Binary data may have a single zero next to a hole. A value that consists only of zeros is no hole. */
function hasSharpEdges(file: ReadableFile, start: number, end: number): boolean {
  const before = file.read(start - 2, 2).findLast((byte) => byte !== 0);
  const after = file.read(end, 2).find((byte) => byte !== 0);
  if (before === undefined || after === undefined) return false;
  return before !== lineFeed || after !== carriageReturn;
}
