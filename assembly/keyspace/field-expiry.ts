/**
 * Expiry of hash fields, as in Redis 7.4. Clients do not see expired fields. A primary deletes them when a client
 * accesses them, and in its expiry cycle; replicas receive an HDEL. A replica deletes them only for its own writing
 * clients. Commands of its primary see all fields.
 */

import { ClientFlag, Notify, Stat } from "../abi";
import { Bucket } from "../base/bucket";
import { clientFlags, isReplica, now } from "../base/frame";
import { Stats } from "../base/stats";
import { dictFind } from "../structures/dict/dict";
import { Dict } from "../structures/dict/layout";
import { DICT_SCAN_MAX } from "../structures/dict/walk";
import { ExpiringTable, NEVER, NO_REGION } from "../structures/hash/expiring-fields";
import { CurrentHash, HashText } from "../structures/hash/fields";
import { FieldRecord } from "../structures/hash/record";
import { hashExpires, hashNextExpiry } from "../structures/hash/value";
import {
  Database,
  databaseAt,
  fieldTick,
  find,
  noteFieldExpiry,
  SLOT_COUNT,
  tickStart,
} from "./database";
import { Entry, setPointer } from "./entry";
import { ExpiryHold, isHeld } from "./expiry-hold";
import { ExpiryWalks } from "./expiry-walk";
import { HiddenSlots } from "./hidden-slots";
import { isImportMode, isImportSource } from "./import-mode";
import { Journal } from "./journal";
import { deleteFound, isPaused, willChange } from "./keyspace";
import { notify } from "./notify";
import { mustBeSavedFirst } from "./snapshot-progress";
import { nextOccupied } from "./walk";
import { ReplicaExpiry, ReplicaKey } from "./writable-replica-keys";

/** Fields that were deleted since the current slice began. */
let removed: u32 = 0;
/** The records of one step through a region of a large hash. */
const scanned: usize = memory.data(DICT_SCAN_MAX * 4, 16);

/**
 * Returns whether the current client sees expired fields, which only the link to the primary, the source of an
 * import and the host's internal clients do.
 */
function seesExpired(): bool {
  if ((clientFlags & ClientFlag.Internal) != 0 || isImportSource()) return true;
  return isReplica && (clientFlags & ClientFlag.Primary) != 0;
}

/** Returns whether the current client sees the field at `place` in the open hash. */
export function isVisible(place: usize): bool {
  if (!hashExpires(CurrentHash.encoding)) return true;
  const at = CurrentHash.expiry(place);
  return at == 0 || at >= now || seesExpired();
}

/** Returns whether the current client sees all fields of the open hash. */
export function allVisible(): bool {
  if (!hashExpires(CurrentHash.encoding)) return true;
  return hashNextExpiry(CurrentHash.encoding, CurrentHash.ptr) >= now || seesExpired();
}

/** Returns the number of fields in the open hash that the current client sees. */
export function visibleCount(): u32 {
  if (allVisible()) return CurrentHash.count();
  if (!CurrentHash.isPacked()) {
    return CurrentHash.count() - countExpired(ExpiringTable.at(CurrentHash.ptr));
  }
  let count: u32 = 0;
  for (let place = CurrentHash.first(); place != 0; place = CurrentHash.next(place)) {
    if (isVisible(place)) count++;
  }
  return count;
}

/** Also corrects the bounds that are too low, because no cycle does that on a replica or while fields are held. */
function countExpired(table: ExpiringTable): u32 {
  table.fitRegions();
  let expired: u32 = 0;
  let region = table.nextRegionBefore(now, 0);
  for (; region != NO_REGION; region = table.nextRegionBefore(now, region + 1)) {
    let earliest = NEVER;
    let position = table.startOf(region);
    do {
      const count = table.scanRegion(position, scanned);
      position = Dict.cursor;
      for (let i: u32 = 0; i < count; i++) {
        const at = FieldRecord.expireAt(load<usize>(scanned + ((<usize>i) << 2)));
        if (at == 0) continue;
        if (at < now) expired++;
        earliest = min(earliest, at);
      }
    } while (position != 0);
    table.setBound(region, earliest);
  }
  return expired;
}

/**
 * Finds a field of the open hash, which is the value of `e`. Returns false when the field is missing or has expired.
 * Deletes an expired field where this node may do so. When a read deletes the last field, the key is deleted too, and
 * no hash is open afterwards (`Hash.ptr` is 0).
 */
