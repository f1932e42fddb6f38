/**
 * Memory in pages of 4 KiB. A run is a sequence of adjacent pages. Free runs are kept in bins by length, and merged
 * with free neighbours. All bookkeeping is in a separate table with one `PageMeta` per page; memory.ts keeps the data
 * of its slabs there, too.
 */

import {
  GROUP_BYTES,
  initResidency,
  markPages,
  markReturned,
  occupiedPages,
  residentPages,
  returnPages,
  systemPagePages,
} from "./residency";
import { renew } from "./views";

export const PAGE_SHIFT: u32 = 12;
export const PAGE_SIZE: usize = 4096;
const PAGE_META_BYTES: usize = 32;
const EXACT_BINS: u32 = 32;
/** Free runs that touch the window (`window.ts`) are in a second set of bins, and are used last. */
const SET_BINS: u32 = 96;
const BIN_COUNT: u32 = 2 * SET_BINS;
/** WASM pages: one less than 4 GiB, so that `address + length` never overflows. */
const WASM_PAGES_MAX: u32 = 65535;
/** WASM pages at the end that are reserved for replies: 256 MiB of addresses. */
const SPARE_PAGES: u32 = 4096;
const MAX_PAGES: u32 = (WASM_PAGES_MAX - SPARE_PAGES) << 4;
/** How many WASM pages the allocator may use without a budget. */
let addressPagesMax: u32 = MAX_PAGES >> 4;
/** How many it may use now. The spare region follows them. */
let wasmPagesMax: u32 = MAX_PAGES >> 4;
let sparePages: u32 = SPARE_PAGES;
/** WASM pages of the allocator and the spare region together. */
let spareEnd: u32 = WASM_PAGES_MAX;
/** How many pages may be in use. */
let budgetPages: u32 = MAX_PAGES;
/** The budget that the host has set, even while it is suspended or raised. Without one, all addresses. */
export let targetPages: u32 = MAX_PAGES;
/**
 * Whether more than 27/32 of `targetPages` are in use, or `lacksLongRun`. Data without fragmentation takes at most four
 * fifths.
 */
export let isMemoryTight: bool = false;
/** With more pages in use, data may exceed its ceiling. */
let ceilingPages: u32 = u32.MAX_VALUE;

/** Kinds of pages. Only the first and the last page of a run and every page of a slab are marked. */
export const FREE_HEAD: u8 = 1;
const FREE_TAIL: u8 = 2;
export const SLAB: u8 = 3;
export const LARGE: u8 = 4;

/*
 *  PageMeta, 32 bytes
 *  +0  u8  kind     +1 u8 size class, or the bin of a free run   +2 u16 live objects
 *  +4  u32 head     page index of the run's first page (slab pages, free tail)
 *  +8  u32 length   pages in the run
 *  +12 u32 free     first free object of the slab
 *  +16 u16 carved   objects ever allocated from the slab     +18 u16 capacity
 *  +20 u32 next     +24 u32 previous              list of the bin, or of the slabs with free objects
 *  +28 u32 dirty    pages at the start of a free run that may still hold system memory: see `takePurgeable`
 *                   in a slab: `isEmptying` and `isUnlisted`
 */
@unmanaged
export class PageMeta {
  kind: u8;
  sizeClass: u8;
  live: u16;
  head: u32;
  length: u32;
  free: usize;
  carved: u16;
  capacity: u16;
  next: u32;
  previous: u32;
  dirty: u32;

  /** Whether defragmentation moves objects out of this slab. */
  @inline get isEmptying(): bool {
    return this.dirty == 1;
  }
  @inline set isEmptying(value: bool) {
    this.dirty = value ? 1 : 0;
  }

  /** Whether this slab is in the window, and has left the list of its class so that it gets no new objects. */
  @inline get isUnlisted(): bool {
    return this.dirty == 2;
  }
  @inline set isUnlisted(value: bool) {
    this.dirty = value ? 2 : 0;
  }

