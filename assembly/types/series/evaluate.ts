/**
 * Computes the result rows of one time series and appends them to the query's partial result (see `job.ts`). The
 * functions resume where the previous time slice stopped.
 */
import { Sample } from "../../structures/series/chunk";
import { NO_BUCKET } from "../../structures/series/rule";
import { Series } from "../../structures/series/series";
import { Aggregator, laterBy } from "../../structures/series/summary";
import { firstNumber, hasSamples, numberAfter, Walk } from "../../structures/series/walk";
import { shownFrom } from "./common";
import { extend, Job, Record, Work } from "./job";
import { Query } from "./query";
import { expectGap } from "./reply-size";

/** The work of one row. */
const ROW_WORK: i32 = 4;

export function beginRange(job: Job, series: Series): void {
  job.restFrom = job.earliest = max(Query.earliest, shownFrom(series));
  job.restTo = job.latest = Query.latest;
  job.bucket = NO_BUCKET;
  job.summary.reset();
  job.nextTime = Query.isReverse ? i64.MAX_VALUE : -1;
  const before = neighbour(job, series, !Query.isReverse);
  if (before != 0) job.summary.endLineAt(Sample.at(before).time, Sample.at(before).value);
  if (fillsToEdge(job, series, !Query.isReverse))
    job.bucket = Query.bucketOf(Query.isReverse ? job.latest : job.earliest);
}

/** EMPTY adds buckets up to an end of the range if the series has any sample beyond that end, even a NaN. */
function fillsToEdge(job: Job, series: Series, isEarlier: bool): bool {
  if (!Query.showsEmpty || job.earliest > job.latest) return false;
  if (!isEarlier) return job.latest < series.newest;
  const from = shownFrom(series);
  return from < job.earliest && hasSamples(series, from, job.earliest - 1);
}

/** Returns the nearest number outside of the range, if the query has a use for it; otherwise 0. */
function neighbour(job: Job, series: Series, isEarlier: bool): usize {
  if (!Query.needsNeighbours || job.earliest > job.latest) return 0;
  return isEarlier
    ? firstNumber(series, shownFrom(series), job.earliest - 1, true)
    : numberAfter(series, job.latest);
}

function rowsLeft(job: Job): i64 {
  return Query.count - <i64>Record.at(job.part.base + job.record).rows;
}

function isFull(job: Job): bool {
  return rowsLeft(job) <= 0;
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
  Work.spendOnDecoding(series);
  Work.left = max(Work.left, 1);
  if (job.isLookingAhead) {
    lookAhead(job, series);
    return false;
  }
  Walk.begin(series, job.restFrom, job.restTo, Query.isReverse);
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
  const followsLine = Query.needsNeighbours;
  const skipsNan = !Query.showsNanBuckets;
  const hasFilter = Query.filtersSamples;
  let first = job.bucket;
  let last = first == NO_BUCKET ? -1 : laterBy(first, Query.length - 1);
  for (let at = Walk.next(); at != 0; at = Walk.next()) {
    const time = Sample.at(at).time;
    const value = Sample.at(at).value;
    if (Work.left-- <= 0) return pauseAt(job, time);
    if (!Query.passes(time, value) || (F64.isNaN(value) && skipsNan)) continue;
    if (time < first || time > last) {
      first = Query.bucketOf(time);
      last = laterBy(first, Query.length - 1);
      const hasMoved =
        followsLine && F64.isNaN(value)
          ? findNextNumber(job, at) && moveTo(job, first, job.nextTime, job.nextValue)
          : moveTo(job, first, time, value);
      if (!hasMoved) return pauseAt(job, time);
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

/**
 * When a NaN opens a bucket, the buckets before it still depend on the next number. Returns whether the job knows that
 * number. If it is not in the current chunk, `lookAhead` has to find it first.
 */
function findNextNumber(job: Job, nan: usize): bool {
  const time = Sample.at(nan).time;
  if (Query.isReverse ? job.nextTime < time : job.nextTime >= time) return true;
  for (let at = Walk.peekAfter(nan); at != 0; at = Walk.peekAfter(at)) {
    if (noteIfNumber(job, Sample.at(at))) return true;
  }
  job.nextTime = time;
  job.isLookingAhead = true;
  return false;
}

/** Continues the search for the next number. A long run of NaNs takes several slices. */
function lookAhead(job: Job, series: Series): void {
  if (Query.isReverse) Walk.begin(series, job.earliest, job.nextTime, true);
  else Walk.begin(series, job.nextTime, job.latest);
  for (let at = Walk.next(); at != 0; at = Walk.next()) {
    job.nextTime = Sample.at(at).time;
    if (noteIfNumber(job, Sample.at(at)) || Work.left-- <= 0) return;
  }
  const outside = neighbour(job, series, Query.isReverse);
  if (outside != 0) noteNext(job, Sample.at(outside).time, Sample.at(outside).value);
  else noteNext(job, Query.isReverse ? -1 : i64.MAX_VALUE, NaN);
}

function noteIfNumber(job: Job, sample: Sample): bool {
  if (F64.isNaN(sample.value) || !Query.passes(sample.time, sample.value)) return false;
  noteNext(job, sample.time, sample.value);
  return true;
}

function noteNext(job: Job, time: i64, value: f64): void {
  job.nextTime = time;
  job.nextValue = value;
  job.isLookingAhead = false;
}

/** Writes the last buckets. Returns whether that is complete. */
function endBuckets(job: Job, series: Series): bool {
  if (job.bucket == NO_BUCKET || isFull(job)) return true;
  const after = neighbour(job, series, Query.isReverse);
  const time: i64 = after == 0 ? 0 : Sample.at(after).time;
  const value = after == 0 ? NaN : Sample.at(after).value;
  const isFilled = fillsToEdge(job, series, Query.isReverse);
  if (
    isFilled &&
    !moveTo(job, Query.bucketOf(Query.isReverse ? job.earliest : job.latest), time, value)
  )
    return isFull(job);
  // No empty bucket follows the last sample of the series.
  if (isFilled || job.summary.countFor(Aggregator.CountAll) > 0) closeBucket(job, time, value);
  return true;
}

/** Closes the buckets before this one. The sample is the next number after them. Returns false if it had to stop. */
function moveTo(job: Job, bucket: i64, time: i64, value: f64): bool {
  if (job.bucket == NO_BUCKET) job.bucket = bucket;
  if (Query.showsEmpty && !expectGap(job, bucket, rowsLeft(job))) return false;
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

/** The sample is the next number that the walk meets; NaN if there is none. */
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
