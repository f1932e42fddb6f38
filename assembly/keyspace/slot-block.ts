/**
 * A block covers 32 consecutive slots, but stores only the ones that are in use, in order. A bitmap marks them, so a
 * slot's position is the number of set bits before its own. `slot-directory.ts` allocates and finds the blocks.
 *
 *   +0 n x `SlotTable`   +8n n x `SlotCounts`
 *
 * Slots that are not stored share one empty table and its counts, which must never be written.
 */
import { Interest } from "../abi";
import { relocate } from "../base/sparse-slabs";
import { ExpiryWalks } from "./expiry-walk";
import { firstMove, SlotTable } from "./slot-table";

/** 20 bytes. Only slots that have had expiry times or watched keys have their own. */
@unmanaged
export class SlotFacts {
  /** Lower bound of the expiry times of the slot's entries, in milliseconds. */
  nextExpiry: f64;
  expires: u32;
  /** The dict of the slot's watched keys, or 0; see `watched-keys.ts`. */
  watchers: usize;
  /** Lower bound of the expiry times of hash fields in the slot, as a tick (see `fieldTick`); 0: no field expires. */
  fieldExpiry: u32;
}
export const FACTS_BYTES: usize = 20;
if (offsetof<SlotFacts>() != 20) ERROR("SlotFacts must be 20 bytes");

/** 8 bytes. The part of a slot that a search does not need. */
@unmanaged
export class SlotCounts {
  used: u32;
  /** The address of the slot's `SlotFacts`, which may be `emptyFacts`. */
  factsPtr: usize;
}
if (offsetof<SlotCounts>() != 8) ERROR("SlotCounts must be 8 bytes");

export const BLOCK_SLOTS: u32 = 32;
const SLOT_BYTES: usize = 16;
/** An odd number of cache lines, so that the tables of full blocks do not compete for the same CPU cache sets. */
export const BLOCK_BYTES_MAX: usize = 576;

/**
 * Returns the size of a block with this many slots. It grows by four slots at a time, because the blocks of a database
 * grow together, and leave a slab behind in each size class that they pass.
 */
export function blockBytes(slotCount: u32): usize {
  const capacity = slotCount <= 4 ? slotCount : (slotCount + 3) & ~3;
  return capacity == BLOCK_SLOTS ? BLOCK_BYTES_MAX : <usize>capacity * SLOT_BYTES;
}

const emptyTable: usize = memory.data(8, 8);
const emptyCounts: usize = memory.data(8, 8);
export const emptyFacts: usize = memory.data(<i32>FACTS_BYTES, 8);
/** The content of a block between `SlotBlock.takeOut` and `SlotBlock.putBack`. */
const takenOut: usize = memory.data(<i32>BLOCK_BYTES_MAX, 16);

export function initEmptySlot(): void {
  changetype<SlotCounts>(emptyCounts).factsPtr = emptyFacts;
}

/** Sets the `Interest` bits of all slots that are not stored. New slots start with these bits. */
export function setDefaultInterest(bits: u32): void {
  changetype<SlotTable>(emptyTable).interest = bits;
}

/** 8 bytes in the directory. Its methods use only the lowest five bits of a slot. */
@unmanaged
export class SlotBlock {
  /** One bit for each slot that the block stores. */
  stored: u32;
  /** The address of the content, or 0. */
  ptr: usize;

