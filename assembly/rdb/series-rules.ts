/**
 * Saves and loads the compaction rules of a time series in Redis's RDB format. Each item is an unsigned integer, unless
 * it is marked as a double (D).
 *
 *   rule    destination, length of a bucket, alignment, aggregator, the open bucket (2^64 - 1: none),
 *           whether that has a value (from version 9), state
 *   state   min, max, range      maximum D, minimum D
 *           sum, last, counts    the result D
 *           first                the result D, whether there is none
 *           avg                  sum D, count D, whether the sum has overflowed and is the mean
 *           variances            sum D, sum of squares D, count
 *           twa                  area D, last time, last value D, the bucket's beginning and end, first and last time
 *                                covered, whether no sample precedes, count, 0
 *
 * A rule must continue exactly as it would have without the file, or a replica would get other samples.
 */
import { free } from "../base/memory";
import { Sample } from "../structures/series/chunk";
import { NO_BUCKET, Rule } from "../structures/series/rule";
import { Series } from "../structures/series/series";
import { Aggregator, isVariance, laterBy, Summary } from "../structures/series/summary";
import { Walk } from "../structures/series/walk";
import { ReadItem, WriteItem } from "./module-items";
import { RdbString } from "./reader";
import {
  ALIGNMENT_VERSION,
  FEWER_FLAGS_VERSION,
  NAN_VERSION,
  OVERFLOW_VERSION,
  POLICY_VERSION,
} from "./series-versions";

export function needsNanVersion(rule: Rule): bool {
  return rule.aggregator >= Aggregator.CountNan || (rule.open != NO_BUCKET && !hasValue(rule));
}

function hasValue(rule: Rule): bool {
  return rule.summary.countFor(rule.aggregator) > 0;
}

function hasExtremes(aggregator: Aggregator): bool {
  return aggregator <= Aggregator.Max || aggregator == Aggregator.Range;
}

export function saveRule(rule: Rule, version: u32): void {
  const aggregator = rule.aggregator;
  const summary = rule.summary;
  WriteItem.string(rule.target.bytes, rule.target.length);
  WriteItem.unsigned(rule.length);
  WriteItem.unsigned(rule.alignment);
  WriteItem.unsigned(aggregator);
  WriteItem.unsigned(rule.open == NO_BUCKET ? -1 : max<i64>(rule.open, 0));
  if (version >= NAN_VERSION) WriteItem.unsigned(<u64>hasValue(rule));
  if (hasExtremes(aggregator)) {
    WriteItem.double(hasValue(rule) ? summary.max : -F64.MAX_VALUE);
    WriteItem.double(hasValue(rule) ? summary.min : F64.MAX_VALUE);
  } else if (aggregator == Aggregator.Avg) {
    WriteItem.double(summary.hasOverflowed ? summary.mean : summary.sum);
    WriteItem.double(summary.count);
    WriteItem.unsigned(<u64>summary.hasOverflowed);
  } else if (isVariance(aggregator)) {
    WriteItem.double(summary.sum);
    WriteItem.double(summary.squares);
    WriteItem.unsigned(<u64>summary.count);
  } else if (aggregator == Aggregator.Twa) saveLine(rule, summary);
  else {
    WriteItem.double(hasValue(rule) ? summary.result(aggregator) : 0);
    if (aggregator == Aggregator.First) WriteItem.unsigned(<u64>!hasValue(rule));
  }
}

function saveLine(rule: Rule, summary: Summary): void {
  const hasLine = !F64.isNaN(summary.lineValue);
  WriteItem.double(summary.area);
  WriteItem.unsigned(summary.lineTime);
  WriteItem.double(hasLine ? summary.lineValue : 0);
  WriteItem.unsigned(max<i64>(rule.open, 0));
  WriteItem.unsigned(rule.open == NO_BUCKET ? 0 : laterBy(rule.open, rule.length));
  WriteItem.unsigned(summary.lineTime - summary.covered);
  WriteItem.unsigned(summary.lineTime);
  WriteItem.unsigned(<u64>!hasLine);
  WriteItem.unsigned(<u64>summary.count);
  WriteItem.unsigned(0);
}

