/**
 * The hash table of one slot: a row of buckets of 64 bytes (one cache line), with 12 entries each. One SIMD comparison
 * searches a bucket. An entry's home bucket is hash * buckets >> 32, so the buckets are in order of hash. Therefore the
 * number of buckets can be any number (tables grow by half, not to double), and SCAN can walk in order of hash, even
 * when the table is resized meanwhile. Entries that do not fit in a full bucket go to `nextBucket`, and the full one
 * counts them in its overflow byte. A search ends at the first bucket with an overflow of 0 (as in F14).
 *
 *   bucket   +0 12 x u8 tag (0: free)   +12 u16 which entries expire   +14 u8 overflow   +15 unused
 *            +16 12 x u32 address of the entry
 *
 * A table with a single entry has no bucket, but points to that entry. Most tables of a small database are like this.
 *
 * Tables of more than 512 buckets are not resized at once, but have two rows of buckets for a while. Both are in order
 * of hash, so one hash divides them: entries below it are in the new row, the others still in the old one, and a search
 * examines only one row. Each insertion and removal moves the keys of one old bucket, and so does the host when it is
 * idle. (Redis moves the buckets of a dict in a similar way, but in order of their index.)
 */
import { Stat } from "../abi";
import { BUCKET, Bucket, OVERFLOW_MAX } from "../base/bucket";
import { hash32, hashSeed } from "../base/hash";
import { alloc, free } from "../base/memory";
import { Stats } from "../base/stats";
import { Entry } from "./entry";
import { ExpiryWalks } from "./expiry-walk";

/** Tables of up to this many buckets are resized at once, which takes a few hundred microseconds at most. */
const AT_ONCE_MAX: u32 = 512;
/** The number of new buckets that one step of an incremental resize initializes (4 KiB). */
const CLEARED_PER_STEP: u32 = 64;
/** In tables of up to this many buckets, a full one overflows into its neighbour, which is the cheapest to load. */
const NEIGHBOURS_MAX: u32 = 128;
/** 2^32 divided by the golden ratio. */
const GOLDEN_SHARE: u32 = 0x9e3779b9;

const INTEREST_BITS: u32 = 4;
const INTEREST_MASK: u32 = 15;
/**
 * This `bucketCount` marks a table that is being resized incrementally (a "move"). The table then has an old and a new
 * bucket array ("rows"), and `buckets` points to its `TableMove`. No real count is as high: it would need 8 GiB.
 */
export const MOVING: u32 = 1 << 27;
/** This `bucketCount` marks a table with a single entry, to which `buckets` points. */
export const SINGLE: u32 = MOVING + 1;

/** The bucket that `SlotTable.bucketAt` shows for a single entry. */
const singleBucket: usize = memory.data(<i32>BUCKET, 16);

export class KeyHash {
  @inline static of(key: usize, length: u32): u32 {
    return hash32(key, <i32>length, hashSeed);
  }
  @inline static ofEntry(e: usize): u32 {
    return KeyHash.of(Entry.keyPtr(e), Entry.keyLength(e));
  }
  @inline static home(hash: u32, bucketCount: u32): u32 {
    return <u32>((<u64>hash * <u64>bucketCount) >> 32);
  }
  /** Returns the lowest hash whose home is after the bucket at `index`; 2^32 for the last bucket. */
  @inline static firstAfter(index: u32, bucketCount: u32): u64 {
    return (((<u64>index + 1) << 32) + bucketCount - 1) / bucketCount;
  }
  @inline static tag(hash: u32): u32 {
    return (hash & 0x7f) | 0x80;
  }
}

/**
 * Returns the next bucket to probe when the one at `index` is full. Large tables use a long stride. Adding or deleting
 * keys in SCAN order crowds one part of the table, and linear probing would have to cross that whole part.
 */
export function nextBucket(index: u32, bucketCount: u32): u32 {
  const next = index + strideOf(bucketCount);
  return next < bucketCount ? next : next - bucketCount;
}

function strideOf(bucketCount: u32): u32 {
  return bucketCount <= NEIGHBOURS_MAX ? 1 : KeyHash.home(GOLDEN_SHARE, bucketCount);
}

/** Returns whether `nextBucket` leads through all buckets: their number and the stride have no common divisor. */
function reachesAll(bucketCount: u32): bool {
  let divisor = bucketCount;
  for (let rest = strideOf(bucketCount); rest != 0;) {
    const next = divisor % rest;
    divisor = rest;
    rest = next;
  }
  return divisor == 1;
}

/**
 * 8 bytes. The tables of 32 slots lie next to each other. They hold only what a search needs, so that all tables of a
 * database (128 KiB) stay in the cache. Another cache miss would double the cost of a GET.
 */
