/** SORT and SORT_RO. Behaviour: Redis 7.0 sort.c. */
import { Notify, ValueType } from "../../abi";
import { isBlank } from "../../base/bytes";
import { Arg, isScripting, replyLost, slot } from "../../base/frame";
import { Command } from "../../command-ids";
import { Entry } from "../../keyspace/entry";
import { Journal } from "../../keyspace/journal";
import { currentDatabase, lookupRead, slotOf } from "../../keyspace/keyspace";
import { notify } from "../../keyspace/notify";
import { StringView } from "../../keyspace/string-value";
import { valueCount } from "../../keyspace/value";
import { parseDouble, parsedDouble } from "../../protocol/double";
import {
  cTextLength,
  replyArray,
  replyBulk,
  replyError,
  replyInt,
  replyNull,
  replyOutOfMemory,
  replyWrongType,
} from "../../protocol/reply";
import { DirtyCount } from "../dirty";
import { ResultJournal } from "../keys/result-journal";
import { dropTarget } from "../keys/target";
import { collect, prepare, StoredList } from "./elements";
import { beginLookups, Lookup, lookupPattern } from "./lookup";
import { journalsResult, nextGet, Options, parseOptions } from "./options";
import { SortOrder, sortRows, sortSomeRows } from "./order";
import { Arena, Row, Rows } from "./rows";

export function runSort(id: u32, mayReadAllKeys: bool): void {
  if (!parseOptions(id == <u32>Command.Sort, mayReadAllKeys)) return;
  const e = lookupRead(currentDatabase(), slot, Arg.ptr(1), Arg.length(1));
  const type = e == 0 ? <u32>ValueType.List : Entry.type(e);
  if (
    type != <u32>ValueType.List &&
    type != <u32>ValueType.Set &&
    type != <u32>ValueType.SortedSet
  ) {
    replyWrongType();
    return;
  }
  beginLookups();
  sort(e, type);
  Arena.release();
}

function sort(e: usize, type: u32): void {
  SortOrder.byPattern = Options.by != 0;
  SortOrder.stores = Options.store != 0;
  let unsorted = Options.unsorted;
  // What is stored, or used by a script, must not depend on the order of a set in memory.
  if (unsorted && type == <u32>ValueType.Set && (SortOrder.stores || isScripting)) {
    unsorted = false;
    SortOrder.alpha = true;
    SortOrder.byPattern = false;
  }
  if (e != 0 && !prepare(e)) {
    replyOutOfMemory();
    return;
  }
  const total = e == 0 ? <i64>0 : <i64>elementsOf(e);
  let first = min(max<i64>(Options.offset, 0), total);
  const count = min(max<i64>(Options.count, -1), total);
  let end = count < 0 ? total : min(first + count, total);
  if (first >= end) {
    first = 0;
    end = 0;
  }
  // When the elements keep their order, only the requested ones are collected.
  const ranged = unsorted && type != <u32>ValueType.Set;
  const taken = ranged ? end - first : total;
  if (!Rows.begin(<u32>taken)) {
    replyOutOfMemory();
    return;
  }
  if (taken > 0) collect(e, ranged ? <u32>first : 0, <u32>taken, ranged && SortOrder.descending);
  if (Rows.failed) {
    replyOutOfMemory();
    return;
  }
  if (ranged) {
    end -= first;
    first = 0;
  }
  if (!unsorted) {
    const weighed = weigh();
    // As in Redis, this decides the order of rows with equal weights, and thereby which of them LIMIT excludes.
    const some = SortOrder.byPattern && end - first < total;
    if (some) sortSomeRows(<u32>first, <u32>end);
    if (weighed == Weighed.NoMemory || (!some && !sortRows())) {
      replyOutOfMemory();
      return;
    }
    if (weighed == Weighed.NotNumbers) {
      replyError("ERR One or more scores can't be converted into double");
      return;
    }
  }
  if (SortOrder.stores) storeResult(<u32>first, <u32>end);
  else replyResult(<u32>first, <u32>end);
}

