/**
 * One element of a listpack: its encoding, its data, and the length of these two ("backlen", for walking backwards).
 *
 *     0nnnnnnn            integer of 7 bits, unsigned
 *     10nnnnnn            string of n bytes
 *     110nnnnn n8         integer of 13 bits
 *     1110nnnn n8         string of n bytes
 *     0xf0 u32            string of n bytes
 *     0xf1 .. 0xf4        integers of 16, 24, 32, 64 bits, little-endian
 *     0xf5 u16            in memory only, and in hashes only: a name (field-names.ts)
 *     0xf6 .. 0xfe n8     the same with a low number, and without a backlen: hashes are only walked forwards
 *   the backlen has 7 bits per byte, the highest first; all bytes but the first have their high bit set.
 *
 * A text is stored as a 64-bit integer if it is exactly the decimal text of this integer.
 */
import { bytesEqual, copyBytes, Search } from "../base/bytes";
import { ensureLongReplySpace, replyAt, setReplyAt } from "../base/frame";
import { Vector } from "../base/vector";
import { parsedInt64, parseInt64, writeInt64 } from "../protocol/number";
import { replyBulk, replyBulkInt } from "../protocol/reply";
import { Name } from "./hash/field-names";

/** Begins an entry of ten bytes, which is the form of every time after January 1970. */
export const INTEGER_64: u32 = 0xf4;
const NAME: u32 = 0xf5;
const SHORT_NAME: u32 = 0xf6;
const SHORT_NAME_COUNT: u32 = (0xff - SHORT_NAME) << 8;

/** Results of the last call that read or changed an element. */
export class LpElement {
  /**
   * Text of the element that was read. For an integer (after `lpRead`) it is in a buffer that the next read
   * overwrites.
   */
  static ptr: usize = 0;
  static length: u32 = 0;
  static isInteger: bool = false;
  static value: i64 = 0;
  /** The element that was inserted, or the one that follows the deleted ones (0: none). */
  static at: usize = 0;
}

const integerText: usize = memory.data(32, 16);

// Sizes.

/** Returns the size of the backlen of `bytes`. The limits are those of lpEncodeBacklen. */
export function backlenSize(bytes: u32): u32 {
  if (bytes <= 127) return 1;
  if (bytes < 16383) return 2;
  if (bytes < 2097151) return 3;
  return bytes < 268435455 ? 4 : 5;
}

export function writeBacklen(at: usize, bytes: u32): void {
  if (bytes <= 127) {
    store<u8>(at, <u8>bytes);
    return;
  }
  const size = backlenSize(bytes);
  for (let i = size - 1; i > 0; i--) {
    store<u8>(at + i, <u8>((bytes & 127) | 128));
    bytes >>= 7;
  }
  store<u8>(at, <u8>bytes);
}

/** Returns the size of encoding and data of the entry at `p`. */
export function encodedSize(p: usize): u32 {
  const first = <u32>load<u8>(p);
  if (first < 0x80) return 1;
  if (first < 0xc0) return 1 + (first & 63);
  if (first < 0xe0) return 2;
  if (first < 0xf0) return 2 + (((first & 15) << 8) | <u32>load<u8>(p, 1));
  switch (first) {
    case 0xf0:
      return 5 + load<u32>(p, 1);
    case 0xf1:
      return 3;
    case 0xf2:
      return 4;
    case 0xf3:
      return 5;
    case 0xf4:
      return 9;
    case NAME:
      return 3;
    default:
      // The second byte of a short name takes the place of the backlen.
      return 1;
  }
}

/** Returns the size of the whole entry at `p`. */
export function lpEntrySize(p: usize): u32 {
  const size = encodedSize(p);
  return size + backlenSize(size);
}

/** For loops over many entries: the usual ones need no call. */
export class LpScan {
  @inline static entrySize(p: usize): u32 {
    const first = <u32>load<u8>(p);
    if (first < 0x80 || first >= SHORT_NAME) return 2;
    if (first < 0xc0) return first - 0x7e;
    return first == INTEGER_64 ? 10 : lpEntrySize(p);
  }

