/**
 * The engine's allocator.
 *
 * Memory is taken in runs of pages (pages.ts). Objects up to 16 KiB live in slabs: a slab is a run that is divided into
 * objects of one size class. Each slab has its own free list, so that an empty slab can be returned to the page pool in
 * whatever order its objects were freed. Larger objects are runs. All bookkeeping is in the page table, so objects have
 * no header, and `free` needs only the address.
 *
 *   classes: 8, 12, ... 64 (every 4), 72 ... 128 (every 8), 144 ... 512 (every 16),
 *            then eight per doubling: 576 ... 16 384
 *
 * The steps are small up to the largest size of small hashes, lists and sorted sets: for these, rounding costs as much
 * memory as all other overhead together.
 *
 * `alloc` traps when memory is exhausted. Callers check `canAllocate` first (dispatch does so for each command).
 * Design after "mimalloc: Free List Sharding in Action" (2019) and jemalloc's size classes.
 */

import { VERIFY } from "../config";
import { isLongMove, moveLong } from "./long-move";
import {
  allocateRun,
  canAllocateRun,
  checkBins,
  ensureTop,
  extendRun,
  FREE_HEAD,
  findRun,
  findRunOutside,
  firstPage,
  fitsBudget,
  freePages,
  LARGE,
  limitPage,
  PAGE_SHIFT,
  PAGE_SIZE,
  PageMeta,
  pagesLeft,
  releaseRun,
  SLAB,
  topPage,
  touchesWindow,
  usedPages,
} from "./pages";

const SMALL_MAX: usize = 16384;
export const CLASS_COUNT: u32 = 87;
/** The largest number of pages in a slab. */
const SLAB_PAGES_MAX: u32 = 32;
/** Bytes that `canAllocate` always keeps free, for small objects that are allocated without a check. */
const SLACK: usize = 2 << 20;

/** Per class, the first page of the first slab with free objects; 0: none. */
export const classHeads: usize = memory.data(87 * 4, 16);

let usedBytes: usize = 0;
/** Over all slabs: the objects that they can hold, and the bytes at their ends that are too few for an object. */
let slabObjects: u32 = 0;
let slabTailBytes: usize = 0;
let peakBytes: usize = 0;
/** The part of `usedBytes` that is reserved for input that has not arrived. */
export let inputReservedBytes: usize = 0;

export function usedMemory(): usize {
  return usedBytes - inputReservedBytes;
}

/**
 * Reserves `bytes` more for input that has not arrived; a negative number releases them. `releaseReservedInput`
 * releases reservations when memory is short.
 */
export function reserveForInput(bytes: isize): void {
  inputReservedBytes += bytes;
}

/** Returns the size of all free objects in slabs. Only allocations of the same class can use them. */
export function slabSlackBytes(): usize {
  return ((<usize>usedPages()) << PAGE_SHIFT) - usedBytes - slabTailBytes;
}

/** Returns an upper bound of the number of allocations. */
export function countObjects(): u32 {
  return slabObjects + usedPages() / <u32>(SMALL_MAX >> PAGE_SHIFT);
}

export function peakMemory(): usize {
  return peakBytes;
}

/** Updates the peak. INFO shows the larger of the peak and the current use; CONFIG RESETSTAT does not reset it. */
export function notePeak(): void {
  const used = usedMemory();
  if (used > peakBytes) peakBytes = used;
}

function classOf(size: usize): u32 {
  if (size <= 64) return size <= 8 ? 0 : <u32>((size + 3) >> 2) - 2;
  if (size <= 128) return <u32>((size + 7) >> 3) + 6;
  if (size <= 512) return <u32>((size + 15) >> 4) + 14;
  const last = <u32>size - 1;
  const log = 31 - clz(last);
  return 47 + ((log - 9) << 3) + ((last >> (log - 3)) & 7);
}

function classSize(sizeClass: u32): usize {
  if (sizeClass < 15) return (sizeClass + 2) << 2;
  if (sizeClass < 23) return (sizeClass - 6) << 3;
  if (sizeClass < 47) return (sizeClass - 14) << 4;
  const log = 9 + ((sizeClass - 47) >> 3);
  return (1 << log) + ((((sizeClass - 47) & 7) + 1) << (log - 3));
}

/** Returns how many bytes an allocation of `size` takes after rounding. */
export function roundedSize(size: usize): usize {
  if (size <= SMALL_MAX) return classSize(classOf(size));
  return (size + PAGE_SIZE - 1) & ~(PAGE_SIZE - 1);
}

