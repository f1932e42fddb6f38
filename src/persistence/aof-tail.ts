/**
 * Decides whether the incomplete end of an append-only file was torn off by a crash, or hides damage. Only a torn end may
 * be cut without asking: what follows damage are commands that were complete.
 */

import type { ReadableFile } from "./aof-marks.ts";
import { AofScanner } from "./aof-scan.ts";
import { lastPosition } from "./position-marks.ts";

const chunkBytes = 1024 * 1024;
const star = 0x2a;
const carriageReturn = 0x0d;
const lineFeed = 0x0a;

/**
 * Returns true if what follows `start`, the end of the last whole command or transaction, is the beginning of one more.
 * Zeros may follow it: the file system had made the file longer, but had not written the data.
 *
 * With a wrong length, an argument seems to contain all commands after it. So none of its lines may be the beginning of
 * commands that continue until the end of the file.
 */
export function isTorn(file: ReadableFile, start: number): boolean {
  const end = endWithoutZeros(file, start);
  const scanner = new AofScanner(start);
  if (scanUntil(file, scanner, { start, end }) !== undefined) return false;
  // The load has stopped before whole commands, for example because it had no memory for one.
  if ((scanner.multiStart ?? scanner.wholeEnd) > start) return false;
  // A mark is written after whole commands.
  if (lastPosition(file, scanner.wholeEnd) !== undefined) return false;
  const isInTransaction = scanner.multiStart !== undefined;
  for (let at = findCommand(file, scanner.wholeEnd + 1, end); at < end; ) {
    const rest = new AofScanner(at);
    if (isInTransaction) rest.multiStart = at;
    const faultOffset = scanUntil(file, rest, { start: at, end });
    if (faultOffset === undefined && rest.wholeEnd > at) return false;
    // The commands before the fault would all lead to it.
    at = findCommand(file, Math.max(at + 1, faultOffset ?? 0), end);
  }
  return true;
}

/** Returns the offset at which the scanner finds a fault; undefined if there is none before `end`. */
export function scanUntil(
  file: ReadableFile,
  scanner: AofScanner,
  { start, end }: { readonly start: number; readonly end: number },
): number | undefined {
  for (let at = start; at < end && scanner.payloadBytesLeft < end - at; ) {
    const chunk = file.read(at, Math.min(chunkBytes, end - at));
    if (chunk.length === 0 || !scanner.push(chunk)) break;
    at += chunk.length;
  }
  return scanner.fault?.offset;
}

/** Returns the offset of the first line from `start` on that begins like a command; `end` if there is none. */
function findCommand(file: ReadableFile, start: number, end: number): number {
  for (let from = start - 2; from + 2 < end; ) {
    const chunk = file.read(from, Math.min(chunkBytes, end - from));
    for (let at = chunk.indexOf(star, 2); at >= 0; at = chunk.indexOf(star, at + 1)) {
      if (chunk[at - 2] === carriageReturn && chunk[at - 1] === lineFeed) return from + at;
    }
    if (chunk.length <= 2) break;
    // The next chunk begins with the last bytes of this one.
    from += chunk.length - 2;
  }
  return end;
}

function endWithoutZeros(file: ReadableFile, start: number): number {
  for (let end = file.length; end > start; ) {
    const from = Math.max(start, end - chunkBytes);
    const last = file.read(from, end - from).findLastIndex((byte) => byte !== 0);
    if (last >= 0) return from + last + 1;
    end = from;
  }
  return start;
}
