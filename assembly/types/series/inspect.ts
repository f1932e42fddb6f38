/** TS.GET and TS.INFO. */

import { Arg, argc, replyLost, resp3 } from "../../base/frame";
import { usableSize } from "../../base/memory";
import { Database } from "../../keyspace/database";
import { currentDatabase } from "../../keyspace/keyspace";
import {
  replyArray,
  replyDouble,
  replyError,
  replyInt,
  replyMap,
  replyNull,
  replySimple,
} from "../../protocol/reply";
import { Sample } from "../../structures/series/chunk";
import { Name } from "../../structures/series/names";
import { NO_BUCKET, Rule } from "../../structures/series/rule";
import { Series, seriesBytes } from "../../structures/series/series";
import { countSamples, firstSample } from "../../structures/series/walk";
import { aggregatorWord, findSeries, policyWord, refuse, seriesOf, shownFrom } from "./common";
import { sourceOf, targetOf } from "./links";
import { replyEntries, replyLabels, replyName, replyRow, replyWord } from "./replies";

const latest: usize = memory.data(16, 16);

/** Returns the sample that the open bucket of the series' source would give, or 0. */
export function openSample(database: Database, series: Series): usize {
  const source = sourceOf(database, series, false);
  if (source == 0) return 0;
  const rule = Rule.at(seriesOf(source).ruleFor(series.key));
  if (rule.open == NO_BUCKET || rule.summary.countFor(rule.aggregator) == 0) return 0;
  Sample.at(latest).time = max<i64>(rule.open, 0);
  Sample.at(latest).value = rule.summary.result(rule.aggregator);
  return Sample.at(latest).time >= max(series.newest, shownFrom(series)) ? latest : 0;
}

/** Returns the newest sample that reads show, or 0. */
export function newestSample(series: Series): usize {
  if (series.count == 0 || series.newest < shownFrom(series)) return 0;
  return series.newestPtr;
}

export function get(): void {
  if (argc > 3) return replyError("ERR wrong number of arguments for 'ts.get' command");
  if (argc == 3 && !Arg.is(2, "latest")) {
    refuse("wrong 3rd argument");
    return;
  }
  const e = findSeries(1, false);
  if (e == 0) return;
  let sample = argc == 3 ? openSample(currentDatabase(), seriesOf(e)) : 0;
  if (sample == 0) sample = newestSample(seriesOf(e));
  if (sample == 0) replyArray(0);
  else replyRow(sample, 1);
}

function replyField(name: string, value: i64): void {
  replySimple(name);
  replyInt(value);
}

export function info(): void {
  if (argc > 3) return replyError("ERR wrong number of arguments for 'ts.info' command");
  const e = findSeries(1, false);
  if (e == 0) return;
  const series = seriesOf(e);
  const isDebug = argc == 3 && Arg.is(2, "debug");
  replyMap(isDebug ? 16 : 14);
  replyField("totalSamples", countSamples(series, shownFrom(series), series.newest));
  replyField("memoryUsage", seriesBytes(series.ptr, 0));
  const first = firstSample(series, shownFrom(series), series.newest);
  replyField("firstTimestamp", first == 0 ? 0 : Sample.at(first).time);
  replyField("lastTimestamp", series.newest);
  replyField("retentionTime", series.retention);
  replyField("chunkCount", max<u32>(series.chunkCount, 1));
  replyField("chunkSize", series.chunkSize);
  replySimple("chunkType");
  replySimple(series.isUncompressed ? "uncompressed" : "compressed");
  replySimple("duplicatePolicy");
  replyWord(policyWord(series.policy));
  replySimple("labels");
  replyLabels(series.labels);
  replySimple("sourceKey");
  if (sourceOf(currentDatabase(), series, false) == 0) replyNull();
  else replyName(Name.at(series.source));
  replySimple("rules");
  replyRules(series);
  replyField("ignoreMaxTimeDiff", series.ignoredTime);
  replySimple("ignoreMaxValDiff");
  replyDouble(series.ignoredValue);
  if (isDebug) replyChunks(series);
}

function replyRules(series: Series): void {
  let count: u32 = 0;
  for (let at = series.rules; at != 0; at = Rule.at(at).next) {
    Rule.at(at).entry = targetOf(currentDatabase(), series, Rule.at(at), false);
    if (Rule.at(at).entry != 0) count++;
  }
  replyEntries(count);
  for (let at = series.rules; at != 0; at = Rule.at(at).next) {
    const rule = Rule.at(at);
    if (rule.entry == 0) continue;
    if (!resp3) replyArray(4);
    replyName(rule.target);
    if (resp3) replyArray(3);
    replyInt(rule.length);
    replyWord(aggregatorWord(rule.aggregator, true));
    replyInt(rule.alignment);
  }
}

function replyChunks(series: Series): void {
  replySimple("keySelfName");
  replyName(series.key);
  replySimple("Chunks");
  replyArray(max<u32>(series.chunkCount, 1));
  if (series.chunkCount == 0) replyChunk(0, 0, 0, 0);
  for (let index: u32 = 0; index < series.chunkCount && !replyLost; index++) {
    const chunk = series.chunkAt(index);
    replyChunk(chunk.firstTime, chunk.lastTime, chunk.count, usableSize(chunk.ptr));
  }
}

function replyChunk(first: i64, last: i64, count: u32, bytes: usize): void {
  replyMap(5);
  replyField("startTimestamp", first);
  replyField("endTimestamp", last);
  replyField("samples", count);
  replyField("size", bytes);
  replySimple("bytesPerSample");
  replyDouble(count == 0 ? 0 : <f64>bytes / <f64>count);
}