function slabPages(sizeClass: u32): u32 {
  const pages = <u32>((classSize(sizeClass) * 8 + PAGE_SIZE - 1) >> PAGE_SHIFT);
  return pages < 8 ? 8 : pages;
}

/**
 * In the build with assertions: the value that `usedBytes` may reach without another check of `canAllocate`. A
 * quarter of the slack may be used unchecked; the rest is for rounding.
 */
let allowedBytes: usize = usize.MAX_VALUE;
const UNCHECKED_MAX: usize = SLACK >> 2;

/** Returns the next smaller size that `roundedSize` can return, for sizes from 128 on. */
export function smallerSize(rounded: usize): usize {
  let size = rounded - 16;
  while (roundedSize(size) == rounded) size -= 16;
  return size;
}

/** From here to `endCheckedAllocations`, `canAllocate` must have been called for all memory that is allocated. */
export function beginCheckedAllocations(): void {
  if (VERIFY) allowedBytes = usedBytes + UNCHECKED_MAX;
}

export function endCheckedAllocations(): void {
  if (VERIFY) allowedBytes = usize.MAX_VALUE;
}

function allowAllocation(bytes: usize): void {
  if (allowedBytes == usize.MAX_VALUE) return;
  allowedBytes = max(allowedBytes, usedBytes + bytes + UNCHECKED_MAX);
}

/** For tests of the build with assertions: how many more checks for memory may succeed. After that, all are refused. */
let checksLeft: u32 = u32.MAX_VALUE;

export function limitMemoryChecks(count: u32): void {
  checksLeft = count;
}

function isRefused(): bool {
  if (checksLeft == u32.MAX_VALUE) return false;
  if (checksLeft == 0) return true;
  checksLeft--;
  return false;
}

/** Returns whether `bytes` (in any number of objects) can still be allocated. May grow the memory. */
export function canAllocate(bytes: usize): bool {
  return canAllocateAll(bytes, bytes);
}

/**
 * As `canAllocate`, for objects of at most `longest` bytes each: when memory is nearly full, the free pages may not
 * be adjacent.
 */
export function canAllocateAll(bytes: usize, longest: usize): bool {
  if (bytes > 0xf0000000 || (VERIFY && isRefused())) return false;
  if (VERIFY) allowAllocation(bytes);
  const pages = <u32>((bytes + SLACK) >> PAGE_SHIFT) + 1;
  if (topPage + pages < limitPage && inline.always(fitsBudget(pages))) return true;
  if (hasFreeMemory(bytes, longest)) return true;
  if (releaseEmpty() && hasFreeMemory(bytes, longest)) return true;
  return inputReservedBytes != 0 && releaseReservedHook() && hasFreeMemory(bytes, longest);
}

/**
 * As `canAllocate`, for a small temporary object without which the data cannot be saved. It may use the slack that
 * `canAllocate` keeps free.
 */
export function canBorrow(bytes: usize): bool {
  if (canAllocate(bytes)) return true;
  if (bytes > UNCHECKED_MAX || (VERIFY && checksLeft == 0)) return false;
  return canAllocateRun(<u32>(bytes >> PAGE_SHIFT) + SLAB_PAGES_MAX);
}

/** If the last refused check had enough free pages, but no run of the length that it needed: that length. Else 0. */
export let missedRunPages: u32 = 0;

/** As `canAllocateAll`, but does not free empty slabs or reservations to make space. */
export function hasFreeMemory(bytes: usize, longest: usize): bool {
  missedRunPages = 0;
  if (VERIFY && checksLeft == 0) return false;
  if (VERIFY) allowAllocation(bytes);
  const pages = <u32>((bytes + SLACK) >> PAGE_SHIFT) + 1;
  if (!fitsBudget(pages)) return false;
  if (ensureTop(pages)) return true;
  // Memory cannot grow further: needs one run for the longest object, and the other pages in runs of any length.
  if (pagesLeft() < pages + SLAB_PAGES_MAX) return false;
  const runPages = <u32>(longest >> PAGE_SHIFT) + 1;
  if (canAllocateRun(runPages)) return true;
  missedRunPages = runPages;
  return false;
}

