/**
 * Saves and loads time series in RDB files, as values of Redis's module type TSDB-TYPE (see `skip.ts`). Each item is an
 * unsigned integer, unless it is marked as a string (S) or a double (D).
 *
 *   key S, retention, chunk size, encoding (1 uncompressed, 2 compressed), newest time, newest value D,
 *   samples, policy, 0 | 1 source S, from version 8: the limits of IGNORE (time, value D),
 *   count { label S, value S }, count { rule }, count { chunk }
 *
 * Atoll reads versions 0 to 9 (see `series-versions.ts`). It writes 8, which every Redis 8 reads, unless a rule needs
 * 9.
 */
import { Encoding, ValueType } from "../abi";
import { equalsWord } from "../base/bytes";
import { Settings } from "../base/frame";
import { free, resize } from "../base/memory";
import { Setting } from "../settings";
import { mix } from "../snapshot/digest-sum";
import { visibleFrom } from "../structures/series/change";
import { SAMPLE } from "../structures/series/chunk";
import { MARKS_BYTES_MAX, MARKS_LABEL, Marks } from "../structures/series/marks";
import { countLabels, NAME_HEADER, Name } from "../structures/series/names";
import { Registry } from "../structures/series/registry";
import { RULE_BYTES, RULES_MAX, Rule } from "../structures/series/rule";
import { hasRoom, Policy, Series } from "../structures/series/series";
import { Aggregator } from "../structures/series/summary";
import { decoded, Walk } from "../structures/series/walk";
import { ReadItem, WriteItem } from "./module-items";
import { Loading } from "./read-value-state";
import { RdbReader, RdbString } from "./reader";
import { SaveCursor, StepLimits } from "./save-cursor";
import { LIST_STEP, readChunk, readSampleList, saveChunk } from "./series-chunks";
import { parseHolds, saveHolds } from "./series-holds";
import { countMarkLabels, parseLate, parseMarks, resumeMarks, saveMarks } from "./series-marks";
import { needsNanVersion, readRule, resumeRule, saveRule } from "./series-rules";
import { SeriesSources } from "./series-sources";
import {
  CHUNKS_VERSION,
  ENCODING_VERSION,
  IGNORE_VERSION,
  NAN_VERSION,
  POLICY_VERSION,
} from "./series-versions";
import { ModuleItem } from "./skip";
import { RdbWriter } from "./writer";

const SERIES_MODULE: u64 = 0x4d20c1f9360f1000;
/** A chunk takes as long to write as so many elements of other types. */
const CHUNK_ELEMENTS: u32 = 128;
export const LABELS_BYTES_MAX: u32 = 1 << 20;

export function saveSeries(cursor: SaveCursor): bool {
  const series = Series.at(cursor.ptr);
  if (cursor.step++ == 0) saveHead(series);
  if (series.chunkCount == 0) saveChunk(decoded, series.isUncompressed);
  while (cursor.index < series.chunkCount) {
    saveChunk(series.chunkAt(cursor.index++).decode(decoded), series.isUncompressed);
    StepLimits.elementsLeft -= min(StepLimits.elementsLeft - 1, CHUNK_ELEMENTS);
    if (StepLimits.countElement() && cursor.index < series.chunkCount) return false;
  }
  WriteItem.end();
  return true;
}

function saveName(name: Name): void {
  WriteItem.string(name.bytes, name.length);
}

function saveHead(series: Series): void {
  let version = IGNORE_VERSION;
  for (let at = series.rules; at != 0; at = Rule.at(at).next) {
    if (needsNanVersion(Rule.at(at))) version = NAN_VERSION;
  }
  RdbWriter.length64(SERIES_MODULE + version);
  saveName(series.key);
  WriteItem.unsigned(series.retention);
  WriteItem.unsigned(series.chunkSize);
  WriteItem.unsigned(series.isUncompressed ? 1 : 2);
  WriteItem.unsigned(series.newest);
  WriteItem.double(series.newestValue);
  WriteItem.unsigned(series.count);
  WriteItem.unsigned(series.policy);
  WriteItem.unsigned(<u64>(series.source != 0));
  if (series.source != 0) saveName(Name.at(series.source));
  WriteItem.unsigned(series.ignoredTime);
  WriteItem.double(series.ignoredValue);
  const labels = series.labels;
  WriteItem.unsigned(countLabels(labels) + countMarkLabels(series) + <u32>(series.holds != 0));
  for (let each = Name.at(labels.bytes); each.ptr < labels.end; each = each.next) saveName(each);
  if (series.marks != 0) saveMarks(Marks.at(series.marks));
  if (series.holds != 0) saveHolds(series);
  WriteItem.unsigned(series.ruleCount);
  for (let at = series.rules; at != 0; at = Rule.at(at).next) saveRule(Rule.at(at), version);
  WriteItem.unsigned(max<u32>(series.chunkCount, 1));
}