export function findField(
  database: Database,
  slot: u32,
  e: usize,
  field: usize,
  length: u32,
  forWrite: bool,
): bool {
  if (CurrentHash.ptr == 0 || !CurrentHash.find(field, length)) return false;
  if (isVisible(CurrentHash.found)) return true;
  if (!forWrite && (isReplica || isImportMode() || isPaused())) return false;
  if (!forWrite && isHeld(CurrentHash.expiry(CurrentHash.found))) return false;
  if (!forWrite && !Journal.reserve(<usize>length + Entry.keyLength(e))) return false;
  if (!forWrite && mustBeSavedFirst(database, slot, e)) return false;
  willChange(database, slot, e);
  CurrentHash.find(field, length);
  journalDeletion(database, e, field, length);
  removeExpired(e);
  notifyExpiredOnce(database, e);
  if (forWrite) {
    // Search again, because a caller that now adds the field relies on the position left by a failed search.
    CurrentHash.find(field, length);
  } else if (CurrentHash.count() == 0) {
    deleteEmptyHash(database, slot, e);
    CurrentHash.ptr = 0;
  }
  return false;
}

function journalDeletion(database: Database, e: usize, field: usize, length: u32): void {
  if (!Journal.begin(database.index, 3)) return;
  Journal.word("HDEL");
  Journal.bytes(Entry.keyPtr(e), Entry.keyLength(e));
  Journal.bytes(field, length);
}

function removeExpired(e: usize): void {
  removed++;
  CurrentHash.removeFound();
  setPointer(e, CurrentHash.encoding, CurrentHash.ptr);
  Stats.add(Stat.Dirty, 1);
}

/** The entry for which `hexpired` was last sent, and the value of the command counter at that time. */
let notifiedHash: usize = 0;
let notifiedAt: f64 = -1;

/** Sends one event for all expired fields that one command finds. */
function notifyExpiredOnce(database: Database, e: usize): void {
  const commands = Stats.get(Stat.Commands);
  if (notifiedHash == e && notifiedAt == commands) return;
  notifiedHash = e;
  notifiedAt = commands;
  notifyExpired(database, e);
}

function notifyExpired(database: Database, e: usize): void {
  notify(Notify.Hash, "hexpired", database.index, Entry.keyPtr(e), Entry.keyLength(e));
}

/** Deletes the key of a hash without fields. Replicas do the same when they delete the last field. */
export function deleteEmptyHash(database: Database, slot: u32, e: usize): void {
  notify(Notify.Generic, "del", database.index, Entry.keyPtr(e), Entry.keyLength(e));
  find(database, slot, Entry.keyPtr(e), Entry.keyLength(e));
  deleteFound(database, slot, e);
}

// The expiry cycle.

/** Number of fields that the current slice may still examine. */
let budgetLeft: i32 = 0;
let cycleDatabase: u32 = 0;
let cycleSlot: u32 = 0;

/** Number of fields of one hash that a replica's cycle examines at a time. */
const REPLICA_HASH_BUDGET: i32 = 1000;

const HELD_REVISIT_MS: i64 = 3_600_000;

/** Hashes of one bucket that have expired fields. */
const dueHashes: usize = memory.data(16 * 4, 16);

/** Whether the last slice has ended before its pass through the databases did. */
export let hasFieldsLeft: bool = false;

/**
 * Examines about `budget` fields and deletes the expired ones. Continues where the last call ended. Returns how many it
 * has deleted.
 */
export function expireFields(databaseTotal: u32, exists: (index: u32) => bool, budget: u32): u32 {
  removed = 0;
  hasFieldsLeft = false;
  if (!isReplica) expireInDatabases(databaseTotal, exists, budget);
  return removed;
}

function expireInDatabases(databaseTotal: u32, exists: (index: u32) => bool, budget: u32): void {
  budgetLeft = <i32>budget;
  const start = cycleDatabase;
  for (let round: u32 = 0; round < databaseTotal; round++) {
    const index = (start + round) % databaseTotal;
    if (index != cycleDatabase) {
      cycleDatabase = index;
      cycleSlot = 0;
    }
    if (!exists(index)) continue;
    const database = databaseAt(index);
    if (database.fieldExpiry == 0) continue;
    const isComplete = database.fieldExpiry > fieldTick(now) || expireInDatabase(database);
    if (database.fieldExpiry != 0) Stats.dueBy(tickStart(database.fieldExpiry));
    if (isComplete) continue;
    // A database before the first one belongs to the next pass, which can wait for the next round of the cron.
    hasFieldsLeft = index >= start;
    return;
  }
  cycleDatabase = 0;
  cycleSlot = 0;
}

