/**
 * A database consists of 16 384 small hash tables, one per hash slot, in standalone mode too. `slot-table.ts` describes
 * the tables.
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
import {
  addToTable,
  continueMove,
  dropTable,
  KeyHash,
  MOVING,
  nextBucket,
  removeFromTable,
  resizeBytes,
  resizeTable,
  SlotTable,
} from "./slot-table";
import { SnapshotMarks } from "./snapshot-marks";

export const SLOT_COUNT: u32 = 16384;

/** 24 bytes. Data about a slot that is needed only by writes that add, remove or expire keys. */
@unmanaged
class SlotFacts {
  used: u32;
  expires: u32;
  /** Lower bound of the expiry times of the slot's entries, in milliseconds. */
  nextExpiry: f64;
  /** First watched key of the slot; see `watch.ts`. */
  watchers: usize;
  /** Lower bound of the expiry times of hash fields in the slot, as a tick (see `fieldTick`); 0: no field expires. */
  fieldExpiry: u32;
}
if (offsetof<SlotFacts>() > 24) ERROR("SlotFacts must fit in 24 bytes");

const TABLES_BYTES: usize = 16384 * 8;
const FACTS_BYTES: usize = 16384 * 24;
const OCCUPIED_BYTES: usize = 2048;
const GROUPS_BYTES: usize = 512;

/**
 * 48 bytes. In the same allocation follow: slot tables, slot facts, occupancy bits, numbers of keys per group of 128
 * slots.
 */
@unmanaged
export class Database {
  index: u32;
  keys: u32;
  expires: u32;
  tables: usize;
  facts: usize;
  /** One bit per slot, set when the slot holds keys. */
  occupied: usize;
  /** Number of keys per 128 slots, u32 each. Used to select random keys. */
  groups: usize;
  /** Average time to live in milliseconds, calculated by the expiry cycle. */
  averageTtl: f64;
  /** As in `SlotFacts`, for all slots. */
  fieldExpiry: u32;

  @inline table(slot: u32): SlotTable {
    return changetype<SlotTable>(this.tables + ((<usize>slot) << 3));
  }
  @inline factsOf(slot: u32): SlotFacts {
    return changetype<SlotFacts>(this.facts + <usize>slot * 24);
  }
}

let databaseCount: u32 = 0;
let databases: usize = 0;

export function initDatabases(count: u32, seed: u64): void {
  databaseCount = count;
  setHashSeed(seed);
  databases = alloc((<usize>count) << 2);
  memory.fill(databases, 0, (<usize>count) << 2);
}

export function countDatabases(): u32 {
  return databaseCount;
}

/**
 * Returns the database with that index, and creates it on first use. The caller has checked the index and the memory.
 */
export function databaseAt(index: u32): Database {
  const cell = databases + ((<usize>index) << 2);
  const known = load<usize>(cell);
  if (known != 0) return changetype<Database>(known);
  const made = newDatabase(index);
  if (isTracked) markTracked(made);
  store<usize>(cell, changetype<usize>(made));
  return made;
}

/** Whether all slots of the databases in use have `Interest.Tracking`. */
export let isTracked: bool = false;

export function setTracked(on: bool): void {
  isTracked = on;
  for (let index: u32 = 0; index < databaseCount; index++) {
    if (databaseExists(index)) markTracked(databaseAt(index));
  }
}

function markTracked(database: Database): void {
  const bit = <u32>Interest.Tracking;
  for (let slot: u32 = 0; slot < SLOT_COUNT; slot++) {
    const table = database.table(slot);
    table.interest = isTracked ? table.interest | bit : table.interest & ~bit;
  }
}

/** Returns whether the database was ever used. A database that was not is empty. */
export function databaseExists(index: u32): bool {
  return index < databaseCount && load<usize>(databases + ((<usize>index) << 2)) != 0;
}

export function databaseBytes(): usize {
  return offsetof<Database>() + TABLES_BYTES + FACTS_BYTES + OCCUPIED_BYTES + GROUPS_BYTES;
}

