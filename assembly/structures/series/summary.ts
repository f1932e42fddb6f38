/**
 * Aggregates the samples of one time bucket (sum, minimum, average and so on), for range queries and compaction rules.
 */
import { Sample } from "./chunk";

/** The numbers are those in files. */
export enum Aggregator {
  None = 0,
  Min = 1,
  Max = 2,
  Sum = 3,
  Avg = 4,
  Count = 5,
  First = 6,
  Last = 7,
  Range = 8,
  StdP = 9,
  StdS = 10,
  VarP = 11,
  VarS = 12,
  Twa = 13,
  CountNan = 14,
  CountAll = 15,
}

export function isVariance(aggregator: Aggregator): bool {
  return aggregator >= Aggregator.StdP && aggregator <= Aggregator.VarS;
}

/** Returns where the bucket of `time` begins. The first bucket may begin before 0. */
export function bucketStart(time: i64, length: i64, alignment: i64): i64 {
  const into = (time - alignment) % length;
  return time - (into < 0 ? into + length : into);
}

/** Returns `time + span` for a span that is not negative, or the last time that there is. */
export function laterBy(time: i64, span: i64): i64 {
  return time > i64.MAX_VALUE - span ? i64.MAX_VALUE : time + span;
}

@unmanaged
export class Summary {
  /** Of values that are numbers, and of the others. */
  count: f64;
  nanCount: f64;
  sum: f64;
  min: f64;
  max: f64;
  first: f64;
  last: f64;
  /** Only after the sum has overflowed. */
  mean: f64;
  /** Welford's method: the mean, and the sum of squared distances from it. Only files have a use for `squares`. */
  center: f64;
  spread: f64;
  squares: f64;
  /** The area under the line through the samples, and the time that it covers. */
  area: f64;
  covered: i64;
  hasOverflowed: bool;
  /** The sample where the line ends. It outlasts `clear`; NaN: there is none. */
  lineTime: i64;
  lineValue: f64;

  @inline static at(ptr: usize): Summary {
    return changetype<Summary>(ptr);
  }

  clear(): void {
    memory.fill(changetype<usize>(this), 0, offsetof<Summary>("lineTime"));
    this.min = Infinity;
    this.max = -Infinity;
    this.last = NaN;
  }

  copyFrom(other: Summary): void {
    memory.copy(changetype<usize>(this), changetype<usize>(other), offsetof<Summary>());
  }

  reset(): void {
    this.clear();
    this.endLineAt(0, NaN);
  }

  @inline add(value: f64, hasVariance: bool): void {
    if (F64.isNaN(value)) this.nanCount++;
    else {
      if (this.count++ == 0) this.first = value;
      this.last = value;
      if (value < this.min) this.min = value;
      if (value > this.max) this.max = value;
      const sum = this.sum + value;
      if (abs(sum) == Infinity || this.hasOverflowed) this.addToMean(value);
      this.sum = sum;
      if (hasVariance) this.addToSpread(value);
    }
  }

  /**
   * Does what `add` does, and with `hasLine` what `addInnerArea` and `endLineAt` do, for the decoded samples from `at`
   * to `end`. Stops at a time outside of `from` to `to`, at NaN, and before the sum overflows. Returns where it has
   * stopped. The summary must have a value, and no overflow. Queries spend their time here, so the sums are in locals.
   */
  addRun(
    at: usize,
    end: usize,
    step: isize,
    from: i64,
    to: i64,
    hasVariance: bool,
    hasLine: bool,
  ): usize {
    const start = at;
    let count = this.count;
    let sum = this.sum;
    let least = this.min;
    let most = this.max;
    for (; at != end; at += step) {
      const value = Sample.at(at).value;
      const time = Sample.at(at).time;
      if (time < from || time > to || !(abs(sum + value) < Infinity)) break;
      sum += value;
      count++;
      if (value < least) least = value;
      if (value > most) most = value;
    }
    if (at == start) return at;
    if (hasVariance) this.addRunToSpread(start, at, step);
    if (hasLine) this.addRunToLine(start, at, step);
    this.count = count;
    this.sum = sum;
    this.min = least;
    this.max = most;
    this.last = Sample.at(at - step).value;
    return at;
  }

