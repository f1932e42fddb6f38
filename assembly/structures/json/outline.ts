/**
 * An outline is an index that finds a child of a large JSON array or object without scanning all earlier children. It
 * is only a cache, and is built on demand.
 *
 * Marks divide the children into groups. Each mark stores an offset in the container's body and the index of the child
 * at that offset; the last mark is the end of the indexed range. For an object, a hash table maps each name to its
 * group. An edit therefore only has to shift marks: a group may become empty, and a removed name keeps its hash table
 * cell.
 */
import { hash32, hashSeed } from "../../base/hash";
import { alloc, canAllocate } from "../../base/memory";
import { Work } from "./scratch";
import { Json } from "./value";

const GROUP_CHILDREN: u32 = 16;
/** After a longer search, the outline is made again. */
const STEPS_WORN: u32 = 512;
/** A cell has its group, counted from 1, in so many bits, and a part of the hash above them. */
const GROUP_BITS: u32 = 22;
const GROUP_MASK: u32 = (1 << GROUP_BITS) - 1;

/** By the scans of one search; an empty group counts as one. */
let passedMembers: u32 = 0;

/** The marks follow it, and then the cells. */
@unmanaged
export class Outline {
  markCount: u32;
  markCapacity: u32;
  cellCount: u32;
  /** It must not be used any more. */
  isWorn: bool;

  @inline static at(ptr: usize): Outline {
    return changetype<Outline>(ptr);
  }

  /** Has room for half as many children again. Returns 0 when memory is short. */
  static create(container: usize): usize {
    const count = Json.count(container);
    const markCapacity = (count + (count >> 1)) / GROUP_CHILDREN + 1;
    const cellCount = Json.isObject(container) ? count << 1 : 0;
    const bytes = offsetof<Outline>() + 3 + (markCapacity << 3) + (cellCount << 2);
    if (!canAllocate(bytes)) return 0;
    const ptr = alloc(bytes);
    memory.fill(ptr, 0, bytes);
    const outline = Outline.at(ptr);
    outline.markCount = 1;
    outline.markCapacity = markCapacity;
    outline.cellCount = cellCount;
    return ptr;
  }

  @inline mark(index: u32): usize {
    return changetype<usize>(this) + ((offsetof<Outline>() + 3) & ~3) + (index << 3);
  }
  @inline offsetAt(index: u32): u32 {
    return load<u32>(this.mark(index));
  }
  @inline childAt(index: u32): u32 {
    return load<u32>(this.mark(index), 4);
  }
  @inline cell(index: u32): usize {
    return this.mark(this.markCapacity) + (index << 2);
  }
  @inline firstCell(hash: u32): u32 {
    return <u32>((<u64>hash * this.cellCount) >> 32);
  }
  @inline nextCell(index: u32): u32 {
    return index + 1 == this.cellCount ? 0 : index + 1;
  }

  /** Returns whether it has room to cover so many children, and not far too much. */
  suits(count: u32): bool {
    const uncovered = count - this.childAt(this.markCount - 1);
    if (this.isWorn || this.markCount + uncovered / GROUP_CHILDREN > this.markCapacity)
      return false;
    return count * 6 > this.markCapacity * GROUP_CHILDREN;
  }

  /** Adds the groups that are complete. */
  cover(container: usize): void {
    const body = Json.body(container);
    const count = Json.count(container);
    let at = body + this.offsetAt(this.markCount - 1);
    for (let child = this.childAt(this.markCount - 1); count - child >= GROUP_CHILDREN;) {
      if (this.cellCount == 0) at = Json.skip(at, GROUP_CHILDREN);
      else for (let i: u32 = 0; i < GROUP_CHILDREN; i++) at = this.addName(at);
      Work.spend(GROUP_CHILDREN);
      child += GROUP_CHILDREN;
      assert(this.markCount < this.markCapacity);
      store<u32>(this.mark(this.markCount), at - body);
      store<u32>(this.mark(this.markCount++), child, 4);
    }
  }

