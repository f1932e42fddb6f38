/**
 * The commands that add and delete time series samples. They are journaled with explicit timestamps, and only with the
 * samples that were actually stored.
 */

import { Notify } from "../../abi";
import { Arg, argc, commandFailed, now, replyAt, replyMark } from "../../base/frame";
import { alloc, free } from "../../base/memory";
import { TimeSlice } from "../../base/time-slices";
import { isReplayed } from "../../keyspace/import-mode";
import { Journal } from "../../keyspace/journal";
import { currentDatabase } from "../../keyspace/keyspace";
import { parseInt64 } from "../../protocol/number";
import {
  keepOnlyError,
  replyArray,
  replyError,
  replyInt,
  replyOutOfMemory,
} from "../../protocol/reply";
import { LABELS_BYTES_MAX } from "../../rdb/series";
import { deleteSamples, noteRepair, putSample, visibleFrom } from "../../structures/series/change";
import { Sample } from "../../structures/series/chunk";
import { Registry } from "../../structures/series/registry";
import { Rule } from "../../structures/series/rule";
import { CHANGE_BYTES, Policy, Series } from "../../structures/series/series";
import { countSamples, firstSample } from "../../structures/series/walk";
import { DirtyCount } from "../dirty";
import { refuseAsOlder, takesTime } from "./clock-guard";
import {
  boundAt,
  changeSeries,
  ensureRoom,
  findSeries,
  isSeries,
  journalBytes,
  lookupArgument,
  naturalAt,
  notifyOf,
  refuse,
  requireSeries,
  seriesOf,
  shownFrom,
  valueAt,
} from "./common";
import { Change, compactAgain, compactNewest } from "./compaction";
import { addSeries, newSeriesBytes, seriesFromOptions } from "./create";
import {
  ADDED_BYTES,
  addDefaultRules,
  countDefaultRules,
  shortestDefaultRetention,
} from "./default-rules";
import { isOwnWrite, journalForeignRetention, reserveForHolds } from "./hiding";
import { beginsHold, holdJump, noteSample } from "./jumps";
import { LateBuckets } from "./late-buckets";
import { prepareLinks } from "./links";
import { has, Option, Options } from "./options";
import { endUndoneJumps, undoesJump } from "./repair";

const NOT_A_SERIES = "the key is not a TSDB key";

/** During TS.MADD: the argument indexes of the samples that are stored, but not journaled yet. */
let stored: usize = 0;
let storedCount: u32 = 0;

/** Returns the time in an argument; -1 after an error reply. */
function timeAt(index: u32): i64 {
  const time = index >= argc ? -1 : Arg.is(index, "*") ? now : naturalAt(index);
  if (time >= 0) return time;
  const isNegative = index < argc && parseInt64(Arg.ptr(index), Arg.length(index));
  refuse(isNegative ? "invalid timestamp, must be a nonnegative integer" : "invalid timestamp");
  return -1;
}

/** Creates the series in the first argument, if it takes this time. Returns its entry; 0 after an error reply. */
function createForSample(time: i64): usize {
  if (!Options.check()) return 0;
  if (countDefaultRules() > 0 && Options.labelsBytes + ADDED_BYTES > LABELS_BYTES_MAX) {
    refuse("the labels are longer than 1 MB");
    return 0;
  }
  const count = countDefaultRules() + 1;
  const bytes = <usize>min<u64>(<u64>newSeriesBytes() * count * 4, 1 << 31);
  if (!ensureRoom(bytes + count * CHANGE_BYTES, max(newSeriesBytes(), Registry.growthBytes(count))))
    return 0;
  const journaled = (journalBytes() * 2 + 1024) * count;
  if (!Journal.reserve(journaled)) {
    replyOutOfMemory();
    return 0;
  }
  const series = seriesFromOptions();
  if (!takesTime(series, time, shortestDefaultRetention())) {
    series.release();
    return 0;
  }
  const e = addSeries(series);
  addDefaultRules(e, journaled);
  return e;
}

function isIgnored(series: Series, time: i64, value: f64): bool {
  if (series.count == 0 || time < series.newest || time - series.newest > series.ignoredTime)
    return false;
  return abs(value - series.newestValue) <= series.ignoredValue;
}

