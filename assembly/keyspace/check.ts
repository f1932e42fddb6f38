/** Checks the invariants of databases and of all values in them, for tests. */

import { Interest, ValueType } from "../abi";
import { BUCKET, OVERFLOW_MAX, WIDTH } from "../base/bucket";
import { alloc, canAllocate, free } from "../base/memory";
import { checkBloom } from "../structures/bloom/filter";
import { beginHashes, checkHash, checkNames } from "../structures/hash/check";
import { NEVER } from "../structures/hash/expiring-fields";
import { hashNextExpiry } from "../structures/hash/value";
import { checkDocument } from "../structures/json/document";
import { viewList } from "../structures/list/packed";
import { checkQuicklist } from "../structures/list/quicklist";
import { checkSeries } from "../structures/series/check";
import { checkSet } from "../structures/set-value";
import { checkSortedSet } from "../structures/sorted-set/value";
import { checkStream } from "../structures/stream/value";
import {
  countDatabases,
  Database,
  databaseAt,
  databaseExists,
  fieldTick,
  find,
  isTracked,
  nextExisting,
  SLOT_COUNT,
} from "./database";
import { Entry } from "./entry";
import { isHeld } from "./expiry-hold";
import { checkEmptySlot } from "./slot-block";
import { checkEmptyDirectory } from "./slot-directory";
import { KeyHash, nextBucket, SlotTable } from "./slot-table";
import { valueCount } from "./value";
import { SlotWalk } from "./walk";

/** Checks a hash, and that neither its slot nor its database expects the next field to expire later than it does. */
function checkHashEntry(database: Database, slot: u32, e: usize): bool {
  if (!checkHash(Entry.encoding(e), Entry.pointer(e))) return false;
  const at = hashNextExpiry(Entry.encoding(e), Entry.pointer(e));
  if (at == NEVER) return true;
  const ofSlot = database.factsOf(slot).fieldExpiry;
  if (ofSlot == 0 || (ofSlot > fieldTick(at) && !isHeld(at))) return false;
  return database.fieldExpiry != 0 && database.fieldExpiry <= ofSlot;
}

/** Returns whether the value is valid. Only streams may be empty. */
function checkValue(database: Database, slot: u32, e: usize): bool {
  const type = Entry.type(e);
  if (type == <u32>ValueType.String) return true;
  const encoding = Entry.encoding(e);
  const ptr = Entry.pointer(e);
  if (type == <u32>ValueType.Stream) return checkStream(ptr);
  if (valueCount(type, encoding, ptr) == 0) return false;
  switch (type) {
    case ValueType.List:
      return checkQuicklist(viewList(encoding, ptr));
    case ValueType.Set:
      return checkSet(encoding, ptr);
    case ValueType.SortedSet:
      return checkSortedSet(encoding, ptr);
    case ValueType.Hash:
      return checkHashEntry(database, slot, e);
    case ValueType.Json:
      return checkDocument(ptr);
    case ValueType.Series:
      return checkSeries(ptr, Entry.keyPtr(e), Entry.keyLength(e));
    case ValueType.Bloom:
      return checkBloom(ptr);
    default:
      return unreachable();
  }
}

/** Scratch space for recounting the entries that overflowed from each bucket. Larger tables allocate their own. */
const PASSED_MAX: u32 = 1024;
const passedCounts: usize = memory.data(1024 * 4, 16);

/** Checks the buckets of a table; while they are being moved, both the old and the new row. */
function checkTable(table: SlotTable): bool {
  if (table.isSingle) return true;
  if (!table.isMoving) return checkBuckets(table.buckets, table.bucketCount, table.bucketCount);
  const move = table.move;
  if (move.table != changetype<usize>(table) || move.moved >= move.oldCount) return false;
  if (move.cleared > move.freshCount) return false;
  return (
    checkBuckets(move.old, move.oldCount, move.oldCount) &&
    checkBuckets(move.fresh, move.freshCount, move.cleared)
  );
}

/**
 * Checks the first `count` buckets of a bucket array; the remaining ones hold no entries. Each bucket's tags, expiry
 * bits and overflow count must agree with the entries.
 */