/** Hooks that free memory in other modules: objects that wait to be freed, and reservations. See `setShortageHooks`. */
let freeMoreHook: (tries: u32, bytes: usize) => bool = noGarbage;
let recoverHook: (bytes: usize) => void = (_bytes: usize): void => {};
let releaseReservedHook: () => bool = noReservations;

function noGarbage(_tries: u32, _bytes: usize): bool {
  return false;
}
function noReservations(): bool {
  return false;
}

/**
 * Sets the hooks. `recover` loses no data. The others return false when there is nothing left to free; `tries` counts
 * the earlier calls of `freeMore` for the same request.
 */
export function setShortageHooks(
  recover: (bytes: usize) => void,
  freeMore: (tries: u32, bytes: usize) => bool,
  releaseReserved: () => bool,
): void {
  recoverHook = recover;
  freeMoreHook = freeMore;
  releaseReservedHook = releaseReserved;
}

/** As `canAllocateAll`. When memory is short, frees the objects that wait to be freed, and may move or evict keys. */
export function ensureMemory(bytes: usize, longest: usize): bool {
  recoverHook(bytes);
  for (let tries: u32 = 0; !canAllocateAll(bytes, longest); tries++) {
    if (!freeMoreHook(tries, bytes)) return canAllocateAll(bytes, longest);
    recoverHook(bytes);
  }
  return true;
}

/**
 * Releases empty slabs, which `free` keeps to avoid repeated work. Looks at the first 16 slabs of each class. Returns
 * whether there were any.
 */
function releaseEmpty(): bool {
  let released = false;
  for (let sizeClass: u32 = 0; sizeClass < CLASS_COUNT; sizeClass++) {
    const headPtr = classHeads + ((<usize>sizeClass) << 2);
    let page = load<u32>(headPtr);
    for (let examined = 0; page != 0 && examined < 16; examined++) {
      const slab = PageMeta.of(page);
      const next = slab.next;
      if (slab.live == 0) {
        releaseSlab(page, slab, headPtr);
        released = true;
      }
      page = next;
    }
  }
  return released;
}

/** Returns the first page of a new slab. With `avoidsWindow`, returns 0 if there is no run outside the window. */
function newSlab(sizeClass: u32, avoidsWindow: bool): u32 {
  let pages = slabPages(sizeClass);
  // When memory is nearly full, free runs may be short: a run that holds one object is enough.
  const fewest = <u32>((classSize(sizeClass) + PAGE_SIZE - 1) >> PAGE_SHIFT);
  if (avoidsWindow && findRunOutside(fewest) == 0) return 0;
  while (pages > fewest && !hasRunForSlab(pages, avoidsWindow)) pages = max(pages >> 1, fewest);
  const page = allocateRun(pages);
  for (let i: u32 = 0; i < pages; i++) {
    const meta = PageMeta.of(page + i);
    meta.kind = SLAB;
    meta.head = page;
    meta.sizeClass = <u8>sizeClass;
  }
  const head = PageMeta.of(page);
  head.length = pages;
  head.live = 0;
  head.carved = 0;
  head.capacity = <u16>(((<usize>pages) << PAGE_SHIFT) / classSize(sizeClass));
  head.free = 0;
  head.next = 0;
  head.previous = 0;
  head.isEmptying = false;
  slabObjects += head.capacity;
  slabTailBytes += tailBytes(head);
  return page;
}

function hasRunForSlab(pages: u32, avoidsWindow: bool): bool {
  return avoidsWindow ? findRunOutside(pages) != 0 : findRun(pages) != 0 || ensureTop(pages);
}

/** Returns whether the next `alloc(size)` will succeed, and will not use the window. Prepares that if necessary. */
export function canAllocateOutside(size: usize): bool {
  if (!hasFreeMemory(size, 0)) return false;
  if (size > SMALL_MAX) return findRunOutside(<u32>(roundedSize(size) >> PAGE_SHIFT)) != 0;
  const sizeClass = classOf(size);
  const headPtr = classHeads + ((<usize>sizeClass) << 2);
  for (let page = load<u32>(headPtr); page != 0; page = load<u32>(headPtr)) {
    const slab = PageMeta.of(page);
    if (!touchesWindow(page, slab.length)) return true;
    unlistSlab(slab, headPtr);
    slab.isUnlisted = true;
  }
  store<u32>(headPtr, newSlab(sizeClass, true));
  return load<u32>(headPtr) != 0;
}

