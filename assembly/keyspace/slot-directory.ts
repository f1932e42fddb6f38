/**
 * Finds the table and the counters of each slot of a database. They are allocated in blocks of 16 slots, and only where
 * needed, so that a database with a few keys is small.
 *
 *   directory   +0 1 024 x u32 address of the block   +4096 128 x u32 keys per group of 128 slots
 *   block       +0 16 x `SlotTable`   +128 16 x `SlotFacts`   +512 `SlotBlock`
 *
 * All missing blocks share `emptyBlock`, and all databases without blocks share `emptyDirectory`. A lookup therefore
 * needs no branch, but code that stores anything for a slot without keys must call `allocateSlot` first. Blocks never
 * move.
 */
import { Interest, Stat } from "../abi";
import { alloc, free } from "../base/memory";
import { Stats } from "../base/stats";
import { ExpiryWalks } from "./expiry-walk";
import { SlotTable } from "./slot-table";

/** 24 bytes. Data about a slot that is needed only by writes that add, remove or expire keys. */
@unmanaged
export class SlotFacts {
  used: u32;
  expires: u32;
  /** Lower bound of the expiry times of the slot's entries, in milliseconds. */
  nextExpiry: f64;
  /** The dict of the slot's watched keys, or 0; see `watched-keys.ts`. */
  watchers: usize;
  /** Lower bound of the expiry times of hash fields in the slot, as a tick (see `fieldTick`); 0: no field expires. */
  fieldExpiry: u32;
}
if (offsetof<SlotFacts>() != 24) ERROR("SlotFacts must be 24 bytes");

/** The bookkeeping at the end of a block. */
@unmanaged
class SlotBlock {
  /** One bit per slot, set when the slot holds keys. */
  occupied: u32;
  firstSlot: u32;
  /** Link in the list of blocks that `releaseBlocks` will examine. */
  nextListed: usize;
  isListed: bool;

  @inline static at(blockPtr: usize): SlotBlock {
    return changetype<SlotBlock>(blockPtr + BOOKKEEPING_OFFSET);
  }
}

export const BLOCK_SLOTS: u32 = 16;
const BLOCK_COUNT: u32 = 1024;
const GROUP_SLOTS: u32 = 128;
const SLOTS_END: u32 = BLOCK_COUNT * BLOCK_SLOTS;
const FACTS_OFFSET: usize = 128;
const BOOKKEEPING_OFFSET: usize = 512;
/** An odd number of cache lines, so that the tables of different blocks do not compete for the same CPU cache sets. */
const BLOCK_BYTES: usize = 576;
const GROUPS_OFFSET: usize = 4096;
const DIRECTORY_BYTES: usize = 4608;

const emptyBlock: usize = memory.data(<i32>BLOCK_BYTES, 16);
const emptyDirectory: usize = memory.data(<i32>DIRECTORY_BYTES, 16);

export function initEmptyDirectory(): void {
  for (let at: usize = 0; at < GROUPS_OFFSET; at += 4)
    store<usize>(emptyDirectory + at, emptyBlock);
}

/** The part of a `Database` that manages its slots. */
@unmanaged
export class SlotDirectory {
  private directory: usize;
  private firstListed: usize;
  blockCount: u32;

  /** Returns the most memory that `allocateSlot` needs for this many slots of one database. */
  @inline static bytesFor(slotCount: u32): usize {
    return DIRECTORY_BYTES + <usize>min(slotCount, BLOCK_COUNT) * BLOCK_BYTES;
  }

  /** Sets the `Interest` bits of all slots without a block. New blocks start with these bits. */
  static setDefaultInterest(bits: u32): void {
    for (let at: usize = 0; at < FACTS_OFFSET; at += 8) {
      changetype<SlotTable>(emptyBlock + at).interest = bits;
    }
  }

  initDirectory(): void {
    this.directory = emptyDirectory;
    this.firstListed = 0;
    this.blockCount = 0;
  }

  get directoryBytes(): usize {
    return this.blockCount == 0 ? 0 : SlotDirectory.bytesFor(this.blockCount);
  }

  @inline private cellOf(slot: u32): usize {
    return this.directory + ((<usize>slot >> 4) << 2);
  }
  @inline private blockOf(slot: u32): usize {
    return load<usize>(this.cellOf(slot));
  }
  @inline private groupOf(slot: u32): usize {
    return this.directory + GROUPS_OFFSET + ((<usize>slot >> 7) << 2);
  }
  @inline isAllocated(slot: u32): bool {
    return this.blockOf(slot) != emptyBlock;
  }
  @inline table(slot: u32): SlotTable {
    return changetype<SlotTable>(this.blockOf(slot) + ((<usize>slot & 15) << 3));
  }
  @inline factsOf(slot: u32): SlotFacts {
    return changetype<SlotFacts>(this.blockOf(slot) + FACTS_OFFSET + (<usize>slot & 15) * 24);
  }

  /** Returns the number of keys in the group of 128 slots that contains this slot. */
  @inline keysInGroup(slot: u32): u32 {
    return load<u32>(this.groupOf(slot));
  }
  @inline countInGroup(slot: u32, change: i32): void {
    const group = this.groupOf(slot);
    store<i32>(group, load<i32>(group) + change);
  }
  @inline isOccupied(slot: u32): bool {
    return (SlotBlock.at(this.blockOf(slot)).occupied & (1 << (slot & 15))) != 0;
  }
  @inline markOccupied(slot: u32): void {
    const block = SlotBlock.at(this.blockOf(slot));
    block.occupied |= 1 << (slot & 15);
  }
  @inline markVacant(slot: u32): void {
    const block = SlotBlock.at(this.blockOf(slot));
    block.occupied &= ~(1 << (slot & 15));
  }