/** Returns false when the budget is used up. */
function expireInDatabase(database: Database): bool {
  let slot = nextOccupied(database, cycleSlot);
  while (slot < SLOT_COUNT) {
    const tick = database.factsOf(slot).fieldExpiry;
    if (tick != 0 && tick <= fieldTick(now) && !HiddenSlots.has(slot)) {
      const isDone = expireInSlot(database, slot);
      if (budgetLeft <= 0) {
        cycleSlot = isDone ? slot + 1 : slot;
        return false;
      }
    }
    slot = nextOccupied(database, slot + 1);
  }
  cycleSlot = 0;
  database.fieldExpiry = 0;
  for (slot = nextOccupied(database, 0); slot < SLOT_COUNT;) {
    const tick = database.factsOf(slot).fieldExpiry;
    if (tick != 0 && (database.fieldExpiry == 0 || tick < database.fieldExpiry)) {
      database.fieldExpiry = tick;
    }
    slot = nextOccupied(database, slot + 1);
  }
  return true;
}

/**
 * Continues the walk of a slot while the budget lasts. The slot counts as due until the walk ends and the earliest
 * expiry time of its fields is known. Returns whether the walk has ended.
 */
function expireInSlot(database: Database, slot: u32): bool {
  const facts = database.factsOf(slot);
  const table = database.table(slot);
  const walk = ExpiryWalks.fields;
  walk.startOrContinue(changetype<usize>(facts), changetype<usize>(table));
  while (budgetLeft > 0 && walk.index < table.walkCount) {
    const due = collectDue(table.bucketAt(walk.index));
    for (let i: u32 = 0; i < due; i++) {
      // The next slice continues with the rest of the bucket.
      if (budgetLeft <= 0) return false;
      const e = load<usize>(dueHashes + ((<usize>i) << 2));
      const mustWait = mustBeSavedFirst(database, slot, e);
      const at = mustWait
        ? hashNextExpiry(Entry.encoding(e), Entry.pointer(e))
        : nextVisit(expireInHash(database, slot, e));
      if (at < now && !mustWait) return false;
      walk.noteExpiry(changetype<usize>(facts), <f64>at);
    }
    walk.index++;
    budgetLeft--;
  }
  // Keep the old bound if the walk is unfinished, or was cancelled because the slot's last key was deleted.
  if (walk.facts != changetype<usize>(facts) || walk.index < table.walkCount) return false;
  const next = walk.next;
  walk.stop();
  facts.fieldExpiry = 0;
  if (next < <f64>NEVER) noteFieldExpiry(database, slot, <i64>next);
  return true;
}

/**
 * Returns when to look again at a hash whose first field expires at this time. A hash is left alone while that field is
 * held. It still needs a bound, which tells that the slot has expiring fields.
 */
function nextVisit(at: i64): i64 {
  return at < now && isHeld(at) ? now + HELD_REVISIT_MS : at;
}

/** Collects the hashes of a bucket that have expired fields, and notes the earliest expiry time of the others. */
function collectDue(bucket: usize): u32 {
  let due: u32 = 0;
  let taken = Bucket.taken(bucket);
  for (; taken != 0; taken &= taken - 1) {
    const e = load<usize>(bucket + 16 + ((<usize>ctz(taken)) << 2));
    if (!Entry.hasExpiringFields(e)) continue;
    const at = nextVisit(hashNextExpiry(Entry.encoding(e), Entry.pointer(e)));
    if (at < now) {
      store<usize>(dueHashes + ((<usize>due) << 2), e);
      due++;
    } else if (<f64>at < ExpiryWalks.fields.next) ExpiryWalks.fields.next = <f64>at;
  }
  return due;
}

/**
 * Deletes expired fields of one hash, and the hash itself when none is left. Returns when the next field may expire.
 */