/** Releases a slab if it is empty. Otherwise, if it is unlisted, makes its free objects available again. */
export function settleSlab(page: u32): void {
  const slab = PageMeta.of(page);
  const headPtr = classHeads + ((<usize>slab.sizeClass) << 2);
  if (slab.isUnlisted) listSlab(page, slab, headPtr);
  if (slab.live == 0) releaseSlab(page, slab, headPtr);
}

function tailBytes(slab: PageMeta): usize {
  return ((<usize>slab.length) << PAGE_SHIFT) - <usize>slab.capacity * classSize(slab.sizeClass);
}

/**
 * Allocates at least `size` bytes, 4-aligned (8- or 64-aligned where the class is such a multiple). The content is
 * undefined. Traps when memory is exhausted.
 */
export function alloc(size: usize): usize {
  if (size > SMALL_MAX) return allocLarge(size);
  const sizeClass = classOf(size);
  const headPtr = classHeads + ((<usize>sizeClass) << 2);
  let page = load<u32>(headPtr);
  if (page == 0) {
    page = newSlab(sizeClass, false);
    store<u32>(headPtr, page);
  }
  const slab = PageMeta.of(page);
  const bytes = classSize(sizeClass);
  let object = slab.free;
  if (object != 0) {
    slab.free = load<usize>(object);
  } else {
    const carved = slab.carved;
    object = ((<usize>page) << PAGE_SHIFT) + <usize>carved * bytes;
    slab.carved = carved + 1;
  }
  const live = slab.live + 1;
  slab.live = live;
  if (live == slab.capacity) {
    const next = slab.next;
    store<u32>(headPtr, next);
    if (next != 0) PageMeta.of(next).previous = 0;
    slab.next = 0;
  }
  usedBytes += bytes;
  if (VERIFY) assert(usedBytes <= allowedBytes, "memory that was not asked for");
  return object;
}

function allocLarge(size: usize): usize {
  const pages = <u32>((size + PAGE_SIZE - 1) >> PAGE_SHIFT);
  const page = allocateRun(pages);
  markLarge(page, pages);
  usedBytes += (<usize>pages) << PAGE_SHIFT;
  if (VERIFY) assert(usedBytes <= allowedBytes, "memory that was not asked for");
  return (<usize>page) << PAGE_SHIFT;
}

function markLarge(page: u32, pages: u32): void {
  PageMeta.of(page + pages - 1).kind = LARGE;
  const head = PageMeta.of(page);
  head.kind = LARGE;
  head.length = pages;
}

/** Frees an allocation of `alloc`; ignores 0. */
export function free(ptr: usize): void {
  if (ptr == 0) return;
  const meta = PageMeta.of(<u32>(ptr >> PAGE_SHIFT));
  if (meta.kind == LARGE) {
    const pages = meta.length;
    usedBytes -= (<usize>pages) << PAGE_SHIFT;
    releaseRun(<u32>(ptr >> PAGE_SHIFT), pages);
    return;
  }
  if (VERIFY) assert(meta.kind == SLAB);
  const page = meta.head;
  const slab = PageMeta.of(page);
  const sizeClass = <u32>slab.sizeClass;
  usedBytes -= classSize(sizeClass);
  if (VERIFY) memory.fill(ptr, 0xdd, classSize(sizeClass));
  store<usize>(ptr, slab.free);
  slab.free = ptr;
  const live = slab.live - 1;
  slab.live = live;
  const headPtr = classHeads + ((<usize>sizeClass) << 2);
  if (live == slab.capacity - 1) inline.always(listSlab(page, slab, headPtr));
  // Keep the last slab with free objects: otherwise a class that repeatedly fills and empties one slab would pay each
  // time.
  if (live == 0 && (slab.next != 0 || slab.previous != 0)) releaseSlab(page, slab, headPtr);
}

function listSlab(page: u32, slab: PageMeta, headPtr: usize): void {
  const first = load<u32>(headPtr);
  slab.isEmptying = false;
  slab.next = first;
  slab.previous = 0;
  if (first != 0) PageMeta.of(first).previous = page;
  store<u32>(headPtr, page);
}

function unlistSlab(slab: PageMeta, headPtr: usize): void {
  if (slab.next != 0) PageMeta.of(slab.next).previous = slab.previous;
  if (slab.previous != 0) PageMeta.of(slab.previous).next = slab.next;
  else store<u32>(headPtr, slab.next);
  slab.next = 0;
  slab.previous = 0;
}