/**
 * Looks at the next byte, which must have arrived. valkey-timeseries uses the same identity for another format, which
 * begins with a number instead of the key.
 */
export function isSeriesFormat(module: u64, version: u32): bool {
  return (
    module == SERIES_MODULE &&
    version <= NAN_VERSION &&
    <i32>load<u8>(RdbReader.at) == ModuleItem.String
  );
}

/** Reads all that precedes the chunks. */
export function beginSeries(version: u32): bool {
  if (!hasRoom(offsetof<Series>() + 64, Registry.growthBytes(1))) return RdbReader.outOfMemory();
  ReadItem.begin();
  const key = readName();
  if (key == 0) return false;
  const series = Series.make(Name.at(key), Name.make(0, 0));
  readOptions(series, version);
  readLabels(series);
  for (let left = ReadItem.unsigned(); left > 0; left--) {
    const target = readName();
    if (target == 0) break;
    const rule = Rule.make(Name.at(target), Aggregator.None, 1, 0);
    ReadItem.require(series.ruleFor(rule.target) == 0 && series.ruleCount < RULES_MAX);
    series.addRule(rule);
    readRule(rule, version);
  }
  const count = ReadItem.atMost(u32.MAX_VALUE);
  if (!ReadItem.isOk) {
    series.release();
    return false;
  }
  Loading.type = ValueType.Series;
  Loading.encoding = Encoding.Series;
  Loading.ptr = series.ptr;
  Loading.left = count + 1;
  if (version < CHUNKS_VERSION) {
    // These versions count samples instead of chunks. `Loading.state` is the number that is still to be read.
    Loading.state = count;
    Loading.left = (count + LIST_STEP - 1) / LIST_STEP + 1;
    SeriesSources.areMissing = true;
  }
  return true;
}

/**
 * After `beginSeries`: puts the samples of `earlier` before those that will be read. Both series share these chunks.
 */
export function continueFrom(earlier: Series): bool {
  if (Loading.state > 0) return RdbReader.corrupt();
  if (!hasRoom(0, earlier.chunkCount << 4)) return RdbReader.outOfMemory();
  const series = Series.at(Loading.ptr);
  for (let index: u32 = 0; index < earlier.chunkCount; index++) {
    earlier.chunkAt(index).users++;
    series.insertChunk(index, earlier.chunkAt(index));
  }
  series.newest = earlier.newest;
  series.newestValue = earlier.newestValue;
  return true;
}

/** Reads a chunk, a part of a list of samples, or the end. */
export function continueSeries(): bool {
  const series = Series.at(Loading.ptr);
  if (Loading.state > 0) {
    const count = <u32>min<u64>(Loading.state, LIST_STEP);
    if (!readSampleList(series, count)) return false;
    Loading.state -= count;
    return true;
  }
  if (Loading.left > 1) return readChunk(series);
  ReadItem.begin();
  if (!ReadItem.end()) return false;
  for (let at = series.rules; at != 0; at = Rule.at(at).next) resumeRule(series, Rule.at(at));
  if (series.marks != 0) resumeMarks(series, Marks.at(series.marks));
  return true;
}

/** Returns the address of a new name, or 0. There is then also memory for a rule. */
function readName(): usize {
  if (!ReadItem.string()) return 0;
  ReadItem.isOk = hasRoom(RULE_BYTES, RdbString.length + NAME_HEADER) || RdbReader.outOfMemory();
  const name = ReadItem.isOk ? Name.make(RdbString.ptr, RdbString.length).ptr : 0;
  free(RdbString.owned);
  return name;
}

