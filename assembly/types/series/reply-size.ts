/**
 * Rejects a range query whose reply would be too large, before any rows are built. The row counts used here are lower
 * bounds. Empty buckets (the EMPTY option) must also fit within `maxmemory`, because their number is not limited by the
 * stored data.
 */

import { Region } from "../../abi";
import { loseReply, replyRoom, Settings } from "../../base/frame";
import { Setting } from "../../settings";
import { Sample } from "../../structures/series/chunk";
import { Series } from "../../structures/series/series";
import { Aggregator } from "../../structures/series/summary";
import { firstSample } from "../../structures/series/walk";
import { shownFrom } from "./common";
import { giveUp, heldBytesMax, Job, RESULTS_TOO_LARGE, Work } from "./job";
import { Query } from "./query";

/** The bytes in RESP of a row's header with a time of one digit, of the shortest value, and of NaN. */
const ROW_BYTES: f64 = 8;
const VALUE_BYTES: f64 = 4;
const NAN_BYTES: f64 = 6;
/** A present-day time in milliseconds has this many more digits. */
const TIME_BYTES: f64 = 12;
/** Empty buckets may take this much under any `maxmemory`. */
const EMPTY_BYTES_MIN: f64 = 1024 * 1024;

/** Returns whether the number of rows is known without reading the samples. */
export function isSizePredictable(): bool {
  return !Query.filtersSamples && (Query.length == 0 || Query.showsEmpty);
}

/** Adds the rows of this series to the job's expected size. Gives up the reply if that is too large. */
export function expectRowsOf(job: Job, series: Series): void {
  let from = max(Query.earliest, shownFrom(series));
  const to = min(Query.latest, series.newest);
  if (series.count == 0 || from > to) return;
  let rows: f64 = 0;
  if (Query.length == 0) rows = countInWholeChunks(series, from, to);
  else {
    Work.spendOnDecoding(series);
    const first = firstSample(series, shownFrom(series), to);
    if (first == 0) return;
    from = Query.bucketOf(max(from, Sample.at(first).time));
    rows = bucketsBetween(from, Query.bucketOf(to)) + 1;
  }
  rows = min(rows, <f64>Query.count);
  job.expectedRows += rows;
  const emptyRows = max(rows - <f64>series.count, 0);
  job.expectedEmptyRows += emptyRows;
  if (!allowEmptyRows(job.expectedEmptyRows)) return;
  job.expectedText += textBytes(from, rows, emptyRows);
  requireRoom(job.expectedRows * Query.rowBytes, job.expectedText);
}

/**
 * Checks the empty buckets between the job's current bucket and this one. With a filter on samples, such a gap is only
 * known once the walk has reached its end. Returns false if the reply was given up.
 */
export function expectGap(job: Job, bucket: i64, rowsLeft: i64): bool {
  const from = min(job.bucket, bucket);
  const rows = min(bucketsBetween(from, max(job.bucket, bucket)), <f64>rowsLeft);
  // A gap that takes several slices is counted only once.
  if (rows > 1 && (job.gapRows == 0 || job.gapEnd != bucket || job.gapRecord != job.record)) {
    job.gapRows += rows - 1;
    job.gapEnd = bucket;
    job.gapRecord = job.record;
    if (!allowEmptyRows(job.gapRows)) return false;
  }
  if (rows < 1024) return true;
  return requireRoom(<f64>job.part.length + rows * Query.rowBytes, textBytes(from, rows, rows - 1));
}

function allowEmptyRows(rows: f64): bool {
  const limit = Settings.value(Setting.MaxMemory);
  const bytes = rows * (<f64>Query.rowBytes + ROW_BYTES + TIME_BYTES + NAN_BYTES * Query.width);
  if (limit == 0 || bytes <= max(limit, EMPTY_BYTES_MIN)) return true;
  return giveUp(
    "OOM the EMPTY buckets need more memory than 'maxmemory'. Use a shorter range, longer buckets or COUNT",
  );
}

/** The first bucket may begin before 0, so the distance needs all 64 bits. */
function bucketsBetween(earlier: i64, later: i64): f64 {
  return <f64>(<u64>(later - earlier) / <u64>Query.length);
}

function countInWholeChunks(series: Series, from: i64, to: i64): f64 {
  let count: i64 = 0;
  for (let at = series.chunkFrom(from); at < series.chunkCount && count < Query.count; at++) {
    const chunk = series.chunkAt(at);
    if (chunk.lastTime > to) break;
    if (chunk.firstTime >= from) count += chunk.count;
    Work.left--;
  }
  return <f64>count;
}

/** Returns the bytes in RESP of rows whose times begin at `from`. Of these rows, `emptyRows` are empty buckets. */
function textBytes(from: i64, rows: f64, emptyRows: f64): f64 {
  let bytes = rows * (ROW_BYTES + VALUE_BYTES * Query.width);
  const step = <f64>max<i64>(Query.length, 1);
  // Each power of ten adds a digit to the times that reach it.
  for (let power: f64 = 10; power < <f64>from + rows * step; power *= 10)
    bytes += rows - max(ceil((power - <f64>from) / step), 0);
  for (let i: u32 = 0; i < Query.width; i++) {
    if (isNanWhenEmpty(Query.aggregator(i))) bytes += emptyRows * (NAN_BYTES - VALUE_BYTES);
  }
  return bytes;
}

function isNanWhenEmpty(aggregator: Aggregator): bool {
  if (aggregator == Aggregator.Sum || aggregator == Aggregator.Count) return false;
  return aggregator != Aggregator.Last && aggregator < Aggregator.Twa;
}

/** A buffer counts twice while it grows. Its last growth has doubled it, or, if it is large, has added an eighth. */
function peakBytes(bytes: f64): f64 {
  return bytes > <f64>(128 << 20) ? (2 * bytes * 8) / 9 : bytes;
}

function requireRoom(partBytes: f64, text: f64): bool {
  // A shard replies with the part itself, and a group may have far fewer rows than its series.
  const keptText = Query.isPart || Query.groupLabel != 0 ? 0 : text;
  const reply = Query.isPart ? partBytes : keptText;
  const peak = max(peakBytes(partBytes), partBytes + peakBytes(keptText));
  if (peak > heldBytesMax()) return giveUp(RESULTS_TOO_LARGE);
  return reply <= <f64>Region.FlushAt || reply <= <f64>replyRoom() || loseReply(true);
}
