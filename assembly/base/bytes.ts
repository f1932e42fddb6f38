/** Comparing and writing byte strings in linear memory. */
import { VERIFY } from "../config";

/** For tests: the number of calls of `bytesEqual` so far. Counted only in the build with assertions. */
export let comparisonCount: u32 = 0;

/**
 * Returns whether two byte strings of the same `length` are equal. Compares eight bytes at a time; the last eight may
 * overlap the ones before.
 */
export function bytesEqual(left: usize, right: usize, length: u32): bool {
  if (VERIFY) comparisonCount++;
  if (length >= 8) {
    const last = <usize>length - 8;
    for (let at: usize = 0; at < last; at += 8) {
      if (load<u64>(left + at) != load<u64>(right + at)) return false;
    }
    return load<u64>(left + last) == load<u64>(right + last);
  }
  if (length >= 4) {
    const last = <usize>length - 4;
    return load<u32>(left) == load<u32>(right) && load<u32>(left + last) == load<u32>(right + last);
  }
  if (length >= 2) {
    const last = <usize>length - 2;
    return load<u16>(left) == load<u16>(right) && load<u16>(left + last) == load<u16>(right + last);
  }
  return length == 0 || load<u8>(left) == load<u8>(right);
}

export class Search {
  /** For a loop over many candidates. Similar names mostly differ in their last byte, which saves the call. */
  @inline static matches(candidate: usize, candidateLength: u32, ptr: usize, length: u32): bool {
    if (candidateLength != length) return false;
    if (length != 0 && load<u8>(candidate + length - 1) != load<u8>(ptr + length - 1)) return false;
    return bytesEqual(candidate, ptr, length);
  }
}

/** Copies short strings (keys, small values). Faster there than `memory.copy`, which costs about 20 ns per call. */
export function copyBytes(target: usize, source: usize, length: u32): void {
  if (length > 64) {
    memory.copy(target, source, length);
    return;
  }
  if (length >= 8) {
    const last = <usize>length - 8;
    const tail = load<u64>(source + last);
    for (let at: usize = 0; at < last; at += 8) store<u64>(target + at, load<u64>(source + at));
    store<u64>(target + last, tail);
    return;
  }
  if (length >= 4) {
    const last = <usize>length - 4;
    const tail = load<u32>(source + last);
    store<u32>(target, load<u32>(source));
    store<u32>(target + last, tail);
    return;
  }
  if (length >= 2) {
    const last = <usize>length - 2;
    const tail = load<u16>(source + last);
    store<u16>(target, load<u16>(source));
    store<u16>(target + last, tail);
    return;
  }
  if (length != 0) store<u8>(target, load<u8>(source));
}

/** Compares two byte strings as memcmp does, then by length. Returns a negative number, 0 or a positive number. */
export function compareBytes(left: usize, leftLength: u32, right: usize, rightLength: u32): i32 {
  const shared = min(leftLength, rightLength);
  const order = memory.compare(left, right, shared);
  if (order != 0) return order;
  return leftLength == rightLength ? 0 : leftLength < rightLength ? -1 : 1;
}

/** Returns whether the argument equals `word`, ignoring the case of ASCII letters. `word` must be lower-case ASCII. */
export function equalsWord(ptr: usize, length: u32, word: string): bool {
  if (length != <u32>word.length) return false;
  const text = changetype<usize>(word);
  for (let at: usize = 0; at < <usize>length; at++) {
    let byte = <u32>load<u8>(ptr + at);
    if (byte >= 65 && byte <= 90) byte |= 32;
    if (byte != <u32>load<u16>(text + (at << 1))) return false;
  }
  return true;
}

/** Writes an ASCII literal and returns its length. Literals are UTF-16 data in the module; no object is allocated. */
export function writeText(target: usize, text: string): u32 {
  const source = changetype<usize>(text);
  const length = <u32>text.length;
  for (let at: usize = 0; at < <usize>length; at++) {
    store<u8>(target + at, <u8>load<u16>(source + (at << 1)));
  }
  return length;
}

/** As `isspace` of C. */
export function isBlank(byte: u32): bool {
  return byte == 32 || (byte >= 9 && byte <= 13);
}

/** As `tolower` of C. */
export function lower(byte: u32): u32 {
  return byte - 0x41 < 26 ? byte | 0x20 : byte;
}