function readOptions(series: Series, version: u32): void {
  series.retention = ReadItem.atMost(i64.MAX_VALUE);
  const sizeUnit: u32 = version < CHUNKS_VERSION ? SAMPLE : 1;
  series.chunkSize = <u32>ReadItem.atMost(<u32>i32.MAX_VALUE / sizeUnit) * sizeUnit;
  series.isUncompressed = version < ENCODING_VERSION || (ReadItem.unsigned() & 1) != 0;
  series.policy = <u8>Settings.value(Setting.SeriesPolicy);
  if (version < CHUNKS_VERSION) return;
  // The newest sample and the count follow from the chunks.
  ReadItem.unsigned();
  ReadItem.double();
  ReadItem.unsigned();
  const policy = version < POLICY_VERSION ? Policy.None : <Policy>ReadItem.atMost(Policy.Sum);
  if (policy != Policy.None) series.policy = <u8>policy;
  if (ReadItem.unsigned() != 0) series.setSource(readName());
  if (version < IGNORE_VERSION) return;
  series.ignoredTime = ReadItem.atMost(i64.MAX_VALUE);
  series.ignoredValue = ReadItem.double();
}

function readLabels(series: Series): void {
  let labels = Name.make(0, 0);
  for (let left = ReadItem.atMost(LABELS_BYTES_MAX) * 2; left > 0 && ReadItem.string(); left--) {
    if ((left & 1) == 0 && equalsWord(RdbString.ptr, RdbString.length, MARKS_LABEL)) {
      free(RdbString.owned);
      readMarks(series);
      left--;
      continue;
    }
    const size = labels.size + RdbString.length + NAME_HEADER;
    if (ReadItem.require(size <= LABELS_BYTES_MAX + NAME_HEADER)) {
      ReadItem.isOk = hasRoom(0, size) || RdbReader.outOfMemory();
    }
    if (ReadItem.isOk) {
      labels = Name.at(resize(labels.ptr, labels.size, size));
      labels.length += Name.write(labels.end, RdbString.ptr, RdbString.length).size;
    }
    free(RdbString.owned);
  }
  if (ReadItem.isOk) series.setLabels(labels);
  else free(labels.ptr);
}

/** Marks and holds do not count towards the limit of the labels. Malformed ones are dropped. */
function readMarks(series: Series): void {
  if (!ReadItem.string()) return;
  ReadItem.isOk = hasRoom(2 * MARKS_BYTES_MAX) || RdbReader.outOfMemory();
  const areMarks = ReadItem.isOk && !parseHolds(series, RdbString.ptr, RdbString.length);
  if (areMarks && series.marks == 0) series.marks = parseMarks(RdbString.ptr, RdbString.length);
  else if (areMarks)
    series.marks = parseLate(Marks.at(series.marks), RdbString.ptr, RdbString.length);
  free(RdbString.owned);
}

/** Mixes what clients can see. It does not depend on the chunks. */
export function digestSeries(sum: usize, ptr: usize): void {
  const series = Series.at(ptr);
  const options = ptr + offsetof<Series>("retention");
  mix(sum, options, offsetof<Series>("users") - offsetof<Series>("retention"));
  mix(sum, ptr + offsetof<Series>("policy"), 1);
  mix(sum, series.labels.ptr, series.labels.size);
  if (series.marks != 0) digestMarks(sum, Marks.at(series.marks));
  if (series.source != 0) mix(sum, series.source, Name.at(series.source).size);
  for (let at = series.rules; at != 0; at = Rule.at(at).next) {
    mix(sum, at, offsetof<Rule>("next"));
    mix(sum, Rule.at(at).target.ptr, Rule.at(at).target.size);
  }
  Walk.begin(series, visibleFrom(series), i64.MAX_VALUE);
  for (let at = Walk.next(); at != 0; at = Walk.next()) mix(sum, at, SAMPLE);
}

/** Leaves out the late intervals. The digest must not change, because nodes of two releases compare it. */
function digestMarks(sum: usize, marks: Marks): void {
  const lateCount = marks.lateCount;
  marks.lateCount = 0;
  mix(sum, marks.ptr, marks.size);
  marks.lateCount = lateCount;
}
