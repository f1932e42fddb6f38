/**
 * A database consists of 16 384 small hash tables, one per hash slot, in standalone mode too. `slot-table.ts` describes
 * the tables, and `slot-directory.ts` how they are found. A database is created when a command uses it, and
 * `releaseUnused` frees it again when it is empty.
 */

import { Interest, Stat } from "../abi";
import { BUCKET, Bucket, WIDTH } from "../base/bucket";
import { setHashSeed } from "../base/hash";
import { alloc, canAllocate, free } from "../base/memory";
import { Stats } from "../base/stats";
import { NEVER } from "../structures/hash/expiring-fields";
import { hashNextExpiry } from "../structures/hash/value";
import { Entry } from "./entry";
import { ExpiryWalks } from "./expiry-walk";
import { initEmptySlot, SlotFacts, setDefaultInterest } from "./slot-block";
import { SlotDirectory } from "./slot-directory";
import {
  addFirstBucket,
  addToTable,
  continueMove,
  dropTable,
  KeyHash,
  keepSingle,
  MOVING,
  nextBucket,
  removeFromTable,
  resizeBytes,
  resizeTable,
  SINGLE,
  SlotTable,
} from "./slot-table";
import { SnapshotMarks } from "./snapshot-marks";

export const SLOT_COUNT: u32 = 16384;

@unmanaged
export class Database extends SlotDirectory {
  index: u32;
  keys: u32;
  expires: u32;
  /** Average time to live in milliseconds, calculated by the expiry cycle. */
  averageTtl: f64;
  /** A lower bound of `SlotFacts.fieldExpiry` over all slots, or 0 if no hash field has an expiry time. */
  fieldExpiry: u32;
  /** The index of this database in the running snapshot's `SavedDatabases`, or -1 if no snapshot refers to it. */
  savedPosition: i32;
  /** Link in the list of flushed databases; see `flush.ts`. */
  nextFlushed: usize;
  /** Link in the list of databases that `releaseUnused` will examine. */
  nextToRelease: usize;
  isToRelease: bool;

  /** The inlined form of `databaseAt`. */
  @inline static at(index: u32): Database {
    const known = load<usize>(databases + ((<usize>index) << 2));
    return known != 0 ? changetype<Database>(known) : createDatabase(index);
  }
}

let databaseCount: u32 = 0;
/** The address of each database, or 0. */
let databases: usize = 0;
/** One bit per database that exists, in words of 64 bits. */
let existingBits: usize = 0;
export let existingCount: u32 = 0;
/** The first database that `releaseUnused` will examine, or 0. */
export let firstToRelease: usize = 0;

export function initDatabases(count: u32, seed: u64): void {
  databaseCount = count;
  setHashSeed(seed);
  databases = alloc((<usize>count) << 2);
  memory.fill(databases, 0, (<usize>count) << 2);
  const bitsBytes = ((<usize>count + 63) >> 6) << 3;
  existingBits = alloc(bitsBytes);
  memory.fill(existingBits, 0, bitsBytes);
  initEmptySlot();
  createDatabase(0);
}

export function countDatabases(): u32 {
  return databaseCount;
}

/**
 * Returns the database with that index, which must be in range. A missing database is created; it is so small that it
 * needs no `canAllocate` check. The address is valid until the next `releaseUnused`.
 */
export function databaseAt(index: u32): Database {
  return Database.at(index);
}

function createDatabase(index: u32): Database {
  const made = newDatabase(index);
  putDatabase(index, made);
  toggleExisting(index);
  existingCount++;
  return made;
}

function toggleExisting(index: u32): void {
  const word = existingBits + ((<usize>index >> 6) << 3);
  store<u64>(word, load<u64>(word) ^ ((<u64>1) << (index & 63)));
}

/** Returns the first index from `from` on whose database exists, or the number of databases. */
export function nextExisting(from: u32): u32 {
  for (let index = from; index < databaseCount; index = (index | 63) + 1) {
    const bits = load<u64>(existingBits + ((<usize>index >> 6) << 3)) >> (index & 63);
    if (bits != 0) return index + <u32>ctz(bits);
  }
  return databaseCount;
}

/** Whether all slots of the databases in use have `Interest.Tracking`. */
export let isTracked: bool = false;

export function setTracked(on: bool): void {
  isTracked = on;
  setDefaultInterest(on ? Interest.Tracking : 0);
  for (let index: u32 = 0; index < databaseCount; index++) {
    if (databaseExists(index)) markTracked(databaseAt(index));
  }
}