@unmanaged
export class SlotTable {
  /** Address of the buckets, or of what `MOVING` and `SINGLE` describe. */
  buckets: usize;
  private countAndInterest: u32;

  /** The number of buckets, or `MOVING` or `SINGLE`. It is 0 if and only if the table has no entries. */
  @inline get bucketCount(): u32 {
    return this.countAndInterest >> INTEREST_BITS;
  }
  @inline set bucketCount(count: u32) {
    this.countAndInterest = (count << INTEREST_BITS) | this.interest;
  }
  /** `Interest` bits: what must be notified before a key of this slot changes. */
  @inline get interest(): u32 {
    return this.countAndInterest & INTEREST_MASK;
  }
  @inline set interest(bits: u32) {
    this.countAndInterest = (this.countAndInterest & ~INTEREST_MASK) | bits;
  }
  @inline get isMoving(): bool {
    return this.bucketCount == MOVING;
  }
  @inline get isSingle(): bool {
    return this.bucketCount == SINGLE;
  }
  /** Whether `buckets` and `bucketCount` describe a row of buckets. Unsigned wraparound also excludes a count of 0. */
  @inline get hasOneRow(): bool {
    return this.bucketCount - 1 < MOVING - 1;
  }
  /** Valid only while the table has two rows. */
  @inline get move(): TableMove {
    return changetype<TableMove>(this.buckets);
  }
  /** Returns the number of allocated buckets in all rows. */
  get allBuckets(): u32 {
    if (this.isSingle) return 0;
    if (!this.isMoving) return this.bucketCount;
    return this.move.oldCount + this.move.freshCount;
  }

  // `walkCount` and `bucketAt` number all buckets that may hold entries: first the old array, then the new one. A walk
  // in this order misses nothing during a resize, because an unvisited entry can only move to an unvisited bucket.

  get walkCount(): u32 {
    if (this.isSingle) return 1;
    if (!this.isMoving) return this.bucketCount;
    return this.move.oldCount + this.move.cleared;
  }
  /** The bucket of a single entry is a copy for reading, which is valid until the next call. Its tag is not exact. */
  bucketAt(index: u32): usize {
    if (this.isSingle) {
      store<u8>(singleBucket, <u8>KeyHash.tag(0));
      store<u16>(singleBucket, Entry.expires(this.buckets) ? 1 : 0, 12);
      store<usize>(singleBucket, this.buckets, 16);
      return singleBucket;
    }
    if (!this.isMoving) return this.buckets + <usize>index * BUCKET;
    const move = this.move;
    if (index < move.oldCount) return move.old + <usize>index * BUCKET;
    return move.fresh + <usize>(index - move.oldCount) * BUCKET;
  }
}
if (offsetof<SlotTable>() != 8) ERROR("SlotTable must be 8 bytes");

/** The state of an incremental resize, which moves a table's entries from the `old` buckets to the `fresh` ones. */
@unmanaged
export class TableMove {
  old: usize;
  oldCount: u32;
  /** The number of old buckets already rehashed. An entry whose old home bucket is below this is in the new array. */
  moved: u32;
  fresh: usize;
  freshCount: u32;
  /**
   * The number of new buckets that have been zeroed. This is done in steps, because zeroing a large array at once would
   * delay clients.
   */
  cleared: u32;
  /** Address of the `SlotTable`. `slot-block.ts` updates it when the table moves. */
  table: usize;
  /** Links in the list of all moves in progress. */
  next: usize;
  previous: usize;

  @inline isMoved(hash: u32): bool {
    return KeyHash.home(hash, this.oldCount) < this.moved;
  }
}

/** The first move in progress, or 0. */
export let firstMove: usize = 0;

/** Size in bytes of the largest table so far. A write may need this and more to resize it. */
export let largestTable: usize = 0;

/** Number of buckets that tables have freed when they were resized at once. It may wrap around. */
export let freedBuckets: u32 = 0;

/** Returns the memory in bytes that resizing to this many buckets may need. A move also needs a page for its record. */
export function resizeBytes(bucketCount: u32): usize {
  return <usize>bucketCount * BUCKET + 4096;
}

/** Writes the entry to the first bucket with a free position, and counts the overflow of the full buckets before it. */
function put(buckets: usize, bucketCount: u32, e: usize, hash: u32): void {
  let index = KeyHash.home(hash, bucketCount);
  while (true) {
    const bucket = buckets + <usize>index * BUCKET;
    const free = Bucket.vacant(bucket);
    if (free != 0) {
      const at = <u32>ctz(free);
      store<u8>(bucket + at, <u8>KeyHash.tag(hash));
      store<usize>(bucket + 16 + ((<usize>at) << 2), e);
      if (Entry.expires(e)) store<u16>(bucket, <u16>(<u32>load<u16>(bucket, 12) | (1 << at)), 12);
      return;
    }
    const overflow = <u32>load<u8>(bucket, 14);
    if (overflow < OVERFLOW_MAX) store<u8>(bucket, <u8>(overflow + 1), 14);
    index = nextBucket(index, bucketCount);
  }
}

