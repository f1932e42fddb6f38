/**
 * Walks through databases: slot by slot, in order of hash for SCAN, at random, and to free all entries. `slot-table.ts`
 * describes tables and buckets.
 */

import { BUCKET, Bucket, WIDTH } from "../base/bucket";
import { PAGE_SHIFT, PageMeta } from "../base/pages";
import { randomBelow } from "../base/random";
import { Database, releaseSlotLater, SLOT_COUNT } from "./database";
import { Entry, freeEntry } from "./entry";
import {
  dropTable,
  KeyHash,
  nextBucket,
  SlotTable,
  shortenFresh,
  shortenTable,
  TableMove,
} from "./slot-table";

/** Returns the first slot from `slot` on that holds keys, or `SLOT_COUNT`. */
export function nextOccupied(database: Database, slot: u32): u32 {
  return database.nextOccupied(slot);
}

/**
 * Walks through the entries of one slot: call `start`, then `next` until it returns 0. The table must not change
 * meanwhile, and `SlotTable.bucketAt` must not be called before the first `next`.
 */
export class SlotWalk {
  static buckets: usize = 0;
  static bucketCount: u32 = 0;
  static index: u32 = 0;
  static bits: i32 = 0;
  /** During a resize, the `TableMove` whose new buckets are still to be walked after the old ones. Otherwise 0. */
  static rest: usize = 0;

  static start(table: SlotTable): void {
    if (table.isMoving) {
      const move = table.move;
      SlotWalk.startRow(move.old, move.oldCount, changetype<usize>(move));
    } else SlotWalk.startRow(table.bucketAt(0), table.walkCount, 0);
  }

  private static startRow(buckets: usize, bucketCount: u32, rest: usize): void {
    SlotWalk.buckets = buckets;
    SlotWalk.bucketCount = bucketCount;
    SlotWalk.index = 0;
    SlotWalk.bits = bucketCount == 0 ? 0 : Bucket.taken(buckets);
    SlotWalk.rest = rest;
  }

  static next(): usize {
    while (SlotWalk.bits == 0) {
      if (++SlotWalk.index >= SlotWalk.bucketCount) {
        if (SlotWalk.rest == 0) return 0;
        const move = changetype<TableMove>(SlotWalk.rest);
        SlotWalk.startRow(move.fresh, move.cleared, 0);
        continue;
      }
      const bucket = SlotWalk.buckets + <usize>SlotWalk.index * BUCKET;
      SlotWalk.bits = Bucket.taken(bucket);
    }
    const at = <usize>ctz(SlotWalk.bits);
    SlotWalk.bits &= SlotWalk.bits - 1;
    return load<usize>(SlotWalk.buckets + <usize>SlotWalk.index * BUCKET + 16 + (at << 2));
  }
}

/** Adds to `cells` (u32 each) the entries of the bucket with a hash in [from, to]. Returns the new number of cells. */
function collectRange(bucket: usize, from: u32, to: u32, cells: usize, count: u32): u32 {
  let taken = Bucket.taken(bucket);
  while (taken != 0) {
    const e = load<usize>(bucket + 16 + ((<usize>ctz(taken)) << 2));
    const hash = KeyHash.of(Entry.keyPtr(e), Entry.keyLength(e));
    if (hash >= from && hash <= to) {
      store<usize>(cells + ((<usize>count) << 2), e);
      count++;
    }
    taken &= taken - 1;
  }
  return count;
}

/**
 * Maximum number of entries that `scanBucket` reports. The entries of a home bucket may be spread over
 * many others.
 */
export const SCAN_MAX: u32 = 4096;

/**
 * One step of SCAN. Finds the home bucket of the hash `from`, and writes to `cells` the entries that belong there and
 * whose hash is at least `from`. Returns their number, and sets `scanNext` to the hash for the next call, or to 0 at
 * the end of the slot. Hashes never change, so a resize between calls cannot make the scan miss an entry.
 */
