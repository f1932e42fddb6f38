/** Writes the rows of one series into the job's part. The functions continue where the last slice has ended. */
import { Sample } from "../../structures/series/chunk";
import { NO_BUCKET } from "../../structures/series/rule";
import { Series } from "../../structures/series/series";
import { Aggregator, bucketStart, laterBy } from "../../structures/series/summary";
import { firstNumber, numberAfter, Walk } from "../../structures/series/walk";
import { shownFrom } from "./common";
import { extend, Job, Record, Work } from "./job";
import { Query } from "./query";

/** The work of one row. */
const ROW_WORK: i32 = 4;

export function beginRange(job: Job, series: Series): void {
  job.restFrom = job.earliest = max(Query.earliest, shownFrom(series));
  job.restTo = job.latest = Query.latest;
  job.bucket = NO_BUCKET;
  job.summary.reset();
  const before = neighbour(job, series, !Query.isReverse);
  if (before == 0) return;
  job.summary.endLineAt(Sample.at(before).time, Sample.at(before).value);
  if (Query.showsEmpty) job.bucket = bucketOf(Query.isReverse ? job.latest : job.earliest);
}

/** Returns the nearest sample outside of the range, if the query has a use for it; otherwise 0. */
function neighbour(job: Job, series: Series, isEarlier: bool): usize {
  if (!(Query.hasLine || Query.showsEmpty) || job.earliest > job.latest) return 0;
  return isEarlier
    ? firstNumber(series, shownFrom(series), job.earliest - 1, true)
    : numberAfter(series, job.latest);
}

function bucketOf(time: i64): i64 {
  return bucketStart(time, Query.length, Query.alignment);
}

function isFull(job: Job): bool {
  return <i64>Record.at(job.part.base + job.record).rows >= Query.count;
}

/** Returns the address of a new row; 0 when memory is short. */
export function addRow(job: Job): usize {
  const row = extend(job.part, Query.rowBytes);
  if (row != 0) Record.at(job.part.base + job.record).rows++;
  Work.left -= ROW_WORK;
  return row;
}

/** Ends the slice before the sample with this time. Returns whether the series is complete. */
function pauseAt(job: Job, time: i64): bool {
  if (Query.isReverse) job.restTo = time;
  else job.restFrom = time;
  return isFull(job);
}

/** Returns whether the series is complete. */
export function continueRange(job: Job, series: Series): bool {
  Walk.begin(series, job.restFrom, job.restTo, Query.isReverse);
  // Decoding is work also if few samples are wanted.
  if (series.count > 0) Work.left -= <i32>min<i64>(series.count, 512);
  Work.left = max(Work.left, 1);
  if (Query.length != 0) return sumUp(job) && endBuckets(job, series);
  for (let at = Walk.next(); at != 0; at = Walk.next()) {
    const sample = Sample.at(at);
    if (Work.left-- <= 0) return pauseAt(job, sample.time);
    if (!Query.passes(sample.time, sample.value)) continue;
    const row = addRow(job);
    if (row == 0) return false;
    Sample.at(row).time = sample.time;
    Sample.at(row).value = sample.value;
    if (isFull(job)) break;
  }
  return true;
}

/** Returns whether it has read the range, or has enough rows. */
function sumUp(job: Job): bool {
  const summary = job.summary;
  const hasVariance = Query.hasVariance;
  const followsLine = Query.hasLine || Query.showsEmpty;
  const hasFilter = Query.hasValues || Query.timeCount != 0;
  let first = job.bucket;
  let last = first == NO_BUCKET ? -1 : laterBy(first, Query.length - 1);
  for (let at = Walk.next(); at != 0; at = Walk.next()) {
    const time = Sample.at(at).time;
    const value = Sample.at(at).value;
    if (Work.left-- <= 0) return pauseAt(job, time);
    if (!Query.passes(time, value) || (F64.isNaN(value) && !Query.countsNan)) continue;
    if (time < first || time > last) {
      first = bucketOf(time);
      last = laterBy(first, Query.length - 1);
      if (!moveTo(job, first, time, value)) return pauseAt(job, time);
    }
    summary.add(value, hasVariance);
    if (F64.isNaN(value)) continue;
    if (followsLine) {
      if (summary.count == 1) extendLine(job, time, value);
      else summary.addInnerArea(time, value);
      summary.endLineAt(time, value);
    }
    if (!hasFilter && !summary.hasOverflowed)
      Work.left -= Walk.addRunTo(summary, first, last, hasVariance, followsLine);
  }
  job.restFrom = i64.MAX_VALUE;
  job.restTo = 0;
  return true;
}

/** Writes the last buckets. Returns whether that is complete. */
function endBuckets(job: Job, series: Series): bool {
  if (job.bucket == NO_BUCKET || isFull(job)) return true;
  const after = neighbour(job, series, Query.isReverse);
  const time: i64 = after == 0 ? 0 : Sample.at(after).time;
  const value = after == 0 ? NaN : Sample.at(after).value;
  const isFilled = after != 0 && Query.showsEmpty;
  if (isFilled && !moveTo(job, bucketOf(Query.isReverse ? job.earliest : job.latest), time, value))
    return isFull(job);
  // No empty bucket follows the last sample of the series.
  if (isFilled || job.summary.countFor(Aggregator.CountAll) > 0) closeBucket(job, time, value);
  return true;
}

/** Closes the buckets before this one. The sample is the next after them. Returns false if it had to stop. */
function moveTo(job: Job, bucket: i64, time: i64, value: f64): bool {
  if (job.bucket == NO_BUCKET) job.bucket = bucket;
  while (job.bucket != bucket) {
    closeBucket(job, time, value);
    if (!Query.showsEmpty) job.bucket = bucket;
    else job.bucket += Query.isReverse ? -Query.length : Query.length;
    if (isFull(job) || Work.left <= 0) return false;
  }
  return true;
}

function extendLine(job: Job, time: i64, value: f64): void {
  if (!Query.hasLine) return;
  const end = min(laterBy(job.bucket, Query.length), job.latest);
  job.summary.addArea(time, value, max(job.bucket, job.earliest), end);
}

/** The sample is the next one that the walk meets; NaN if there is none. */
function closeBucket(job: Job, time: i64, value: f64): void {
  const summary = job.summary;
  extendLine(job, time, value);
  let isShown = Query.showsEmpty;
  for (let i: u32 = 0; i < Query.width && !isShown; i++)
    isShown = summary.countFor(Query.aggregator(i)) > 0;
  const row = isShown ? addRow(job) : 0;
  if (row != 0) {
    const offset = Query.halves == 2 ? Query.length : (Query.length >> 1) * Query.halves;
    store<i64>(row, max<i64>(laterBy(job.bucket, offset), 0));
    for (let i: u32 = 0; i < Query.width; i++) {
      store<f64>(row + (i << 3), resultOf(job, Query.aggregator(i), value), 8);
    }
  }
  summary.clear();
}

function resultOf(job: Job, aggregator: Aggregator, next: f64): f64 {
  const summary = job.summary;
  // An empty bucket repeats the value before it.
  if (aggregator == Aggregator.Last && summary.count == 0)
    return Query.isReverse ? next : summary.lineValue;
  if (Query.isReverse && aggregator == Aggregator.First) return summary.result(Aggregator.Last);
  if (Query.isReverse && aggregator == Aggregator.Last) return summary.result(Aggregator.First);
  return summary.result(aggregator);
}
