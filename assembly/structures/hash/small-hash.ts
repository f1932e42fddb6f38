/** Small hashes: listpacks of fields and values, or of fields, values and expiry times. */
import { Encoding } from "../../abi";
import { copyBytes } from "../../base/bytes";
import { alloc, free, resize, usableSize } from "../../base/memory";
import {
  LP_HEADER,
  lpAppend,
  lpAppendInteger,
  lpAppendName,
  lpBytes,
  lpCopy,
  lpCount,
  lpFirst,
  lpNext,
  lpReplaceInteger,
  lpTrim,
} from "../listpack";
import {
  entryBefore,
  INTEGER_64,
  LpElement,
  LpScan,
  lpEntryBytes,
  lpEntrySize,
  lpGet,
  nameAt,
  nameEntryBytes,
  writeName,
  writeNameText,
} from "../listpack-element";
import { acquireName, addNameUse, NAME_MAX, releaseName } from "./field-names";

const END: u32 = 0xff;

export function isPacked(encoding: u32): bool {
  return encoding == <u32>Encoding.Listpack || encoding == <u32>Encoding.ListpackEx;
}

/** Returns how many elements of the listpack belong to one field. */
export function elementsPerField(encoding: u32): u32 {
  return encoding == <u32>Encoding.ListpackEx ? 3 : 2;
}

/** The fields of a listpack. Each is identified by the address of its first element. */
export class Packed {
  @inline static value(lp: usize, field: usize): usize {
    return lpNext(lp, field);
  }
  /** Returns when the field expires. Only for listpacks with expiry times. */
  static expiry(lp: usize, field: usize): i64 {
    lpGet(lpNext(lp, lpNext(lp, field)));
    return LpElement.isInteger ? LpElement.value : 0;
  }
  static next(lp: usize, field: usize, width: u32): usize {
    let p = field;
    for (let i: u32 = 0; i < width; i++) p = lpNext(lp, p);
    return p;
  }
  /** Returns the end of the field's last element. */
  static end(field: usize, width: u32): usize {
    let p = field;
    for (let i: u32 = 0; i < width; i++) p += LpScan.entrySize(p);
    return p;
  }
  /** Appends a field and its value. With a `width` of 3, also appends "no expiry time". */
  static append(
    lp: usize,
    field: usize,
    fieldLength: u32,
    value: usize,
    valueLength: u32,
    width: u32,
  ): usize {
    const name = acquireName(field, fieldLength);
    const own = name != 0 ? nameEntryBytes(name) : lpEntryBytes(field, fieldLength);
    const more = own + lpEntryBytes(value, valueLength) + 2;
    const wanted = lpBytes(lp) + more - (width == 3 ? 0 : 2);
    if (wanted > usableSize(lp)) lp = resize(lp, lpBytes(lp), wanted);
    lp = name != 0 ? lpAppendName(lp, name) : lpAppend(lp, field, fieldLength);
    lp = lpAppend(lp, value, valueLength);
    return width == 3 ? lpAppendInteger(lp, 0) : lp;
  }
}

// Names (field-names.ts): code that copies, deletes or frees fields must also update the uses of their names.

/** Must be called before the field is deleted. */
export function releaseFieldName(field: usize): void {
  const name = nameAt(field);
  if (name != 0) releaseName(name);
}

/** Frees a listpack with `width` elements per field. */
export function freePacked(lp: usize, width: u32): void {
  for (let p = lpFirst(lp); p != 0; p = Packed.next(lp, p, width)) releaseFieldName(p);
  free(lp);
}

export function copyPacked(lp: usize, width: u32): usize {
  for (let p = lpFirst(lp); p != 0; p = Packed.next(lp, p, width)) {
    const name = nameAt(p);
    if (name != 0) addNameUse(name);
  }
  return lpCopy(lp, lpBytes(lp));
}

/** Returns a copy of the listpack in which field texts are replaced by names where possible. Frees the original. */
export function withNames(plain: usize, width: u32): usize {
  const lp = alloc(lpBytes(plain));
  let from = lpFirst(plain);
  let at = lp + LP_HEADER;
  while (from != 0) {
    const after = from + lpEntrySize(from);
    lpGet(from);
    const isText = load<u8>(from) >> 6 == 2;
    const name = isText ? acquireName(LpElement.ptr, LpElement.length) : 0;
    if (name != 0) {
      at = writeName(at, name);
      from = after;
    }
    const end = Packed.end(from, name != 0 ? width - 1 : width);
    copyBytes(at, from, <u32>(end - from));
    at += end - from;
    from = load<u8>(end) == END ? 0 : end;
  }
  finish(lp, at, plain);
  free(plain);
  return lpTrim(lp);
}

