/**
 * Applies the compaction rules of a time series after its samples have changed. `prepareLinks` must already have looked
 * up the destination series.
 */
import {
  deleteSamples,
  keptRetention,
  markWritten,
  ordinarilyKeptFrom,
  putSample,
  retainedFrom,
} from "../../structures/series/change";
import { Sample } from "../../structures/series/chunk";
import { NO_BUCKET, Rule } from "../../structures/series/rule";
import { Series } from "../../structures/series/series";
import { sumBucket } from "../../structures/series/sum-bucket";
import { Aggregator, Summary } from "../../structures/series/summary";
import { firstNumber, hasSamples, numberAfter } from "../../structures/series/walk";
import { changeSeries, notifyOf, seriesOf } from "./common";
import { LateBucket, LateBuckets, lineStart } from "./late-buckets";

export enum Change {
  NewestSample = 0,
  NewestValue = 1,
  LateSample = 2,
  Deletion = 3,
}

/** After a sample that is newer than all others. It closes the open bucket if it lies in a later one. */
export function compactNewest(series: Series, time: i64, value: f64): void {
  for (let at = series.rules; at != 0; at = Rule.at(at).next) {
    const rule = Rule.at(at);
    const bucket = rule.bucketOf(time);
    if (bucket != rule.open && rule.open != NO_BUCKET) {
      rule.extendLine(rule.summary, rule.open, time, value);
      if (rule.summary.countFor(rule.aggregator) > 0) writeBucket(rule, rule.open, rule.summary);
      rule.summary.clear();
      rule.isWhole = true;
    }
    if (rule.aggregator == Aggregator.Twa && !F64.isNaN(value)) finishLine(series, rule);
    rule.open = bucket;
    rule.keepEarlier(rule.summary);
    rule.add(rule.summary, bucket, time, value);
  }
}

/** A bucket that NaN has closed still lacks the line to the next number. */
function finishLine(series: Series, rule: Rule): void {
  if (F64.isNaN(rule.summary.lineValue)) return;
  const bucket = rule.bucketOf(rule.summary.lineTime);
  if (bucket != rule.open && max<i64>(bucket, 0) >= ordinarilyKeptFrom(series))
    sumAgain(series, rule, bucket, Change.NewestSample);
}

/** After any other change from `from` to `to`, which are at most the newest time before it. */
export function compactAgain(series: Series, from: i64, to: i64, change: Change): void {
  for (let at = series.rules; at != 0; at = Rule.at(at).next) {
    const rule = Rule.at(at);
    // A counter replaces its newest sample all the time.
    if (change == Change.NewestValue && rule.canReplace) {
      rule.summary.copyFrom(rule.earlier);
      rule.add(rule.summary, rule.open, from, series.newestValue);
      // The effect must be that of `sumAgain`, which a replica takes after it has loaded the rule.
      deleteBuckets(rule, max<i64>(rule.open, 0), max<i64>(rule.open, 0));
      continue;
    }
    const first = rule.bucketOf(from);
    const last = rule.bucketOf(to);
    sumAgain(series, rule, first, change);
    if (last != first) {
      deleteBuckets(rule, first + rule.length, last - 1);
      sumAgain(series, rule, last, change);
    }
    if (rule.aggregator == Aggregator.Twa) sumNeighbours(series, rule, from, to, change);
    if (series.count == 0) {
      rule.open = NO_BUCKET;
      rule.isWhole = false;
      rule.summary.reset();
    } else if (rule.open > series.newest)
      sumAgain(series, rule, rule.bucketOf(series.newest), change);
  }
}

/** The lines to the samples on both sides have changed, too. */
function sumNeighbours(series: Series, rule: Rule, from: i64, to: i64, change: Change): void {
  const kept = ordinarilyKeptFrom(series);
  const before = firstNumber(series, kept, from - 1, true);
  if (before != 0) {
    const bucket = rule.bucketOf(Sample.at(before).time);
    if (bucket != rule.bucketOf(from) && max<i64>(bucket, 0) >= kept)
      sumAgain(series, rule, bucket, change);
  }
  const after = numberAfter(series, to);
  if (after == 0 && (series.count == 0 || series.newest <= to)) return;
  // If only NaN follows, the open bucket remembers where the line to the next number begins.
  const bucket = rule.bucketOf(after == 0 ? series.newest : Sample.at(after).time);
  if (bucket != rule.bucketOf(to)) sumAgain(series, rule, bucket, change);
}

/** Brings a bucket up to date in the rule and in its destination. */
function sumAgain(series: Series, rule: Rule, bucket: i64, change: Change): void {
  const isClosed = series.count == 0 || bucket != rule.bucketOf(series.newest);
  const isLate = change == Change.LateSample || change == Change.NewestValue;
  const postponed = isLate ? LateBuckets.postpone(series, rule, bucket) : null;
  if (postponed) {
    if (isClosed && postponed.hasValue) return announceBucket(rule, postponed);
  } else {
    const summary = sumBucket(series, rule, bucket, lineStart(series, rule));
    if (isLate) LateBuckets.add(series, rule, bucket, summary);
    if (isClosed && summary.countFor(rule.aggregator) > 0)
      return writeBucket(rule, bucket, summary);
  }
  deleteBuckets(rule, max<i64>(bucket, 0), max<i64>(bucket, 0));
}

/** A bucket that only a jump or a shorter retention hides is written too, because it may come back. */
function takesBucket(rule: Rule, time: i64): bool {
  if (rule.entry == 0) return false;
  const target = seriesOf(rule.entry);
  for (let index: u32 = 0; index < target.holdCount; index++) {
    if (time >= target.holdAt(index).from && time < target.holdAt(index).after) return true;
  }
  return time >= retainedFrom(target, keptRetention(target));
}

/** Does all that `writeBucket` does, except that the value follows later. */
function announceBucket(rule: Rule, bucket: LateBucket): void {
  const time = max<i64>(bucket.start, 0);
  if (!takesBucket(rule, time)) return;
  const target = changeSeries(rule.entry);
  if (!hasSamples(target, time, time)) putSample(target, time, 0);
  else if (target.marks != 0) markWritten(target, time, false);
  bucket.target = target.ptr;
  notifyOf(target, "ts.add:dest");
}

function writeBucket(rule: Rule, bucket: i64, summary: Summary): void {
  const time = max<i64>(bucket, 0);
  if (!takesBucket(rule, time)) return;
  const target = changeSeries(rule.entry);
  putSample(target, time, summary.result(rule.aggregator));
  notifyOf(target, "ts.add:dest");
}

function deleteBuckets(rule: Rule, from: i64, to: i64): void {
  if (rule.entry == 0 || from > min(to, seriesOf(rule.entry).newest)) return;
  deleteSamples(changeSeries(rule.entry), from, to);
}
