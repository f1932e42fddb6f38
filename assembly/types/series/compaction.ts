/** Runs the rules of a series whose samples have changed. `prepareLinks` has found their destinations. */
import { deleteSamples, keptFrom, putSample, visibleFrom } from "../../structures/series/change";
import { Sample } from "../../structures/series/chunk";
import { NO_BUCKET, Rule } from "../../structures/series/rule";
import { Series } from "../../structures/series/series";
import { Aggregator, laterBy, Summary } from "../../structures/series/summary";
import { firstNumber, numberAfter, Walk } from "../../structures/series/walk";
import { changeSeries, notifyOf, seriesOf } from "./common";

const closed: usize = memory.data(offsetof<Summary>(), 16);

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
  if (bucket != rule.open && max<i64>(bucket, 0) >= keptFrom(series))
    sumAgain(series, rule, bucket);
}

/** After any other change from `from` to `to`, which are at most the newest time before it. */
export function compactAgain(series: Series, from: i64, to: i64, isNewestReplaced: bool): void {
  for (let at = series.rules; at != 0; at = Rule.at(at).next) {
    const rule = Rule.at(at);
    // A counter replaces its newest sample all the time.
    if (isNewestReplaced && rule.canReplace) {
      rule.summary.copyFrom(rule.earlier);
      rule.add(rule.summary, rule.open, from, series.newestValue);
      // The effect must be that of `sumAgain`, which a replica takes after it has loaded the rule.
      deleteBuckets(rule, max<i64>(rule.open, 0), max<i64>(rule.open, 0));
      continue;
    }
    const first = rule.bucketOf(from);
    const last = rule.bucketOf(to);
    sumAgain(series, rule, first);
    if (last != first) {
      deleteBuckets(rule, first + rule.length, last - 1);
      sumAgain(series, rule, last);
    }
    if (rule.aggregator == Aggregator.Twa) sumNeighbours(series, rule, from, to);
    if (series.count == 0) {
      rule.open = NO_BUCKET;
      rule.isWhole = false;
      rule.summary.reset();
    } else if (rule.open > series.newest) sumAgain(series, rule, rule.bucketOf(series.newest));
  }
}

/** The lines to the samples on both sides have changed, too. */
function sumNeighbours(series: Series, rule: Rule, from: i64, to: i64): void {
  const kept = keptFrom(series);
  const before = firstNumber(series, kept, from - 1, true);
  if (before != 0) {
    const bucket = rule.bucketOf(Sample.at(before).time);
    if (bucket != rule.bucketOf(from) && max<i64>(bucket, 0) >= kept)
      sumAgain(series, rule, bucket);
  }
  const after = numberAfter(series, to);
  if (after == 0) return;
  const bucket = rule.bucketOf(Sample.at(after).time);
  if (bucket != rule.bucketOf(to)) sumAgain(series, rule, bucket);
}

/** Sums up a bucket from its samples. That of the newest sample becomes the open one. */
function sumAgain(series: Series, rule: Rule, bucket: i64): void {
  const isOpen = series.count > 0 && bucket == rule.bucketOf(series.newest);
  const summary = isOpen ? rule.summary : Summary.at(closed);
  const end = laterBy(bucket, rule.length - 1);
  const hasLine = rule.aggregator == Aggregator.Twa;
  summary.reset();
  const before = hasLine ? firstNumber(series, keptFrom(series), bucket - 1, true) : 0;
  if (before != 0) summary.endLineAt(Sample.at(before).time, Sample.at(before).value);
  Walk.begin(series, bucket, end);
  for (let at = Walk.next(); at != 0; at = Walk.next()) {
    if (Sample.at(at).time == series.newest) rule.keepEarlier(summary);
    rule.add(summary, bucket, Sample.at(at).time, Sample.at(at).value);
  }
  const after = hasLine ? numberAfter(series, end) : 0;
  if (after != 0) rule.extendLine(summary, bucket, Sample.at(after).time, Sample.at(after).value);
  if (isOpen) {
    rule.open = bucket;
    rule.isWhole = true;
  }
  if (!isOpen && summary.countFor(rule.aggregator) > 0) writeBucket(rule, bucket, summary);
  else deleteBuckets(rule, max<i64>(bucket, 0), max<i64>(bucket, 0));
}

function writeBucket(rule: Rule, bucket: i64, summary: Summary): void {
  const time = max<i64>(bucket, 0);
  if (rule.entry == 0 || time < visibleFrom(seriesOf(rule.entry))) return;
  const target = changeSeries(rule.entry);
  putSample(target, time, summary.result(rule.aggregator));
  notifyOf(target, "ts.add:dest");
}

function deleteBuckets(rule: Rule, from: i64, to: i64): void {
  if (rule.entry == 0 || from > min(to, seriesOf(rule.entry).newest)) return;
  deleteSamples(changeSeries(rule.entry), from, to);
}