  @inline static of(page: u32): PageMeta {
    return changetype<PageMeta>(metaBase + ((<usize>page) << 5));
  }
}
if (offsetof<PageMeta>() != 32) ERROR("PageMeta must be 32 bytes");

/** The first free run of each bin; 0: none. */
const binHeads: usize = memory.data(BIN_COUNT * 4, 16);
/** One bit per bin, set when the bin is not empty. */
const binBits: usize = memory.data(BIN_COUNT >> 3, 16);

let metaBase: usize = 0;
/** The first page that has never been allocated. */
export let topPage: u32 = 0;
/** The number of pages in the instance's memory. */
export let limitPage: u32 = 0;
/** The first page after the page table. */
export let firstPage: u32 = 0;
/** Pages in free runs. */
export let freePages: u32 = 0;
/** Counts the pages that have ever been freed. It wraps around. */
export let releasedPages: u32 = 0;
/** The pages that defragmentation is clearing to get a long run. Both are 0 if there are none. */
let windowStart: u32 = 0;
export let windowEnd: u32 = 0;

/**
 * Limits the allocator to `pages` of 64 KiB. A sixteenth more is reserved for replies. Before `initMemory`, this also
 * sets the size of the page table, so the limit must not be raised later.
 */
export function limitMemory(pages: u32): void {
  addressPagesMax = min(pages, MAX_PAGES >> 4);
  wasmPagesMax = addressPagesMax;
  sparePages = wasmPagesMax >> 4;
  spareEnd = wasmPagesMax + sparePages;
  budgetPages = MAX_PAGES;
  setTarget(0);
}

/** Returns whether `limitMemory` has taken addresses away. */
export function isMemoryLimited(): bool {
  return addressPagesMax < MAX_PAGES >> 4;
}

/** The budget in bytes that `applyBudget` has yet to set; negative: there is no change. */
let nextBudget: f64 = -1;
/** Pages that a budget leaves free at least, for input and replies: 8 MiB. */
const WORKING_PAGES: u32 = 2048;
/** Where gaps between runs can be returned to the system, the addresses may be this multiple of the budget. */
const ADDRESSES_PER_BUDGET: u32 = 3;
/** With larger pages of the system than 16 KiB, most gaps cannot be returned. */
const SMALL_SYSTEM_PAGE_PAGES: u32 = 4;
/** Free pages are returned this many at a time, to save calls. */
const RETURNED_PAGES_MIN: u32 = 64;

/**
 * Limits the allocator to `bytes`, or to what it holds already with room to work. From `ceilingBytes` on, memory counts
 * as nearly full. 0 means no limit for both. A suspended budget refuses nothing, but memory is still recovered to meet
 * it.
 */
export function budgetMemory(bytes: f64, ceilingBytes: f64, isSuspended: bool): void {
  ceilingPages = ceilingBytes == 0 ? u32.MAX_VALUE : pagesIn(ceilingBytes);
  nextBudget = isSuspended ? 0 : bytes;
  applyBudget();
  setTarget(bytes);
}

function setTarget(bytes: f64): void {
  targetPages = min(bytes == 0 ? MAX_PAGES : pagesIn(bytes), (addressPagesMax << 4) - firstPage);
  updateTightness();
}

function updateTightness(): void {
  isMemoryTight = usedPages() > (targetPages >> 5) * 27 || lacksLongRun();
}

/** Defragmentation keeps a free run of this length ready, for what commands allocate while they run. */
export function longRunPages(): u32 {
  return max<u32>(targetPages >> 8, 1);
}

export function lacksLongRun(): bool {
  return topPage + longRunPages() >= wasmPagesMax << 4 && findRun(longRunPages()) == 0;
}

/**
 * Records that pages have come into use. Free pages stay resident, which makes their next use cheap, up to 7/8 of the
 * budget; beyond that, a 64th of it does. Only as much is returned as was taken, so that no call takes long.
 */
