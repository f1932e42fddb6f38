/**
 * Finds the table and the counters of each slot of a database. Only slots that are in use are stored, in the blocks of
 * `slot-block.ts`, so that the size of a small database follows the number of its keys.
 *
 *   +0 512 x `SlotBlock`   +4096 128 x u32 keys per group of 128 slots   +4608 512 bits: blocks to examine
 *
 * All databases without blocks share `emptyDirectory`. Code that stores anything for a slot without keys must call
 * `allocateSlot` first. That moves the tables and counts of other slots, as do `releaseBlocks` and
 * defragmentation.
 */
import { Stat } from "../abi";
import { alloc, free, hasFreeMemory, roundedSize, usableSize } from "../base/memory";
import { Stats } from "../base/stats";
import { ExpiryWalks } from "./expiry-walk";
import {
  BLOCK_BYTES_MAX,
  BLOCK_SLOTS,
  blockBytes,
  emptyFacts,
  FACTS_BYTES,
  SlotBlock,
  SlotCounts,
  SlotFacts,
} from "./slot-block";
import { SlotTable } from "./slot-table";

const BLOCK_COUNT: u32 = 512;
const GROUP_SLOTS: u32 = 128;
const SLOTS_END: u32 = BLOCK_COUNT * BLOCK_SLOTS;
const GROUPS_OFFSET: usize = 4096;
const LISTED_OFFSET: usize = 4608;
const DIRECTORY_BYTES: usize = 4672;

const emptyDirectory: usize = memory.data(<i32>DIRECTORY_BYTES, 16);

/** The part of a `Database` that manages its slots. */
@unmanaged
export class SlotDirectory {
  private directory: usize;
  blockCount: u32;
  /** The memory of the directory, the blocks and the facts. */
  directoryBytes: usize;

  /** Returns the most memory that `allocateSlot` and `allocateFacts` need for this many slots of one database. */
  @inline static bytesFor(slotCount: u32): usize {
    const allBlocks = <usize>min(slotCount, BLOCK_COUNT) * BLOCK_BYTES_MAX;
    return DIRECTORY_BYTES + allBlocks + <usize>min(slotCount, SLOTS_END) * FACTS_BYTES;
  }

  initDirectory(): void {
    this.directory = emptyDirectory;
    this.blockCount = 0;
    this.directoryBytes = 0;
  }

  @inline private blockOf(slot: u32): SlotBlock {
    return changetype<SlotBlock>(this.directory + ((<usize>slot >> 5) << 3));
  }
  @inline private groupOf(slot: u32): usize {
    return this.directory + GROUPS_OFFSET + ((<usize>slot >> 7) << 2);
  }
  @inline table(slot: u32): SlotTable {
    return this.blockOf(slot).table(slot);
  }
  @inline countsOf(slot: u32): SlotCounts {
    return this.blockOf(slot).counts(slot);
  }
  /** Facts that are all 0 may be shared, and must not be written. `allocateFacts` returns the slot's own. */
  @inline factsOf(slot: u32): SlotFacts {
    return changetype<SlotFacts>(this.countsOf(slot).factsPtr);
  }

  /** Returns the number of keys in the group of 128 slots that contains this slot. */
  @inline keysInGroup(slot: u32): u32 {
    return load<u32>(this.groupOf(slot));
  }
  @inline countInGroup(slot: u32, change: i32): void {
    const group = this.groupOf(slot);
    store<i32>(group, load<i32>(group) + change);
  }

  /** Returns the first slot from `from` on that holds keys, or `SLOT_COUNT`. */
  @inline nextOccupied(from: u32): u32 {
    let slot = from;
    while (slot < SLOTS_END && this.table(slot).bucketCount == 0) {
      const isGroupEmpty = this.keysInGroup(slot) == 0;
      slot = isGroupEmpty ? (slot | (GROUP_SLOTS - 1)) + 1 : this.nextAllocated(slot + 1);
    }
    return slot;
  }

  /** Returns the first stored slot from `from` on, or `SLOT_COUNT`. */
  nextAllocated(from: u32): u32 {
    if (this.blockCount == 0) return SLOTS_END;
    for (let slot = from; slot < SLOTS_END; slot = (slot | 31) + 1) {
      const bits = this.blockOf(slot).stored >> (slot & 31);
      if (bits != 0) return slot + ctz(bits);
    }
    return SLOTS_END;
  }

  /** Returns the first slot from `from` on that has keys with an expiry time, or `SLOT_COUNT`. */
  nextExpiring(from: u32): u32 {
    for (let slot = from; slot < SLOTS_END; slot = (slot | 31) + 1) {
      const block = this.blockOf(slot);
      let countsPtr = changetype<usize>(block.countsAt(block.rankOf(slot)));
      for (let bits = block.stored >> (slot & 31); bits != 0; bits &= bits - 1) {
        const facts = changetype<SlotFacts>(changetype<SlotCounts>(countsPtr).factsPtr);
        if (facts.expires != 0) return slot + ctz(bits);
        countsPtr += offsetof<SlotCounts>();
      }
    }
    return SLOTS_END;
  }

  /**
   * Returns the slot that holds the `rank`-th key, counting from 0 in slot order. There must be more than `rank` keys.
   */
  slotOfRank(rank: u32): u32 {
    let left = rank;
    const groups = this.groupOf(0);
    let group = groups;
    for (; left >= load<u32>(group); group += 4) left -= load<u32>(group);
    for (
      let first = <u32>((group - groups) >> 2) * GROUP_SLOTS;
      first < SLOTS_END;
      first += BLOCK_SLOTS
    ) {
      const block = this.blockOf(first);
      let countsPtr = changetype<usize>(block.countsAt(0));
      for (let bits = block.stored; bits != 0; bits &= bits - 1) {
        const used = changetype<SlotCounts>(countsPtr).used;
        if (left < used) return first + ctz(bits);
        left -= used;
        countsPtr += offsetof<SlotCounts>();
      }
    }
    return unreachable();
  }