  /** As `lpEqualsParsed`, but does not always set `LpElement`. */
  @inline static equals(p: usize, ptr: usize, length: u32, isInteger: bool, value: i64): bool {
    const first = <u32>load<u8>(p);
    if (first >> 6 == 2) return Search.matches(p + 1, first & 63, ptr, length);
    if (first < SHORT_NAME) return lpEqualsParsed(p, ptr, length, isInteger, value);
    const name = nameAt(p);
    return Search.matches(Name.text(name), Name.length(name), ptr, length);
  }
}

/**
 * Returns the start of the entry that ends at `end`. As in Redis, the backlen is assumed to have its shortest form.
 * RESTORE accepts longer ones; their first bytes then count as part of the entry.
 */
export function entryBefore(end: usize): usize {
  let at = end - 1;
  let byte = <u32>load<u8>(at);
  if (byte < 128) return at - byte;
  let bytes = byte & 127;
  for (let shift: u32 = 7; (byte & 128) != 0 && shift <= 28; shift += 7) {
    byte = <u32>load<u8>(--at);
    bytes |= (byte & 127) << shift;
  }
  return end - backlenSize(bytes) - bytes;
}

// Reading.

/** Reads the element at `p` into `LpElement`. Does not write the text of an integer. */
export function lpGet(p: usize): void {
  const first = <u32>load<u8>(p);
  LpElement.isInteger = false;
  if (first < 0x80) {
    LpElement.isInteger = true;
    LpElement.value = first;
  } else if (first < 0xc0) {
    LpElement.ptr = p + 1;
    LpElement.length = first & 63;
  } else if (first < 0xe0) {
    LpElement.isInteger = true;
    // Thirteen bits; the highest is the sign.
    const bits = ((first & 31) << 8) | <u32>load<u8>(p, 1);
    LpElement.value = <i32>(bits << 19) >> 19;
  } else if (first < 0xf0) {
    LpElement.ptr = p + 2;
    LpElement.length = ((first & 15) << 8) | <u32>load<u8>(p, 1);
  } else getWide(p, first);
}

function getWide(p: usize, first: u32): void {
  if (first == 0xf0) {
    LpElement.ptr = p + 5;
    LpElement.length = load<u32>(p, 1);
    return;
  }
  if (first >= NAME) {
    LpElement.ptr = Name.text(nameAt(p));
    LpElement.length = Name.length(nameAt(p));
    return;
  }
  LpElement.isInteger = true;
  if (first == 0xf1) LpElement.value = load<i16>(p, 1);
  else if (first == 0xf2) {
    LpElement.value = <i64>(((<i32>load<i8>(p, 3)) << 16) | <i32>load<u16>(p, 1));
  } else if (first == 0xf3) LpElement.value = load<i32>(p, 1);
  else LpElement.value = load<i64>(p, 1);
}

/** Reads the element at `p` into `LpElement`, an integer also as text. */
export function lpRead(p: usize): void {
  lpGet(p);
  if (!LpElement.isInteger) return;
  LpElement.ptr = integerText;
  LpElement.length = <u32>writeInt64(integerText, LpElement.value);
}

/** Replies with the element at `p` as a bulk string. */
export function replyElement(p: usize): void {
  lpGet(p);
  if (LpElement.isInteger) replyBulkInt(LpElement.value);
  else replyBulk(LpElement.ptr, LpElement.length);
}

/**
 * How many bytes the reply for an element may need in addition to the size of its entry: an integer of 20 characters
 * takes only nine bytes in an entry.
 */
const REPLY_MORE: u32 = 24;