/** Creates an empty database that is not in use yet. The caller has checked the memory. */
export function newDatabase(index: u32): Database {
  const bytes = databaseBytes();
  const ptr = alloc(bytes);
  memory.fill(ptr, 0, bytes);
  Stats.add(Stat.TableMemory, <f64>bytes);
  const database = changetype<Database>(ptr);
  database.index = index;
  database.tables = ptr + offsetof<Database>();
  database.facts = database.tables + TABLES_BYTES;
  database.occupied = database.facts + FACTS_BYTES;
  database.groups = database.occupied + OCCUPIED_BYTES;
  return database;
}

/** Puts a database in the place of the one with that index, which then belongs to the caller. */
export function putDatabase(index: u32, database: Database): void {
  store<usize>(databases + ((<usize>index) << 2), changetype<usize>(database));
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

/** Replaces `database` by an empty one, and returns that. The old one then belongs to the caller. */
export function replaceDatabase(database: Database): Database {
  const fresh = newDatabase(database.index);
  putDatabase(database.index, fresh);
  return fresh;
}

export function freeDatabase(database: Database): void {
  ExpiryWalks.stopAll();
  Stats.add(Stat.TableMemory, -(<f64>databaseBytes()));
  free(changetype<usize>(database));
}

// Searching. `find` stores the position where it ended, so that insert, replace and remove need no second search.

/** Address of the cell in the bucket that holds the found entry. */
let foundCell: usize = 0;
let foundIndex: u32 = 0;
let searchHash: u32 = 0;

/** Slot and hash of the key at address `key`, when `prefetch.ts` has computed them; 0: of no key. */
export class PrefetchedKey {
  static key: usize = 0;
  static slot: u32 = 0;
  static hash: u32 = 0;
}

/**
 * Returns the address of the hash's home bucket in the slot's table, or 0. While the table is being moved, this also
 * reads the state of the move.
 */
export function prefetchBucket(ptr: usize, hash: u32): usize {
  const table = changetype<SlotTable>(ptr);
  let buckets = table.buckets;
  let bucketCount = table.bucketCount;
  if (bucketCount - 1 >= MOVING - 1) {
    if (bucketCount == 0) return 0;
    const move = table.move;
    const moved = move.isMoved(hash);
    buckets = moved ? move.fresh : move.old;
    bucketCount = moved ? move.freshCount : move.oldCount;
  }
  return buckets + <usize>KeyHash.home(hash, bucketCount) * BUCKET;
}

/** Reads the entry that a search in the bucket examines first, so that it is in the cache. */
export function prefetchEntry(bucket: usize, hash: u32): u32 {
  const wanted = <u8>KeyHash.tag(hash);
  const matches = Bucket.matching(bucket, wanted);
  if (matches == 0) return 0;
  return load<u32>(load<usize>(bucket + 16 + ((<usize>ctz(matches)) << 2)));
}

/** Returns the entry of the key, or 0. The entry may have expired. */
export function find(database: Database, slot: u32, key: usize, length: u32): usize {
  const hash = key == PrefetchedKey.key ? PrefetchedKey.hash : KeyHash.of(key, length);
  searchHash = hash;
  const table = database.table(slot);
  let buckets = table.buckets;
  let bucketCount = table.bucketCount;
  // One comparison detects both rare cases: no buckets, or two rows of them.
  if (bucketCount - 1 >= MOVING - 1) {
    if (bucketCount == 0) return 0;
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
  store<usize>(foundCell, e);
  const maskPtr = foundCell - 16 - ((<usize>foundIndex) << 2) + 12;
  const bit = (<u32>1) << foundIndex;
  const mask = <u32>load<u16>(maskPtr);
  const had = (mask & bit) != 0;
  const has = Entry.expires(e);
  const facts = database.factsOf(slot);
  if (has) noteExpiry(facts, Entry.expireAt(e));
  if (had == has) return;
  store<u16>(maskPtr, <u16>(mask ^ bit));
  const change: u32 = has ? 1 : -1;
  facts.expires += change;
  database.expires += change;
}

function noteExpiry(facts: SlotFacts, expireAt: i64): void {
  const at = <f64>expireAt;
  if (facts.expires == 0 || at < facts.nextExpiry) facts.nextExpiry = at;
  Stats.dueBy(at);
  ExpiryWalks.keys.noteExpiry(changetype<usize>(facts), at);
}

/** Adds an entry for the key that was just searched and not found. */
export function insertSearched(database: Database, slot: u32, e: usize): void {
  const table = database.table(slot);
  const facts = database.factsOf(slot);
  const count = table.bucketCount;
  const used = facts.used;
  // Tables grow when they are 7/8 full; a single bucket may become entirely full. A move ends long before the new
  // buckets are full.
  if (count >= MOVING) continueMove(table);
  else if (used * 8 >= count * WIDTH * 7 && (count != 1 || used == WIDTH)) {
    resizeTable(table, largerCount(count));
  }
  addToTable(table, e, searchHash);
  if ((table.interest & Interest.Snapshot) != 0)
    SnapshotMarks.markNew(changetype<usize>(database), slot, e, searchHash);
  facts.used = used + 1;
  database.keys++;
  const group = database.groups + ((<usize>slot >> 7) << 2);
  store<u32>(group, load<u32>(group) + 1);
  if (used == 0) {
    const word = database.occupied + ((<usize>slot >> 5) << 2);
    store<u32>(word, load<u32>(word) | (1 << (slot & 31)));
  }
  if (Entry.expires(e)) {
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

/** Registers that a field of a hash in the slot expires at this time. */
export function noteFieldExpiry(database: Database, slot: u32, at: i64): void {
  if (at == NEVER) return;
  Stats.dueBy(<f64>at);
  const tick = fieldTick(at);
  const facts = database.factsOf(slot);
  ExpiryWalks.fields.noteExpiry(changetype<usize>(facts), <f64>at);
  if (facts.fieldExpiry == 0 || tick < facts.fieldExpiry) facts.fieldExpiry = tick;
  // A slot that was empty may still have an earlier time, which the database has forgotten.
  if (database.fieldExpiry == 0 || facts.fieldExpiry < database.fieldExpiry) {
    database.fieldExpiry = facts.fieldExpiry;
  }
}

function largerCount(count: u32): u32 {
  if (count < 2) return count + 1;
  return count + ((count + 1) >> 1);
}

/** Removes the entry that was just found from its table. The entry itself then belongs to the caller. */
export function removeFound(database: Database, slot: u32): void {
  const table = database.table(slot);
  const facts = database.factsOf(slot);
  const bucket = foundCell - 16 - ((<usize>foundIndex) << 2);
  const e = load<usize>(foundCell);
  removeFromTable(table, bucket, foundIndex, KeyHash.ofEntry(e));
  const mask = <u32>load<u16>(bucket, 12);
  const bit = (<u32>1) << foundIndex;
  if ((mask & bit) != 0) {
    store<u16>(bucket, <u16>(mask ^ bit), 12);
    facts.expires--;
    database.expires--;
  }
  const used = facts.used - 1;
  facts.used = used;
  database.keys--;
  const group = database.groups + ((<usize>slot >> 7) << 2);
  store<u32>(group, load<u32>(group) - 1);
  if (used == 0) {
    dropTable(table);
    const word = database.occupied + ((<usize>slot >> 5) << 2);
    store<u32>(word, load<u32>(word) & ~(1 << (slot & 31)));
    return;
  }
  const bucketCount = table.bucketCount;
  if (bucketCount >= MOVING) continueMove(table);
  else if (bucketCount > 2 && used < bucketCount * 3) {
    const smaller = (bucketCount + 1) >> 1;
    // Removing must also work when there is no memory left.
    if (canAllocate(resizeBytes(smaller))) resizeTable(table, smaller);
  }
}