export function scanBucket(table: SlotTable, from: u32, cells: usize): u32 {
  let buckets = table.bucketAt(0);
  let bucketCount = table.walkCount;
  if (bucketCount == 0) {
    scanNext = 0;
    return 0;
  }
  let end: u64 = (<u64>1) << 32;
  if (table.isMoving) {
    const move = table.move;
    const moved = move.isMoved(from);
    buckets = moved ? move.fresh : move.old;
    bucketCount = moved ? move.freshCount : move.oldCount;
    if (moved) end = KeyHash.firstAfter(move.moved - 1, move.oldCount);
  }
  end = min<u64>(end, KeyHash.firstAfter(KeyHash.home(from, bucketCount), bucketCount));
  let count = collectHome(buckets, bucketCount, from, <u32>(end - 1), cells);
  // Keys inserted in hash order can give one home bucket more entries than `cells` can hold. Halve the hash range until
  // they fit, and leave the remainder to the next call.
  while (count + WIDTH > SCAN_MAX && end - from > 1) {
    end -= (end - from) >> 1;
    count = collectHome(buckets, bucketCount, from, <u32>(end - 1), cells);
  }
  // 2^32, after the last hash, becomes 0.
  scanNext = <u32>end;
  return count;
}

/**
 * Collects the entries with a hash in [from, to], which have one home, until the cells are full. Returns their number.
 */
function collectHome(buckets: usize, bucketCount: u32, from: u32, to: u32, cells: usize): u32 {
  let index = KeyHash.home(from, bucketCount);
  let count: u32 = 0;
  for (let probes: u32 = 0; probes < bucketCount && count + WIDTH <= SCAN_MAX; probes++) {
    const bucket = buckets + <usize>index * BUCKET;
    count = collectRange(bucket, from, to, cells, count);
    if (load<u8>(bucket, 14) == 0) break;
    index = nextBucket(index, bucketCount);
  }
  return count;
}

/** The hash at which the next `scanBucket` of the slot begins; 0: the slot is complete. */
export let scanNext: u32 = 0;

/** Returns a random slot. Slots with more keys are more likely. The database must not be empty. */
export function randomSlot(database: Database): u32 {
  return database.slotOfRank(randomBelow(database.keys));
}

/** Returns a random key's entry, or 0 when the database is empty. */
export function randomEntry(database: Database): usize {
  if (database.keys == 0) return 0;
  // Try random positions until one is occupied, which makes all keys of the table equally likely. This ends quickly,
  // because a table is at least one eighth full.
  const table = database.table(randomSlot(database));
  const places = table.walkCount * WIDTH;
  while (true) {
    const place = randomBelow(places);
    const bucket = table.bucketAt(place / WIDTH);
    const at = <usize>(place % WIDTH);
    if (load<u8>(bucket + at) != 0) return load<usize>(bucket + 16 + (at << 2));
  }
}

/** Frees about `budget` entries of a database that is not in use any more. Returns how many it has freed. */
export function freeEntries(database: Database, budget: u32): u32 {
  let freed: u32 = 0;
  let slot = nextOccupied(database, 0);
  while (slot < SLOT_COUNT && freed < budget) {
    freed += freeBuckets(database, slot, budget - freed);
    slot = nextOccupied(database, slot);
  }
  return freed;
}

/** The result is stored so that the compiler keeps the loads. */
let touched: u32 = 0;

/**
 * Loads what is needed to free or move the entries of a bucket, so that the processor handles the cache misses in
 * parallel.
 */
export function prefetchEntries(bucket: usize, taken: i32): void {
  let sum: u32 = 0;
  for (let left = taken; left != 0; left &= left - 1) {
    const e = load<usize>(bucket + 16 + ((<usize>ctz(left)) << 2));
    sum += load<u32>(e) + PageMeta.of(<u32>(e >> PAGE_SHIFT)).head;
  }
  touched = sum;
}

/** Frees entries of the slot, beginning with the last bucket. Frees the table when no entry is left. */
function freeBuckets(database: Database, slot: u32, budget: u32): u32 {
  const table = database.table(slot);
  const counts = database.countsOf(slot);
  let freed: u32 = 0;
  const old: u32 = table.isMoving ? table.move.oldCount : 0;
  let count = table.walkCount;
  while (count > old && freed < budget) {
    count--;
    const bucket = table.bucketAt(count);
    let taken = Bucket.taken(bucket);
    prefetchEntries(bucket, taken);
    for (; taken != 0; taken &= taken - 1) {
      freeEntry(load<usize>(bucket + 16 + ((<usize>ctz(taken)) << 2)));
      freed++;
    }
  }
  counts.used -= freed;
  if (counts.used == 0) dropTable(table);
  else if (table.isMoving) shortenFresh(table, count - old);
  else shortenTable(table, count);
  database.keys -= freed;
  database.countInGroup(slot, -(<i32>freed));
  if (table.bucketCount > 0) return freed;
  const facts = database.factsOf(slot);
  database.expires -= facts.expires;
  if (facts.expires != 0) facts.expires = 0;
  releaseSlotLater(database, slot);
  return freed;
}