/** Reads what follows the destination. */
export function readRule(rule: Rule, version: u32): void {
  rule.length = ReadItem.atMost(i64.MAX_VALUE);
  if (version >= ALIGNMENT_VERSION) rule.alignment = ReadItem.atMost(i64.MAX_VALUE);
  const aggregator = <Aggregator>ReadItem.atMost(Aggregator.CountAll);
  rule.aggregator = aggregator;
  const open = <i64>ReadItem.unsigned();
  const isFilled = version >= NAN_VERSION ? ReadItem.unsigned() != 0 : open >= 0;
  if (!ReadItem.require(rule.length > 0 && aggregator != Aggregator.None && open >= -1)) return;
  const summary = rule.summary;
  summary.count = 1;
  if (hasExtremes(aggregator)) {
    summary.max = ReadItem.double();
    summary.min = ReadItem.double();
    if (version < ALIGNMENT_VERSION && readByteFlag()) summary.clear();
  } else if (aggregator == Aggregator.Avg) {
    summary.sum = summary.mean = ReadItem.double();
    summary.count = ReadItem.double();
    summary.hasOverflowed = version >= OVERFLOW_VERSION && ReadItem.unsigned() != 0;
  } else if (isVariance(aggregator)) {
    summary.sum = ReadItem.double();
    summary.squares = ReadItem.double();
    summary.count = <f64>ReadItem.unsigned();
  } else if (aggregator == Aggregator.Twa) readLine(summary);
  else {
    const result = ReadItem.double();
    summary.sum = summary.first = summary.last = result;
    if (aggregator == Aggregator.CountNan) summary.nanCount = result;
    else if (aggregator == Aggregator.Count || aggregator == Aggregator.CountAll)
      summary.count = result;
    const isFirst = aggregator == Aggregator.First;
    const hasFlag = version >= POLICY_VERSION && (isFirst || version < FEWER_FLAGS_VERSION);
    // The other aggregators continue correctly from their stored result, whatever the flag says.
    if (hasFlag && ReadItem.unsigned() != 0 && isFirst) summary.clear();
  }
  if (open < 0) summary.reset();
  else {
    rule.open = rule.bucketOf(open);
    if (!isFilled) summary.clear();
  }
}

/** Reads a flag that is stored as a string of one byte. */
function readByteFlag(): bool {
  if (!ReadItem.string()) return false;
  const isSet = ReadItem.require(RdbString.length == 1) && load<u8>(RdbString.ptr) != 0;
  free(RdbString.owned);
  return isSet;
}

function readLine(summary: Summary): void {
  summary.area = ReadItem.double();
  summary.lineTime = ReadItem.unsigned();
  summary.last = summary.lineValue = ReadItem.double();
  ReadItem.unsigned();
  ReadItem.unsigned();
  const first = ReadItem.unsigned();
  summary.covered = ReadItem.unsigned() - first;
  const isFirst = ReadItem.unsigned() != 0;
  summary.count = <f64>ReadItem.unsigned();
  ReadItem.unsigned();
  if (summary.count > 0) return;
  summary.clear();
  if (isFirst) summary.reset();
}

/**
 * Called when the samples are loaded. A variance does not follow from the file's sums in a stable way, so the last
 * samples of the open bucket are summed up again. Only a file of Redis can lack some of them.
 */
export function resumeRule(series: Series, rule: Rule): void {
  const summary = rule.summary;
  if (rule.open != NO_BUCKET && (series.count == 0 || rule.open > series.newest)) {
    rule.open = NO_BUCKET;
    summary.reset();
  }
  if (!isVariance(rule.aggregator) || summary.count == 0) return;
  let missing = summary.count;
  let from: i64 = 0;
  Walk.begin(series, rule.open, series.newest, true);
  for (let at = Walk.next(); at != 0 && missing > 0; at = Walk.next()) {
    from = Sample.at(at).time;
    if (!F64.isNaN(Sample.at(at).value)) missing--;
  }
  if (missing > 0) {
    summary.center = summary.sum / summary.count;
    summary.spread = max(summary.squares - summary.sum * summary.center, 0);
    return;
  }
  summary.clear();
  Walk.begin(series, from, series.newest);
  for (let at = Walk.next(); at != 0; at = Walk.next()) summary.add(Sample.at(at).value, true);
}
