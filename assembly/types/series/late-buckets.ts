/**
 * Avoids re-aggregating a large compaction bucket for each of many late (out-of-order) samples in one TS.MADD,
 * transaction or script.
 *
 * The first late sample re-aggregates its bucket immediately, and adds the bucket to a list. For further samples,
 * computing the bucket's value is deferred, but marks and notifications are not. The value depends only on the samples,
 * and is computed before anything can read it. The results are therefore the same whenever that happens, and a replica
 * need not defer the same buckets.
 *
 * The list points to series and rules. It is emptied before any command runs that does not add samples.
 */
import { Command } from "../../command-ids";
import { ordinarilyKeptFrom, replaceValue, visibleFrom } from "../../structures/series/change";
import { CHUNK_BYTES_MAX, Sample } from "../../structures/series/chunk";
import { Rule } from "../../structures/series/rule";
import { CHANGE_BYTES, hasRoom, Series } from "../../structures/series/series";
import { sumBucket } from "../../structures/series/sum-bucket";
import { Aggregator, Summary } from "../../structures/series/summary";
import { firstNumber, hasSamples } from "../../structures/series/walk";

const BUCKETS_MAX: u32 = 1024;
/** A smaller bucket is summed up in about the time that storing a late sample takes. */
const SAMPLES_MIN: f64 = 128;

@unmanaged
export class LateBucket {
  start: i64;
  /** The argument for `sumBucket` at the time of the last late sample. */
  lineFrom: i64;
  /** The earliest time that the postponed sum reads. */
  readsFrom: i64;
  series: Series;
  rule: Rule;
  /** The series that awaits the bucket's value, or 0. */
  target: usize;
  hasValue: bool;
  isStale: bool;
}

const buckets: usize = memory.data(BUCKETS_MAX * offsetof<LateBucket>(), 16);
let count: u32 = 0;

function bucketAt(index: u32): LateBucket {
  return changetype<LateBucket>(buckets + index * offsetof<LateBucket>());
}

/** Returns how far back the line of a `twa` rule may begin. It ignores holds, because not every replica knows them. */
export function lineStart(series: Series, rule: Rule): i64 {
  return rule.aggregator == Aggregator.Twa ? ordinarilyKeptFrom(series) : 0;
}

export class LateBuckets {
  /** Lists a bucket that a late sample has just summed up. */
  static add(series: Series, rule: Rule, start: i64, summary: Summary): void {
    if (summary.count + summary.nanCount < SAMPLES_MIN || count == BUCKETS_MAX) return;
    // A bucket before the retention does not follow every change of its neighbours.
    if (start < rule.bucketOf(visibleFrom(series))) return;
    const bucket = bucketAt(count++);
    bucket.start = start;
    bucket.readsFrom = start;
    bucket.series = series;
    bucket.rule = rule;
    bucket.target = 0;
    bucket.hasValue = summary.countFor(rule.aggregator) > 0;
    bucket.isStale = false;
  }

  /** Postpones the sum of a listed bucket. Returns null if the caller must sum it up now. */
  static postpone(series: Series, rule: Rule, start: i64): LateBucket | null {
    for (let index = <i32>count - 1; index >= 0; index--) {
      const bucket = bucketAt(index);
      if (bucket.rule.ptr != rule.ptr || bucket.start != start) continue;
      bucket.isStale = true;
      bucket.lineFrom = lineStart(series, rule);
      if (rule.aggregator == Aggregator.Twa && series.retention != 0) {
        const before = firstNumber(series, bucket.lineFrom, start - 1, true);
        bucket.readsFrom = before == 0 ? start : Sample.at(before).time;
      }
      return bucket;
    }
    return null;
  }

  /** Called before a sample is stored. */
  @inline static beforeSample(series: Series, time: i64, value: f64, replacesNan: bool): void {
    if (count > 0) settleAffected(series, time, value, replacesNan);
  }

  /** Called before each command of a transaction or a script. */
  @inline static beforeCommand(id: u32): void {
    if (count > 0 && id != Command.TsAdd && id != Command.TsMAdd) LateBuckets.settle();
  }

  /** Computes all postponed values. */
  @inline static settle(): void {
    while (count > 0) settleAt(count - 1);
  }
}

function settleAffected(series: Series, time: i64, value: f64, replacesNan: bool): void {
  const hasSpace = count < BUCKETS_MAX && hasRoom(CHANGE_BYTES + count * CHUNK_BYTES_MAX);
  if (!hasSpace || series.source != 0) return LateBuckets.settle();
  for (let index = <i32>count - 1; index >= 0 && series.rules != 0; index--) {
    const bucket = bucketAt(index);
    if (bucket.series.ptr == series.ptr && !mayWait(bucket, time, value, replacesNan))
      settleAt(index);
  }
}

/**
 * Returns false if the sample may close the bucket, free its samples, cut its line, or change whether it has a value.
 */
function mayWait(bucket: LateBucket, time: i64, value: f64, replacesNan: bool): bool {
  const series = bucket.series;
  const rule = bucket.rule;
  const hasLine = rule.aggregator == Aggregator.Twa;
  if (time > series.newest) {
    if (rule.bucketOf(time) != rule.open) return false;
    // Only the first number in the open bucket completes the line of an earlier bucket.
    if (hasLine && rule.summary.count == 0 && !F64.isNaN(value)) return false;
    return series.retention == 0 || bucket.readsFrom >= time - series.retention;
  }
  if (rule.aggregator == Aggregator.CountNan)
    return bucket.hasValue ? !replacesNan : !F64.isNaN(value);
  return F64.isNaN(value) ? !hasLine : bucket.hasValue;
}

function settleAt(index: u32): void {
  const bucket = bucketAt(index);
  if (bucket.isStale) {
    const summary = sumBucket(bucket.series, bucket.rule, bucket.start, bucket.lineFrom);
    const target = Series.at(bucket.target);
    const time = max<i64>(bucket.start, 0);
    if (bucket.target != 0 && hasSamples(target, time, time))
      replaceValue(target, time, summary.result(bucket.rule.aggregator));
  }
  const last = changetype<usize>(bucketAt(--count));
  memory.copy(changetype<usize>(bucket), last, offsetof<LateBucket>());
}
