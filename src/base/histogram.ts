/** The histogram of the server's command latencies and of the benchmark. */

/** Larger values count as this one. */
const valueMax = 2 ** 30 - 1;

export interface Bucket {
  readonly lowest: number;
  readonly highest: number;
  /** How many values are in this bucket and in those before it. */
  readonly cumulative: number;
}

/** Counts whole numbers in buckets whose width grows with the value. */
export class Histogram {
  private readonly counts: Float64Array;
  total = 0;

  /** Each power of two has `2 ** bits` buckets: by default, values are exact to 1/16. */
  constructor(private readonly bits = 4) {
    this.counts = new Float64Array(this.indexOf(valueMax) + 1);
  }

  add(value: number, count: number): void {
    const index = this.indexOf(Math.min(Math.max(0, Math.floor(value)), valueMax));
    this.counts[index] = (this.counts[index] as number) + count;
    this.total += count;
  }

  /** Returns the buckets that are not empty, in ascending order. */
  buckets(): Bucket[] {
    const buckets: Bucket[] = [];
    for (
      let index = 0, cumulative = 0;
      cumulative < this.total && index < this.counts.length;
      index++
    ) {
      if (this.counts[index] === 0) continue;
      cumulative += this.counts[index] as number;
      buckets.push({
        lowest: this.lowestOf(index),
        highest: this.lowestOf(index + 1) - 1,
        cumulative,
      });
    }
    return buckets;
  }

  /**
   * Returns how many values do not exceed each of these limits, which are in ascending order. Leaves out limits that
   * have no more than the one before.
   */
  cumulative(limits: readonly number[]): [limit: number, count: number][] {
    const buckets = this.buckets();
    const steps: [limit: number, count: number][] = [];
    let next = 0;
    for (const limit of limits) {
      const first = next;
      while (next < buckets.length && buckets[next]!.lowest <= limit) next++;
      if (next > first) steps.push([limit, buckets[next - 1]!.cumulative]);
    }
    return steps;
  }

  /** Returns the value that `percent` (0 to 100) of the values do not exceed. `round` makes their number whole. */
  percentile(percent: number, round = Math.ceil): number {
    const wanted = Math.max(1, round((percent / 100) * this.total));
    for (let index = 0, seen = 0; index < this.counts.length; index++) {
      seen += this.counts[index] as number;
      if (seen >= wanted) return this.lowestOf(index + 1) - 1;
    }
    return 0;
  }

  /** Returns the highest value of the bucket that has `value`. */
  roundUp(value: number): number {
    return this.lowestOf(this.indexOf(value) + 1) - 1;
  }

  private indexOf(value: number): number {
    const shift = Math.max(0, 31 - this.bits - Math.clz32(value));
    return (shift << this.bits) + (value >>> shift);
  }

  private lowestOf(index: number): number {
    const shift = Math.max(0, (index >>> this.bits) - 1);
    return (index - (shift << this.bits)) << shift;
  }
}
