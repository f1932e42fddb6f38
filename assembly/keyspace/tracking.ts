/**
 * The table for CLIENT TRACKING, which records the clients that may have cached each key, regardless of its database.
 * When a key changes, it is removed from the table and reported in a key event. `src/node/tracking/` then sends the
 * invalidation messages.
 *
 * A client must never keep a stale value, so a key that does not fit in the table is invalidated immediately.
 */
import { ClientFlag, Encoding, KeyEvent, SlotState, Stat, ValueType } from "../abi";
import {
  clientFlags,
  gates,
  isScripting,
  publishFrame,
  Settings,
  Streams,
  sampledPercent,
  scratchPointer,
} from "../base/frame";
import { canAllocate, free, resize, usableSize } from "../base/memory";
import { memoryLeft, memoryMax, memoryNearlyFull } from "../base/pages";
import { nextRandom64 } from "../base/random";
import { Stats } from "../base/stats";
import { keySlot } from "../protocol/crc16";
import { Gate, Setting } from "../settings";
import {
  dictFind,
  dictInsertSearched,
  dictNew,
  dictRemoveFound,
  dictReplaceFound,
} from "../structures/dict/dict";
import { Dict, dictCount } from "../structures/dict/layout";
import { dictRandom } from "../structures/dict/random";
import { dictScan } from "../structures/dict/walk";
import { isTracked, setTracked } from "./database";
import { discardValue } from "./lazy-free";
import { writeEvent } from "./notify";
import { TrackedKey } from "./tracked-key";

export class Tracking {
  /** The ID of the tracking client whose command is running, or 0. */
  static writer: u32 = 0;
  /** Set when an invalidation may have to be sent to the current client before its next reply. */
  static isDue: bool = false;
}

/** Bytes that one insert may need for the table itself. */
const GROWTH_BYTES: usize = 65536;
/** Bytes for events that are available when memory is short. */
const EVENT_BYTES: usize = 65536;

let table: usize = 0;
/** Bytes allocated for the records. */
let recordBytes: usize = 0;
const oneId: usize = memory.data(4, 4);

/** Begins or ends tracking. Returns 0 when memory is short. */
export function trackingSwitch(on: bool): i32 {
  if (on == isTracked) return 1;
  if (on && !Streams.events.reserve(EVENT_BYTES)) return 0;
  setTracked(on);
  dropTable();
  publishFrame();
  return 1;
}

function dropTable(): void {
  // Like a large set, the table has one allocation per record, so the code that frees sets lazily can free it too.
  if (table != 0) discardValue(ValueType.Set, Encoding.HashTable, table);
  table = 0;
  recordBytes = 0;
  Stats.set(Stat.TrackedKeys, 0);
  Stats.set(Stat.TrackedItems, 0);
}

/** Remembers that the client has read the key. */
export function trackKey(id: u32, key: usize, length: u32): void {
  let ptr: usize = table == 0 ? 0 : dictFind(table, key, length);
  if (ptr != 0 && TrackedKey.at(ptr).has(id)) return;
  const size = ptr == 0 ? <usize>length : TrackedKey.at(ptr).size;
  const grown = size + (size >> 2) + 4;
  if (memoryLeft() < memoryMax() / 32 || !canAllocate(grown + GROWTH_BYTES)) {
    store<u32>(oneId, id);
    reportInvalidated(0, key, length, oneId, 1);
    return;
  }
  if (ptr == 0) ptr = addRecord(key, length);
  else if (size + 4 > usableSize(ptr)) {
    recordBytes -= usableSize(ptr);
    ptr = resize(ptr, size, grown);
    recordBytes += usableSize(ptr);
    dictReplaceFound(table, ptr);
  }
  TrackedKey.at(ptr).add(id);
  Stats.add(Stat.TrackedItems, 1);
  // One key is enough to offset this insertion. If the limit was lowered, `trackingTrim` removes the excess later.
  if (hasTooManyKeys()) invalidateAny();
  while (<f64>recordBytes > memoryMax() / 8) invalidateAny();
}

/** Adds a record for the key. If the table exists, the last `dictFind` must have been a miss for this key. */
function addRecord(key: usize, length: u32): usize {
  if (table == 0) {
    table = dictNew(<u32>offsetof<TrackedKey>());
    dictFind(table, key, length);
  }
  const ptr = TrackedKey.create(key, length);
  dictInsertSearched(table, ptr);
  recordBytes += usableSize(ptr);
  Stats.add(Stat.TrackedKeys, 1);
  return ptr;
}