function noteTaken(page: u32, count: u32): void {
  const before = residentPages;
  markPages(page, count, true);
  updateTightness();
  if (residentPages <= max(before, residentPagesMax())) return;
  const most = max(before, residentPagesMax());
  returnPages(most - min(most, RETURNED_PAGES_MIN), topPage);
}

function residentPagesMax(): u32 {
  return max(targetPages - (targetPages >> 3), occupiedPages + (targetPages >> 6));
}

/** Returns a megabyte of free pages to the system if too many are resident. Returns whether it has done so. */
export function returnExcessPages(): bool {
  if (systemPagePages == 0 || residentPages <= residentPagesMax()) return false;
  returnPages(residentPages - min(residentPages, 256), topPage);
  return true;
}

function pagesIn(bytes: f64): u32 {
  return <u32>min<f64>(bytes / <f64>PAGE_SIZE, <f64>MAX_PAGES);
}

/** The spare region moves with the limit, so this waits while it is in use. */
function applyBudget(): void {
  if (nextBudget < 0 || isSpareInUse) return;
  const wanted = nextBudget == 0 ? MAX_PAGES : pagesIn(nextBudget);
  nextBudget = -1;
  const used = usedPages();
  const fits = used <= wanted - (wanted >> 4);
  budgetPages = max(wanted, used + max(fits ? 0 : used >> 3, WORKING_PAGES));
  const returnsGaps = systemPagePages != 0 && systemPagePages <= SMALL_SYSTEM_PAGE_PAGES;
  const end = firstPage + budgetPages * (returnsGaps ? ADDRESSES_PER_BUDGET : 1);
  const pages = min((max(end, topPage + 1) + 15) >> 4, addressPagesMax);
  if (pages != wasmPagesMax) spareDirty = 0;
  wasmPagesMax = pages;
  limitPage = min(limitPage, pages << 4);
  sparePages = min(min(spareEnd - pages, SPARE_PAGES), (usablePages() + 15) >> 6);
}

export function usedPages(): u32 {
  return topPage - firstPage - freePages;
}

function usablePages(): u32 {
  return min(budgetPages, (wasmPagesMax << 4) - firstPage);
}

export function fitsBudget(pages: u32): bool {
  return usedPages() + pages <= budgetPages;
}

/** Returns how many bytes the allocator could use without a budget. */
export function addressBytesMax(): f64 {
  return <f64>((addressPagesMax << 4) - firstPage) * <f64>PAGE_SIZE;
}

/** Returns how many bytes the allocator may use in total. */
export function memoryMax(): f64 {
  return <f64>usablePages() * <f64>PAGE_SIZE;
}

/** Returns how many of these bytes are in no allocation and no slab. */
export function memoryLeft(): f64 {
  return max(<f64>usablePages() - <f64>usedPages(), 0) * <f64>PAGE_SIZE;
}

/** Returns whether less than an eighth of the memory is left, or data may have reached its ceiling. */
export function memoryNearlyFull(): bool {
  const usable = usablePages();
  return usedPages() > usable - (usable >> 3) || usedPages() >= ceilingPages;
}

/** Places the page table after the static data. Returns false when memory cannot hold it. */
export function initMemory(): bool {
  metaBase = (__heap_base + PAGE_SIZE - 1) & ~(PAGE_SIZE - 1);
  const metaEnd = metaBase + <usize>(addressPagesMax << 4) * PAGE_META_BYTES;
  initResidency(metaEnd);
  const dataStart = metaEnd + <usize>addressPagesMax * GROUP_BYTES;
  topPage = <u32>((dataStart + PAGE_SIZE - 1) >> PAGE_SHIFT);
  firstPage = topPage;
  setTarget(0);
  limitPage = min(<u32>memory.size(), wasmPagesMax) << 4;
  return ensureTop(512);
}

/**
 * Grows the memory so that `pages` more can be taken from the top. One page more stays free, because readers look
 * ahead. Returns false when memory cannot grow so far.
 */
