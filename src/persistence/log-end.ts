/**
 * Finds where the log ends in a file with reserved space (`reserve-format.ts`), for the loader and `atoll check-aof`.
 *
 * A sector that a power cut has kept from the disk still ends in filler. The log ends at the first such sector that no
 * sync marker covers. Zeros and changed bytes are not filler, so damage stays in the log, where the usual checks find
 * it.
 */
import { latin1Text } from "../base/bytes/bytes.ts";
import { loadChunkBytes } from "../base/limits.ts";
import type { ReadableFile } from "./aof-markers.ts";
import { type Annotation, AofScanner } from "./aof-scan.ts";
import { isBlank, scanUntil } from "./aof-tail.ts";
import { ReserveFormat, reserveSign } from "./reserve-format.ts";

/** The smallest unit that a disk writes atomically. */
const sectorBytes = 512;
/** A value does not match this many bytes of filler by chance. */
const proofBytes = 8;

export interface LogEnd {
  readonly length: number;
  /** True if parts of unsynced writes follow the log. Otherwise only unused space follows it. */
  readonly isTorn: boolean;
}

/** Returns undefined if the whole file counts as the log. */
export function findLogEnd(file: ReadableFile): LogEnd | undefined {
  const format = ReserveFormat.of(file);
  if (format === undefined) return undefined;
  const synced = format.lastSyncMarker(file)?.syncedBytes ?? 0;
  // A cut may remove the last marker, so the part that only this marker covers is examined now, too.
  const start = format.lastSyncMarker(file, 0, synced)?.syncedBytes ?? 0;
  const gap = firstGap(file, format, start, file.length);
  if (gap < synced || isContinuedByRedis(file, format, gap)) return undefined;
  // A sync can end inside a transaction, and a scan from there fails at the EXEC.
  const length =
    wholeLength(file, format, { start, synced, gap }) ??
    wholeLength(file, format, { start: 0, synced, gap });
  if (length === file.length) return undefined;
  if (length !== undefined)
    return { length, isTorn: gap - length > proofBytes || !isUnused(file, format, length) };
  const isSpace = gap < file.length && isUnused(file, format, gap);
  return isSpace ? { length: gap, isTorn: false } : undefined;
}

/** Filler in the middle of a log. A replay could skip it as an annotation, together with the writes that it hides. */
export interface StrayFiller {
  readonly offset: number;
  /** Completes a sentence that begins with the file's name. */
  readonly text: string;
  /** True if the writes after the filler are intact, so that cutting them off must not be advised. */
  readonly isContinued: boolean;
}

/** Reads the whole file if it has a header. It yields after each chunk, so that a server can answer meanwhile. */
export function* findStrayFiller(file: ReadableFile): Generator<void, StrayFiller | undefined> {
  const format = ReserveFormat.of(file);
  if (format === undefined) return undefined;
  let offset = file.length;
  for (let start = 0; start < offset; start += loadChunkBytes) {
    if (start > 0) yield;
    offset = firstGap(file, format, start, Math.min(start + loadChunkBytes, file.length));
  }
  if (offset === file.length) return undefined;
  if (offset < (format.lastSyncMarker(file)?.syncedBytes ?? 0)) {
    const text =
      `has a gap at offset ${offset}. It was copied while the server was writing, or the disk has lost a write. ` +
      "Use another copy, or give up all later writes with atoll check-aof --fix";
    return { offset, text, isContinued: false };
  }
  if (!isContinuedByRedis(file, format, offset)) return undefined;
  const text =
    `was continued by another server after reserved space at offset ${offset}. ` +
    "To keep those writes, start that server again and run BGREWRITEAOF";
  return { offset, text, isContinued: true };
}

/**
 * `redis-check-aof --fix` leaves a kilobyte of filler, after which Redis appends its own writes. Unlike the data after
 * an unwritten sector, these begin in the middle of a sector.
 */
