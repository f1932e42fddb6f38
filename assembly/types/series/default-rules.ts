/**
 * Implements `ts-compaction-policy`: the compaction rules and destination series that are set up when adding a sample
 * implicitly creates a series.
 */

import { DefaultRule, defaultRulesMax } from "../../abi";
import { copyBytes, writeText } from "../../base/bytes";
import { clusterEnabled, Settings } from "../../base/frame";
import { alloc, free } from "../../base/memory";
import { Journal } from "../../keyspace/journal";
import { currentDatabase, lookupWrite, slotOf } from "../../keyspace/keyspace";
import { writeInt64 } from "../../protocol/number";
import { Setting } from "../../settings";
import { NAME_HEADER, Name } from "../../structures/series/names";
import { hasRoom, Series } from "../../structures/series/series";
import { Aggregator } from "../../structures/series/summary";
import { aggregatorWord, isSeries, notifyOf, seriesOf, shorterRetention, word } from "./common";
import { addSeries } from "./create";
import { sourceOf } from "./links";
import { applyDefaults } from "./options";
import { link } from "./rules";

/** For what a destination adds to its source's key, or to its labels. */
export const ADDED_BYTES: u32 = 96;

const rules: usize = memory.data(defaultRulesMax * DefaultRule.Size * 8, 16);

/** The host writes `Setting.SeriesDefaultRules` rules there. */
export function defaultRulesPtr(): usize {
  return rules;
}

export function countDefaultRules(): u32 {
  return <u32>Settings.value(Setting.SeriesDefaultRules);
}

function field(index: u32, name: DefaultRule): i64 {
  return <i64>load<f64>(rules + ((index * DefaultRule.Size + name) << 3));
}

export function shortestDefaultRetention(): i64 {
  let shortest: i64 = 0;
  for (let index: u32 = 0; index < countDefaultRules(); index++) {
    shortest = shorterRetention(shortest, field(index, DefaultRule.Retention));
  }
  return shortest;
}

/** `journalBytes` are reserved for the whole command. */
export function addDefaultRules(e: usize, journalBytes: usize): void {
  for (let index: u32 = 0; index < countDefaultRules(); index++) {
    const aggregator = <Aggregator>field(index, DefaultRule.Aggregator);
    const length = field(index, DefaultRule.Length);
    const alignment = field(index, DefaultRule.Alignment);
    const key = targetKey(seriesOf(e).key, aggregator, length, alignment);
    let target = lookupWrite(
      currentDatabase(),
      slotOf(key.bytes, key.length),
      key.bytes,
      key.length,
    );
    if (target == 0 && !isInOtherSlot(key, seriesOf(e).key)) {
      const series = Series.make(key.copy(), targetLabels(seriesOf(e).labels, aggregator, length));
      applyDefaults(series);
      series.retention = field(index, DefaultRule.Retention);
      target = addSeries(series);
      notifyOf(series, "ts.create");
    }
    free(key.ptr);
    // A destination may have outlived an earlier source with this key.
    if (isFree(target, journalBytes)) link(e, target, aggregator, length, alignment);
  }
}

function isFree(e: usize, journalBytes: usize): bool {
  if (!isSeries(e) || seriesOf(e).rules != 0) return false;
  if (!hasRoom(0, seriesOf(e).changeBytes) || !Journal.reserve(seriesOf(e).ownBytes + journalBytes))
    return false;
  return sourceOf(currentDatabase(), seriesOf(e), true) == 0;
}

function isInOtherSlot(key: Name, other: Name): bool {
  return clusterEnabled && slotOf(key.bytes, key.length) != slotOf(other.bytes, other.length);
}

/** Returns a key such as `key_AVG_60000`. Where a cluster would keep that in another slot, it is `{key}_AVG_60000`. */
function targetKey(source: Name, aggregator: Aggregator, length: i64, alignment: i64): Name {
  const key = Name.write(alloc(source.size + ADDED_BYTES), source.bytes, source.length);
  let at = key.end;
  at += writeText(at, "_");
  const letters = aggregatorWord(aggregator, true);
  copyBytes(at, word, letters);
  at = writeNumber(at + letters, length);
  if (alignment != 0) at = writeNumber(at, alignment);
  key.length = <u32>(at - key.bytes);
  if (!isInOtherSlot(key, source)) return key;
  const suffix = key.bytes + source.length;
  memory.copy(suffix + 2, suffix, at - suffix);
  copyBytes(key.bytes + writeText(key.bytes, "{"), source.bytes, source.length);
  writeText(suffix + 1, "}");
  key.length += 2;
  return key;
}

function writeNumber(at: usize, value: i64): usize {
  return at + writeText(at, "_") + writeInt64(at + 1, value);
}

function targetLabels(source: Name, aggregator: Aggregator, length: i64): Name {
  const labels = Name.write(alloc(source.size + ADDED_BYTES), source.bytes, source.length);
  const value = Name.write(
    writeName(labels.end, "aggregation"),
    word,
    aggregatorWord(aggregator, true),
  );
  const number = Name.at(writeName(value.end, "time_bucket"));
  number.length = writeInt64(number.bytes, length);
  labels.length = <u32>(number.end - labels.bytes);
  return labels;
}

function writeName(at: usize, text: string): usize {
  Name.at(at).length = writeText(at + NAME_HEADER, text);
  return Name.at(at).end;
}