function checkBuckets(buckets: usize, bucketCount: u32, count: u32): bool {
  const bytes = (<usize>bucketCount) << 2;
  const isSmall = bucketCount <= PASSED_MAX;
  if (!isSmall && !canAllocate(bytes)) return true;
  const passed = isSmall ? passedCounts : alloc(bytes);
  memory.fill(passed, 0, bytes);
  const isSound = checkMarks(buckets, bucketCount, count, passed);
  if (!isSmall) free(passed);
  return isSound;
}

function checkMarks(buckets: usize, bucketCount: u32, count: u32, passed: usize): bool {
  for (let index: u32 = 0; index < count; index++) {
    const bucket = buckets + <usize>index * BUCKET;
    let expiring: u32 = 0;
    for (let at: u32 = 0; at < WIDTH; at++) {
      const tag = <u32>load<u8>(bucket + at);
      if (tag == 0) continue;
      const e = load<usize>(bucket + 16 + ((<usize>at) << 2));
      const hash = KeyHash.ofEntry(e);
      if (KeyHash.tag(hash) != tag) return false;
      if (Entry.expires(e)) expiring |= 1 << at;
      // The entry counts as overflow in every bucket that was probed before the one that holds it.
      for (let home = KeyHash.home(hash, bucketCount); home != index;) {
        const cell = passed + ((<usize>home) << 2);
        store<u32>(cell, load<u32>(cell) + 1);
        detours++;
        home = nextBucket(home, bucketCount);
      }
    }
    if (expiring != <u32>load<u16>(bucket, 12)) return false;
  }
  for (let index: u32 = 0; index < count; index++) {
    const overflow = <u32>load<u8>(buckets + <usize>index * BUCKET, 14);
    if (overflow >= OVERFLOW_MAX) continue;
    if (overflow != load<u32>(passed + ((<usize>index) << 2))) return false;
  }
  return true;
}

/** Checks all tables of a database: counts, tags, home buckets, and that each key is found. */
function checkDatabase(database: Database): bool {
  let keys: u32 = 0;
  let expires: u32 = 0;
  for (let group: u32 = 0; group < SLOT_COUNT >> 7; group++) {
    let used: u32 = 0;
    for (let at: u32 = 0; at < 128; at++) used += database.countsOf((group << 7) + at).used;
    if (used != database.keysInGroup(group << 7)) return false;
  }
  for (
    let slot = database.nextAllocated(0);
    slot < SLOT_COUNT;
    slot = database.nextAllocated(slot + 1)
  ) {
    const table = database.table(slot);
    const facts = database.factsOf(slot);
    if (((table.interest & Interest.Tracking) != 0) != isTracked) return false;
    if (((table.interest & Interest.Watch) != 0) != (facts.watchers != 0)) return false;
    if ((table.buckets == 0) != (table.bucketCount == 0)) return false;
    let used: u32 = 0;
    let expiring: u32 = 0;
    SlotWalk.start(table);
    for (let e = SlotWalk.next(); e != 0; e = SlotWalk.next()) {
      used++;
      if (Entry.expires(e)) {
        expiring++;
        const at = Entry.expireAt(e);
        if (<f64>at < facts.nextExpiry && !isHeld(at)) return false;
      }
      if (find(database, slot, Entry.keyPtr(e), Entry.keyLength(e)) != e) return false;
      if (!checkValue(database, slot, e)) return false;
    }
    if (used != database.countsOf(slot).used || expiring != facts.expires) return false;
    if ((used == 0) != (table.bucketCount == 0) || (used == 1) != table.isSingle) return false;
    if (!checkTable(table)) return false;
    keys += used;
    expires += expiring;
  }
  return keys == database.keys && expires == database.expires;
}

let detours: u32 = 0;

/** Returns the extra buckets that must be probed to find every key once, as counted by the last `checkDatabases`. */
export function countDetours(): u32 {
  return detours;
}

export function checkDatabases(): bool {
  detours = 0;
  beginHashes();
  for (let index: u32 = 0; index < countDatabases(); index++) {
    if (databaseExists(index) != (nextExisting(index) == index)) return false;
    if (databaseExists(index) && !checkDatabase(databaseAt(index))) return false;
  }
  return checkNames() && checkEmptyDirectory() && checkEmptySlot(isTracked ? Interest.Tracking : 0);
}