function expireInHash(database: Database, slot: u32, e: usize): i64 {
  willChange(database, slot, e);
  CurrentHash.open(Entry.encoding(e), Entry.pointer(e));
  budgetLeft--;
  const before = removed;
  // Fields from before a hold are deleted without the held ones that follow them.
  const precedesHold = hashNextExpiry(CurrentHash.encoding, CurrentHash.ptr) < ExpiryHold.fromMs;
  const untilMs = precedesHold ? min(now, ExpiryHold.fromMs) : now;
  if (CurrentHash.isPacked()) expireInListpack(database, e, untilMs);
  else expireInTable(database, e, untilMs);
  if (removed != before) notifyExpired(database, e);
  if (CurrentHash.count() > 0) return hashNextExpiry(CurrentHash.encoding, CurrentHash.ptr);
  deleteEmptyHash(database, slot, e);
  return NEVER;
}

/**
 * On a writable replica: deletes the fields that a record names, if they have expired. Returns false when the record is
 * not needed any more.
 */
export function expireReplicaFields(database: Database, slot: u32, e: usize, record: usize): bool {
  if (!Entry.hasExpiringFields(e)) return false;
  if (hashNextExpiry(Entry.encoding(e), Entry.pointer(e)) >= now) return true;
  if (mustBeSavedFirst(database, slot, e)) return true;
  if (ReplicaKey.kind(record) == ReplicaExpiry.AllFields) {
    budgetLeft = REPLICA_HASH_BUDGET;
    return expireInHash(database, slot, e) != NEVER;
  }
  const field = ReplicaKey.fieldPtr(record);
  const length = ReplicaKey.fieldLength(record);
  CurrentHash.open(Entry.encoding(e), Entry.pointer(e));
  if (!CurrentHash.find(field, length)) return false;
  const at = CurrentHash.expiry(CurrentHash.found);
  if (at == 0 || at >= now) return at != 0;
  if (!Journal.reserve(<usize>length + Entry.keyLength(e))) return true;
  willChange(database, slot, e);
  CurrentHash.find(field, length);
  journalDeletion(database, e, field, length);
  removeExpired(e);
  notifyExpired(database, e);
  if (CurrentHash.count() == 0) deleteEmptyHash(database, slot, e);
  return false;
}

/** Deletes expired fields from the front of a listpack, whose fields are sorted by expiry time. */
function expireInListpack(database: Database, e: usize, untilMs: i64): void {
  while (budgetLeft > 0 && hashNextExpiry(CurrentHash.encoding, CurrentHash.ptr) < untilMs) {
    CurrentHash.found = CurrentHash.first();
    CurrentHash.readField(CurrentHash.found);
    if (!Journal.reserve(<usize>HashText.length + Entry.keyLength(e))) return;
    journalDeletion(database, e, HashText.ptr, HashText.length);
    removeExpired(e);
    budgetLeft--;
  }
}

/** Deletes the fields of a hash table that expire before `untilMs`, region by region, and then raises `table.next`. */
function expireInTable(database: Database, e: usize, untilMs: i64): void {
  const table = ExpiringTable.at(CurrentHash.ptr);
  while (true) {
    let position = table.cursor;
    if (position == 0) {
      table.fitRegions();
      if (table.earliestBound >= untilMs) break;
      position = table.startOf(table.nextRegionBefore(untilMs, 0));
      table.searched = NEVER;
    }
    if (budgetLeft <= 0 || !expireAtPosition(database, e, position, untilMs)) return;
    if (table.cursor == 0) table.setBound(table.regionOf(position), table.searched);
  }
  table.next = table.earliestBound;
}

/** Does one step of the search in a region, and advances the cursor. Returns false when the journal has no space. */
function expireAtPosition(database: Database, e: usize, position: u64, untilMs: i64): bool {
  const table = ExpiringTable.at(CurrentHash.ptr);
  const count = table.scanRegion(position, scanned);
  const cursor = Dict.cursor;
  budgetLeft -= <i32>count + 1;
  for (let i: u32 = 0; i < count; i++) {
    const record = load<usize>(scanned + ((<usize>i) << 2));
    const at = FieldRecord.expireAt(record);
    if (at == 0) continue;
    if (at >= untilMs) {
      table.searched = min(table.searched, at);
      continue;
    }
    const field = FieldRecord.fieldPtr(record);
    const length = FieldRecord.fieldLength(record);
    if (!Journal.reserve(<usize>length + Entry.keyLength(e))) return false;
    journalDeletion(database, e, field, length);
    CurrentHash.found = dictFind(table.dict, field, length);
    removeExpired(e);
  }
  table.cursor = cursor;
  return true;
}