export function ensureTop(pages: u32): bool {
  const wanted = topPage + pages + 1;
  if (wanted <= limitPage) return true;
  if (wanted > MAX_PAGES || (wanted + 15) >> 4 > wasmPagesMax) return false;
  // Growing is cheap, and untouched pages use no memory: take 16 MiB at a time where possible.
  const steps = (wanted - limitPage + 15) >> 4;
  const pagesFree = wasmPagesMax - (limitPage >> 4);
  const generous: u32 = steps < 256 ? 256 : steps;
  if (generous <= pagesFree && growTo((limitPage >> 4) + generous)) {
    limitPage += generous << 4;
    return true;
  }
  if (steps > pagesFree || !growTo((limitPage >> 4) + steps)) return false;
  limitPage += steps << 4;
  return true;
}

function growTo(pages: u32): bool {
  const have = <u32>memory.size();
  if (pages <= have) return true;
  if (memory.grow(<i32>(pages - have)) < 0) return false;
  renew();
  return true;
}

// The spare region: nothing is ever allocated there, so that there is always space for one reply, or for the next
// piece of a snapshot.

export function spareBytes(): usize {
  return (<usize>sparePages) << 16;
}

/** Returns the address of the spare region, or 0 when the system has no memory for it. */
export function spareRegion(): usize {
  return growTo(wasmPagesMax + sparePages) ? (<usize>wasmPagesMax) << 16 : 0;
}

/** Pages at the start of the spare region that may still hold system memory. */
let spareDirty: u32 = 0;
export let isSpareInUse: bool = false;

/** As `spareRegion`, for a reply or a snapshot's output that stays there until `releaseSpare`. */
export function takeSpare(): usize {
  isSpareInUse = true;
  // The region is outside the budget, so it needs the memory of the free pages.
  returnPages(0, topPage);
  return spareRegion();
}

export function isSpare(ptr: usize): bool {
  return isSpareInUse && ptr == (<usize>wasmPagesMax) << 16;
}

export function releaseSpare(): void {
  // Replies that were dropped may have used any part of the region, so all of it may be dirty.
  spareDirty = sparePages << 4;
  isSpareInUse = false;
  applyBudget();
}

function binOf(pages: u32): u32 {
  if (pages <= EXACT_BINS) return pages - 1;
  const log = 31 - clz(pages);
  return EXACT_BINS + ((log - 5) << 2) + ((pages >> (log - 2)) & 3);
}

function binOfRun(page: u32, length: u32): u32 {
  return binOf(length) + (touchesWindow(page, length) ? SET_BINS : 0);
}

export function touchesWindow(page: u32, length: u32): bool {
  return page < windowEnd && page + length > windowStart;
}

/** Moves the window, and sorts the free runs into the bins that they then belong to. */
export function setWindow(start: u32, end: u32): void {
  const lastEnd = max(windowEnd, end);
  windowStart = start;
  windowEnd = end;
  for (let page = firstPage; page < lastEnd; page += PageMeta.of(page).length) {
    const meta = PageMeta.of(page);
    if (meta.kind != FREE_HEAD || <u32>meta.sizeClass == binOfRun(page, meta.length)) continue;
    binRemove(page);
    binPush(page, meta.length, meta.dirty);
  }
}

function binPush(page: u32, length: u32, dirty: u32): void {
  const bin = binOfRun(page, length);
  const meta = PageMeta.of(page);
  const tail = PageMeta.of(page + length - 1);
  tail.kind = FREE_TAIL;
  tail.head = page;
  tail.length = length;
  meta.kind = FREE_HEAD;
  meta.sizeClass = <u8>bin;
  meta.head = page;
  meta.length = length;
  meta.dirty = dirty;
  freePages += length;
  const headPtr = binHeads + ((<usize>bin) << 2);
  const first = load<u32>(headPtr);
  meta.next = first;
  meta.previous = 0;
  if (first != 0) PageMeta.of(first).previous = page;
  store<u32>(headPtr, page);
  const wordPtr = binBits + ((<usize>bin >> 5) << 2);
  store<u32>(wordPtr, load<u32>(wordPtr) | (1 << (bin & 31)));
}

