/**
 * In the durable mode, each sync of an append-only file ends with an annotation that says whose stream the data before it
 * has, and how far:
 *
 *   #HELD:<first characters of the node's ID>:<term>:<offset>:<position of this mark in the file> CRLF
 *
 * It reaches the disk with the data, so it never claims more than the file has. Files of another node claim nothing.
 *
 * A copy with a changed byte must not replace the good ones. So the line begins with a checksum, of the file from `start`
 * up to the line and then of the mark. Each process starts its own. Marks of earlier releases have none.
 *
 *   #SUM:<start>:<CRC-32>#HELD:...
 */
import { latin1, latin1Text } from "../base/bytes.ts";
import { loadChunkBytes } from "../base/limits.ts";
import { lastMark } from "./aof-marks.ts";
import type { ReadableFile } from "./aof-tail.ts";

export interface PositionMark {
  readonly owner: string;
  readonly term: number;
  readonly offset: number;
}

const pattern = /#HELD:([0-9a-z]{8}):(\d{1,15}):(\d{1,15}):(\d{1,15})\r\n/g;
const sumPattern = /#SUM:(\d{1,15}):([0-9a-f]{8})$/;
const sumBytesMax = 29;

/** Ends a file that has lost synced bytes. Its earlier marks would claim less than the node has acknowledged. */
export const voidMark: PositionMark = { owner: "00000000", term: 0, offset: 0 };

export function ownerOf(nodeId: string): string {
  return nodeId.slice(0, 8);
}

export function positionLine({ owner, term, offset }: PositionMark, at: number): Uint8Array {
  return latin1(`#HELD:${owner}:${term}:${offset}:${at}\r\n`);
}

/** Looks no further back than `start`. */
export function lastPosition(file: ReadableFile, start = 0): PositionMark | undefined {
  const [, owner, term, offset] = lastMark(file, pattern, start) ?? [];
  return owner === undefined ? undefined : { owner, term: Number(term), offset: Number(offset) };
}

/** The checksum of what a file gets from `start` on. */
export class RunningSum {
  private crc = 0;
  private end: number;

  constructor(private readonly start: number) {
    this.end = start;
  }

  add(bytes: Uint8Array): void {
    this.crc = Bun.hash.crc32(bytes, this.crc);
    this.end += bytes.length;
  }

  /** Returns the line that must follow now. */
  line(position: PositionMark): Uint8Array {
    const head = `#SUM:${this.start}:`;
    const mark = positionLine(position, this.end + head.length + 8);
    const digits = Bun.hash.crc32(mark, this.crc).toString(16).padStart(8, "0");
    return latin1(head + digits + latin1Text(mark));
  }
}

/** Returns true if a part of the file differs from its checksum. Reads the whole file. */
export function hasChangedBytes(file: ReadableFile): boolean {
  for (let end = file.length; ; ) {
    const mark = lastMark(file, pattern, 0, end);
    if (mark === undefined) return false;
    const at = Number(mark.at(-1));
    const from = Math.max(0, at - sumBytesMax);
    const [head, start, digits = ""] =
      sumPattern.exec(latin1Text(file.read(from, at - from))) ?? [];
    if (head === undefined) return false;
    end = Number(start);
    if (end > at - head.length) return true;
    const crc = Bun.hash.crc32(mark[0], crcOf(file, end, at - head.length));
    if (crc !== Number.parseInt(digits, 16)) return true;
  }
}

function crcOf(file: ReadableFile, start: number, end: number): number {
  let crc = 0;
  for (let at = start; at < end; ) {
    const chunk = file.read(at, Math.min(loadChunkBytes, end - at));
    if (chunk.length === 0) break;
    crc = Bun.hash.crc32(chunk, crc);
    at += chunk.length;
  }
  return crc;
}
