/**
 * Estimates for `RoomGuard` whether the disk has enough space for a rewrite, which must store the new base file
 * alongside all old files. Once the log has used up that space, it can never be compacted again. On a small disk, the
 * rewrite must therefore start earlier than `auto-aof-rewrite-percentage` prescribes.
 */
import { rewriteGainBytesMin, rewriteSpareBytes } from "../base/limits.ts";

export interface RoomFacts {
  readonly freeBytes: number;
  /**
   * The bytes of the log that wait in memory because the disk has refused them. The other figures count them as
   * written, but a rewrite makes them unnecessary. The default is 0.
   */
  readonly refusedBytes?: number;
  /** The total size of all append-only files, and the memory that the data uses now. */
  readonly fileBytes: number;
  readonly usedMemory: number;
  /** The size of the base file, and the memory that its data occupied. */
  readonly baseBytes: number;
  readonly baseMemory: number;
  /** How many full copies of the data set may have to be written to disk at the same time. The default is 1. */
  readonly copies?: number;
}

export interface Room {
  /** How many more bytes the log may grow by. If this is negative, a rewrite may no longer fit on the disk. */
  readonly headroom: number;
  /** True if the new base file is likely to fit. */
  readonly fits: boolean;
  /** True if low disk space calls for a rewrite now. */
  readonly isDue: boolean;
  /** How much additional disk space is needed for a rewrite now, or for the one after it. 0 if there is enough. */
  readonly missingBytes: number;
}

export function judgeRoom(facts: RoomFacts): Room {
  const { freeBytes, fileBytes, usedMemory, baseBytes, baseMemory, copies = 1 } = facts;
  // Upper bound for the new base file. Data is rarely larger on disk than in memory, unless that was already true of
  // the last base file.
  const limit = usedMemory * Math.max(1, baseBytes / Math.max(1, baseMemory));
  // Estimate the likely and the worst-case size of the new base file. Neither file growth nor memory growth suffices
  // alone: a short command can create a lot of data, and a write can replace data with less compressible data.
  const likely = Math.min(limit, baseBytes + Math.max(0, usedMemory - baseMemory));
  const most = Math.min(limit, Math.max(likely, fileBytes));
  const gain = fileBytes - likely;
  const headroom = freeBytes - most - rewriteSpareBytes;
  const fits = freeBytes + (facts.refusedBytes ?? 0) > likely;
  // Skip a rewrite that would free too little space to justify the disk wear. Otherwise start it while some headroom
  // remains for the writes that arrive during it.
  const isWorthIt = gain >= Math.max(rewriteGainBytesMin, likely / 16) && fits;
  const lasting = 2 * likely + rewriteSpareBytes - freeBytes - fileBytes;
  return {
    headroom,
    fits,
    isDue: isWorthIt && headroom < Math.min(gain, Math.max(most / 8, rewriteSpareBytes)),
    missingBytes: Math.ceil(Math.max(0, copies * most - freeBytes, lasting)),
  };
}
