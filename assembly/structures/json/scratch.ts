/**
 * Temporary state for one JSON command, or for loading one document: scratch buffers, a limit on the work done, and the
 * first error (`Fault`).
 */
import { alloc, canAllocate, free } from "../../base/memory";
import { NO_MEMORY } from "../../protocol/reply";
import { partialSort } from "../partial-sort";
import { DOCUMENT_BYTES_MAX, Json } from "./value";

export const TOO_LARGE = "ERR a JSON document is limited to 64 MB";
export const TOO_DEEP = "ERR recursion limit exceeded";
const TOO_MUCH_WORK = "ERR the path has too many matches, or takes too many steps";
const TOO_MUCH_MOVED = "ERR the changes take too many steps; use several commands, or JSON.MERGE";

/** After a fault, what the buffers hold must not be read. */
export class Fault {
  static any: bool = false;
  static text: string = "";
  /** The place in the input; -1: none. */
  static offset: i32 = -1;

  /** Keeps the first fault. Returns false. */
  static set(text: string, offset: i32 = -1): bool {
    if (Fault.any) return false;
    Fault.any = true;
    Fault.text = text;
    Fault.offset = offset;
    return false;
  }

  static get isOfMemory(): bool {
    return Fault.any && changetype<usize>(Fault.text) == changetype<usize>(NO_MEMORY);
  }
}

const STEPS_AT_LEAST: i64 = 4 << 20;
const MOVED_BYTES_PER_STEP: u32 = 256;
const STEPS_PER_BYTE: i64 = 16;
/** Enough to look at each value of the largest document. */
const STEPS_FOR_BYTES_MAX: i64 = 80 << 20;

/** A step is about one value that is looked at, 16 bytes of text, or 256 bytes that move. */
export class Work {
  static left: i64 = STEPS_AT_LEAST;
  static allowed: i64 = 0;

  @inline static allowFor(bytes: u32): void {
    const steps = min(STEPS_PER_BYTE * bytes, STEPS_FOR_BYTES_MAX - Work.allowed);
    Work.allowed += steps;
    Work.left += steps;
  }

  /** As `Json.count`, which has to walk through a short container. */
  static count(container: usize): u32 {
    const count = Json.count(container);
    if (Json.length(container) < 256) Work.spend(count);
    return count;
  }

  static move(bytes: u32): bool {
    if (Work.left < <i64>(bytes / MOVED_BYTES_PER_STEP)) Fault.set(TOO_MUCH_MOVED);
    return Work.spend(bytes / MOVED_BYTES_PER_STEP);
  }

  /** Returns false when the work must stop, also after any other fault. */
  @inline static spend(steps: u32): bool {
    Work.left -= steps;
    return Work.left < 0 ? Fault.set(TOO_MUCH_WORK) : !Fault.any;
  }
}

/** Each buffer has this much without an allocation, so small commands work when memory is full. */
const OWN_BYTES: u32 = 2048;
const BUFFER_BYTES: u32 = 16 + OWN_BYTES;
const BUFFER_COUNT: u32 = 7;
/** A patch, and the document that results from it. */
const SCRATCH_BYTES_MAX: u64 = 2 * <u64>DOCUMENT_BYTES_MAX + OWN_BYTES;
const buffers: usize = memory.data(BUFFER_BYTES * BUFFER_COUNT, 16);

/** A buffer that moves when it grows. Its own bytes follow it. */
@unmanaged
export class Scratch {
  base: usize;
  length: u32;
  capacity: u32;

  /** New values in their stored form. */
  @inline static get values(): Scratch {
    return changetype<Scratch>(buffers);
  }
  @inline static get path(): Scratch {
    return changetype<Scratch>(buffers + BUFFER_BYTES);
  }
  @inline static get matches(): Scratch {
    return changetype<Scratch>(buffers + BUFFER_BYTES * 2);
  }
  @inline static get edits(): Scratch {
    return changetype<Scratch>(buffers + BUFFER_BYTES * 3);
  }
  @inline static get splices(): Scratch {
    return changetype<Scratch>(buffers + BUFFER_BYTES * 4);
  }
  /** A stack of tables of u32, which are known by their offsets. */
  @inline static get tables(): Scratch {
    return changetype<Scratch>(buffers + BUFFER_BYTES * 5);
  }
  /** The regular expressions of the path. */
  @inline static get programs(): Scratch {
    return changetype<Scratch>(buffers + BUFFER_BYTES * 6);
  }

  /** Returns false after a fault. Otherwise the buffer does not move for the next `bytes`. */
  @inline reserve(bytes: u32): bool {
    return bytes <= this.capacity - this.length || this.grow(<u64>this.length + bytes);
  }

  /** Appends `bytes`, and returns their address; 0 after a fault. */
  take(bytes: u32): usize {
    if (!this.reserve(bytes)) return 0;
    this.length += bytes;
    return this.base + this.length - bytes;
  }

  /** Returns the address of a word in the table at this offset. */
  @inline word(table: u32, index: u32): usize {
    return this.base + table + (index << 2);
  }

  grow(wanted: u64): bool {
    if (wanted > SCRATCH_BYTES_MAX)
      return Fault.set(changetype<usize>(this) == buffers ? TOO_LARGE : TOO_MUCH_WORK);
    const size = <u32>min(max(wanted, <u64>this.capacity * 2), SCRATCH_BYTES_MAX);
    if (Fault.any || !canAllocate(size)) return Fault.set(NO_MEMORY);
    const base = alloc(size);
    memory.copy(base, this.base, this.length);
    if (this.capacity > OWN_BYTES) free(this.base);
    this.base = base;
    this.capacity = size;
    return true;
  }
}

/** Must follow each use. */
export function resetScratch(): void {
  for (let at = buffers; at < buffers + BUFFER_BYTES * BUFFER_COUNT; at += BUFFER_BYTES) {
    const buffer = changetype<Scratch>(at);
    if (buffer.capacity > OWN_BYTES) free(buffer.base);
    buffer.base = at + BUFFER_BYTES - OWN_BYTES;
    buffer.length = 0;
    buffer.capacity = OWN_BYTES;
  }
  Fault.any = false;
  Work.left = STEPS_AT_LEAST;
  Work.allowed = 0;
}

resetScratch();

/** Adds a table of the numbers below `count`, in this order. Returns its offset. */
export function sortedTable(count: u32, order: (left: u32, right: u32) => i32): u32 {
  const table = Scratch.tables.length;
  const ptr = Scratch.tables.take(count << 2);
  if (ptr == 0) return table;
  let isSorted = true;
  for (let i: u32 = 0; i < count; i++) {
    store<u32>(ptr + (i << 2), i);
    if (isSorted && i > 0) isSorted = order(i - 1, i) <= 0;
  }
  if (!isSorted) partialSort(ptr, count, 0, count - 1, order);
  return table;
}
