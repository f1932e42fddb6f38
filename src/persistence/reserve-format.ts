/**
 * The format of an incremental file that may be written into reserved space (`aof-preallocate`). `ReservedSpace` writes
 * it, and `log-end.ts` reads it. docs/contributing/recovery.md explains the rules.
 *
 *   #RESERVE:<key> CRLF                the header, which is the first line of the file
 *   #SYNCED:<distance>:<check> CRLF    a sync marker: the file was on disk up to this distance before the marker
 *   #<filler>                          the reserved space, from the end of the log to the end of the file
 *
 * The check and the filler depend on the random key and on their position, so a client's value cannot imitate them.
 */
import { latin1, latin1Text } from "../base/bytes/bytes.ts";
import { crcDigits } from "../base/hashes/checksums.ts";
import { crc32 } from "../base/hashes/crc32.ts";
import { loadChunkBytes } from "../base/limits.ts";
import type { ReadableFile } from "./aof-markers.ts";

export const keyDigits = 8;
const headerBytes = "#RESERVE:\r\n".length + keyDigits;
/** The `#` with which the reserved space begins. Other readers take that space for an unfinished annotation. */
export const reserveSign = 0x23;

const headerPattern = /^#RESERVE:([0-9a-f]{8})\r\n$/;
const syncMarkerPattern = /#SYNCED:(\d{1,15}):([0-9a-f]{8})\r\n/g;
const syncMarkerBytesMax = 40;

export interface SyncMarker {
  readonly position: number;
  /** The length of the file that was on disk when the marker was written. */
  readonly syncedBytes: number;
}

export class ReserveFormat {
  private readonly seed: number;

  constructor(private readonly key: string) {
    this.seed = Number.parseInt(key, 16);
  }

  /** Returns undefined if the file has no header, and so has never had reserved space. */
  static of(file: ReadableFile): ReserveFormat | undefined {
    const key = headerPattern.exec(latin1Text(file.read(0, headerBytes)))?.[1];
    return key === undefined ? undefined : new ReserveFormat(key);
  }

  get header(): Uint8Array {
    return latin1(`#RESERVE:${this.key}\r\n`);
  }

  /** Returns the filler for this range of the file. It begins with `reserveSign` if the log ends at `start`. */
  filler(start: number, end: number, logEnd?: number): Uint8Array {
    const words = new Uint32Array(Math.ceil(end / 4) - Math.floor(start / 4));
    const first = Math.floor(start / 4);
    for (let at = 0; at < words.length; at++) words[at] = this.fillerWord(first + at);
    const bytes = new Uint8Array(words.buffer, start % 4, end - start);
    if (start === logEnd) bytes[0] = reserveSign;
    return bytes;
  }

  /** Returns one byte of filler without allocating memory, so that it can be called for each sector of a large file. */
  fillerAt(position: number): number {
    return (this.fillerWord(Math.floor(position / 4)) >>> (8 * (position % 4))) & 0xff;
  }

  /** Returns four bytes of filler as a little-endian number. */
  private fillerWord(index: number): number {
    const mixed = Math.imul(this.seed + index, 0x9e3779b1);
    // Each byte lies between 0x80 and 0xbf, so it is neither a part of the protocol nor what erased flash holds.
    return (Math.imul(mixed ^ (mixed >>> 15), 0x85ebca6b) & 0x3f3f3f3f) | 0x80808080;
  }

  syncMarker({ position, syncedBytes }: SyncMarker): Uint8Array {
    const distance = position - syncedBytes;
    return latin1(`#SYNCED:${distance}:${this.check(position, distance)}\r\n`);
  }

  /** Returns the last genuine sync marker that lies between `from` and `to`. */
  lastSyncMarker(file: ReadableFile, from = 0, to = file.length): SyncMarker | undefined {
    for (let end = to; end > from; end -= loadChunkBytes) {
      const start = Math.max(from, end - loadChunkBytes);
      const text = latin1Text(file.read(start, Math.min(to, end + syncMarkerBytesMax) - start));
      for (const match of [...text.matchAll(syncMarkerPattern)].reverse()) {
        const position = start + match.index;
        const distance = Number(match[1]);
        if (distance <= position && match[2] === this.check(position, distance))
          return { position, syncedBytes: position - distance };
      }
    }
    return undefined;
  }

  private check(position: number, distance: number): string {
    return crcDigits(crc32(latin1(`${position}:${distance}`), this.seed));
  }
}

/** Returns true if an annotation contains filler. Text in UTF-8 never has four of these bytes in a row. */
export function hasFiller(annotation: string): boolean {
  return /^#[\x80-\xbf]|[\x80-\xbf]{4}/.test(annotation);
}