/** Reports that the key is changing. If it has `expired`, the change is not attributed to the current client. */
export function invalidateKey(key: usize, length: u32, expired: bool): void {
  const writer = expired ? 0 : Tracking.writer;
  const isBroadcast = Settings.isOn(Setting.Broadcasts) && (gates & Gate.Loading) == 0;
  if (isBroadcast && reserveEvent(length)) {
    // As in Redis, BCAST with NOLOOP does not count the writes of a client's scripts as its own.
    writeEvent(KeyEvent.Changed, isScripting ? 0 : writer, key, length);
  }
  if (table == 0) return;
  // `dictFind` overwrites the global search result, which the running command may still need, so save and restore it.
  const position = Dict.position;
  const tag = Dict.tag;
  const found = Dict.found;
  const bucket = Dict.bucket;
  if (dictFind(table, key, length) != 0) invalidateFound(writer);
  Dict.position = position;
  Dict.tag = tag;
  Dict.found = found;
  Dict.bucket = bucket;
}

/** Reports that a database (-1: all) was emptied or exchanged. Clients then drop their whole caches. */
export function invalidateDatabase(index: i32): void {
  if (!isTracked && sampledPercent == 0) return;
  dropTable();
  noteDue();
  if (reserveEvent(0)) writeEvent(KeyEvent.Replaced, index, 0, 0);
  publishFrame();
}

function invalidateAny(): void {
  dictRandom(table, nextRandom64());
  invalidateFound(0);
}

function invalidateFound(writer: u32): void {
  const ptr = dictRemoveFound(table);
  const record = TrackedKey.at(ptr);
  const count = record.count;
  if (count > 0) reportInvalidated(writer, record.key, record.keyLength, record.ids, count);
  Stats.add(Stat.TrackedKeys, -1);
  Stats.add(Stat.TrackedItems, -(<f64>count));
  recordBytes -= usableSize(ptr);
  free(ptr);
}

function reportInvalidated(writer: u32, key: usize, length: u32, ids: usize, count: u32): void {
  noteDue();
  const listBytes = 4 + (count << 2);
  if (!reserveEvent(length + listBytes)) return;
  writeEvent(KeyEvent.Invalidated, writer, key, length);
  const events = Streams.events;
  const at = events.spaceFor(listBytes);
  store<u32>(at, count);
  memory.copy(at + 4, ids, count << 2);
  events.length += listBytes;
}

function noteDue(): void {
  if ((clientFlags & ClientFlag.Tracking) != 0) Tracking.isDue = true;
}

/** Reserves space for an event with a body of `bytes`. On failure, tells the host that an invalidation was lost. */
function reserveEvent(bytes: usize): bool {
  const events = Streams.events;
  if (events.length + bytes + 12 <= events.capacity) return true;
  // When memory is nearly full, growing the buffer could take memory on which the running command already relies.
  if (!memoryNearlyFull() && events.reserve(bytes + 12)) return true;
  Stats.set(Stat.InvalidationLost, 1);
  // The host checks `InvalidationLost` only when there are events, so write an empty one.
  if (events.length == 0) writeEvent(KeyEvent.None, 0, 0, 0);
  return false;
}

// Maintenance that the host runs between commands. Budgets are measured in keys and client IDs.

function hasTooManyKeys(): bool {
  const limit = Settings.value(Setting.TrackedKeysMax);
  return table != 0 && limit > 0 && <f64>dictCount(table) > limit;
}

/** Invalidates random keys while there are too many. Returns 1 when the budget was not enough. */
export function trackingTrim(budget: u32): i32 {
  const least = Stats.get(Stat.TrackedItems) - <f64>budget;
  while (hasTooManyKeys() && Stats.get(Stat.TrackedItems) > least) invalidateAny();
  publishFrame();
  return hasTooManyKeys() ? 1 : 0;
}

/**
 * Scans the table from `cursor` and returns the next cursor, or 0 at the end. Removes every client ID that is not in
 * the sorted array `ids`, of length `count`. If `slotStates` is not 0, also invalidates the keys of slots that this
 * node no longer serves, because it would not see them change.
 */
export function trackingSweep(
  cursor: u32,
  budget: i32,
  ids: usize,
  count: u32,
  slotStates: usize,
): u32 {
  if (table == 0) return 0;
  do {
    const found = dictScan(table, cursor, scratchPointer);
    cursor = <u32>Dict.cursor;
    budget--;
    for (let index: u32 = 0; index < found; index++) {
      const record = TrackedKey.at(load<usize>(scratchPointer + (index << 2)));
      const before = record.count;
      budget -= before;
      record.retain(ids, count);
      Stats.add(Stat.TrackedItems, -(<f64>(before - record.count)));
      if (record.count > 0 && (slotStates == 0 || isServed(record, slotStates))) continue;
      dictFind(table, record.key, record.keyLength);
      invalidateFound(0);
    }
  } while (cursor != 0 && budget > 0);
  publishFrame();
  return cursor;
}

function isServed(record: TrackedKey, slotStates: usize): bool {
  const state = <u32>load<u8>(slotStates + keySlot(record.key, <i32>record.keyLength));
  return (state & (SlotState.Owned | SlotState.OfPrimary | SlotState.Importing)) != 0;
}