/** Replies with `count` elements from `p` on as bulk strings. `end` is the address of the end mark of the listpack. */
export function replyElements(p: usize, count: u32, end: usize): void {
  if (!ensureLongReplySpace(end - p + <usize>(count + 1) * REPLY_MORE)) return;
  let at = replyAt;
  for (; count > 0; count--) {
    const length = <u32>load<u8>(p) - 0x80;
    if (length >= 64) {
      setReplyAt(at);
      replyElement(p);
      at = replyAt;
      p += lpEntrySize(p);
      continue;
    }
    if (length < 10) {
      store<u32>(at, 0x0a0d3024 + (length << 8));
      at += 4;
    } else {
      const tens = length / 10;
      store<u8>(at, 36);
      store<u32>(at, 0x0a0d3030 + tens + ((length - tens * 10) << 8), 1);
      at += 5;
    }
    // Copies 16 bytes even for shorter elements: the extra bytes are overwritten next.
    if (length <= 16 && p + 17 <= end) Vector.copy(at, p + 1);
    else copyBytes(at, p + 1, length);
    at += length;
    store<u16>(at, 0x0a0d);
    at += 2;
    p += length + 2;
  }
  setReplyAt(at);
}

/** Returns whether the element at `p` equals this text. */
export function lpEquals(p: usize, ptr: usize, length: u32): bool {
  lpGet(p);
  if (!LpElement.isInteger)
    return LpElement.length == length && bytesEqual(LpElement.ptr, ptr, length);
  return parseInt64(ptr, <i32>length) && parsedInt64() == LpElement.value;
}

/** As `lpEquals`, for a text that was already parsed: `isInteger` and `value` are the result. */
export function lpEqualsParsed(
  p: usize,
  ptr: usize,
  length: u32,
  isInteger: bool,
  value: i64,
): bool {
  lpGet(p);
  if (LpElement.isInteger) return isInteger && value == LpElement.value;
  return LpElement.length == length && bytesEqual(LpElement.ptr, ptr, length);
}

// Writing. An element is planned first, to get its size, and then written.

let plannedInteger: bool = false;
let plannedValue: i64 = 0;
/** Size of encoding and data of the planned element, without its backlen. */
let plannedBytes: u32 = 0;

/** Plans a text and returns the size of its entry. */
export function lpEntryBytes(ptr: usize, length: u32): u32 {
  if (parseInt64(ptr, <i32>length)) return planInteger(parsedInt64());
  plannedInteger = false;
  plannedBytes = length + (length < 64 ? 1 : length < 4096 ? 2 : 5);
  return plannedBytes + backlenSize(plannedBytes);
}

export function planInteger(value: i64): u32 {
  plannedInteger = true;
  plannedValue = value;
  plannedBytes = integerBytes(value);
  return plannedBytes + 1;
}

/** Returns the size of encoding and data of an integer. */
export function integerBytes(value: i64): u32 {
  if (<u64>value <= 127) return 1;
  if (value >= -4096 && value <= 4095) return 2;
  if (value == <i64>(<i16>value)) return 3;
  if (value >= -8388608 && value <= 8388607) return 4;
  return value == <i64>(<i32>value) ? 5 : 9;
}

/** As `lpEntryBytes`, for an element without its backlen (`writeBare`). */
export function bareBytes(ptr: usize, length: u32): u32 {
  lpEntryBytes(ptr, length);
  return plannedBytes;
}

/** Writes the element that `lpEntryBytes` has planned last. There must be enough free bytes at `at`. */
export function writePlanned(at: usize, ptr: usize, length: u32): void {
  if (plannedInteger) {
    writeIntegerElement(at, plannedBytes, plannedValue);
    return;
  }
  writeText(at, ptr, length);
  writeBacklen(at + plannedBytes, plannedBytes);
}

/** Writes the element that `bareBytes` has planned last, without its backlen. */
export function writeBare(at: usize, ptr: usize, length: u32): void {
  if (plannedInteger) writeInteger(at, plannedBytes, plannedValue);
  else writeText(at, ptr, length);
}