/** Adds an entry to a table that is empty, or has buckets with space for it. */
export function addToTable(table: SlotTable, e: usize, hash: u32): void {
  if (table.hasOneRow) {
    put(table.buckets, table.bucketCount, e, hash);
    return;
  }
  if (table.bucketCount == 0) {
    table.buckets = e;
    table.bucketCount = SINGLE;
    return;
  }
  const move = table.move;
  if (move.isMoved(hash)) put(move.fresh, move.freshCount, e, hash);
  else put(move.old, move.oldCount, e, hash);
}

/** Gives a table with a single entry its first bucket. */
export function addFirstBucket(table: SlotTable): void {
  const e = table.buckets;
  table.buckets = alloc(BUCKET);
  table.bucketCount = 1;
  memory.fill(table.buckets, 0, BUCKET);
  Stats.add(Stat.TableMemory, <f64>BUCKET);
  put(table.buckets, 1, e, KeyHash.ofEntry(e));
}

/** Frees the buckets of a table in which only one entry is left. */
export function keepSingle(table: SlotTable): void {
  let index: u32 = 0;
  while (Bucket.taken(table.bucketAt(index)) == 0) index++;
  const bucket = table.bucketAt(index);
  const e = load<usize>(bucket + 16 + ((<usize>ctz(Bucket.taken(bucket))) << 2));
  ExpiryWalks.stopIn(changetype<usize>(table));
  dropTable(table);
  addToTable(table, e, 0);
}

/** Initializes some more of the new buckets. */
function clearFresh(move: TableMove): void {
  const count = min(CLEARED_PER_STEP, move.freshCount - move.cleared);
  memory.fill(move.fresh + <usize>move.cleared * BUCKET, 0, <usize>count * BUCKET);
  move.cleared += count;
}

/** Decrements the overflow counts of the buckets from an entry's home up to its actual bucket. */
function uncountOverflow(buckets: usize, bucketCount: u32, home: u32, actual: u32): void {
  for (let index = home; index != actual;) {
    const passed = buckets + <usize>index * BUCKET;
    const overflow = <u32>load<u8>(passed, 14);
    if (overflow < OVERFLOW_MAX) store<u8>(passed, <u8>(overflow - 1), 14);
    index = nextBucket(index, bucketCount);
  }
}

/** Removes an entry from its bucket, where it is at position `at`. The caller updates the bit for its expiry. */
export function removeFromTable(table: SlotTable, bucket: usize, at: u32, hash: u32): void {
  store<u8>(bucket + at, 0);
  let buckets = table.buckets;
  let bucketCount = table.bucketCount;
  if (table.isMoving) {
    const move = table.move;
    const moved = move.isMoved(hash);
    buckets = moved ? move.fresh : move.old;
    bucketCount = moved ? move.freshCount : move.oldCount;
  }
  const actual = <u32>((bucket - buckets) / BUCKET);
  uncountOverflow(buckets, bucketCount, KeyHash.home(hash, bucketCount), actual);
}

/**
 * Resizes the table to `bucketCount` buckets, or slightly fewer if the probe stride requires it. A small table is
 * rehashed at once, and a large one incrementally. The caller must have checked that the memory is available.
 */
export function resizeTable(table: SlotTable, bucketCount: u32): void {
  while (!reachesAll(bucketCount)) bucketCount--;
  const bytes = <usize>bucketCount * BUCKET;
  if (bytes > largestTable) largestTable = bytes;
  if (table.bucketCount > AT_ONCE_MAX) {
    beginMove(table, bucketCount);
    return;
  }
  ExpiryWalks.stopIn(changetype<usize>(table));
  const old = table.buckets;
  const oldCount = table.bucketCount;
  const buckets = alloc(bytes);
  memory.fill(buckets, 0, bytes);
  table.buckets = buckets;
  table.bucketCount = bucketCount;
  Stats.add(Stat.TableMemory, <f64>bytes - <f64>oldCount * <f64>BUCKET);
  for (let index: u32 = 0; index < oldCount; index++) {
    const bucket = old + <usize>index * BUCKET;
    let taken = Bucket.taken(bucket);
    while (taken != 0) {
      const e = load<usize>(bucket + 16 + ((<usize>ctz(taken)) << 2));
      put(buckets, bucketCount, e, KeyHash.ofEntry(e));
      taken &= taken - 1;
    }
  }
  free(old);
  freedBuckets += oldCount;
}