export function markTracked(database: Database): void {
  const bit = <u32>Interest.Tracking;
  for (
    let slot = database.nextAllocated(0);
    slot < SLOT_COUNT;
    slot = database.nextAllocated(slot + 1)
  ) {
    const table = database.table(slot);
    table.interest = isTracked ? table.interest | bit : table.interest & ~bit;
  }
}

/** Returns whether the database is allocated. An unallocated database counts as empty. */
export function databaseExists(index: u32): bool {
  return index < databaseCount && load<usize>(databases + ((<usize>index) << 2)) != 0;
}

/** Creates an empty database that is not in use yet. */
export function newDatabase(index: u32): Database {
  const bytes = offsetof<Database>();
  const ptr = alloc(bytes);
  memory.fill(ptr, 0, bytes);
  Stats.add(Stat.TableMemory, <f64>bytes);
  const database = changetype<Database>(ptr);
  database.index = index;
  database.savedPosition = -1;
  database.initDirectory();
  return database;
}

/** Installs `database` at that index. The caller becomes responsible for the database that was there before. */
export function putDatabase(index: u32, database: Database): void {
  store<usize>(databases + ((<usize>index) << 2), changetype<usize>(database));
  releaseLater(database);
}

/** Exchanges two databases, for SWAPDB. */
export function swapDatabases(a: u32, b: u32): void {
  const first = databaseAt(a);
  const second = databaseAt(b);
  first.index = b;
  second.index = a;
  putDatabase(a, second);
  putDatabase(b, first);
}

/** Replaces `database` with a new, empty database, which it returns. The caller must free the old one. */
export function replaceDatabase(database: Database): Database {
  const fresh = newDatabase(database.index);
  putDatabase(database.index, fresh);
  return fresh;
}

/** Frees a database that has no keys and is not in use any more. */
export function freeDatabase(database: Database): void {
  if (database.isToRelease) cancelRelease(database);
  database.freeBlocks();
  Stats.add(Stat.TableMemory, -(<f64>offsetof<Database>()));
  free(changetype<usize>(database));
}

// Releasing memory. A command may still use a database or a table after deleting its last key. Empty ones are therefore
// only added to a list at first, and are freed between commands.

/** Asks the next `releaseUnused` to examine the database. */
export function releaseLater(database: Database): void {
  if (database.isToRelease) return;
  database.isToRelease = true;
  database.nextToRelease = firstToRelease;
  firstToRelease = changetype<usize>(database);
}

/** Must be called when an allocated slot has lost its last key, watcher or moving key. */
export function releaseSlotLater(database: Database, slot: u32): void {
  if (database.listIfVacant(slot)) releaseLater(database);
}

function cancelRelease(database: Database): void {
  let before = changetype<Database>(firstToRelease);
  if (before == database) {
    firstToRelease = database.nextToRelease;
    return;
  }
  while (before.nextToRelease != changetype<usize>(database)) {
    before = changetype<Database>(before.nextToRelease);
  }
  before.nextToRelease = database.nextToRelease;
}

/** Frees empty slots and empty databases. No caller may hold a `Database`, `SlotTable` or `SlotFacts`. */
export function releaseUnused(): void {
  while (firstToRelease != 0) {
    const database = changetype<Database>(firstToRelease);
    firstToRelease = database.nextToRelease;
    database.isToRelease = false;
    database.releaseBlocks();
    if (database.blockCount > 0 || database.savedPosition >= 0) continue;
    // Most clients use database 0, so its few bytes are kept and need not be allocated for each call.
    if (database.index == 0) continue;
    const cell = databases + ((<usize>database.index) << 2);
    // A database that was flushed, or is being loaded aside, is freed by its owner.
    if (load<usize>(cell) != changetype<usize>(database)) continue;
    store<usize>(cell, 0);
    toggleExisting(database.index);
    existingCount--;
    freeDatabase(database);
  }
}

// Searching. `find` stores the position where it ended, so that insert, replace and remove need no second search.

/** Address of the cell in the bucket that holds the found entry, or 0 if that is the single entry of its table. */
let foundCell: usize = 0;
let foundIndex: u32 = 0;
let searchHash: u32 = 0;

/**
 * The slot and hash that `prefetch.ts` has already computed for the key at address `key`, which is 0 if there is none.
 */
export class PrefetchedKey {
  static key: usize = 0;
  static slot: u32 = 0;
  static hash: u32 = 0;
}

