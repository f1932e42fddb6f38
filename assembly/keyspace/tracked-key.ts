/**
 * One record of the CLIENT TRACKING table in `tracking.ts`: a key, and the IDs of the clients that may have cached it.
 *
 *   +0 u32 length of the key   +4 u32 number of clients   +8 key, then the IDs in ascending order, u32 each
 */
import { copyBytes } from "../base/bytes";
import { alloc } from "../base/memory";

@unmanaged
export class TrackedKey {
  keyLength: u32;
  count: u32;

  @inline static at(ptr: usize): TrackedKey {
    return changetype<TrackedKey>(ptr);
  }
  @inline get key(): usize {
    return changetype<usize>(this) + offsetof<TrackedKey>();
  }
  @inline get ids(): usize {
    return this.key + this.keyLength;
  }
  /** Bytes in use. */
  @inline get size(): usize {
    return offsetof<TrackedKey>() + this.keyLength + (this.count << 2);
  }

  /** Returns a record with space for one ID. The caller has checked the memory. */
  static create(key: usize, length: u32): usize {
    const ptr = alloc(offsetof<TrackedKey>() + length + 4);
    const record = TrackedKey.at(ptr);
    record.keyLength = length;
    record.count = 0;
    copyBytes(record.key, key, length);
    return ptr;
  }

  has(id: u32): bool {
    return includes(this.ids, this.count, id);
  }

  /** Adds a new ID. The allocation must have space for it. */
  add(id: u32): void {
    const index = lowerBound(this.ids, this.count, id);
    const at = this.ids + (index << 2);
    memory.copy(at + 4, at, (this.count - index) << 2);
    store<u32>(at, id);
    this.count++;
  }

  /** Keeps only the IDs that are in another ascending list. */
  retain(ids: usize, count: u32): void {
    let kept: u32 = 0;
    for (let index: u32 = 0; index < this.count; index++) {
      const id = load<u32>(this.ids + (index << 2));
      if (includes(ids, count, id)) store<u32>(this.ids + (kept++ << 2), id);
    }
    this.count = kept;
  }
}

function includes(ids: usize, count: u32, id: u32): bool {
  const index = lowerBound(ids, count, id);
  return index < count && load<u32>(ids + (index << 2)) == id;
}

/** Returns how many of the IDs are less than `id`. */
function lowerBound(ids: usize, count: u32, id: u32): u32 {
  let low: u32 = 0;
  let high = count;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (load<u32>(ids + (middle << 2)) < id) low = middle + 1;
    else high = middle;
  }
  return low;
}
