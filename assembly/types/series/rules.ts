/** TS.CREATERULE and TS.DELETERULE. */
import { Arg, argc } from "../../base/frame";
import { Journal } from "../../keyspace/journal";
import { currentDatabase } from "../../keyspace/keyspace";
import { replyError, replyOk } from "../../protocol/reply";
import {
  dropOutdated,
  noteReturned,
  ordinarilyKeptFrom,
  visibleFrom,
} from "../../structures/series/change";
import { RULES_MAX, Rule } from "../../structures/series/rule";
import { Series } from "../../structures/series/series";
import { Aggregator } from "../../structures/series/summary";
import { DirtyCount } from "../dirty";
import {
  aggregatorWord,
  changeSeries,
  ensureRoom,
  findSeries,
  naturalAt,
  notifyOf,
  parseAggregator,
  refuse,
  seriesOf,
  word,
} from "./common";
import { dropEndedRules, prepareLinks, sourceOf } from "./links";
import { refuseBucketLength } from "./query";

export function createRule(): bool {
  if (argc > 7) {
    replyError("ERR wrong number of arguments for 'ts.createrule' command");
    return false;
  }
  if (!Arg.is(3, "aggregation")) return refuse("Couldn't parse AGGREGATION");
  const aggregator = parseAggregator(Arg.ptr(4), Arg.length(4));
  if (aggregator == Aggregator.None) return refuse("Unknown aggregation type");
  const length = naturalAt(5);
  if (length <= 0) return refuseBucketLength(5);
  const alignment = argc == 7 ? naturalAt(6) : 0;
  if (alignment < 0) return refuse("Couldn't parse alignTimestamp");
  const source = findSeries(1, true);
  const target: usize = source == 0 ? 0 : findSeries(2, true);
  if (target == 0) return false;
  if (source == target) return refuse("the source key and destination key should be different");
  if (!prepareBoth(source, target)) return false;
  if (sourceOf(currentDatabase(), seriesOf(source), true) != 0)
    return refuse("the source key already has a source rule");
  if (countRules(seriesOf(target)) > 0) return refuse("the destination key already has a dst rule");
  if (sourceOf(currentDatabase(), seriesOf(target), true) != 0)
    return refuse("the destination key already has a src rule");
  if (countRules(seriesOf(source)) >= RULES_MAX)
    return refuse("a series can have at most 1024 rules");
  link(source, target, aggregator, length, alignment);
  replyOk();
  return true;
}

function prepareBoth(source: usize, target: usize): bool {
  const names: usize = (Arg.length(1) + Arg.length(2)) << 1;
  const bytes = seriesOf(source).changeBytes + seriesOf(target).changeBytes;
  const journalBytes = names + seriesOf(source).ownBytes;
  return (
    prepareLinks(seriesOf(source), names, true) &&
    prepareLinks(seriesOf(target), journalBytes, true) &&
    ensureRoom(bytes, names)
  );
}

/** Counts the rules whose destinations `prepareLinks` has found. */
function countRules(series: Series): u32 {
  let count: u32 = 0;
  for (let at = series.rules; at != 0; at = Rule.at(at).next)
    count += <u32>(Rule.at(at).entry != 0);
  return count;
}

/** Creates a rule, and journals it. */
export function link(
  sourceEntry: usize,
  targetEntry: usize,
  aggregator: Aggregator,
  length: i64,
  alignment: i64,
): void {
  const source = changeSeries(sourceEntry);
  const target = changeSeries(targetEntry);
  // Links that have ended could return with a RESTORE, and form a chain.
  target.dropLinks();
  source.setSource(0);
  dropEndedRules(source);
  dropOutdated(source);
  const wasKept = ordinarilyKeptFrom(source);
  source.addRule(Rule.make(target.key.copy(), aggregator, length, alignment));
  if (source.holds != 0) noteReturned(source, wasKept, visibleFrom(source));
  target.setSource(source.key.copy().ptr);
  notifyOf(source, "ts.createrule:src");
  notifyOf(target, "ts.createrule:dest");
  DirtyCount.increment();
  if (!Journal.begin(currentDatabase().index, 7)) return;
  Journal.word("TS.CREATERULE");
  Journal.bytes(source.key.bytes, source.key.length);
  Journal.bytes(target.key.bytes, target.key.length);
  Journal.word("AGGREGATION");
  Journal.bytes(word, aggregatorWord(aggregator));
  Journal.int(length);
  Journal.int(alignment);
}

export function deleteRule(): bool {
  const source = findSeries(1, true);
  const target: usize = source == 0 ? 0 : findSeries(2, true);
  if (target == 0 || !prepareBoth(source, target)) return false;
  if (sourceOf(currentDatabase(), seriesOf(target), true) != source)
    return refuse("compaction rule does not exist");
  const series = changeSeries(source);
  series.removeRule(Rule.at(series.ruleFor(seriesOf(target).key)));
  changeSeries(target).setSource(0);
  notifyOf(series, "ts.deleterule:src");
  notifyOf(seriesOf(target), "ts.deleterule:dest");
  DirtyCount.increment();
  Journal.verbatim(currentDatabase().index);
  replyOk();
  return true;
}