function beginMove(table: SlotTable, bucketCount: u32): void {
  const move = changetype<TableMove>(alloc(offsetof<TableMove>()));
  move.old = table.buckets;
  move.oldCount = table.bucketCount;
  move.moved = 0;
  move.fresh = alloc(<usize>bucketCount * BUCKET);
  move.freshCount = bucketCount;
  move.cleared = 0;
  move.table = changetype<usize>(table);
  move.previous = 0;
  move.next = firstMove;
  if (firstMove != 0) changetype<TableMove>(firstMove).previous = changetype<usize>(move);
  firstMove = changetype<usize>(move);
  table.buckets = changetype<usize>(move);
  table.bucketCount = MOVING;
  Stats.add(Stat.ResizeMemory, <f64>move.oldCount * <f64>BUCKET);
  Stats.add(Stat.TableMemory, <f64>bucketCount * <f64>BUCKET);
}

/** Ends an incremental resize. Keeps the new buckets if `isDone`, otherwise the old ones, and frees the other array. */
function endMove(table: SlotTable, isDone: bool): void {
  const move = table.move;
  table.buckets = isDone ? move.fresh : move.old;
  table.bucketCount = isDone ? move.freshCount : move.oldCount;
  Stats.add(Stat.ResizeMemory, -(<f64>move.oldCount * <f64>BUCKET));
  const removed = isDone ? move.oldCount : move.freshCount;
  free(isDone ? move.old : move.fresh);
  Stats.add(Stat.TableMemory, -(<f64>removed * <f64>BUCKET));
  if (isDone) ExpiryWalks.skip(changetype<usize>(table), removed);
  if (move.previous != 0) changetype<TableMove>(move.previous).next = move.next;
  else firstMove = move.next;
  if (move.next != 0) changetype<TableMove>(move.next).previous = move.previous;
  free(changetype<usize>(move));
}

/**
 * Moves all entries whose home is the next old bucket. If that has overflowed, some of them are in other
 * buckets. The first calls only initialize the new row.
 */
export function continueMove(table: SlotTable): void {
  const move = table.move;
  if (move.cleared < move.freshCount) return clearFresh(move);
  const home = move.moved;
  let index = home;
  for (let probes: u32 = 0; probes < move.oldCount; probes++) {
    const bucket = move.old + <usize>index * BUCKET;
    const overflow = <u32>load<u8>(bucket, 14);
    moveFrom(move, bucket, home, index);
    if (overflow == 0) break;
    index = nextBucket(index, move.oldCount);
  }
  move.moved = home + 1;
  if (move.moved == move.oldCount) endMove(table, true);
}

/** Moves those entries of the bucket whose home is the old bucket with the index `home`. */
function moveFrom(move: TableMove, bucket: usize, home: u32, index: u32): void {
  let taken = Bucket.taken(bucket);
  for (; taken != 0; taken &= taken - 1) {
    const at = <u32>ctz(taken);
    const e = load<usize>(bucket + 16 + ((<usize>at) << 2));
    const hash = KeyHash.ofEntry(e);
    if (KeyHash.home(hash, move.oldCount) != home) continue;
    store<u8>(bucket + at, 0);
    store<u16>(bucket, <u16>(<u32>load<u16>(bucket, 12) & ~((<u32>1) << at)), 12);
    uncountOverflow(move.old, move.oldCount, home, index);
    put(move.fresh, move.freshCount, e, hash);
  }
}

/** Continues the moves in progress by up to `budget` old buckets. Returns 1 while there are moves left. */
export function continueMoves(budget: u32): u32 {
  for (let left = budget; left > 0 && firstMove != 0; left--) {
    continueMove(changetype<SlotTable>(changetype<TableMove>(firstMove).table));
  }
  return firstMove == 0 ? 0 : 1;
}

/** Shortens a table with one row. Only its first `bucketCount` buckets, at least one, may hold entries. */
export function shortenTable(table: SlotTable, bucketCount: u32): void {
  Stats.add(Stat.TableMemory, -(<f64>(table.bucketCount - bucketCount) * <f64>BUCKET));
  table.bucketCount = bucketCount;
}

/** Shortens the new row of a table with two rows. Only its first `cleared` buckets may hold entries. */
export function shortenFresh(table: SlotTable, cleared: u32): void {
  table.move.cleared = cleared;
  if (cleared == 0) endMove(table, false);
}

/** Empties a table and frees its buckets, but not its entries. */
export function dropTable(table: SlotTable): void {
  if (table.isMoving) endMove(table, true);
  if (table.hasOneRow) free(table.buckets);
  Stats.add(Stat.TableMemory, -(<f64>table.allBuckets * <f64>BUCKET));
  table.buckets = 0;
  table.bucketCount = 0;
}
