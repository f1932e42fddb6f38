import type { Clock } from "../clock.ts";

/**
 * The categories in which disk writes are counted: append-only files, RDB files (including those received from a
 * primary), and `nodes.conf`.
 */
export const diskUses = ["aof", "rdb", "nodes_conf"] as const;
export type DiskUse = (typeof diskUses)[number];

const hourMs = 3_600_000;
const hoursKept = 24;

/** Counts bytes written to disk, because flash memory wears out. */
export class DiskWrites {
  /** The bytes of each use, and the number of syncs: in total, and in each of the last 24 hours at `hour % 24`. */
  private readonly tallies = new Map(
    [...diskUses, "syncs" as const].map((use) => [
      use,
      { total: 0, hourly: new Float64Array(hoursKept) },
    ]),
  );
  private hour = 0;
  /** The total of "aof" when a sync last succeeded. It grows only while the disk accepts data. */
  syncedAofBytes = 0;

  constructor(private readonly clock: Clock) {}

  add(use: DiskUse | "syncs", bytes: number): void {
    this.forgetOldHours();
    const tally = this.tallies.get(use)!;
    tally.total += bytes;
    tally.hourly[this.hour % hoursKept]! += bytes;
  }

  noteAofSync(): void {
    this.add("syncs", 1);
    this.syncedAofBytes = this.total("aof");
  }

  /** Bytes since the start. */
  total(use: DiskUse): number {
    return this.tallies.get(use)!.total;
  }

  /** Bytes in the current hour and the 23 hours before it. */
  lastDay(use: DiskUse | "syncs"): number {
    const { total, hourly } = this.tallies.get(use)!;
    this.forgetOldHours();
    return total === 0 ? 0 : hourly.reduce((sum, bytes) => sum + bytes, 0);
  }

  private forgetOldHours(): void {
    const now = Math.floor(this.clock.steadyMs() / hourMs);
    if (now === this.hour) return;
    for (let passed = Math.min(now - this.hour, hoursKept); passed > 0; passed--) {
      for (const { hourly } of this.tallies.values()) hourly[(now - passed + 1) % hoursKept] = 0;
    }
    this.hour = now;
  }
}
