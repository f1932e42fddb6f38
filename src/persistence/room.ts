/**
 * A rewrite needs room for the new base file beside all old files. A log that has taken this room can never shrink again,
 * so on a small disk the rewrite must come earlier than `auto-aof-rewrite-percentage` says.
 */
import { rewriteGainBytesMin, rewriteSpareBytes } from "../base/limits.ts";

export interface RoomFacts {
  readonly freeBytes: number;
  /** All append-only files together, and the memory of the data. */
  readonly fileBytes: number;
  readonly usedMemory: number;
  /** The base file alone, and the memory of its data. */
  readonly baseBytes: number;
  readonly baseMemory: number;
  /** How many files with all data may have to be written at once. */
  readonly copies?: number;
}

export interface Room {
  /** What the log may still take. Below 0, a rewrite may not fit. */
  readonly headroom: number;
  /** A rewrite should begin now. */
  readonly isDue: boolean;
  /** What the disk lacks for a rewrite now, or for the next one after it. */
  readonly missingBytes: number;
}

export function judgeRoom(facts: RoomFacts): Room {
  const { freeBytes, fileBytes, usedMemory, baseBytes, baseMemory, copies = 1 } = facts;
  // Data seldom takes more room in a file than in memory, unless it did so before.
  const limit = usedMemory * Math.max(1, baseBytes / Math.max(1, baseMemory));
  // A short command can make much data, and a write can replace data by some that compresses less.
  const likely = Math.min(limit, baseBytes + Math.max(0, usedMemory - baseMemory));
  const most = Math.min(limit, Math.max(likely, fileBytes));
  const gain = fileBytes - likely;
  const headroom = freeBytes - most - rewriteSpareBytes;
  // Some headroom is left for the writes during the rewrite. A small gain is not worth the wear.
  const isWorthIt = gain >= Math.max(rewriteGainBytesMin, likely / 16) && freeBytes > likely;
  const lasting = 2 * likely + rewriteSpareBytes - freeBytes - fileBytes;
  return {
    headroom,
    isDue: isWorthIt && headroom < Math.min(gain, Math.max(most / 8, rewriteSpareBytes)),
    missingBytes: Math.ceil(Math.max(0, copies * most - freeBytes, lasting)),
  };
}
