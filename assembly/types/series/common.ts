/** Helpers shared by the time series commands: error replies, number parsing, and looking up a series. */
import { Notify, ValueType } from "../../abi";
import { Arg, argc, now, Settings } from "../../base/frame";
import { sameIgnoringCase } from "../../command-table";
import { Database } from "../../keyspace/database";
import { Entry, setPointer } from "../../keyspace/entry";
import { isReplayed } from "../../keyspace/import-mode";
import {
  currentDatabase,
  lookupRead,
  lookupWrite,
  slotOf,
  willChange,
} from "../../keyspace/keyspace";
import { notify } from "../../keyspace/notify";
import { beforeQuietWrite } from "../../keyspace/watch";
import { parseDouble, parsedDouble } from "../../protocol/double";
import { parsedInt64, parseInt64 } from "../../protocol/number";
import {
  beginError,
  endError,
  errorText,
  replyOutOfMemory,
  WRONG_TYPE,
} from "../../protocol/reply";
import { Setting } from "../../settings";
import { isShorter, visibleFrom } from "../../structures/series/change";
import { hasRoom, Policy, Series } from "../../structures/series/series";
import { Aggregator } from "../../structures/series/summary";

/** Replies an error, and returns false. */
export function refuse(text: string): bool {
  beginError();
  errorText("ERR TSDB: ");
  errorText(text);
  endError();
  return false;
}

/** Replies that memory is short, and returns false, unless `hasRoom`. */
export function ensureRoom(bytes: usize, longest: usize = 0): bool {
  if (hasRoom(bytes, longest)) return true;
  replyOutOfMemory();
  return false;
}

/** Returns how much of the journal the command may need, with a DEL for each key. */
export function journalBytes(): usize {
  let bytes: usize = argc << 6;
  for (let index: u32 = 1; index < argc; index++) bytes += Arg.length(index) << 1;
  return bytes;
}

export function isSeries(e: usize): bool {
  return e != 0 && Entry.type(e) == ValueType.Series;
}

export function seriesOf(e: usize): Series {
  return Series.at(Entry.pointer(e));
}

/** Returns the entry of the key in this argument, of any type, or 0. */
export function lookupArgument(index: u32, isWrite: bool): usize {
  const key = Arg.ptr(index);
  const length = Arg.length(index);
  const slot = slotOf(key, length);
  if (isWrite) return lookupWrite(currentDatabase(), slot, key, length);
  return lookupRead(currentDatabase(), slot, key, length);
}

/** Returns the entry of the series in this argument; 0 after an error reply. */
export function findSeries(index: u32, isWrite: bool): usize {
  const e = lookupArgument(index, isWrite);
  return requireSeries(e) ? e : 0;
}

export function requireSeries(e: usize): bool {
  if (isSeries(e)) return true;
  if (e == 0) return refuse("the key does not exist");
  beginError();
  errorText("ERR ");
  errorText(WRONG_TYPE);
  endError();
  return false;
}

/** Must be called before a series changes. Returns it, or the copy that has taken its place because a query uses it. */
export function changeSeries(e: usize): Series {
  willChange(currentDatabase(), slotOf(Entry.keyPtr(e), Entry.keyLength(e)), e);
  return unshared(e);
}

/** As `changeSeries`, for a change that WATCH and tracking ignore. */
export function changeQuietly(e: usize, database: Database = currentDatabase()): Series {
  beforeQuietWrite(database, slotOf(Entry.keyPtr(e), Entry.keyLength(e)), e);
  return unshared(e);
}

function unshared(e: usize): Series {
  const series = seriesOf(e);
  if (series.users == 1) return series;
  const copy = series.copy();
  series.release();
  setPointer(e, Entry.encoding(e), copy.ptr);
  return copy;
}

export function notifyOf(series: Series, event: string, kind: Notify = Notify.Module): void {
  notify(kind, event, currentDatabase().index, series.key.bytes, series.key.length);
}

/** Returns the time before which reads show nothing. */
export function shownFrom(series: Series): i64 {
  const followsClock = series.retention != 0 && Settings.isOn(Setting.SeriesFollowClock);
  return max<i64>(visibleFrom(series), followsClock ? now - series.retention : 0);
}

/** A retention of 0 is the longest. */
export function shorterRetention(a: i64, b: i64): i64 {
  return isShorter(a, b) ? a : b;
}

/** Returns the integer in an argument; -1 if it is none, or negative. */
export function naturalAt(index: u32): i64 {
  return parseInt64(Arg.ptr(index), <i32>Arg.length(index)) ? max<i64>(parsedInt64(), -1) : -1;
}

/** As `naturalAt`, for an end of a range, which may also be its `sign`: `-` for the start, and `+` for the end. */
export function boundAt(index: u32, sign: string): i64 {
  // Append-only files of release 0.3.0 may have either sign at either end.
  if (!Arg.is(index, sign) && !isReplayed()) return naturalAt(index);
  if (Arg.is(index, "-")) return 0;
  return Arg.is(index, "+") ? i64.MAX_VALUE : naturalAt(index);
}

/** Returns the double in an argument, which may be NaN; infinity if it is invalid. */
export function valueAt(index: u32): f64 {
  if (parseDouble(Arg.ptr(index), <i32>Arg.length(index)))
    return abs(parsedDouble()) == Infinity ? Infinity : parsedDouble();
  return Arg.is(index, "nan") || Arg.is(index, "-nan") || Arg.is(index, "+nan") ? NaN : Infinity;
}

const AGGREGATORS =
  "- min max sum avg count first last range std.p std.s var.p var.s twa countnan countall ";
const POLICIES = "- block last first min max sum ";

/** The last word that `aggregatorWord` or `policyWord` has written. */
export const word: usize = memory.data(16, 16);

/** Writes the name to `word`, and returns its length. */
export function aggregatorWord(aggregator: Aggregator, isUpper: bool = false): u32 {
  const length = writeWord(AGGREGATORS, aggregator);
  for (let at = word; isUpper && at < word + length; at++) {
    if (load<u8>(at) >= 97) store<u8>(at, load<u8>(at) - 32);
  }
  return length;
}

export function policyWord(policy: i32): u32 {
  return writeWord(POLICIES, policy);
}

export function parseAggregator(ptr: usize, length: u32): Aggregator {
  return parseWord(AGGREGATORS, Aggregator.CountAll, ptr, length);
}

export function parsePolicy(index: u32): i32 {
  return parseWord(POLICIES, Policy.Sum, Arg.ptr(index), Arg.length(index));
}

function writeWord(words: string, index: i32): u32 {
  let length: u32 = 0;
  for (let at = changetype<usize>(words); index >= 0; at += 2) {
    if (load<u8>(at) == 32) index--;
    else if (index == 0) store<u8>(word + length++, load<u8>(at));
  }
  return length;
}

/** Returns the place of the text among the words, or 0. */
function parseWord(words: string, last: i32, ptr: usize, length: u32): i32 {
  for (let index = 1; index <= last; index++) {
    if (writeWord(words, index) == length && sameIgnoringCase(word, ptr, length)) return index;
  }
  return 0;
}