  /** Returns the next member. */
  addName(name: usize): usize {
    const hash = hash32(name, Json.size(name), hashSeed);
    Work.spend(1 + (Json.size(name) >> 6));
    let index = this.firstCell(hash);
    while (load<u32>(this.cell(index)) != 0) index = this.nextCell(index);
    store<u32>(this.cell(index), (hash << GROUP_BITS) | this.markCount);
    return Json.skip(name, 2);
  }

  /** Returns where the member with this name begins, or 0. */
  findMember(object: usize, name: usize): usize {
    const body = Json.body(object);
    const hash = hash32(name, Json.size(name), hashSeed);
    passedMembers = 0;
    let found: usize = 0;
    for (let index = this.firstCell(hash); found == 0; index = this.nextCell(index)) {
      const cell = load<u32>(this.cell(index));
      if (cell == 0) break;
      if ((cell & ~GROUP_MASK) != hash << GROUP_BITS) continue;
      const group = cell & GROUP_MASK;
      found = scanMembers(body + this.offsetAt(group - 1), body + this.offsetAt(group), name);
    }
    if (passedMembers > STEPS_WORN) this.isWorn = true;
    if (found != 0) return found;
    return scanMembers(body + this.offsetAt(this.markCount - 1), Json.end(object), name);
  }

  findElement(array: usize, index: u32): usize {
    const mark = this.markAfter(0, index, 4) - 1;
    const gap = index - this.childAt(mark);
    if (gap > STEPS_WORN) this.isWorn = true;
    Work.spend(gap);
    return Json.skip(Json.body(array) + this.offsetAt(mark), gap);
  }

  /** Returns the first mark from `low` on whose offset, or with `field` 4 whose child, is above `value`. */
  markAfter(low: u32, value: u32, field: usize = 0): u32 {
    for (let high = this.markCount; low < high;) {
      const middle = (low + high) >> 1;
      if (load<u32>(this.mark(middle) + field) > value) high = middle;
      else low = middle + 1;
    }
    return low;
  }

  shift(first: u32, end: u32, bytes: i32, children: i32): void {
    if (bytes == 0 && children == 0) return;
    Work.spend((end - first) >> 2);
    for (let i = first; i < end; i++) {
      store<u32>(this.mark(i), this.offsetAt(i) + bytes);
      store<u32>(this.mark(i), this.childAt(i) + children, 4);
    }
  }

  /** Drops the empty groups at the end of an array, which each further pop would have to shift. */
  trim(): void {
    if (this.cellCount != 0) return;
    while (
      this.markCount > 1 &&
      this.childAt(this.markCount - 1) == this.childAt(this.markCount - 2)
    )
      this.markCount--;
  }

  /** Returns whether each mark is at the child that it names. */
  check(container: usize): bool {
    let at = Json.body(container);
    for (let i: u32 = 1; i < this.markCount; i++) {
      if (this.childAt(i) < this.childAt(i - 1) || this.childAt(i) > Json.count(container))
        return false;
      at = Json.skip(at, (this.childAt(i) - this.childAt(i - 1)) << (this.cellCount == 0 ? 0 : 1));
      if (at != Json.body(container) + this.offsetAt(i)) return false;
    }
    return this.offsetAt(0) == 0 && this.childAt(0) == 0;
  }
}

/** Returns where the member with this name begins, or 0. */
export function scanMembers(first: usize, end: usize, name: usize): usize {
  let at = first;
  let steps: u32 = 1;
  for (; at < end && !Json.isSame(at, name); steps++) at = Json.end(Json.end(at));
  passedMembers += steps;
  // Long names take longer to compare.
  const size = Json.size(name);
  if (size > 64) steps += <u32>(min(<u64>steps * size, <u64>(at - first) + size) >> 6);
  Work.spend(steps);
  return at < end ? at : 0;
}
