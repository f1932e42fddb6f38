/**
 * Engine functions that the host calls for purposes other than running commands: initialization, managing clients and
 * slots, expiry, and reading counters.
 */

import { ClientFlag, Notify, Stat } from "./abi";
import { BUCKET } from "./base/bucket";
import { copyBytes } from "./base/bytes";
import { ClientState } from "./base/client";
import {
  initFrame,
  isReplica,
  journalOn,
  keepReplySpace,
  publishFrame,
  Streams,
  setNow,
} from "./base/frame";
import { canAllocate, free, setShortageHooks, usedMemory } from "./base/memory";
import { initMemory, returnExcessPages } from "./base/pages";
import { freeHeldInput, freeQueue, releaseReservedInput } from "./base/pending-input";
import { seedRandom } from "./base/random";
import { Stats } from "./base/stats";
import { defragInBackground, recoverFor } from "./defrag/pace";
import { settleMemory } from "./execution/completion";
import { makeRoom } from "./execution/memory-reserve";
import { releaseWaits } from "./keyspace/blocking";
import {
  countDatabases,
  Database,
  databaseAt,
  databaseExists,
  find,
  initDatabases,
  nextExisting,
  SLOT_COUNT,
} from "./keyspace/database";
import { Entry } from "./keyspace/entry";
import { dataMax, evict, setHiddenSampleHooks } from "./keyspace/eviction";
import { expireReplicaKeys, expireSlice, expiringExamined } from "./keyspace/expiry";
import { expireFields, hasFieldsLeft } from "./keyspace/field-expiry";
import { endUnit, Journal } from "./keyspace/journal";
import { deleteFound, refreshClock } from "./keyspace/keyspace";
import { MovingKeys } from "./keyspace/moving-keys";
import { notify } from "./keyspace/notify";
import { clientSetRestoring } from "./keyspace/restore-session";
import { continueMoves } from "./keyspace/slot-table";
import { SnapshotMarks } from "./keyspace/snapshot-marks";
import { packTables } from "./keyspace/table-packing";
import { SlotWalk } from "./keyspace/walk";
import { unwatchAll } from "./keyspace/watch";
import { forgetReplicaKeys } from "./keyspace/writable-replica-keys";
import { Restoring } from "./rdb/restoring";
import { expireMessages } from "./structures/stream/producers";
import { freeHiddenSamples, hiddenBytes } from "./types/series/hold-memory";
import { reviewHolds } from "./types/series/hold-review";
import { dropJob } from "./types/series/job";
import { sweepSeries } from "./types/series/sweep";

/** Prepares the instance. Returns 0 when its memory is too small. */
export function init(seedLow: u32, seedHigh: u32, databaseCount: u32): i32 {
  if (!initMemory() || !canAllocate(8 << 20)) return 0;
  setShortageHooks(recoverFor, makeRoom, releaseReservedInput);
  setHiddenSampleHooks(freeHiddenSamples, hiddenBytes);
  const seed = ((<u64>seedHigh) << 32) | seedLow;
  initFrame();
  initDatabases(databaseCount, seed);
  seedRandom(seed);
  Stats.set(Stat.StartupMemory, <f64>usedMemory());
  Stats.set(Stat.MemoryMax, dataMax());
  settleMemory();
  return 1;
}

export function clientFree(ptr: usize): void {
  const state = ClientState.at(ptr);
  // The commands that EXEC has run remain in effect; the rest of the queue never runs.
  if ((state.flags & ClientFlag.Executing) != 0) {
    endUnit();
    keepReplySpace(0, false);
  }
  unwatchAll(ptr);
  releaseWaits(state);
  if (Restoring.client == ptr) Restoring.drop();
  clientSetRestoring(ptr, 0, 0);
  dropJob(state);
  freeHeldInput(state);
  free(ptr);
}

/** Resets the client's state, for RESET and for a link that is used again. */
export function clientReset(ptr: usize): void {
  const state = ClientState.at(ptr);
  freeQueue(state);
  unwatchAll(ptr);
  clientSetRestoring(ptr, 0, 0);
  const kept =
    ClientFlag.NeedsAuth |
    ClientFlag.Restricted |
    ClientFlag.Closing |
    ClientFlag.Redirects |
    ClientFlag.Plain |
    ClientFlag.AnySlots |
    ClientFlag.UsesData |
    ClientFlag.NeedsFresh |
    ClientFlag.ExpectsFresh |
    ClientFlag.Dismissed;
  state.flags &= kept;
  state.database = 0;
  state.protocol = 2;
}

export function clientSetFlag(ptr: usize, flag: u32, on: i32): void {
  const state = ClientState.at(ptr);
  if (on != 0) state.flags |= flag;
  else state.flags &= ~flag;
}

export function keyCount(index: u32): u32 {
  return databaseExists(index) ? databaseAt(index).keys : 0;
}

export function tableBytes(index: u32): u32 {
  if (!databaseExists(index)) return 0;
  const database = databaseAt(index);
  let buckets: u32 = 0;
  for (
    let slot = database.nextAllocated(0);
    slot < SLOT_COUNT;
    slot = database.nextAllocated(slot + 1)
  )
    buckets += database.table(slot).allBuckets;
  return <u32>offsetof<Database>() + <u32>database.directoryBytes + buckets * BUCKET;
}

export function expiresCount(index: u32): u32 {
  return databaseExists(index) ? databaseAt(index).expires : 0;
}

