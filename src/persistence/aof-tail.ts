/**
 * Decides for the loader whether the incomplete tail of an append-only file is a write torn by a crash, or the result
 * of corruption. Only a torn write may be truncated automatically, because corruption can be followed by complete
 * commands.
 */

import type { ReadableFile } from "./aof-markers.ts";
import { AofScanner } from "./aof-scan.ts";
import { lastPosition } from "./position-markers.ts";

const chunkBytes = 1024 * 1024;
const star = 0x2a;
const carriageReturn = 0x0d;
const lineFeed = 0x0a;

/**
 * Returns true if the bytes after `start`, where the last complete command or transaction ends, are just the beginning
 * of one more. Trailing blank bytes are allowed: they appear when the file system extended the file but did not write
 * the data.
 *
 * A corrupt length field looks similar, because its argument seems to swallow all later commands. The tail therefore
 * does not count as torn if any of its lines starts a valid sequence of commands that runs to the end of the file.
 */
export function isTorn(file: ReadableFile, start: number): boolean {
  const end = endWithoutBlanks(file, start);
  const scanner = new AofScanner(start);
  if (scanUntil(file, scanner, { start, end }) !== undefined) return false;
  // Complete commands follow `start`, so the load stopped for another reason, such as a lack of memory.
  if ((scanner.multiStart ?? scanner.wholeEnd) > start) return false;
  // Position markers are written only after complete commands, so a marker in the tail indicates corruption.
  if (lastPosition(file, scanner.wholeEnd) !== undefined) return false;
  const isInTransaction = scanner.multiStart !== undefined;
  for (let at = findCommand(file, scanner.wholeEnd + 1, end); at < end;) {
    const rest = new AofScanner(at);
    if (isInTransaction) rest.multiStart = at;
    const faultOffset = scanUntil(file, rest, { start: at, end });
    if (faultOffset === undefined && rest.wholeEnd > at) return false;
    // Skip ahead to the fault, because a scan from any command before it would hit the same fault.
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
  for (let at = start; at < end && scanner.payloadBytesLeft < end - at;) {
    const chunk = file.read(at, Math.min(chunkBytes, end - at));
    if (chunk.length === 0 || !scanner.push(chunk)) break;
    at += chunk.length;
  }
  return scanner.fault?.offset;
}

/** Returns the offset of the first line from `start` on that begins like a command; `end` if there is none. */
function findCommand(file: ReadableFile, start: number, end: number): number {
  for (let from = start - 2; from + 2 < end;) {
    const chunk = file.read(from, Math.min(chunkBytes, end - from));
    for (let at = chunk.indexOf(star, 2); at >= 0; at = chunk.indexOf(star, at + 1)) {
      if (chunk[at - 2] === carriageReturn && chunk[at - 1] === lineFeed) return from + at;
    }
    if (chunk.length <= 2) break;
    // Overlap the chunks by two bytes, so that a CRLF at the boundary is not missed.
    from += chunk.length - 2;
  }
  return end;
}

/** Space that was never written reads as zeros, or as 0xFF on erased flash memory. */
export function isBlank(byte: number): boolean {
  return byte === 0 || byte === 0xff;
}

function endWithoutBlanks(file: ReadableFile, start: number): number {
  for (let end = file.length; end > start;) {
    const from = Math.max(start, end - chunkBytes);
    const last = file.read(from, end - from).findLastIndex((byte) => !isBlank(byte));
    if (last >= 0) return from + last + 1;
    end = from;
  }
  return start;
}