function releaseSlab(page: u32, slab: PageMeta, headPtr: usize): void {
  unlistSlab(slab, headPtr);
  slabObjects -= slab.capacity;
  slabTailBytes -= tailBytes(slab);
  releaseRun(page, slab.length);
}

/** Returns the size of the allocation at `ptr` in bytes, after rounding. */
export function usableSize(ptr: usize): usize {
  const meta = PageMeta.of(<u32>(ptr >> PAGE_SHIFT));
  if (meta.kind == LARGE) return (<usize>meta.length) << PAGE_SHIFT;
  return classSize(meta.sizeClass);
}

/**
 * Changes the allocation at `ptr` to hold `size` bytes and keeps the first `kept`. Returns its address, which may be
 * new.
 */
export function resize(ptr: usize, kept: usize, size: usize): usize {
  const usable = usableSize(ptr);
  if (roundedSize(size) == usable) return ptr;
  if (size > SMALL_MAX && usable > SMALL_MAX && resizeLarge(ptr, size)) return ptr;
  const target = alloc(size);
  if (isLongMove(kept)) moveLong(target, ptr, kept);
  else memory.copy(target, ptr, kept);
  free(ptr);
  return target;
}

/** Grows into the free run that follows, or releases the tail. Returns false when the run cannot grow in place. */
export function resizeLarge(ptr: usize, size: usize): bool {
  const page = <u32>(ptr >> PAGE_SHIFT);
  const have = PageMeta.of(page).length;
  const want = <u32>((size + PAGE_SIZE - 1) >> PAGE_SHIFT);
  if (want < have) {
    markLarge(page, want);
    PageMeta.of(page + want).kind = LARGE;
    releaseRun(page + want, have - want);
    usedBytes -= (<usize>(have - want)) << PAGE_SHIFT;
    return true;
  }
  const extra = want - have;
  if (!extendRun(page, have, extra)) return false;
  markLarge(page, want);
  usedBytes += (<usize>extra) << PAGE_SHIFT;
  return true;
}

/**
 * Moves an allocation to another slab if its own is at most half full. Returns its address.
 * Needs no further memory, because the other slab has a free object.
 */
export function compact(ptr: usize): usize {
  const meta = PageMeta.of(<u32>(ptr >> PAGE_SHIFT));
  if (meta.kind != SLAB) return ptr;
  const slab = PageMeta.of(meta.head);
  // A slab with free objects is in the list of its class, and `alloc` takes from the first one.
  if (slab.live > slab.capacity >> 1 || slab.previous == 0) return ptr;
  const size = classSize(slab.sizeClass);
  const target = alloc(size);
  memory.copy(target, ptr, size);
  free(ptr);
  return target;
}

/** Counts the objects on a slab's free list. Returns -1 when one of them is not an object of the slab. */
function countFree(page: u32, slab: PageMeta): i32 {
  const start = (<usize>page) << PAGE_SHIFT;
  const size = classSize(slab.sizeClass);
  let count: i32 = 0;
  for (let object = slab.free; object != 0; object = load<usize>(object)) {
    const offset = object - start;
    if (offset >= <usize>slab.carved * size || offset % size != 0) return -1;
    if (++count > <i32>slab.carved) return -1;
  }
  return count;
}

/**
 * Checks all pages: runs must cover the space without gaps, free runs must not be adjacent, and lists and counts must
 * agree.
 */
export function checkMemory(): bool {
  let page = firstPage;
  let used: usize = 0;
  let runs: u32 = 0;
  let unused: u32 = 0;
  let previousFree = false;
  while (page < topPage) {
    const meta = PageMeta.of(page);
    if (meta.length == 0 || page + meta.length > topPage) return false;
    if (meta.kind == FREE_HEAD) {
      if (previousFree) return false;
      previousFree = true;
      runs++;
      unused += meta.length;
      if (meta.length > 1 && PageMeta.of(page + meta.length - 1).head != page) return false;
    } else if (meta.kind == SLAB) {
      previousFree = false;
      if (meta.head != page || meta.live > meta.capacity) return false;
      if (countFree(page, meta) != <i32>meta.carved - <i32>meta.live) return false;
      used += <usize>meta.live * classSize(meta.sizeClass);
    } else if (meta.kind == LARGE) {
      previousFree = false;
      used += (<usize>meta.length) << PAGE_SHIFT;
    } else return false;
    page += meta.length;
  }
  return used == usedBytes && unused == freePages && checkBins(runs);
}