export function averageTtl(index: u32): f64 {
  return databaseExists(index) ? databaseAt(index).averageTtl : 0;
}

/** Counts the keys of a slot in one database, or in all (-1). */
export function countKeysInSlot(slot: u32, index: i32): u32 {
  if (index >= 0) return databaseExists(index) ? databaseAt(index).countsOf(slot).used : 0;
  let keys: u32 = 0;
  for (let each = nextExisting(0); each < countDatabases(); each = nextExisting(each + 1)) {
    keys += databaseAt(each).countsOf(slot).used;
  }
  return keys;
}

/**
 * Writes up to `max` keys of a slot of one database to the output region, each after its length (u32). Returns their
 * number, or -1 when the region has no space for them.
 */
export function listKeysInSlot(slot: u32, index: u32, max: u32): i32 {
  const output = Streams.output;
  output.length = 0;
  let count: i32 = 0;
  SlotWalk.start(databaseAt(index).table(slot));
  for (let e = SlotWalk.next(); e != 0 && <u32>count < max; e = SlotWalk.next()) {
    const length = Entry.keyLength(e);
    if (!output.canHold(<usize>length + 4)) {
      output.clear();
      count = -1;
      break;
    }
    const at = output.spaceFor(<usize>length + 4);
    store<u32>(at, length);
    copyBytes(at + 4, Entry.keyPtr(e), length);
    output.length += length + 4;
    count++;
  }
  publishFrame();
  return count;
}

/**
 * The keys that `deleteKeysInSlot` deletes in this call. They are collected first because deleting changes the table.
 */
const keysToDelete: usize = memory.data(512 * 4, 16);
const DELETE_MAX: u32 = 512;

/**
 * Deletes up to 512 keys of the slot, all from the same database, and appends a DEL for each to the journal. Returns
 * their number; 0 when no key is left, or the journal has no space.
 */
export function deleteKeysInSlot(slot: u32, nowMs: f64, notifies: bool): u32 {
  setNow(<i64>nowMs);
  let index: u32 = 0;
  while (index < countDatabases() && countKeysInSlot(slot, index) == 0)
    index = nextExisting(index + 1);
  if (index == countDatabases()) return 0;
  const database = databaseAt(index);
  let count: u32 = 0;
  SlotWalk.start(database.table(slot));
  for (let e = SlotWalk.next(); e != 0 && count < DELETE_MAX; e = SlotWalk.next()) {
    store<usize>(keysToDelete + ((<usize>count) << 2), e);
    count++;
  }
  let deleted: u32 = 0;
  for (; deleted < count; deleted++) {
    const e = load<usize>(keysToDelete + ((<usize>deleted) << 2));
    const key = Entry.keyPtr(e);
    const length = Entry.keyLength(e);
    find(database, slot, key, length);
    if (!Journal.reserve(length)) break;
    if (journalOn && Journal.begin(<i32>index, 2)) {
      Journal.word("DEL");
      Journal.bytes(key, length);
    }
    if (notifies) notify(Notify.Generic, "del", index, key, length);
    deleteFound(database, slot, e);
    Stats.add(Stat.Dirty, 1);
  }
  settleMemory();
  publishFrame();
  return deleted;
}

/** Continues an eviction that one command did not complete. Returns an `EvictionResult`. */
export function evictMore(nowMs: f64): i32 {
  setNow(<i64>nowMs);
  refreshClock();
  const outcome = evict();
  settleMemory();
  publishFrame();
  return outcome;
}

/**
 * Continues to resize and then to pack tables, about `budget` buckets per call. Returns 1 when work is left; with a
 * budget of 0, only when keys must be moved.
 */
export function resizeTables(budget: u32): u32 {
  const more = continueMoves(budget) != 0 || (budget > 0 && packTables(budget)) ? 1 : 0;
  settleMemory();
  publishFrame();
  return more;
}

/** Does one short step of defragmentation, or of returning free pages. Returns false if there was nothing to do. */
export function recoverMemory(): bool {
  const hasWorked = returnExcessPages() || defragInBackground();
  if (hasWorked) settleMemory();
  return hasWorked;
}

export function expireCycle(nowMs: f64, budget: u32): u32 {
  setNow(<i64>nowMs);
  refreshClock();
  Stats.set(Stat.DueMs, Infinity);
  if (!isReplica) forgetReplicaKeys();
  const deleted = isReplica
    ? expireReplicaKeys(budget)
    : expireSlice(countDatabases(), databaseExists, budget);
  const fields = expireFields(countDatabases(), databaseExists, budget);
  // A value must not change while it is written in steps.
  const messages = SnapshotMarks.mark != 0 || MovingKeys.any ? 0 : expireMessages(budget);
  const series = isReplica ? 0 : reviewHolds(budget) + sweepSeries(budget);
  Stats.add(Stat.ExpireCycles, 1);
  settleMemory();
  publishFrame();
  expireExamined = expiringExamined + fields + messages + series;
  return deleted + fields + messages + series;
}

let expireExamined: u32 = 0;

/** Returns whether the last `expireCycle` has left hashes that may have expired fields. */
export function expireCycleHasFieldsLeft(): bool {
  return hasFieldsLeft;
}

/** Returns how many keys and fields with an expiry time the last `expireCycle` has examined. */
export function expireCycleExamined(): u32 {
  return expireExamined;
}
