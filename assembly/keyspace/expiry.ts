/**
 * Active expiry: deletes expired keys that no client accesses. Each slot has a lower bound of its expiry times, so most
 * slots can be skipped. The others are walked bucket by bucket, possibly over several slices. The end of a walk yields
 * the new bound.
 */

import { Stat } from "../abi";
import { WIDTH } from "../base/bucket";
import { now } from "../base/frame";
import { Stats } from "../base/stats";
import { keySlot } from "../protocol/crc16";
import { Database, databaseAt, find, SLOT_COUNT } from "./database";
import { Entry } from "./entry";
import { isHeld } from "./expiry-hold";
import { ExpiryWalks } from "./expiry-walk";
import { expireReplicaFields } from "./field-expiry";
import { HiddenSlots } from "./hidden-slots";
import { Journal } from "./journal";
import { deleteExpired } from "./keyspace";
import { nextOccupied, SlotWalk } from "./walk";
import {
  forgetReplicaKey,
  isRoundOver,
  nextReplicaKeys,
  ReplicaExpiry,
  ReplicaKey,
  replicaKeyAt,
} from "./writable-replica-keys";

/** Position at which the next slice continues. */
let cycleDatabase: u32 = 0;
let cycleSlot: u32 = 0;

/**
 * The work left in the current slice. Examining a bucket costs 1, plus 1 for each of its entries with an expiry time.
 */
let budgetLeft: i32 = 0;
let deleted: u32 = 0;

/** Number of entries with an expiry time that the last slice has examined. */
export let expiringExamined: u32 = 0;

/**
 * Runs one slice of active expiry. Examines about `budget` entries of slots in which keys may have expired, and deletes
 * those that have. Returns how many it has deleted.
 */
export function expireSlice(databaseTotal: u32, exists: (index: u32) => bool, budget: u32): u32 {
  budgetLeft = <i32>budget;
  deleted = 0;
  expiringExamined = 0;
  const start = cycleDatabase;
  for (let round: u32 = 0; round <= databaseTotal; round++) {
    const index = (start + round) % databaseTotal;
    if (index != cycleDatabase) {
      cycleDatabase = index;
      cycleSlot = 0;
    }
    if (!exists(index)) continue;
    const database = databaseAt(index);
    if (database.expires == 0) {
      database.averageTtl = 0;
      continue;
    }
    if (!expireDatabase(database)) return deleted;
    if (expiringExamined == 0) sampleTtl(database);
  }
  return deleted;
}

/** On a replica: deletes expired keys and hash fields that its own clients have written. Returns the number of keys. */
export function expireReplicaKeys(budget: u32): u32 {
  deleted = 0;
  expiringExamined = 0;
  do {
    const count = nextReplicaKeys();
    for (let i: u32 = 0; i < count; i++) expireReplicaKey(replicaKeyAt(i));
    expiringExamined += count;
  } while (!isRoundOver() && expiringExamined < budget);
  if (Stats.get(Stat.ReplicaKeys) > 0) Stats.dueBy(0);
  return deleted;
}

function expireReplicaKey(record: usize): void {
  const database = databaseAt(ReplicaKey.database(record));
  const key = ReplicaKey.ptr(record);
  const length = ReplicaKey.length(record);
  const slot = keySlot(key, <i32>length);
  const e = find(database, slot, key, length);
  if (ReplicaKey.kind(record) != ReplicaExpiry.Key) {
    if (e == 0 || !expireReplicaFields(database, slot, e, record)) forgetReplicaKey(record);
    return;
  }
  const expires = e != 0 && Entry.expires(e);
  if (expires && Entry.expireAt(e) >= now) return;
  if (expires) {
    deleteExpired(database, slot, e);
    deleted++;
  }
  forgetReplicaKey(record);
}

/** Continues from the slot at which the last slice ended. Returns false when the budget is used up. */
function expireDatabase(database: Database): bool {
  let slot = database.nextExpiring(cycleSlot);
  while (slot < SLOT_COUNT) {
    const facts = database.factsOf(slot);
    if (!HiddenSlots.has(slot)) {
      let done = facts.nextExpiry >= <f64>now;
      while (!done && budgetLeft > 0) done = expireSlot(database, slot);
      if (budgetLeft <= 0) {
        cycleSlot = done ? slot + 1 : slot;
        Stats.dueBy(0);
        return false;
      }
      Stats.dueBy(facts.nextExpiry);
    }
    slot = database.nextExpiring(slot + 1);
  }
  cycleSlot = 0;
  return true;
}

