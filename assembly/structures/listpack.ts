/**
 * Redis's listpack (listpack.c, and "listpack.md" by its author): strings and integers in one allocation, byte for
 * byte as RDB files and DUMP payloads contain them.
 *
 *   u32 bytes in total | u16 count; 65 535: not known, must be counted | entries | 0xff
 *
 * The entries are described in listpack-element.ts. The allocation may be longer than the listpack: the bytes that
 * the allocator adds by rounding are used for the next entry.
 */
import { alloc, resize, roundedSize, usableSize } from "../base/memory";
import { parsedInt64, parseInt64 } from "../protocol/number";
import {
  backlenSize,
  isValidBacklen,
  LpElement,
  LpScan,
  lpEntryBytes,
  lpEntrySize,
  nameEntryBytes,
  planInteger,
  validEntrySize,
  writeName,
  writePlanned,
} from "./listpack-element";

export const LP_HEADER: u32 = 6;
/** Size of a listpack without entries. */
export const LP_EMPTY: u32 = 7;
const END: u32 = 0xff;
const COUNT_UNKNOWN: u32 = 0xffff;
/** LISTPACK_MAX_SAFETY_LIMIT. */
const SAFE_BYTES: u64 = 1 << 30;
/** Listpacks longer than this grow by an eighth, so that appending stays cheap. */
const GROW_ABOVE: usize = 16384;

export enum LpWhere {
  Before = 0,
  After = 1,
  Replace = 2,
}

/** Creates an empty listpack with a capacity of `capacity` bytes in total. */
export function newListpack(capacity: usize): usize {
  const lp = alloc(max<usize>(capacity, LP_EMPTY));
  store<u32>(lp, LP_EMPTY);
  store<u16>(lp, 0, 4);
  store<u8>(lp, END, LP_HEADER);
  return lp;
}

/** Returns a copy of a listpack of `length` bytes. */
export function lpCopy(source: usize, length: usize): usize {
  const lp = alloc(length);
  memory.copy(lp, source, length);
  return lp;
}

export function lpBytes(lp: usize): usize {
  return load<u32>(lp);
}

export function lpCount(lp: usize): u32 {
  const known = <u32>load<u16>(lp, 4);
  return known != COUNT_UNKNOWN ? known : countByWalk(lp);
}

function countByWalk(lp: usize): u32 {
  let count: u32 = 0;
  let p = lp + LP_HEADER;
  while (load<u8>(p) != END) {
    p += lpEntrySize(p);
    count++;
  }
  if (count < COUNT_UNKNOWN) store<u16>(lp, <u16>count, 4);
  return count;
}

// Walking. 0 means after the last element.

export function lpFirst(lp: usize): usize {
  const p = lp + LP_HEADER;
  return load<u8>(p) == END ? 0 : p;
}

export function lpNext(_lp: usize, p: usize): usize {
  const next = p + LpScan.entrySize(p);
  return load<u8>(next) == END ? 0 : next;
}

/** Returns the element at `index`, or 0 when there is none. */
export function lpSeek(lp: usize, index: u32): usize {
  let p = lpFirst(lp);
  for (; index > 0 && p != 0; index--) p = lpNext(lp, p);
  return p;
}

// Searching.

/**
 * Returns the first element that equals this text, or 0. Begins at `from` (0: none), and skips `skip` elements after
 * each element that it compares.
 */
export function lpFind(lp: usize, from: usize, ptr: usize, length: u32, skip: u32): usize {
  const isInteger = parseInt64(ptr, <i32>length);
  const value = isInteger ? parsedInt64() : 0;
  if (from == 0) return 0;
  const end = lp + lpBytes(lp) - 1;
  for (let p = from; p < end;) {
    if (LpScan.equals(p, ptr, length, isInteger, value)) return p;
    p += LpScan.entrySize(p);
    for (let i: u32 = 0; i < skip && p < end; i++) p += LpScan.entrySize(p);
  }
  return 0;
}

/**
 * Replaces `removed` bytes at `offset` by space for `added` bytes. Returns the listpack's address, which may be new.
 * Does not write the new bytes.
 */
function replaceBytes(lp: usize, offset: usize, removed: usize, added: usize): usize {
  const bytes = lpBytes(lp);
  const wanted = bytes - removed + added;
  const after = bytes - offset - removed;
  if (added > removed && wanted > usableSize(lp)) {
    lp = resize(lp, bytes, wanted > GROW_ABOVE ? wanted + (wanted >> 3) : wanted);
  }
  if (added != removed) {
    const from = lp + offset + removed;
    if (after == 1) store<u8>(lp + offset + added, END);
    else memory.copy(lp + offset + added, from, after);
    store<u32>(lp, <u32>wanted);
  }
  return lp;
}

/** Frees the unused part of the allocation. Returns the listpack's address, which may be new. */
export function lpTrim(lp: usize): usize {
  return resize(lp, lpBytes(lp), lpBytes(lp));
}

/** Shrinks the allocation when more than half of it is unused. */
function shrink(lp: usize): usize {
  const bytes = lpBytes(lp);
  return roundedSize(bytes) << 1 <= usableSize(lp) ? resize(lp, bytes, bytes) : lp;
}

function countMore(lp: usize, more: i32): void {
  const known = <u32>load<u16>(lp, 4);
  if (known != COUNT_UNKNOWN) store<u16>(lp, <u16>(known + more), 4);
}