function binRemove(page: u32): void {
  const meta = PageMeta.of(page);
  const bin = <u32>meta.sizeClass;
  freePages -= meta.length;
  if (meta.next != 0) PageMeta.of(meta.next).previous = meta.previous;
  if (meta.previous != 0) {
    PageMeta.of(meta.previous).next = meta.next;
    return;
  }
  store<u32>(binHeads + ((<usize>bin) << 2), meta.next);
  if (meta.next == 0) {
    const wordPtr = binBits + ((<usize>bin >> 5) << 2);
    store<u32>(wordPtr, load<u32>(wordPtr) & ~(1 << (bin & 31)));
  }
}

/** Returns a free run of at least `pages`, outside the window if possible, or 0. */
export function findRun(pages: u32): u32 {
  const page = findRunOutside(pages);
  return page != 0 || windowEnd == 0 ? page : findRunIn(SET_BINS, pages);
}

export function findRunOutside(pages: u32): u32 {
  return findRunIn(0, pages);
}

/** Searches one set of bins. Bins above 32 pages hold runs of different lengths, so the first of these is searched. */
function findRunIn(firstBin: u32, pages: u32): u32 {
  let bin = firstBin + binOf(pages);
  if (pages > EXACT_BINS) {
    let page = load<u32>(binHeads + ((<usize>bin) << 2));
    for (let examined = 0; page != 0 && examined < 64; examined++) {
      const meta = PageMeta.of(page);
      if (meta.length >= pages) return page;
      page = meta.next;
    }
    bin++;
  }
  for (let word = bin >> 5; word < (firstBin + SET_BINS) >> 5; word++) {
    let bits = load<u32>(binBits + ((<usize>word) << 2));
    if (word == bin >> 5) bits &= ~0 << (bin & 31);
    if (bits != 0) return load<u32>(binHeads + ((<usize>((word << 5) + ctz(bits))) << 2));
  }
  return 0;
}

/** Returns the first page of the free run that ends at the top, or the top itself when there is none. */
function lastFree(): u32 {
  if (topPage == firstPage) return topPage;
  const last = PageMeta.of(topPage - 1);
  return last.kind == FREE_TAIL || last.kind == FREE_HEAD ? last.head : topPage;
}

/** Returns whether `allocateRun(pages)` will succeed. */
export function canAllocateRun(pages: u32): bool {
  if (findRun(pages) != 0) return true;
  const last = topPage - lastFree();
  return last >= pages || ensureTop(pages - last);
}

/** Grows the memory to its limit and returns the number of free pages. */
export function pagesLeft(): u32 {
  if (growTo(wasmPagesMax)) limitPage = max(limitPage, wasmPagesMax << 4);
  return freePages + limitPage - topPage;
}

export function allocateRun(pages: u32): u32 {
  const found = findRun(pages);
  if (found != 0) {
    binRemove(found);
    const length = PageMeta.of(found).length;
    if (length > pages) {
      binPush(found + pages, length - pages, lessDirty(PageMeta.of(found).dirty, pages));
    }
    noteTaken(found, pages);
    return found;
  }
  // The last run may be free and end at the top: extend it instead of leaving it unused.
  const start = lastFree();
  if (!ensureTop(pages - (topPage - start))) unreachable();
  if (start != topPage) binRemove(start);
  topPage = start + pages;
  noteTaken(start, pages);
  return start;
}

export function releaseRun(page: u32, length: u32): void {
  let start = page;
  let total = length;
  if (start > firstPage) {
    const before = PageMeta.of(start - 1);
    if (before.kind == FREE_TAIL || before.kind == FREE_HEAD) {
      const head = before.head;
      total += PageMeta.of(head).length;
      start = head;
      binRemove(head);
    }
  }
  const end = page + length;
  if (end < topPage) {
    const after = PageMeta.of(end);
    if (after.kind == FREE_HEAD) {
      total += after.length;
      binRemove(end);
    }
  }
  binPush(start, total, total);
  releasedPages += length;
  markPages(page, length, false);
  updateTightness();
}