function isContinuedByRedis(file: ReadableFile, format: ReserveFormat, gap: number): boolean {
  const bytes = file.read(gap, 4 * sectorBytes);
  const filler = format.filler(gap, gap + bytes.length);
  const end = bytes.findIndex((byte, at) => at > 0 && byte !== filler[at]);
  if (end < proofBytes || (gap + end) % sectorBytes === 0) return false;
  return /^(?:\*2\r\n\$6\r\nSELECT|#TS:)/.test(latin1Text(bytes.subarray(end)));
}

/**
 * Yields the chunks that turn everything from `length` on into reserved space again, or nothing for a file without a
 * header. They must be on disk before a torn end is cut off: truncation zeroes the rest of a block, so a power cut in
 * the middle of it could leave zeros followed by stale sectors, which looks like damage.
 */
export function* refill(file: ReadableFile, length: number): Generator<Uint8Array, void> {
  const format = ReserveFormat.of(file);
  if (format === undefined) return;
  for (let at = length; at < file.length; at += loadChunkBytes)
    yield format.filler(at, Math.min(at + loadChunkBytes, file.length), length);
}

/** Returns where the filler begins in the first sector of the range that ends in filler, or the file's length. */
function firstGap(file: ReadableFile, format: ReserveFormat, from: number, to: number): number {
  let chunk: Uint8Array = new Uint8Array();
  let chunkStart = 0;
  for (let start = from - (from % sectorBytes); start < to; start += sectorBytes) {
    if (start + sectorBytes > chunkStart + chunk.length) {
      chunk = file.read(start, loadChunkBytes);
      chunkStart = start;
    }
    const end = Math.min(start + sectorBytes, chunkStart + chunk.length);
    // An ordinary sector must leave no garbage. On a full node, the runtime would collect it too late.
    if (chunk[end - 1 - chunkStart] !== format.fillerAt(end - 1)) continue;
    const sector = chunk.subarray(start - chunkStart, end - chunkStart);
    const filler = format.filler(start, end);
    const written = sector.findLastIndex((byte, at) => byte !== filler[at]) + 1;
    if (sector.length - written < proofBytes) continue;
    return start + written - (sector[written - 1] === reserveSign ? 1 : 0);
  }
  return file.length;
}

/**
 * Returns the end of the last whole command or transaction before the first unwritten sector, or the file's length if
 * there is no such sector. Returns undefined if the log is damaged before that place.
 */
function wholeLength(
  file: ReadableFile,
  format: ReserveFormat,
  { start, synced, gap }: { readonly start: number; readonly synced: number; readonly gap: number },
): number | undefined {
  const scanner = new AofScanner(start);
  let shortGap: { readonly start: number; readonly validEnd: number } | undefined;
  scanner.onAnnotation = (annotation) => {
    if (isShortGap(format, annotation))
      shortGap ??= { start: annotation.start, validEnd: scanner.validEnd };
  };
  const fault = scanUntil(file, scanner, { start, end: gap });
  if (shortGap !== undefined) return shortGap.start < synced ? undefined : shortGap.validEnd;
  if (fault !== undefined) return undefined;
  if (gap === file.length) return gap;
  // A changed length field makes an argument swallow what follows. A command that is only torn contains no sync marker.
  const hasSwallowed =
    scanner.wholeEnd < synced || format.lastSyncMarker(file, scanner.wholeEnd, gap) !== undefined;
  return hasSwallowed ? undefined : scanner.validEnd;
}

/**
 * Recognizes reserved space that begins too close to the end of a sector for `firstGap`. Together with the newer data
 * of the next sector, it reads as an annotation.
 */
function isShortGap(format: ReserveFormat, { text, start }: Annotation): boolean {
  const count = sectorBytes - (start % sectorBytes);
  if (count > proofBytes) return false;
  // Only the sign is left, in place of the `*` of a command.
  if (count === 1) return /^#\d+\r\n$/.test(text);
  return text.startsWith(latin1Text(format.filler(start, start + count, start)));
}

/**
 * Returns true if no data follows `length`. Filler that was being added or removed at a power cut can read as blank.
 */
function isUnused(file: ReadableFile, format: ReserveFormat, length: number): boolean {
  for (let start = length; start < file.length; start += loadChunkBytes) {
    const chunk = file.read(start, loadChunkBytes);
    const filler = format.filler(start, start + chunk.length);
    if (start === length && chunk[0] === reserveSign) filler[0] = reserveSign;
    if (chunk.some((byte, at) => !isBlank(byte) && byte !== filler[at])) return false;
  }
  return true;
}
