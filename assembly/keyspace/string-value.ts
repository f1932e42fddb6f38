/** String values: reads them as bytes, writes them, and extends them in place. */
import { Encoding, ValueType } from "../abi";
import { copyBytes } from "../base/bytes";
import { ClientState } from "../base/client";
import { client } from "../base/frame";
import { alloc, canAllocate, free, resize, usableSize } from "../base/memory";
import { takeOwned } from "../protocol/large-argument";
import { int64Length, parsedInt64, parseInt64, writeInt64 } from "../protocol/number";
import { Database, replaceFound } from "./database";
import { Entry, INLINE_MAX, RAW_HEADER, rebuildEntry } from "./entry";
import { addEntry, expiryOf, rebuildFound, willChange } from "./keyspace";
import { beforeQuietWrite } from "./watch";

const INTEGER_TEXT_MAX: u32 = 20;
/** For the text of integers. There are two buffers because LCS reads two values at once. */
const textBuffers: usize = memory.data(64, 16);
/** Strings that grow get twice the space up to this many bytes, then this many bytes more, as in Redis. */
const GROWTH_MAX: u32 = 1 << 20;

/** The bytes of a string value, set by `viewString`. */
export class StringView {
  static ptr: usize = 0;
  static length: u32 = 0;
}

/** Sets `StringView` to the bytes of the string in entry `e`. The text of an integer is written to `buffer`, 0 or 1. */
export function viewString(e: usize, buffer: u32): void {
  const encoding = Entry.encoding(e);
  if (encoding == Encoding.Raw) {
    const raw = Entry.pointer(e);
    StringView.ptr = raw + RAW_HEADER;
    StringView.length = load<u32>(raw);
    return;
  }
  if (encoding == Encoding.Int) {
    StringView.ptr = textBuffers + ((<usize>buffer) << 5);
    StringView.length = <u32>writeInt64(StringView.ptr, Entry.integer(e));
    return;
  }
  StringView.ptr = Entry.inlinePtr(e);
  StringView.length = Entry.inlineLength(e);
}

/** Returns the length of the string in bytes. */
export function stringLength(e: usize): u32 {
  const encoding = Entry.encoding(e);
  if (encoding == Encoding.Raw) return load<u32>(Entry.pointer(e));
  if (encoding == Encoding.Int) return <u32>int64Length(Entry.integer(e));
  return Entry.inlineLength(e);
}

/**
 * Parses the value as a 64-bit integer, as strictly as Redis does. Returns false if it is not an integer. Otherwise
 * `parsedInt64` returns the result.
 */
export function viewInteger(e: usize): bool {
  viewString(e, 0);
  return parseInt64(StringView.ptr, <i32>StringView.length);
}

/**
 * Sets the key to a string. `e` is the entry that the lookup just before has found, of any type, or 0. The text of an
 * integer is stored as an integer. `expireAt` < 0: no expiry time.
 */
export function setString(
  database: Database,
  slot: u32,
  key: usize,
  keyLength: u32,
  e: usize,
  value: usize,
  length: u32,
  expireAt: i64,
): void {
  if (length <= INTEGER_TEXT_MAX && parseInt64(value, <i32>length)) {
    setInteger(database, slot, key, keyLength, e, parsedInt64(), expireAt);
    return;
  }
  setStringBytes(database, slot, key, keyLength, e, value, length, expireAt);
}

/** As `setString`, but never stores an integer (INCRBYFLOAT). */
export function setStringBytes(
  database: Database,
  slot: u32,
  key: usize,
  keyLength: u32,
  e: usize,
  value: usize,
  length: u32,
  expireAt: i64,
): void {
  if (length <= INLINE_MAX) {
    const target = shape(database, slot, key, keyLength, e, Encoding.Inline, expireAt, length);
    copyBytes(Entry.inlinePtr(target), value, length);
    return;
  }
  let raw = takeOwned(ClientState.at(client), value);
  if (raw == 0) {
    raw = alloc(<usize>length + RAW_HEADER);
    store<u32>(raw, length);
    memory.copy(raw + RAW_HEADER, value, length);
  }
  if (e != 0 && Entry.encoding(e) == Encoding.Raw) {
    willChange(database, slot, e);
    free(Entry.pointer(e));
  }
  const target = shape(database, slot, key, keyLength, e, Encoding.Raw, expireAt, 0);
  store<usize>(Entry.payload(target), raw);
}

/**
 * As `setString`, but OBJECT ENCODING replies raw for the value, whatever its length. `raw` is an allocation (u32
 * length, bytes) that this function takes over. Removes the key's expiry time.
 */
export function setRaw(
  database: Database,
  slot: u32,
  key: usize,
  keyLength: u32,
  e: usize,
  raw: usize,
): void {
  const length = load<u32>(raw);
  if (length <= INLINE_MAX) {
    const target = shape(database, slot, key, keyLength, e, Encoding.InlineRaw, -1, length);
    copyBytes(Entry.inlinePtr(target), raw + RAW_HEADER, length);
    free(raw);
    return;
  }
  if (e != 0 && Entry.encoding(e) == Encoding.Raw) {
    willChange(database, slot, e);
    free(Entry.pointer(e));
  }
  const target = shape(database, slot, key, keyLength, e, Encoding.Raw, -1, 0);
  store<usize>(Entry.payload(target), raw);
}