function writeText(at: usize, ptr: usize, length: u32): void {
  let data = at + 1;
  if (length < 64) store<u8>(at, <u8>(0x80 | length));
  else if (length < 4096) {
    store<u8>(at, <u8>(0xe0 | (length >> 8)));
    store<u8>(at, <u8>length, 1);
    data = at + 2;
  } else {
    store<u8>(at, 0xf0);
    store<u32>(at, length, 1);
    data = at + 5;
  }
  copyBytes(data, ptr, length);
}

/** Writes an integer in its encoding of `bytes` bytes, followed by its backlen. */
export function writeIntegerElement(at: usize, bytes: u32, value: i64): void {
  writeInteger(at, bytes, value);
  store<u8>(at + bytes, <u8>bytes);
}

/** Writes an integer in its encoding of `bytes` bytes, without a backlen. */
export function writeInteger(at: usize, bytes: u32, value: i64): void {
  switch (bytes) {
    case 1:
      store<u8>(at, <u8>value);
      break;
    case 2:
      store<u8>(at, <u8>(0xc0 | ((<u32>value >> 8) & 31)));
      store<u8>(at, <u8>value, 1);
      break;
    case 3:
      store<u8>(at, 0xf1);
      store<u16>(at, <u16>value, 1);
      break;
    case 4:
      store<u8>(at, 0xf2);
      store<u16>(at, <u16>value, 1);
      store<u8>(at, <u8>(value >> 16), 3);
      break;
    case 5:
      store<u8>(at, 0xf3);
      store<u32>(at, <u32>value, 1);
      break;
    default:
      store<u8>(at, 0xf4);
      store<i64>(at, value, 1);
  }
}

// Names.

/** Returns the number of the name at `p`, or 0 when the element is not a name. */
export function nameAt(p: usize): u32 {
  const first = <u32>load<u8>(p);
  if (first >= SHORT_NAME) return ((first - SHORT_NAME) << 8) | <u32>load<u8>(p, 1);
  return first == NAME ? <u32>load<u16>(p, 1) : 0;
}

/** Returns the size of the entry for the name with this number. */
export function nameEntryBytes(number: u32): u32 {
  return number < SHORT_NAME_COUNT ? 2 : 4;
}

/** Writes a name and returns the end of its entry. */
export function writeName(at: usize, number: u32): usize {
  if (number < SHORT_NAME_COUNT) store<u16>(at, bswap<u16>(<u16>((SHORT_NAME << 8) + number)));
  else store<u32>(at, NAME | (number << 8) | (3 << 24));
  return at + nameEntryBytes(number);
}

/** Writes the text of a name, which has less than 64 bytes, as an element. Returns the end of its entry. */
export function writeNameText(at: usize, number: u32): usize {
  const length = Name.length(number);
  store<u8>(at, <u8>(0x80 | length));
  copyBytes(at + 1, Name.text(number), length);
  store<u8>(at + 1 + length, <u8>(1 + length));
  return at + length + 2;
}

// Checking.

/** Returns the size of encoding and data at `p`, or 0 when this is not an entry. Reads nothing at or after `end`. */
export function validEntrySize(p: usize, end: usize): u64 {
  const first = <u32>load<u8>(p);
  const left = end - p;
  if (first > 0xf4) return 0;
  if (first >= 0xe0 && first < 0xf0 && left < 2) return 0;
  if (first == 0xf0) return left < 5 ? 0 : <u64>load<u32>(p, 1) + 5;
  return encodedSize(p);
}

/** Returns whether the backlen that ends at `end` has the value `size`. Reads nothing before `start`. */
export function isValidBacklen(start: usize, end: usize, size: u32): bool {
  let at = end - 1;
  let value: u64 = 0;
  let shift: u64 = 0;
  while (true) {
    const byte = <u64>load<u8>(at);
    value |= (byte & 127) << shift;
    if ((byte & 128) == 0) break;
    shift += 7;
    if (shift > 28 || at == start) return false;
    at--;
  }
  return value == <u64>size;
}