/**
 * Returns the address of the hash's home bucket in the `SlotTable` at `ptr`, or 0 if the table has no buckets. During
 * an incremental resize, this also loads the `TableMove` into the cache.
 */
export function prefetchBucket(ptr: usize, hash: u32): usize {
  const table = changetype<SlotTable>(ptr);
  let buckets = table.buckets;
  let bucketCount = table.bucketCount;
  if (!table.hasOneRow) {
    if (bucketCount != MOVING) return 0;
    const move = table.move;
    const moved = move.isMoved(hash);
    buckets = moved ? move.fresh : move.old;
    bucketCount = moved ? move.freshCount : move.oldCount;
  }
  return buckets + <usize>KeyHash.home(hash, bucketCount) * BUCKET;
}

/** An entry with a key and a value of about 16 bytes each. */
const USUAL_ENTRY_BYTES: usize = 48;

/** Reads the entry that a search in the bucket examines first, so that it is in the cache. */
export function prefetchEntry(bucket: usize, hash: u32): u32 {
  const wanted = <u8>KeyHash.tag(hash);
  const matches = Bucket.matching(bucket, wanted);
  if (matches == 0) return 0;
  const e = load<usize>(bucket + 16 + ((<usize>ctz(matches)) << 2));
  // An entry often continues in the next cache line. The read stays in its page, because the next one may not exist.
  return load<u32>(e) + load<u8>(min<usize>(e + USUAL_ENTRY_BYTES - 1, e | 4095));
}

/** Returns the entry of the key, or 0. The entry may have expired. */
export function find(database: Database, slot: u32, key: usize, length: u32): usize {
  const hash = key == PrefetchedKey.key ? PrefetchedKey.hash : KeyHash.of(key, length);
  searchHash = hash;
  const table = database.table(slot);
  let buckets = table.buckets;
  let bucketCount = table.bucketCount;
  if (!table.hasOneRow) {
    if (bucketCount == 0) return 0;
    if (bucketCount == SINGLE) {
      if (!Entry.hasKey(buckets, key, length)) return 0;
      foundCell = 0;
      return buckets;
    }
    const move = table.move;
    const moved = move.isMoved(hash);
    buckets = moved ? move.fresh : move.old;
    bucketCount = moved ? move.freshCount : move.oldCount;
  }
  const wanted = <u8>KeyHash.tag(hash);
  let index = KeyHash.home(hash, bucketCount);
  for (let probes: u32 = 0; probes < bucketCount; probes++) {
    const bucket = buckets + <usize>index * BUCKET;
    let matches = Bucket.matching(bucket, wanted);
    while (matches != 0) {
      const at = <u32>ctz(matches);
      const cell = bucket + 16 + ((<usize>at) << 2);
      const e = load<usize>(cell);
      if (Entry.hasKey(e, key, length)) {
        foundCell = cell;
        foundIndex = at;
        return e;
      }
      matches &= matches - 1;
    }
    if (load<u8>(bucket, 14) == 0) return 0;
    index = nextBucket(index, bucketCount);
  }
  return 0;
}

/** Replaces the entry that was just found by its new version, and updates the numbers of keys with an expiry time. */
export function replaceFound(database: Database, slot: u32, e: usize): void {
  const has = Entry.expires(e);
  const had = foundCell == 0 ? replaceSingle(database, slot, e) : replaceInBucket(e);
  if (!had && !has) return;
  const facts = database.allocateFacts(slot);
  if (has) noteExpiry(facts, Entry.expireAt(e));
  if (had == has) return;
  const change: u32 = has ? 1 : -1;
  facts.expires += change;
  database.expires += change;
}

/** Returns whether the replaced entry had an expiry time. It may have been freed, so it cannot be asked. */
function replaceSingle(database: Database, slot: u32, e: usize): bool {
  database.table(slot).buckets = e;
  return database.factsOf(slot).expires != 0;
}

/** As `replaceSingle`, for an entry in a bucket. */
function replaceInBucket(e: usize): bool {
  store<usize>(foundCell, e);
  const maskPtr = foundCell - 16 - ((<usize>foundIndex) << 2) + 12;
  const bit = (<u32>1) << foundIndex;
  const mask = <u32>load<u16>(maskPtr);
  const had = (mask & bit) != 0;
  if (had != Entry.expires(e)) store<u16>(maskPtr, <u16>(mask ^ bit));
  return had;
}