/**
 * Makes the string that was just found raw, as do commands that may change it in place. The bytes stay the same, so
 * this does not count as a change. Returns the entry's new address.
 */
export function makeRaw(database: Database, slot: u32, e: usize): usize {
  const encoding = Entry.encoding(e);
  if (encoding == Encoding.Inline) {
    store<u8>(e, <u8>((ValueType.String << 4) | Encoding.InlineRaw));
    return e;
  }
  if (encoding != Encoding.Int) return e;
  beforeQuietWrite(database, slot, e);
  viewString(e, 0);
  const length = StringView.length;
  const made = rebuildEntry(e, ValueType.String, Encoding.InlineRaw, expiryOf(e), length, 0);
  copyBytes(Entry.inlinePtr(made), StringView.ptr, length);
  replaceFound(database, slot, made);
  return made;
}

/**
 * Moves the string that was just found to an allocation of its own, with space for `spare` more bytes. Does not count
 * as a change, and must not be called for integers. Returns the allocation (u32 length, bytes), or 0 when memory is
 * short.
 */
export function makeRawWithSpace(database: Database, slot: u32, e: usize, spare: u32): usize {
  if (Entry.encoding(e) == Encoding.Raw) {
    const raw = Entry.pointer(e);
    const length = load<u32>(raw);
    if (<usize>length + spare + RAW_HEADER <= usableSize(raw)) return raw;
    const size = <usize>length + spare + RAW_HEADER;
    if (!canAllocate(size)) return 0;
    beforeQuietWrite(database, slot, e);
    const grown = resize(raw, <usize>length + RAW_HEADER, size);
    store<usize>(Entry.payload(e), grown);
    return grown;
  }
  beforeQuietWrite(database, slot, e);
  const length = Entry.inlineLength(e);
  const raw = alloc(<usize>length + spare + RAW_HEADER);
  store<u32>(raw, length);
  copyBytes(raw + RAW_HEADER, Entry.inlinePtr(e), length);
  const made = rebuildEntry(e, ValueType.String, Encoding.Raw, expiryOf(e), 0, 0);
  store<usize>(Entry.payload(made), raw);
  replaceFound(database, slot, made);
  return raw;
}

export function setInteger(
  database: Database,
  slot: u32,
  key: usize,
  keyLength: u32,
  e: usize,
  value: i64,
  expireAt: i64,
): void {
  const target = shape(database, slot, key, keyLength, e, Encoding.Int, expireAt, 0);
  store<i64>(Entry.payload(target), value);
}

function shape(
  database: Database,
  slot: u32,
  key: usize,
  keyLength: u32,
  e: usize,
  encoding: u32,
  expireAt: i64,
  inlineLength: u32,
): usize {
  if (e == 0) {
    return addEntry(
      database,
      slot,
      key,
      keyLength,
      ValueType.String,
      encoding,
      expireAt,
      inlineLength,
    );
  }
  return rebuildFound(database, slot, e, ValueType.String, encoding, expireAt, inlineLength, 0);
}

/**
 * Extends the string of the entry that was just found to `length` bytes. New bytes are zero. The encoding becomes raw,
 * as after APPEND and SETRANGE. Returns the address of the first byte, or 0 when memory is short.
 */
export function growString(database: Database, slot: u32, e: usize, length: u32): usize {
  const encoding = Entry.encoding(e);
  if (encoding == Encoding.Raw) return growRaw(database, slot, e, length);
  viewString(e, 0);
  const had = StringView.length;
  const expireAt = expiryOf(e);
  if (length <= INLINE_MAX) {
    const isInt = encoding == Encoding.Int;
    const target = rebuildFound(
      database,
      slot,
      e,
      ValueType.String,
      Encoding.InlineRaw,
      expireAt,
      length,
      isInt ? 0 : had,
    );
    const ptr = Entry.inlinePtr(target);
    if (isInt) copyBytes(ptr, StringView.ptr, had);
    memory.fill(ptr + had, 0, length - had);
    return ptr;
  }
  // A new string gets exactly the requested length. A string that grows gets more, because it is likely to grow again.
  const size = had == 0 ? <usize>length + RAW_HEADER : capacityFor(length);
  if (!canAllocate(size)) return 0;
  const raw = alloc(size);
  store<u32>(raw, length);
  memory.copy(raw + RAW_HEADER, StringView.ptr, had);
  memory.fill(raw + RAW_HEADER + had, 0, length - had);
  const target = rebuildFound(database, slot, e, ValueType.String, Encoding.Raw, expireAt, 0, 0);
  store<usize>(Entry.payload(target), raw);
  return raw + RAW_HEADER;
}

function growRaw(database: Database, slot: u32, e: usize, length: u32): usize {
  let raw = Entry.pointer(e);
  const had = load<u32>(raw);
  if (<usize>length + RAW_HEADER > usableSize(raw)) {
    const size = capacityFor(length);
    if (!canAllocate(size)) return 0;
    willChange(database, slot, e);
    raw = resize(raw, <usize>had + RAW_HEADER, size);
    store<usize>(Entry.payload(e), raw);
  } else {
    willChange(database, slot, e);
  }
  store<u32>(raw, length);
  memory.fill(raw + RAW_HEADER + had, 0, length - had);
  return raw + RAW_HEADER;
}

function capacityFor(length: u32): usize {
  return <usize>length + RAW_HEADER + min(length, GROWTH_MAX);
}