function mayMerge(policy: Policy, old: f64, value: f64): bool {
  if (policy == Policy.First || policy == Policy.Last) return true;
  return policy != Policy.Block && F64.isNaN(old) == F64.isNaN(value);
}

/** Returns the value for a time that has one already. */
function merge(policy: Policy, old: f64, value: f64): f64 {
  if (F64.isNaN(value) || F64.isNaN(old)) return F64.isNaN(value) ? old : value;
  if (policy == Policy.Sum) return old + value;
  if (policy == Policy.Min) return value < old ? value : old;
  if (policy == Policy.Max) return value > old ? value : old;
  return policy == Policy.First ? old : value;
}

/** Replies the sample's time or an error. Returns whether it was stored. */
function addSample(e: usize, time: i64, value: f64, chosen: Policy, journaled: usize): bool {
  const known = seriesOf(e);
  if (!takesTime(known, time, 0)) return false;
  const policy = chosen == Policy.None ? <Policy>known.policy : chosen;
  if (policy == Policy.Last && isIgnored(known, time, value)) {
    replyInt(known.newest);
    return false;
  }
  const isNewest = known.count == 0 || time > known.newest;
  let old: usize = 0;
  if (!isNewest) old = time == known.newest ? known.newestPtr : firstSample(known, time, time);
  if (old != 0) {
    if (!mayMerge(policy, Sample.at(old).value, value))
      return refuse(
        "Error at upsert, update is not supported when DUPLICATE_POLICY is set to BLOCK mode, \
or either current or new value is NaN and DUPLICATE_POLICY is MAX/MIN/SUM",
      );
    value = merge(policy, Sample.at(old).value, value);
    if (abs(value) == Infinity) return refuse("invalid value");
  }
  LateBuckets.beforeSample(known, time, value, old != 0 && F64.isNaN(Sample.at(old).value));
  if (!prepareLinks(known, journaled)) return false;
  if (beginsHold(known, time)) {
    if (!reserveForHolds(known, journaled) || !prepareLinks(known, journaled)) return false;
    journalStored();
    holdJump(changeSeries(e), time);
  }
  const series = changeSeries(e);
  putSample(series, time, value);
  noteSample(series, time);
  if (isNewest) compactNewest(series, time, value);
  else {
    compactAgain(
      series,
      time,
      time,
      time == series.newest ? Change.NewestValue : Change.LateSample,
    );
    TimeSlice.addHeavy();
  }
  DirtyCount.increment();
  replyInt(time);
  return true;
}

export function add(): bool {
  const value = valueAt(3);
  if (value == Infinity) return refuse("invalid value");
  const time = timeAt(2);
  if (time < 0) return false;
  Options.find(4);
  const chosen = has(Option.OnDuplicate) ? Options.policy(Option.OnDuplicate) : Policy.None;
  if (has(Option.OnDuplicate) && chosen == Policy.None) return refuse("Unknown DUPLICATE_POLICY");
  let e = lookupArgument(1, true);
  if (e != 0 && !isSeries(e)) return refuse(NOT_A_SERIES);
  if (e == 0) e = createForSample(time);
  if (e == 0 || !addSample(e, time, value, chosen, journalBytes())) return false;
  notifyOf(seriesOf(e), "ts.add");
  if (!Journal.begin(currentDatabase().index, chosen == Policy.None ? 4 : 6)) return true;
  Journal.word("TS.ADD");
  journalSample(1, time);
  if (chosen == Policy.None) return true;
  Journal.word("ON_DUPLICATE");
  journalArgument(Options.at(Option.OnDuplicate));
  return true;
}

function journalArgument(index: u32): void {
  Journal.bytes(Arg.ptr(index), Arg.length(index));
}

function journalSample(index: u32, time: i64): void {
  journalArgument(index);
  Journal.int(time);
  journalArgument(index + 2);
}

export function mAdd(): void {
  if (argc % 3 != 1) return replyError("ERR wrong number of arguments for 'ts.madd' command");
  if (!ensureRoom(0, argc << 2)) return;
  const journaled = journalBytes();
  stored = alloc(argc << 2);
  replyArray(argc / 3);
  for (let index: u32 = 1; index < argc; index += 3) {
    const offset = replyAt - replyMark;
    if (addOneOfMany(index, journaled)) store<u32>(stored + (storedCount++ << 2), index);
    else if (commandFailed && isReplayed()) {
      keepOnlyError(offset);
      break;
    }
  }
  journalStored();
  free(stored);
}

