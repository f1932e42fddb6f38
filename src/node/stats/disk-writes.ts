import type { Clock } from "../clock.ts";

/** What the server writes to disk: append-only files, RDB files (also received ones), and the cluster's file. */
export const diskUses = ["aof", "rdb", "nodes_conf"] as const;
export type DiskUse = (typeof diskUses)[number];

const hourMs = 3_600_000;
const hoursKept = 24;

/** Counts bytes written to disk, because flash memory wears out. */
export class DiskWrites {
  private readonly totals = new Map<DiskUse, number>();
  /** Bytes of each of the last 24 hours, at the index `hour % 24`. */
  private readonly hourly = new Map<DiskUse, Float64Array>();
  private hour: number;

  constructor(private readonly clock: Clock) {
    this.hour = this.currentHour();
    for (const use of diskUses) this.hourly.set(use, new Float64Array(hoursKept));
  }

  add(use: DiskUse, bytes: number): void {
    this.totals.set(use, this.total(use) + bytes);
    this.forgetOldHours();
    const hours = this.hourly.get(use) as Float64Array;
    const index = this.hour % hoursKept;
    hours[index] = (hours[index] as number) + bytes;
  }

  /** Bytes since the start. */
  total(use: DiskUse): number {
    return this.totals.get(use) ?? 0;
  }

  /** Bytes in the current hour and the 23 hours before it. */
  lastDay(use: DiskUse): number {
    if (!this.totals.has(use)) return 0;
    this.forgetOldHours();
    return (this.hourly.get(use) as Float64Array).reduce((sum, bytes) => sum + bytes, 0);
  }

  private currentHour(): number {
    return Math.floor(this.clock.steadyMs() / hourMs);
  }

  private forgetOldHours(): void {
    const now = this.currentHour();
    for (let passed = Math.min(now - this.hour, hoursKept); passed > 0; passed--) {
      for (const hours of this.hourly.values()) hours[(now - passed + 1) % hoursKept] = 0;
    }
    this.hour = now;
  }
}