/** Takes the `extra` pages that follow a run, from a free run or from the top. Returns false when they are in use. */
export function extendRun(page: u32, length: u32, extra: u32): bool {
  const end = page + length;
  if (end == topPage) {
    if (!ensureTop(extra)) return false;
    topPage += extra;
    noteTaken(end, extra);
    return true;
  }
  const after = PageMeta.of(end);
  if (after.kind != FREE_HEAD) return false;
  const available = after.length;
  if (available < extra) {
    if (end + available != topPage || !ensureTop(extra - available)) return false;
    topPage = end + extra;
  }
  const dirty = after.dirty;
  binRemove(end);
  if (available > extra) binPush(end + extra, available - extra, lessDirty(dirty, extra));
  noteTaken(end, extra);
  return true;
}

/** Returns how many dirty pages remain when the first `taken` pages of a run are taken. */
function lessDirty(dirty: u32, taken: u32): u32 {
  return dirty > taken ? dirty - taken : 0;
}

/** Pages in the largest page that a kernel has: 64 KiB. */
const SYSTEM_PAGE_PAGES: u32 = 16;

/** Length in bytes of the range that `takePurgeable` returned last. */
let purgeBytes: usize = 0;

export function purgeLength(): usize {
  return purgeBytes;
}

/**
 * Returns the address of free pages whose memory can be returned to the system; 0 when there are none. Looks for at
 * least `pages` in a row, and takes about `most` of them. They count as returned from then on, so the caller must
 * return them before anything is allocated. The engine never relies on the content of free runs.
 */
export function takePurgeable(pages: u32, most: u32): usize {
  if (spareDirty > 0 && !isSpareInUse) {
    spareDirty = takeDirty(spareDirty, sparePages << 4, pages, most);
    return ((<usize>wasmPagesMax) << 16) + ((<usize>spareDirty) << PAGE_SHIFT);
  }
  for (let bin = SET_BINS; bin > binOf(pages);) {
    bin--;
    let page = load<u32>(binHeads + ((<usize>bin) << 2));
    for (let examined = 0; page != 0 && examined < 1024; examined++) {
      const meta = PageMeta.of(page);
      if (meta.dirty >= pages) {
        meta.dirty = takeDirty(meta.dirty, meta.length, pages, most);
        markReturned(page + meta.dirty, <u32>(purgeBytes >> PAGE_SHIFT));
        return (<usize>(page + meta.dirty)) << PAGE_SHIFT;
      }
      page = meta.next;
    }
  }
  return 0;
}

/**
 * Takes the last of the `dirty` pages of a free run of `length` pages, and returns how many remain: none, or at least
 * `least`. The host can return only whole pages of the system, so the range overlaps the one that was taken before it.
 */
function takeDirty(dirty: u32, length: u32, least: u32, most: u32): u32 {
  const remaining = dirty < most + least ? 0 : dirty - most;
  purgeBytes = (<usize>(min(dirty + SYSTEM_PAGE_PAGES, length) - remaining)) << PAGE_SHIFT;
  return remaining;
}

/** Returns whether the bins list exactly `runs` free runs, each in the right bin. */
export function checkBins(runs: u32): bool {
  for (let bin: u32 = 0; bin < BIN_COUNT; bin++) {
    const head = load<u32>(binHeads + ((<usize>bin) << 2));
    const bit = (load<u32>(binBits + ((<usize>bin >> 5) << 2)) >> (bin & 31)) & 1;
    if ((head != 0) != (bit == 1)) return false;
    let previous: u32 = 0;
    for (let page = head; page != 0; page = PageMeta.of(page).next) {
      const meta = PageMeta.of(page);
      if (meta.kind != FREE_HEAD || binOfRun(page, meta.length) != bin || meta.previous != previous)
        return false;
      previous = page;
      runs--;
    }
  }
  return runs == 0;
}