  private addRunToSpread(at: usize, end: usize, step: isize): void {
    for (; at != end; at += step) {
      this.count++;
      this.addToSpread(Sample.at(at).value);
    }
  }

  private addRunToLine(at: usize, end: usize, step: isize): void {
    for (; at != end; at += step) {
      this.addInnerArea(Sample.at(at).time, Sample.at(at).value);
      this.endLineAt(Sample.at(at).time, Sample.at(at).value);
    }
  }

  private addToMean(value: f64): void {
    if (!this.hasOverflowed) this.mean = this.count == 1 ? 0 : this.sum / (this.count - 1);
    this.hasOverflowed = true;
    this.mean += value / this.count - this.mean / this.count;
  }

  @inline private addToSpread(value: f64): void {
    const distance = value - this.center;
    this.center += distance / this.count;
    this.spread += distance * (value - this.center);
    this.squares += value * value;
  }

  @inline endLineAt(time: i64, value: f64): void {
    this.lineTime = time;
    this.lineValue = value;
  }

  /**
   * Adds the area under the line to this sample, as far as it lies from `from` to `to`. The sample may be earlier or
   * later.
   */
  addArea(time: i64, value: f64, from: i64, to: i64): void {
    if (F64.isNaN(value) || F64.isNaN(this.lineValue)) return;
    const begin = max(min(time, this.lineTime), from);
    const end = min(max(time, this.lineTime), to);
    if (end < begin) return;
    const mean = this.heightAt(begin, time, value) / 2 + this.heightAt(end, time, value) / 2;
    this.area += mean * <f64>(end - begin);
    this.covered += end - begin;
    if (this.count == 0) this.last = mean;
  }

  /** As `addArea`, where both ends of the line lie within the bounds. */
  @inline addInnerArea(time: i64, value: f64): void {
    const span = abs(time - this.lineTime);
    this.area += (value / 2 + this.lineValue / 2) * <f64>span;
    this.covered += span;
  }

  private heightAt(at: i64, time: i64, value: f64): f64 {
    if (at == time) return value;
    if (at == this.lineTime) return this.lineValue;
    const share = <f64>(at - this.lineTime) / <f64>(time - this.lineTime);
    return this.lineValue + (value - this.lineValue) * share;
  }

  /** Returns how many values the aggregator has got. */
  countFor(aggregator: Aggregator): f64 {
    if (aggregator == Aggregator.CountNan) return this.nanCount;
    return aggregator == Aggregator.CountAll ? this.count + this.nanCount : this.count;
  }

  /** Without values, sums and counts are 0, `Twa` follows the line, and all others are NaN. */
  result(aggregator: Aggregator): f64 {
    if (aggregator == Aggregator.Sum) return this.sum;
    if (aggregator == Aggregator.Twa)
      return this.covered == 0 ? this.last : this.area / <f64>this.covered;
    if (aggregator == Aggregator.Count || aggregator >= Aggregator.CountNan)
      return this.countFor(aggregator);
    if (this.count == 0) return NaN;
    if (isVariance(aggregator)) {
      const isOfAll = aggregator == Aggregator.StdP || aggregator == Aggregator.VarP;
      const variance = this.spread / (isOfAll ? this.count : max(this.count - 1, 1));
      return aggregator <= Aggregator.StdS ? sqrt(variance) : variance;
    }
    if (aggregator == Aggregator.Avg) return this.hasOverflowed ? this.mean : this.sum / this.count;
    if (aggregator == Aggregator.Min) return this.min;
    if (aggregator == Aggregator.Max) return this.max;
    if (aggregator == Aggregator.Range) return this.max - this.min;
    return aggregator == Aggregator.First ? this.first : this.last;
  }
}