/** Expired entries of some buckets. They are collected first because deleting changes the table. */
const dueCells: usize = memory.data(512 * 4, 16);
const DUE_MAX: u32 = 512;

/** Continues the walk of a slot while the budget lasts. Returns true when the walk is complete. */
function expireSlot(database: Database, slot: u32): bool {
  const facts = database.factsOf(slot);
  const table = database.table(slot);
  const walk = ExpiryWalks.keys;
  walk.startOrContinue(changetype<usize>(facts), changetype<usize>(table));
  const bucketCount = table.walkCount;
  let due: u32 = 0;
  let sum: f64 = 0;
  let count: f64 = 0;
  while (walk.index < bucketCount && budgetLeft > 0 && due + WIDTH <= DUE_MAX) {
    const bucket = table.bucketAt(walk.index);
    walk.index++;
    let expiring = <u32>load<u16>(bucket, 12);
    budgetLeft -= 1 + <i32>popcnt(expiring);
    expiringExamined += <u32>popcnt(expiring);
    for (; expiring != 0; expiring &= expiring - 1) {
      const e = load<usize>(bucket + 16 + ((<usize>ctz(expiring)) << 2));
      const at = Entry.expireAt(e);
      if (at < now) {
        if (isHeld(at)) continue;
        store<usize>(dueCells + ((<usize>due) << 2), e);
        due++;
        continue;
      }
      sum += <f64>(at - now);
      count += 1;
      if (<f64>at < walk.next) walk.next = <f64>at;
    }
  }
  noteTtl(database, sum, count);
  const done = walk.index >= bucketCount;
  if (done) {
    facts.nextExpiry = walk.next;
    walk.stop();
  }
  return deleteDue(database, slot, due) && done;
}

/** Deletes the collected entries. Returns false when the journal has no space; the remaining ones then stay due. */
function deleteDue(database: Database, slot: u32, due: u32): bool {
  for (let i: u32 = 0; i < due; i++) {
    const e = load<usize>(dueCells + ((<usize>i) << 2));
    if (!Journal.reserve(Entry.keyLength(e))) {
      database.factsOf(slot).nextExpiry = 0;
      ExpiryWalks.keys.stop();
      budgetLeft = 0;
      return false;
    }
    find(database, slot, Entry.keyPtr(e), Entry.keyLength(e));
    deleteExpired(database, slot, e);
    deleted++;
  }
  return true;
}

/** Adds a sample to the moving average for INFO's avg_ttl. It has a weight of 1/50, as in Redis's expiry cycle. */
function noteTtl(database: Database, sum: f64, count: f64): void {
  if (count == 0) return;
  const average = sum / count;
  const known = database.averageTtl;
  database.averageTtl = known == 0 ? average : known * 0.98 + average * 0.02;
}

/** Slot at which the next sample of the time to live begins. */
let sampleSlot: u32 = 0;
const SAMPLE_SLOTS: u32 = 256;
const SAMPLE_KEYS: u32 = 64;

/** Samples the next slot that has keys with an expiry time, so that avg_ttl is known before any key expires. */
function sampleTtl(database: Database): void {
  let slot = nextOccupied(database, sampleSlot);
  for (let examined: u32 = 0; examined < SAMPLE_SLOTS && slot < SLOT_COUNT; examined++) {
    if (database.factsOf(slot).expires != 0) break;
    slot = nextOccupied(database, slot + 1);
  }
  sampleSlot = slot < SLOT_COUNT ? slot + 1 : 0;
  if (slot == SLOT_COUNT) return;
  let sum: f64 = 0;
  let count: f64 = 0;
  let seen: u32 = 0;
  SlotWalk.start(database.table(slot));
  for (let e = SlotWalk.next(); e != 0 && seen < SAMPLE_KEYS; e = SlotWalk.next()) {
    seen++;
    if (!Entry.expires(e)) continue;
    sum += <f64>max<i64>(Entry.expireAt(e) - now, 0);
    count += 1;
  }
  noteTtl(database, sum, count);
}