  @inline has(slot: u32): bool {
    return ((this.stored >> (slot & 31)) & 1) != 0;
  }
  /** Returns the number of stored slots before this one. */
  @inline rankOf(slot: u32): u32 {
    return popcnt(this.stored & (((<u32>1) << (slot & 31)) - 1));
  }
  @inline tableAt(rank: u32): SlotTable {
    return changetype<SlotTable>(this.ptr + ((<usize>rank) << 3));
  }
  @inline countsAt(rank: u32): SlotCounts {
    return changetype<SlotCounts>(this.ptr + ((<usize>(popcnt(this.stored) + rank)) << 3));
  }
  /** Every command calls this, so one shift serves both to test the slot's bit and to count the bits up to it. */
  @inline table(slot: u32): SlotTable {
    const upToSlot = (<i32>this.stored) << (~slot & 31);
    if (upToSlot >= 0) return changetype<SlotTable>(emptyTable);
    return changetype<SlotTable>(this.ptr - 8 + ((<usize>popcnt(upToSlot)) << 3));
  }
  @inline counts(slot: u32): SlotCounts {
    return this.has(slot) ? this.countsAt(this.rankOf(slot)) : changetype<SlotCounts>(emptyCounts);
  }

  /**
   * Returns the bits of the slots that have keys, or whose keys are watched or being migrated. A snapshot does not need
   * an empty slot: it has saved or taken over each key before the key was removed.
   */
  neededSlots(): u32 {
    let needed: u32 = 0;
    let rank: u32 = 0;
    for (let bits = this.stored; bits != 0; bits &= bits - 1) {
      const table = this.tableAt(rank++);
      const isRegistered = (table.interest & (Interest.Watch | Interest.Moving)) != 0;
      if (table.bucketCount != 0 || isRegistered) needed |= 1 << ctz(bits);
    }
    return needed;
  }

  /** Changes which slots are stored; new ones are empty. The caller must make `ptr` fit them, and call `putBack`. */
  takeOut(stored: u32): void {
    const before = this.stored;
    const sourceCounts = (<usize>popcnt(before)) << 3;
    const targetCounts = (<usize>popcnt(stored)) << 3;
    let source = this.ptr;
    let target = takenOut;
    for (let bits = before | stored; bits != 0; bits &= bits - 1) {
      const bit = bits & -bits;
      const isKnown = (before & bit) != 0;
      if ((stored & bit) != 0) {
        store<u64>(target, load<u64>(isKnown ? source : emptyTable));
        store<u64>(target + targetCounts, load<u64>(isKnown ? source + sourceCounts : emptyCounts));
        target += 8;
      }
      if (isKnown) source += 8;
    }
    this.stored = stored;
  }

  /** Writes the content to `ptr`. */
  putBack(): void {
    memory.copy(this.ptr, takenOut, <usize>popcnt(this.stored) * SLOT_BYTES);
    this.followTables();
  }

  /** For defragmentation: moves the block and the facts of the slot if they lie where memory is being cleared. */
  relocateSlot(slot: u32): void {
    const before = this.ptr;
    this.ptr = relocate(before);
    if (this.ptr != before) this.followTables();
    const counts = this.counts(slot);
    const factsPtr = counts.factsPtr;
    if (factsPtr == emptyFacts) return;
    counts.factsPtr = relocate(factsPtr);
    ExpiryWalks.followFacts(factsPtr, counts.factsPtr);
  }

  /** Updates everything that keeps the address of one of the tables. */
  private followTables(): void {
    if (firstMove == 0 && !ExpiryWalks.isAnyRunning) return;
    const count = popcnt(this.stored);
    for (let rank: u32 = 0; rank < count; rank++) {
      const table = this.tableAt(rank);
      if (table.isMoving) table.move.table = changetype<usize>(table);
      ExpiryWalks.followTable(this.countsAt(rank).factsPtr, changetype<usize>(table));
    }
  }
}

/** For tests: returns whether the shared empty slot holds nothing but the default `Interest` bits. */
export function checkEmptySlot(defaultInterest: u32): bool {
  const table = changetype<SlotTable>(emptyTable);
  const counts = changetype<SlotCounts>(emptyCounts);
  for (let at: usize = 0; at < FACTS_BYTES; at += 4)
    if (load<u32>(emptyFacts + at) != 0) return false;
  if (table.buckets != 0 || table.bucketCount != 0) return false;
  return table.interest == defaultInterest && counts.used == 0 && counts.factsPtr == emptyFacts;
}
