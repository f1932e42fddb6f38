/**
 * Creates keyspace entries for values read from RDB data. The values themselves are decoded in a separate source file
 * for each type.
 */

import { Encoding, LoadStatus, ValueType } from "../abi";
import { copyBytes } from "../base/bytes";
import { now } from "../base/frame";
import { isLongMove, moveLong } from "../base/long-move";
import { alloc, canAllocate, free } from "../base/memory";
import { Entry, INLINE_MAX, newEntry, newPointerEntry, RAW_HEADER } from "../keyspace/entry";
import { freshClock, lfuPolicy } from "../keyspace/keyspace";
import { parsedInt64, parseInt64 } from "../protocol/number";
import { nameSeries } from "../structures/series/series";
import { finishList } from "./list";
import { LoadChecksum } from "./load-checksum";
import { dropLoading } from "./read-value";
import { Loading } from "./read-value-state";
import { RdbReader, RdbString } from "./reader";

/** Texts up to this length may be 64-bit integers. */
const INTEGER_TEXT_MAX: u32 = 20;
const LRU_CLOCK_MAX: i64 = (1 << 24) - 1;

/** Returns the entry of the value that was just read completely, or 0 when memory is short. */
export function loadedEntry(key: usize, keyLength: u32, expireAt: i64, clock: u32): usize {
  const isNamed = Loading.type != <u32>ValueType.Series || nameSeries(Loading.ptr, key, keyLength);
  if (!isNamed || !canAllocate(<usize>keyLength + 64)) {
    dropLoading();
    RdbReader.status = LoadStatus.OutOfMemory;
    return 0;
  }
  if (Loading.type == <u32>ValueType.List) finishList();
  const ptr = Loading.ptr;
  Loading.ptr = 0;
  return newPointerEntry(key, keyLength, Loading.type, Loading.encoding, ptr, expireAt, clock);
}

/**
 * Reads a string value. Returns a new entry with the key, which is not in any table yet, or 0 when this fails.
 * `expireAt` < 0: the key does not expire. The value's bytes in a file's buffer may be lost afterwards.
 */
export function readStringEntry(
  key: usize,
  keyLength: u32,
  expireAt: i64,
  clock: u32,
  isFromFile: bool,
): usize {
  if (!RdbReader.string(1)) return 0;
  const ptr = RdbString.ptr;
  const length = RdbString.length;
  const owned = RdbString.owned;
  if (!canAllocate(<usize>keyLength + <usize>length + 64)) {
    free(owned);
    RdbReader.status = LoadStatus.OutOfMemory;
    return 0;
  }
  const isInteger = length <= INTEGER_TEXT_MAX && parseInt64(ptr, <i32>length);
  const encoding = isInteger ? Encoding.Int : length <= INLINE_MAX ? Encoding.Inline : Encoding.Raw;
  const inlineLength: u32 = encoding == Encoding.Inline ? length : 0;
  const e = newEntry(key, keyLength, ValueType.String, encoding, expireAt, inlineLength, clock);
  if (encoding == Encoding.Int) store<i64>(Entry.payload(e), parsedInt64());
  else if (encoding == Encoding.Inline) copyBytes(Entry.inlinePtr(e), ptr, length);
  else if (owned != 0) {
    store<usize>(Entry.payload(e), owned);
    return e;
  } else {
    const raw = alloc(<usize>length + RAW_HEADER);
    store<u32>(raw, length);
    if (isFromFile && isLongMove(length)) {
      LoadChecksum.update();
      moveLong(raw + RAW_HEADER, ptr, length);
    } else memory.copy(raw + RAW_HEADER, ptr, length);
    store<usize>(Entry.payload(e), raw);
  }
  free(owned);
  return e;
}

/**
 * Returns the access clock of a restored key. With an LFU policy it is based on `frequency` (-1: none), otherwise on
 * `idleSeconds` (-1: none).
 */
export function restoredClock(frequency: i32, idleSeconds: i64): u32 {
  if (lfuPolicy()) {
    if (frequency < 0) return freshClock();
    return ((<u32>(now / 60000) & 0xffff) << 8) | <u32>frequency;
  }
  if (idleSeconds < 0) return freshClock();
  const clock = (now / 1000) & LRU_CLOCK_MAX;
  const used = clock - idleSeconds;
  // The clock wraps every 194 days, and so do longer idle times. Where both have wrapped, Redis counts a second more.
  const extraSecond = used < 0 && ((used - 1) & LRU_CLOCK_MAX) <= clock;
  return <u32>((used - <i64>extraSecond) & LRU_CLOCK_MAX);
}