/** Ends a listpack at `at`. It has as many elements as `other`. */
function finish(lp: usize, at: usize, other: usize): void {
  store<u8>(at, <u8>END);
  store<u32>(lp, <u32>(at - lp) + 1);
  store<u16>(lp, load<u16>(other, 4), 4);
}

export function hasNames(lp: usize, width: u32): bool {
  for (let p = lpFirst(lp); p != 0; p = Packed.next(lp, p, width)) {
    if (nameAt(p) != 0) return true;
  }
  return false;
}

/** Returns how many bytes are enough for the listpack when all names are replaced by their texts. */
export function plainBytesMax(lp: usize, width: u32): usize {
  return lpBytes(lp) + <usize>(lpCount(lp) / width) * NAME_MAX;
}

/**
 * Returns a copy of the listpack as Redis has it, with texts instead of names. The caller must free it. A snapshot
 * may call this while a command is running, so it uses no state that commands use.
 */
export function plainListpack(named: usize, width: u32): usize {
  const lp = alloc(plainBytesMax(named, width));
  let from = lpFirst(named);
  let at = lp + LP_HEADER;
  while (from != 0) {
    const name = nameAt(from);
    if (name != 0) {
      at = writeNameText(at, name);
      from += nameEntryBytes(name);
    }
    const end = Packed.end(from, name != 0 ? width - 1 : width);
    copyBytes(at, from, <u32>(end - from));
    at += end - from;
    from = load<u8>(end) == END ? 0 : end;
  }
  finish(lp, at, named);
  return lp;
}

/** The address of the field that was passed to the last `widen`. */
export let widenedField: usize = 0;

/**
 * Adds "no expiry time" after each value of a listpack without expiry times. `widenedField` is the new address of
 * `field`.
 */
export function widen(old: usize, field: usize): usize {
  const fields = lpCount(old) >> 1;
  const size = lpBytes(old) + ((<usize>fields) << 1);
  const lp = alloc(size);
  store<u32>(lp, <u32>size);
  store<u16>(lp, <u16>min<u32>(fields * 3, 0xffff), 4);
  let target = lp + LP_HEADER;
  widenedField = 0;
  for (let p = lpFirst(old); p != 0;) {
    const end = Packed.end(p, 2);
    if (p == field) widenedField = target;
    copyBytes(target, p, <u32>(end - p));
    target += end - p;
    // The integer 0, followed by its length of one byte.
    store<u16>(target, 0x0100);
    target += 2;
    p = load<u8>(end) == 0xff ? 0 : end;
  }
  store<u8>(target, 0xff);
  free(old);
  return lp;
}

/** The address of the listpack after the last `expirePacked`. */
export let expiredListpack: usize = 0;

/** Sets the field's expiry time and moves the field to its place in the order. Returns its new address. */
export function expirePacked(old: usize, field: usize, at: i64): usize {
  const offset = field - old;
  const lp = lpReplaceInteger(old, lpNext(old, Packed.value(old, field)), at);
  expiredListpack = lp;
  const from = lp + offset;
  const end = Packed.end(from, 3);
  // Finds the first other field that expires later, or never.
  const last = lp + lpBytes(lp) - 1;
  let place = lp + LP_HEADER;
  if (at == 0 || (end != last && expiresBy(last, at))) place = last;
  else if (from == place || expiresBy(from, at)) place = end;
  while (place != last) {
    const time = Packed.end(place, 2);
    const isLong = load<u8>(time) == INTEGER_64;
    const other = isLong ? load<i64>(time, 1) : Packed.expiry(lp, place);
    if (other == 0 || other > at) break;
    place = isLong ? time + 10 : Packed.end(time, 1);
  }
  return moveBytes(from, end, place);
}

/** Returns whether the field that ends at `end` expires at this time or earlier. */
function expiresBy(end: usize, at: i64): bool {
  lpGet(entryBefore(end));
  return LpElement.isInteger && LpElement.value != 0 && LpElement.value <= at;
}

/** Moves the bytes from `from` to `end` before those at `place`. Returns their new address. */
function moveBytes(from: usize, end: usize, place: usize): usize {
  if (place == from || place == end) return from;
  const size = end - from;
  const held = alloc(size);
  memory.copy(held, from, size);
  let target = place;
  if (place < from) memory.copy(place + size, place, from - place);
  else {
    memory.copy(from, end, place - end);
    target = place - size;
  }
  memory.copy(target, held, size);
  free(held);
  return target;
}