function journalStored(): void {
  if (storedCount > 0 && Journal.begin(currentDatabase().index, 1 + 3 * storedCount)) {
    Journal.word("TS.MADD");
    for (let i: u32 = 0; i < storedCount; i++) {
      const index = load<u32>(stored + (i << 2));
      journalSample(index, timeAt(index + 1));
    }
  }
  storedCount = 0;
}

function addOneOfMany(index: u32, journaled: usize): bool {
  const value = valueAt(index + 2);
  if (value == Infinity) return refuse("invalid value");
  const time = timeAt(index + 1);
  if (time < 0) return false;
  const e = lookupArgument(index, true);
  if (!isSeries(e)) return refuse(NOT_A_SERIES);
  if (!addSample(e, time, value, Policy.None, journaled)) return false;
  notifyOf(seriesOf(e), "ts.add");
  return true;
}

export function incrBy(isDecrement: bool): bool {
  const change = valueAt(2);
  if (!(abs(change) < Infinity)) return refuse("invalid increase/decrease value");
  Options.find(3);
  const time = has(Option.Timestamp) ? timeAt(Options.at(Option.Timestamp)) : now;
  if (time < 0) return false;
  let e = lookupArgument(1, true);
  if (e == 0) e = createForSample(time);
  if (e == 0 || !requireSeries(e)) return false;
  const series = seriesOf(e);
  if (time < series.newest)
    return refuseAsOlder(
      series,
      time,
      "timestamp must be equal to or higher than the maximum existing timestamp",
    );
  if (F64.isNaN(series.newestValue)) return refuse("cannot increment/decrement NaN value");
  const value = isDecrement ? series.newestValue - change : series.newestValue + change;
  if (abs(value) == Infinity) return refuse("invalid increase/decrease value");
  if (!addSample(e, time, value, Policy.Last, journalBytes())) return false;
  notifyOf(seriesOf(e), isDecrement ? "ts.decrby" : "ts.incrby", Notify.Generic);
  if (!Journal.begin(currentDatabase().index, 5)) return true;
  Journal.word(isDecrement ? "TS.DECRBY" : "TS.INCRBY");
  journalArgument(1);
  journalArgument(2);
  Journal.word("TIMESTAMP");
  Journal.int(time);
  return true;
}

export function del(): bool {
  const from = boundAt(2, "-");
  if (from < 0) return refuse("wrong fromTimestamp");
  if (boundAt(3, "+") < 0) return refuse("wrong toTimestamp");
  const e = findSeries(1, true);
  if (e == 0) return false;
  const known = seriesOf(e);
  const to = min(boundAt(3, "+"), known.newest);
  const mayRepair = isOwnWrite() && from <= to && to == known.newest;
  if (!reserveForHolds(known, 2 * journalBytes() + known.ownBytes)) return false;
  if (!prepareLinks(known, 2 * journalBytes())) return false;
  let reliesOnHold = false;
  for (let at = known.rules; at != 0; at = Rule.at(at).next) {
    if (Rule.at(at).entry == 0 || max<i64>(Rule.at(at).bucketOf(from), 0) >= visibleFrom(known))
      continue;
    // The newest sample can always be deleted, because it may come from a wrong clock.
    if (from == known.newest) continue;
    reliesOnHold = undoesJump(known, Rule.at(at), from, to);
    if (!reliesOnHold)
      return refuse(
        "When a series has compactions, \
deleting samples or compaction buckets beyond the series retention period is not possible",
      );
  }
  replyInt(countSamples(known, max(from, shownFrom(known)), to));
  if (from > to) return true;
  const series = changeSeries(e);
  deleteSamples(series, from, to);
  compactAgain(series, from, to, Change.Deletion);
  notifyOf(series, "ts.del");
  DirtyCount.increment();
  if (reliesOnHold) noteRepair();
  // A server that knows no holds would refuse to replay the command, unless its series has no retention.
  if (reliesOnHold) journalForeignRetention(series, 0);
  Journal.verbatim(currentDatabase().index);
  if (reliesOnHold) journalForeignRetention(series, series.retention);
  if (mayRepair) endUndoneJumps(series);
  return true;
}