function elementsOf(e: usize): u32 {
  return valueCount(Entry.type(e), Entry.encoding(e), Entry.pointer(e));
}

enum Weighed {
  Done = 0,
  NotNumbers = 1,
  NoMemory = 2,
}

/** Determines the weight of each row. */
function weigh(): Weighed {
  let outcome = Weighed.Done;
  for (let i: u32 = 0; i < Rows.count; i++) {
    const row = Rows.at(i);
    let ptr = row.ptr;
    let length = row.length;
    if (SortOrder.byPattern) {
      const found = lookupPattern(Options.by, row);
      if (found == Lookup.NoMemory) return Weighed.NoMemory;
      if (found == Lookup.Missing) continue;
      ptr = StringView.ptr;
      length = StringView.length;
    }
    if (!SortOrder.alpha) {
      if (readWeight(ptr, length)) row.score = weight;
      else outcome = Weighed.NotNumbers;
    } else if (SortOrder.byPattern) {
      row.weightPtr = Arena.copy(ptr, length);
      row.weightLength = length;
      if (row.weightPtr == 0) return Weighed.NoMemory;
    }
  }
  return outcome;
}

let weight: f64 = 0;
/** Smaller numbers are not normalized, and C's strtod reports them as out of range. */
const NORMAL_MIN: f64 = 2.2250738585072014e-308;

/**
 * Parses a weight as C's strtod does, and requires that the whole text is a number. Blanks may precede it. An empty
 * text is 0.
 */
function readWeight(ptr: usize, textLength: u32): bool {
  let length = cTextLength(ptr, textLength);
  weight = 0;
  if (length == 0) return true;
  while (length > 0 && isBlank(load<u8>(ptr))) {
    ptr++;
    length--;
  }
  if (!parseDouble(ptr, <i32>length)) return false;
  weight = parsedDouble();
  return weight == 0 || abs(weight) >= NORMAL_MIN;
}

function replyResult(first: u32, end: u32): void {
  const each: i64 = Options.gets == 0 ? 1 : Options.gets;
  replyArray(<i64>(end - first) * each);
  for (let i = first; i < end && !replyLost; i++) {
    const row = Rows.at(i);
    if (Options.gets == 0) replyBulk(row.ptr, row.length);
    let at: u32 = 1;
    for (let left = Options.gets; left > 0; left--) {
      at = nextGet(at);
      if (lookupPattern(at, row) == Lookup.Found) replyBulk(StringView.ptr, StringView.length);
      else replyNull();
    }
  }
}

/** Stores the result as a list, which replaces an existing value. An empty result deletes the key. */
function storeResult(first: u32, end: u32): void {
  const database = currentDatabase();
  const key = Arg.ptr(Options.store);
  const length = Arg.length(Options.store);
  const keySlot = slotOf(key, length);
  if (first == end) {
    dropTarget(database, keySlot, key, length, journalsResult());
    replyInt(0);
    return;
  }
  StoredList.begin();
  for (let i = first; i < end && !StoredList.failed; i++) {
    const row = Rows.at(i);
    if (Options.gets == 0) StoredList.add(row.ptr, row.length);
    else addValues(row);
  }
  if (
    StoredList.failed ||
    (journalsResult() && !ResultJournal.reserve(Options.store, StoredList.count, StoredList.bytes))
  ) {
    StoredList.discard();
    replyOutOfMemory();
    return;
  }
  const count = StoredList.count;
  const e = StoredList.put(database, keySlot, key, length);
  if (journalsResult()) StoredList.journal(e, Options.store);
  else Journal.verbatim(database.index);
  notify(Notify.List, "sortstore", database.index, key, length);
  DirtyCount.add(count);
  replyInt(count);
}

/** Adds the values of all GET patterns for the element. Missing ones are empty. */
function addValues(row: Row): void {
  let at: u32 = 1;
  for (let left = Options.gets; left > 0; left--) {
    at = nextGet(at);
    if (lookupPattern(at, row) == Lookup.Found) StoredList.add(StringView.ptr, StringView.length);
    else StoredList.add(0, 0);
  }
}