  /** Returns the first slot from `from` on that holds keys, or `SLOT_COUNT`. */
  @inline nextOccupied(from: u32): u32 {
    let slot = from;
    while (slot < SLOTS_END) {
      const bits = SlotBlock.at(this.blockOf(slot)).occupied >> (slot & 15);
      if (bits != 0) return slot + ctz(bits);
      slot = (slot | 15) + 1;
      while (slot < SLOTS_END && this.keysInGroup(slot) == 0) slot = (slot | (GROUP_SLOTS - 1)) + 1;
    }
    return SLOTS_END;
  }

  /** Returns the first slot from `from` on that has a block, or `SLOT_COUNT`. */
  nextAllocated(from: u32): u32 {
    if (this.blockCount == 0) return SLOTS_END;
    let slot = from;
    while (slot < SLOTS_END && !this.isAllocated(slot)) slot = (slot | 15) + 1;
    return slot;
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
      if (!this.isAllocated(first)) continue;
      const factsPtr = this.blockOf(first) + FACTS_OFFSET;
      for (let at: u32 = 0; at < BLOCK_SLOTS; at++) {
        const used = changetype<SlotFacts>(factsPtr + <usize>at * 24).used;
        if (left < used) return first + at;
        left -= used;
      }
    }
    return unreachable();
  }

  /** Allocates the slot's block if it is missing. The caller must have checked that `bytesFor` bytes are available. */
  @inline allocateSlot(slot: u32): void {
    if (!this.isAllocated(slot)) this.addBlock(slot);
  }

  private addBlock(slot: u32): void {
    if (this.blockCount == 0) this.directory = allocateCopy(emptyDirectory, DIRECTORY_BYTES);
    const ptr = allocateCopy(emptyBlock, BLOCK_BYTES);
    SlotBlock.at(ptr).firstSlot = slot & ~15;
    store<usize>(this.cellOf(slot), ptr);
    this.blockCount++;
  }

  /** Lists the block of an allocated slot for `releaseBlocks` if it has no keys. Returns whether the list has grown. */
  @inline listIfVacant(slot: u32): bool {
    const ptr = this.blockOf(slot);
    const block = SlotBlock.at(ptr);
    if (block.occupied != 0 || block.isListed) return false;
    block.isListed = true;
    block.nextListed = this.firstListed;
    this.firstListed = ptr;
    return true;
  }

  /** Frees those of the listed blocks that are not needed. */
  releaseBlocks(): void {
    while (this.firstListed != 0) {
      const ptr = this.firstListed;
      const block = SlotBlock.at(ptr);
      this.firstListed = block.nextListed;
      block.isListed = false;
      if (!isNeeded(ptr)) this.freeBlock(block.firstSlot);
    }
  }

  private freeBlock(slot: u32): void {
    const ptr = this.blockOf(slot);
    ExpiryWalks.stopBetween(ptr, ptr + FACTS_OFFSET);
    freeCounted(ptr, BLOCK_BYTES);
    store<usize>(this.cellOf(slot), emptyBlock);
    if (--this.blockCount > 0) return;
    freeCounted(this.directory, DIRECTORY_BYTES);
    this.directory = emptyDirectory;
  }

  /** Frees all blocks. Their tables must be empty. */
  freeBlocks(): void {
    this.firstListed = 0;
    for (let slot = this.nextAllocated(0); slot < SLOTS_END; slot = this.nextAllocated(slot)) {
      this.freeBlock(slot);
    }
  }
}

/**
 * A block is needed while it has keys, or keys of its slots are watched or being migrated. A snapshot does not need an
 * empty block: it has saved or taken over each key before the key was removed.
 */
function isNeeded(blockPtr: usize): bool {
  if (SlotBlock.at(blockPtr).occupied != 0) return true;
  let interest: u32 = 0;
  for (let at: usize = 0; at < FACTS_OFFSET; at += 8) {
    interest |= changetype<SlotTable>(blockPtr + at).interest;
  }
  return (interest & (Interest.Watch | Interest.Moving)) != 0;
}

function allocateCopy(source: usize, bytes: usize): usize {
  const ptr = alloc(bytes);
  memory.copy(ptr, source, bytes);
  Stats.add(Stat.TableMemory, <f64>bytes);
  return ptr;
}

function freeCounted(ptr: usize, bytes: usize): void {
  free(ptr);
  Stats.add(Stat.TableMemory, -(<f64>bytes));
}

/** For tests: returns whether the shared block and directory hold nothing but the default `Interest` bits. */
export function checkSharedParts(defaultInterest: u32): bool {
  for (let at: usize = 0; at < BLOCK_BYTES; at += 8) {
    if (load<u64>(emptyBlock + at) != <u64>(at < FACTS_OFFSET ? defaultInterest : 0)) return false;
  }
  for (let at: usize = 0; at < DIRECTORY_BYTES; at += 4) {
    if (load<usize>(emptyDirectory + at) != (at < GROUPS_OFFSET ? emptyBlock : 0)) return false;
  }
  return true;
}