  /** Stores the slot if it is missing. The caller must have checked that `bytesFor` bytes are available. */
  @inline allocateSlot(slot: u32): void {
    if (!this.blockOf(slot).has(slot)) this.addSlot(slot);
  }

  private addSlot(slot: u32): void {
    if (this.blockCount == 0) this.directory = this.allocateZeroed(DIRECTORY_BYTES);
    const block = this.blockOf(slot);
    this.rebuildBlock(block, block.stored | bitOf(slot));
  }

  /** Returns the facts of a stored slot for writing. The memory for them is part of `bytesFor`. */
  @inline allocateFacts(slot: u32): SlotFacts {
    const counts = this.countsOf(slot);
    if (counts.factsPtr == emptyFacts) counts.factsPtr = this.allocateZeroed(FACTS_BYTES);
    return changetype<SlotFacts>(counts.factsPtr);
  }

  /** Frees the facts of a stored slot if it has neither expiry times nor watched keys. No caller may hold them. */
  releaseFacts(slot: u32): void {
    const facts = this.factsOf(slot);
    if (facts.expires == 0 && facts.watchers == 0 && facts.fieldExpiry == 0) {
      this.freeFacts(this.countsOf(slot));
    }
  }

  private freeFacts(counts: SlotCounts): void {
    if (counts.factsPtr == emptyFacts) return;
    ExpiryWalks.stopFor(counts.factsPtr);
    this.freeCounted(counts.factsPtr);
    counts.factsPtr = emptyFacts;
  }

  relocateSlot(slot: u32): void {
    const block = this.blockOf(slot);
    if (block.has(slot)) block.relocateSlot(slot);
  }

  /** Lists the block of a stored slot for `releaseBlocks` if the slot has no keys. Returns whether it has none. */
  @inline listIfVacant(slot: u32): bool {
    if (this.table(slot).bucketCount != 0) return false;
    const word = this.directory + LISTED_OFFSET + ((<usize>slot >> 10) << 2);
    store<u32>(word, load<u32>(word) | bitOf(slot >> 5));
    return true;
  }

  /** Removes the slots that are not needed from the listed blocks. */
  releaseBlocks(): void {
    for (let index: u32 = 0; index < BLOCK_COUNT && this.blockCount > 0; index += 32) {
      const word = this.directory + LISTED_OFFSET + (<usize>index >> 3);
      let listed = load<u32>(word);
      store<u32>(word, 0);
      for (; listed != 0; listed &= listed - 1) {
        const block = this.blockOf((index + ctz(listed)) * BLOCK_SLOTS);
        this.keepSlots(block, block.neededSlots());
      }
    }
  }

  /** Frees all blocks. Their tables must be empty. */
  freeBlocks(): void {
    for (let slot = this.nextAllocated(0); slot < SLOTS_END; slot = this.nextAllocated(slot)) {
      this.keepSlots(this.blockOf(slot), 0);
    }
  }

  /** Removes all other slots from the block, and frees the directory with its last slot. */
  private keepSlots(block: SlotBlock, kept: u32): void {
    if (kept == block.stored) return;
    for (let bits = block.stored & ~kept; bits != 0; bits &= bits - 1) {
      this.freeFacts(block.countsAt(block.rankOf(ctz(bits))));
    }
    this.rebuildBlock(block, kept);
    if (this.blockCount > 0) return;
    this.freeCounted(this.directory);
    this.directory = emptyDirectory;
  }

  /** Makes the block store exactly these slots. The new ones among them are empty. */
  private rebuildBlock(block: SlotBlock, stored: u32): void {
    block.takeOut(stored);
    this.resizeBlock(block, popcnt(stored));
    block.putBack();
  }

  /** Gives the block room for `count` slots, without keeping its content. */
  private resizeBlock(block: SlotBlock, count: u32): void {
    const bytes = blockBytes(count);
    const old = block.ptr;
    if (old != 0) {
      const oldBytes = usableSize(old);
      if (bytes == oldBytes) return;
      // Removing must also work when there is no memory left.
      if (bytes != 0 && bytes < oldBytes && !hasFreeMemory(bytes, bytes)) return;
      this.freeCounted(old);
      this.blockCount--;
    }
    block.ptr = bytes == 0 ? 0 : this.allocateCounted(bytes);
    if (bytes != 0) this.blockCount++;
  }

  private allocateCounted(bytes: usize): usize {
    this.directoryBytes += roundedSize(bytes);
    Stats.add(Stat.TableMemory, <f64>roundedSize(bytes));
    return alloc(bytes);
  }

  private allocateZeroed(bytes: usize): usize {
    const ptr = this.allocateCounted(bytes);
    memory.fill(ptr, 0, bytes);
    return ptr;
  }

  private freeCounted(ptr: usize): void {
    this.directoryBytes -= usableSize(ptr);
    Stats.add(Stat.TableMemory, -(<f64>usableSize(ptr)));
    free(ptr);
  }
}

/** Returns the bit for this position in a word of 32 bits. */
function bitOf(position: u32): u32 {
  return (<u32>1) << (position & 31);
}

/** For tests: returns whether the shared directory is still empty. */
export function checkEmptyDirectory(): bool {
  for (let at: usize = 0; at < DIRECTORY_BYTES; at += 4) {
    if (load<u32>(emptyDirectory + at) != 0) return false;
  }
  return true;
}