function noteExpiry(facts: SlotFacts, expireAt: i64): void {
  const at = <f64>expireAt;
  if (facts.expires == 0 || at < facts.nextExpiry) facts.nextExpiry = at;
  Stats.dueBy(at);
  ExpiryWalks.keys.noteExpiry(changetype<usize>(facts), at);
}

/** Adds an entry for the key that was just searched and not found. */
export function insertSearched(database: Database, slot: u32, e: usize): void {
  database.allocateSlot(slot);
  const table = database.table(slot);
  const counts = database.countsOf(slot);
  const count = table.bucketCount;
  const used = counts.used;
  // A table grows when it is 7/8 full, except that a table of one bucket may fill up completely. An incremental resize
  // finishes long before the new buckets are full.
  if (count == MOVING) continueMove(table);
  else if (count == SINGLE) addFirstBucket(table);
  else if (used >= WIDTH && used * 8 >= count * WIDTH * 7) {
    resizeTable(table, largerCount(count));
  }
  addToTable(table, e, searchHash);
  if ((table.interest & Interest.Snapshot) != 0)
    SnapshotMarks.markNew(changetype<usize>(database), slot, e, searchHash);
  counts.used = used + 1;
  database.keys++;
  database.countInGroup(slot, 1);
  if (Entry.expires(e)) {
    const facts = database.allocateFacts(slot);
    noteExpiry(facts, Entry.expireAt(e));
    facts.expires++;
    database.expires++;
  }
  if (Entry.hasExpiringFields(e)) {
    noteFieldExpiry(database, slot, hashNextExpiry(Entry.encoding(e), Entry.pointer(e)));
  }
}

/**
 * Converts a time in milliseconds to the unit stored for slots: ticks of about half a second, never 0. The last tick
 * includes all later times.
 */
export function fieldTick(at: i64): u32 {
  return <u32>min<i64>(at >> 9, 0xfffffffe) + 1;
}

export function tickStart(tick: u32): f64 {
  return <f64>((<i64>tick - 1) << 9);
}

/** Registers that a field of a hash in the slot expires at this time. The hash must already be in the database. */
export function noteFieldExpiry(database: Database, slot: u32, at: i64): void {
  if (at == NEVER) return;
  Stats.dueBy(<f64>at);
  const tick = fieldTick(at);
  const facts = database.allocateFacts(slot);
  ExpiryWalks.fields.noteExpiry(changetype<usize>(facts), <f64>at);
  if (facts.fieldExpiry == 0 || tick < facts.fieldExpiry) facts.fieldExpiry = tick;
  // Use the slot's bound rather than `tick`. A slot that was empty may have kept an earlier bound, which was skipped
  // when the database's bound was last recomputed.
  if (database.fieldExpiry == 0 || facts.fieldExpiry < database.fieldExpiry) {
    database.fieldExpiry = facts.fieldExpiry;
  }
}

function largerCount(count: u32): u32 {
  return count + ((count + 1) >> 1);
}

/** Takes the entry that was just found out of its bucket. Returns whether it has an expiry time. */
function removeFromBucket(table: SlotTable): bool {
  const bucket = foundCell - 16 - ((<usize>foundIndex) << 2);
  removeFromTable(table, bucket, foundIndex, KeyHash.ofEntry(load<usize>(foundCell)));
  const mask = <u32>load<u16>(bucket, 12);
  const bit = (<u32>1) << foundIndex;
  store<u16>(bucket, <u16>(mask & ~bit), 12);
  return (mask & bit) != 0;
}

/** Removes the entry that was just found from its table. The entry itself then belongs to the caller. */
export function removeFound(database: Database, slot: u32): void {
  const table = database.table(slot);
  const counts = database.countsOf(slot);
  const expires = table.isSingle ? Entry.expires(table.buckets) : removeFromBucket(table);
  if (expires) {
    database.factsOf(slot).expires--;
    database.expires--;
  }
  const used = counts.used - 1;
  counts.used = used;
  database.keys--;
  database.countInGroup(slot, -1);
  const bucketCount = table.bucketCount;
  if (used == 0) {
    dropTable(table);
    releaseSlotLater(database, slot);
  } else if (used == 1) keepSingle(table);
  else if (bucketCount == MOVING) continueMove(table);
  else if (bucketCount > 2 && used < bucketCount * 3) {
    const smaller = (bucketCount + 1) >> 1;
    // Removing must also work when there is no memory left.
    if (canAllocate(resizeBytes(smaller))) resizeTable(table, smaller);
  }
}
