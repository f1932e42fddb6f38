/**
 * The latency histogram of one benchmark test, in microseconds. It uses the same buckets as redis-benchmark (three
 * significant digits, starting at 10 us), so the reports of the two programs can be compared line by line.
 */
import { Histogram } from "../../base/histogram.ts";

export interface Row {
  readonly percent: number;
  /** Microseconds. */
  readonly value: number;
  readonly cumulative: number;
}

/** The width of the finest buckets, in microseconds. */
const UNIT = 8;
const BITS = 10;

/** Returns the last microsecond of a unit. */
const microseconds = (units: number): number => (units + 1) * UNIT - 1;

export class LatencyHistogram {
  private readonly counts = new Histogram(BITS);

  record(latency: number): void {
    this.counts.add(Math.round(latency) / UNIT, 1);
  }

  /** Each latency counts as the middle of its bucket. */
  get mean(): number {
    let sum = 0;
    let before = 0;
    for (const { lowest, highest, cumulative } of this.counts.buckets()) {
      sum += ((lowest + highest + 1) / 2) * (cumulative - before);
      before = cumulative;
    }
    return (sum * UNIT) / this.counts.total;
  }

  get min(): number {
    return (this.counts.buckets()[0]?.lowest ?? 0) * UNIT;
  }

  get max(): number {
    return this.percentile(100);
  }

  percentile(percent: number): number {
    return this.counts.total === 0 ? 0 : microseconds(this.counts.percentile(percent, Math.round));
  }

  /** Returns the rows of "Latency by percentile distribution": each halves the distance to 100 %. */
  byPercentile(): Row[] {
    const rows: Row[] = [];
    let level = 0;
    for (const { highest, cumulative } of this.counts.buckets()) {
      const reached = (100 * cumulative) / this.counts.total;
      for (let isFirst = true; level <= reached && level < 100; isFirst = false) {
        if (isFirst) rows.push({ percent: level, value: microseconds(highest), cumulative });
        level += 100 / 2 ** Math.trunc(Math.log2(100 / (100 - level)) + 1);
        if (cumulative === this.counts.total) break;
      }
    }
    const last = rows.at(-1);
    if (last !== undefined) rows.push({ ...last, value: this.max, percent: 100 });
    return rows;
  }

  /** Returns the rows of "Cumulative distribution": steps of 0.1 ms up to 2.1 ms, then of 1 ms. */
  cumulative(): Row[] {
    const { counts, max } = this;
    const limits: number[] = [];
    for (let level = 100; level < max + 1000; level += level > 2000 ? 1000 : 100) {
      limits.push(counts.roundUp(level / UNIT));
    }
    const steps = counts.cumulative(limits);
    // The first step has a row even if no request was that fast.
    if (counts.total > 0 && steps[0]?.[0] !== limits[0]) steps.unshift([limits[0]!, 0]);
    return steps.map(([limit, cumulative]) => ({
      percent: (cumulative / counts.total) * 100,
      value: microseconds(limit),
      cumulative,
    }));
  }
}