function insertPlanned(lp: usize, p: usize, size: u32, ptr: usize, length: u32): usize {
  const offset = p - lp;
  lp = replaceBytes(lp, offset, 0, size);
  LpElement.at = lp + offset;
  writePlanned(LpElement.at, ptr, length);
  countMore(lp, 1);
  return lp;
}

function replacePlanned(lp: usize, p: usize, size: u32, ptr: usize, length: u32): usize {
  const offset = p - lp;
  const old = lpEntrySize(p);
  lp = replaceBytes(lp, offset, old, size);
  writePlanned(lp + offset, ptr, length);
  if (size < old) lp = shrink(lp);
  LpElement.at = lp + offset;
  return lp;
}

// Inserting. The text must not be in the listpack itself.

export function lpAppend(lp: usize, ptr: usize, length: u32): usize {
  const size = lpEntryBytes(ptr, length);
  return insertPlanned(lp, lp + lpBytes(lp) - 1, size, ptr, length);
}

/** Appends a name. The caller has already counted the use of it. */
export function lpAppendName(lp: usize, number: u32): usize {
  const offset = lpBytes(lp) - 1;
  lp = replaceBytes(lp, offset, 0, nameEntryBytes(number));
  LpElement.at = lp + offset;
  writeName(LpElement.at, number);
  countMore(lp, 1);
  return lp;
}

export function lpPrepend(lp: usize, ptr: usize, length: u32): usize {
  const size = lpEntryBytes(ptr, length);
  return insertPlanned(lp, lp + LP_HEADER, size, ptr, length);
}

/** Inserts the text before or after the element at `p`, or replaces this element. */
export function lpInsert(lp: usize, p: usize, ptr: usize, length: u32, where: LpWhere): usize {
  const size = lpEntryBytes(ptr, length);
  if (where == LpWhere.Replace) return replacePlanned(lp, p, size, ptr, length);
  if (where == LpWhere.After) p += lpEntrySize(p);
  return insertPlanned(lp, p, size, ptr, length);
}

export function lpAppendInteger(lp: usize, value: i64): usize {
  const size = planInteger(value);
  return insertPlanned(lp, lp + lpBytes(lp) - 1, size, 0, 0);
}

function lpInsertInteger(lp: usize, p: usize, value: i64, where: LpWhere): usize {
  const size = planInteger(value);
  if (where == LpWhere.Replace) return replacePlanned(lp, p, size, 0, 0);
  if (where == LpWhere.After) p += lpEntrySize(p);
  return insertPlanned(lp, p, size, 0, 0);
}

export function lpReplaceInteger(lp: usize, p: usize, value: i64): usize {
  return lpInsertInteger(lp, p, value, LpWhere.Replace);
}

/** Deletes up to `count` elements, beginning with the one at `p`. */
export function lpDelete(lp: usize, p: usize, count: u32): usize {
  let end = p;
  let deleted: u32 = 0;
  while (deleted < count && load<u8>(end) != END) {
    end += lpEntrySize(end);
    deleted++;
  }
  const offset = p - lp;
  lp = replaceBytes(lp, offset, end - p, 0);
  const known = <u32>load<u16>(lp, 4);
  if (known != COUNT_UNKNOWN) store<u16>(lp, <u16>(known - deleted), 4);
  lp = shrink(lp);
  LpElement.at = load<u8>(lp + offset) == END ? 0 : lp + offset;
  return lp;
}

/** Returns whether a listpack may grow by `bytes` and stay within the limit of Redis. `lp` 0: a new one. */
export function lpSafeToAdd(lp: usize, bytes: u64): bool {
  const have: u64 = lp == 0 ? 0 : lpBytes(lp);
  return lpSafeBytes(have + bytes);
}

/** Returns whether a listpack of this size is within the limit of Redis. */
export function lpSafeBytes(bytes: u64): bool {
  return bytes <= SAFE_BYTES;
}

// Checking.

/**
 * Returns whether these bytes are a listpack (lpValidateIntegrity). Checks the length at the start and the end mark;
 * with `deep`, also each entry, each backlen and the count.
 */
export function lpValid(ptr: usize, length: usize, deep: bool): bool {
  if (length < LP_EMPTY || <usize>load<u32>(ptr) != length) return false;
  const end = ptr + length - 1;
  if (load<u8>(end) != END) return false;
  if (!deep) return true;
  let p = ptr + LP_HEADER;
  let count: u32 = 0;
  while (p != end) {
    p = lpAfterValidEntry(p, end);
    if (p == 0) return false;
    count++;
  }
  const known = <u32>load<u16>(ptr, 4);
  return known == COUNT_UNKNOWN || known == count;
}

/** Returns the address after the entry at `p`, which is before `end`; 0 if it is invalid or reaches beyond `end`. */
export function lpAfterValidEntry(p: usize, end: usize): usize {
  const size = validEntrySize(p, end);
  if (size == 0 || size >= <u64>(end - p)) return 0;
  // Nearly always the backlen is one byte.
  if (size < 128 && <u64>load<u8>(p + <usize>size) == size) return p + <usize>size + 1;
  const whole = size + backlenSize(<u32>size);
  if (whole > <u64>(end - p)) return 0;
  const next = p + <usize>whole;
  return isValidBacklen(p, next, <u32>size) ? next : 0;
}

/** Checks the invariants, for tests: the listpack is valid and fits into its allocation. */
export function checkListpack(lp: usize): bool {
  return lpValid(lp, lpBytes(lp), true) && lpBytes(lp) <= usableSize(lp);
}
