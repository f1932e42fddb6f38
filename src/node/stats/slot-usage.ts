import { SLOT_COUNT } from "../../base/redis/hash-slot.ts";

/** What is counted for each slot, by the names in CLUSTER SLOT-STATS. */
export const usageMetrics = ["cpu-usec", "network-bytes-in", "network-bytes-out"] as const;
export type UsageMetric = (typeof usageMetrics)[number];

/** Time and bytes of the commands on each slot, while `cluster-slot-stats-enabled` is on. */
export class SlotUsage {
  /** The mean time of the commands in the engine's last run. They are not measured one by one. */
  engineMicroseconds = 0;
  /** For each slot one number per metric. */
  private counts: Float64Array | undefined;

  get isEnabled(): boolean {
    return this.counts !== undefined;
  }

  setEnabled(isEnabled: boolean): void {
    if (!isEnabled) this.counts = undefined;
    else this.counts ??= new Float64Array(SLOT_COUNT * usageMetrics.length);
  }

  add(slot: number, microseconds: number, bytesIn: number, bytesOut: number): void {
    const { counts } = this;
    if (counts === undefined) return;
    const at = slot * usageMetrics.length;
    counts[at] = (counts[at] as number) + microseconds;
    counts[at + 1] = (counts[at + 1] as number) + bytesIn;
    counts[at + 2] = (counts[at + 2] as number) + bytesOut;
  }

  of(slot: number, metric: UsageMetric): number {
    const at = slot * usageMetrics.length + usageMetrics.indexOf(metric);
    return Math.ceil(this.counts?.[at] ?? 0);
  }

  reset(first = 0, last = SLOT_COUNT - 1): void {
    this.counts?.fill(0, first * usageMetrics.length, (last + 1) * usageMetrics.length);
  }
}
