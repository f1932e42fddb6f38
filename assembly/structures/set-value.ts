/**
 * Set values: an array of integers (intset.ts), a packed set (packed-set.ts, with `Encoding.Listpack`) or a hash table
 * of members (dict.ts). A member of a table is an allocation {u32 length, bytes}. As in Redis 7.0, an array is
 * converted when a member is added that is not an integer, or when it has more than `set-max-intset-entries` integers.
 * A packed set becomes a table when it outgrows its limits; clients and files cannot tell these two apart. No set is
 * ever converted back. `encoding` is the encoding of the value's entry.
 */
import { Encoding } from "../abi";
import { copyBytes } from "../base/bytes";
import { Settings } from "../base/frame";
import { alloc, canAllocate, free, usableSize } from "../base/memory";
import { nextRandom64, randomBelow } from "../base/random";
import { parsedInt64, parseInt64, writeInt64 } from "../protocol/number";
import { Setting } from "../settings";
import { checkDict } from "./dict/check";
import {
  dictBytes,
  dictFind,
  dictFree,
  dictFreeSmall,
  dictInsertSearched,
  dictNew,
  dictRemoveFound,
  dictReserve,
  dictTakeAny,
} from "./dict/dict";
import { Dict, dictCount } from "./dict/layout";
import { dictRandom } from "./dict/random";
import { dictNext, dictRecordBytes } from "./dict/walk";
import {
  IntSet,
  intsetFind,
  intsetInsertSearched,
  intsetNew,
  intsetRemoveFound,
  intsetValid,
} from "./intset";
import {
  checkPackedSet,
  PACKED_LENGTH_MAX,
  PACKED_MEMBERS_MAX,
  PackedSet,
  packedSetAppend,
  packedSetFind,
  packedSetNew,
  packedSetRemoveFound,
} from "./packed-set";

/** Bytes before the text of a member. */
export const MEMBER_HEADER: u32 = 4;
/** The most integers that Redis allows in an array, whatever the configuration says. */
const INTSET_MAX: f64 = 1073741824;
/** The most bytes that one integer takes as a member of a table. A text takes less, besides its own bytes. */
const CONVERTED_BYTES: u64 = 48;

const integerText: usize = memory.data(32, 16);
const convertedText: usize = memory.data(32, 16);

/** The member that a walk or a random choice has returned. The text of an integer is valid until the next one. */
export class Member {
  static ptr: usize = 0;
  static length: u32 = 0;
  /** Where `setNext` continues. */
  static at: u64 = 0;
}

/** The encoding and the address of a set after a change. */
export class SetValue {
  static encoding: u32 = 0;
  static ptr: usize = 0;
  /** The integer that was searched in an array. */
  static integer: i64 = 0;
  static isInteger: bool = false;
}

/** Returns the encoding of a new set, which depends on its first member. */
export function setEncodingFor(key: usize, length: u32): u32 {
  return parseInt64(key, <i32>length) ? Encoding.IntSet : Encoding.Listpack;
}

export function setNew(encoding: u32): usize {
  if (encoding == <u32>Encoding.Listpack) return packedSetNew();
  return encoding == <u32>Encoding.IntSet ? intsetNew() : dictNew(MEMBER_HEADER);
}

/** Returns the number of members. */
export function setCount(encoding: u32, ptr: usize): u32 {
  if (encoding == <u32>Encoding.Listpack) return PackedSet.count(ptr);
  return encoding == <u32>Encoding.IntSet ? IntSet.count(ptr) : dictCount(ptr);
}

/** Returns whether the set contains the member. Stores its place for `setInsertSearched` and `setRemoveFound`. */
export function setHas(encoding: u32, ptr: usize, key: usize, length: u32): bool {
  if (encoding == <u32>Encoding.HashTable) return dictFind(ptr, key, length) != 0;
  if (encoding == <u32>Encoding.Listpack) return packedSetFind(ptr, key, length);
  SetValue.isInteger = parseInt64(key, <i32>length);
  if (!SetValue.isInteger) return false;
  SetValue.integer = parsedInt64();
  return intsetFind(ptr, SetValue.integer);
}

/** Returns whether there is enough memory to add a member. The set may have to become a table. */
export function setCanInsert(encoding: u32, ptr: usize, length: u32): bool {
  if (encoding == <u32>Encoding.HashTable) return canAllocate(<usize>length + 128);
  let bytes = (<u64>setCount(encoding, ptr) + 1) * CONVERTED_BYTES + <u64>length + 128;
  if (encoding == <u32>Encoding.Listpack) bytes += PackedSet.textBytes(ptr);
  return bytes < <u64>u32.MAX_VALUE && canAllocate(<usize>bytes);
}

/** Adds the member that the last search has not found. `SetValue` has the new encoding and address. */
export function setInsertSearched(encoding: u32, ptr: usize, key: usize, length: u32): void {
  SetValue.encoding = encoding;
  SetValue.ptr = ptr;
  if (encoding == <u32>Encoding.IntSet && SetValue.isInteger) {
    setConvertIfLarge(encoding, intsetInsertSearched(ptr, SetValue.integer));
    return;
  }
  if (encoding != <u32>Encoding.HashTable) {
    const fits = length <= PACKED_LENGTH_MAX && setCount(encoding, ptr) < PACKED_MEMBERS_MAX;
    if (fits) {
      if (encoding == <u32>Encoding.IntSet) packIntegers();
      SetValue.ptr = packedSetAppend(SetValue.ptr, key, length);
      return;
    }
    convertToTable();
    dictFind(SetValue.ptr, key, length);
  }
  dictInsertSearched(SetValue.ptr, newMember(key, length));
}

/** Returns how many integers an array may have. */
export function intsetMax(): f64 {
  return min<f64>(Settings.value(Setting.SetMaxIntsetEntries), INTSET_MAX);
}

function newMember(key: usize, length: u32): usize {
  const record = alloc(<usize>length + MEMBER_HEADER);
  store<u32>(record, length);
  copyBytes(record + MEMBER_HEADER, key, length);
  return record;
}

/** Converts the array of integers in `SetValue` to a packed set. */
function packIntegers(): void {
  const old = SetValue.ptr;
  let packed = packedSetNew();
  for (let index: u32 = 0; index < IntSet.count(old); index++) {
    const length = <u32>writeInt64(convertedText, IntSet.get(old, index));
    packed = packedSetAppend(packed, convertedText, length);
  }
  free(old);
  SetValue.encoding = Encoding.Listpack;
  SetValue.ptr = packed;
}

/** Converts the set in `SetValue` to a table. It cannot use `setNext`, because the caller may be walking a set. */
function convertToTable(): void {
  const old = SetValue.ptr;
  const d = dictNew(MEMBER_HEADER);
  const count = setCount(SetValue.encoding, old);
  dictReserve(d, count + 1);
  if (SetValue.encoding == <u32>Encoding.IntSet) {
    for (let index: u32 = 0; index < count; index++) {
      addNewMember(d, convertedText, <u32>writeInt64(convertedText, IntSet.get(old, index)));
    }
  } else {
    let text = PackedSet.texts(old);
    for (let index: u32 = 0; index < count; index++) {
      addNewMember(d, text, PackedSet.lengthAt(old, index));
      text += PackedSet.lengthAt(old, index);
    }
  }
  free(old);
  SetValue.encoding = Encoding.HashTable;
  SetValue.ptr = d;
}

function addNewMember(d: usize, key: usize, length: u32): void {
  Dict.locate(d, key, length);
  dictInsertSearched(d, newMember(key, length));
}

/** Converts an array to a table if it has more integers than an array may have. `SetValue` has the result. */
export function setConvertIfLarge(encoding: u32, ptr: usize): void {
  SetValue.encoding = encoding;
  SetValue.ptr = ptr;
  if (encoding == <u32>Encoding.IntSet && <f64>IntSet.count(ptr) > intsetMax()) convertToTable();
}

/** Removes the member that was just found or picked. Returns the set's address, which may be new. */
export function setRemoveFound(encoding: u32, ptr: usize): usize {
  if (encoding == <u32>Encoding.IntSet) return intsetRemoveFound(ptr);
  if (encoding == <u32>Encoding.Listpack) return packedSetRemoveFound(ptr);
  free(dictRemoveFound(ptr));
  return ptr;
}

function showInteger(value: i64): void {
  Member.ptr = integerText;
  Member.length = <u32>writeInt64(integerText, value);
}

function showRecord(record: usize): void {
  Member.ptr = record + MEMBER_HEADER;
  Member.length = load<u32>(record);
}

/**
 * Writes the member at or after a place of the walk to `Member`. Returns false at the end. A walk begins at 0 and
 * continues at `Member.at`.
 */
export function setNext(encoding: u32, ptr: usize, at: u64): bool {
  if (encoding == <u32>Encoding.IntSet) {
    if (at >= <u64>IntSet.count(ptr)) return false;
    showInteger(IntSet.get(ptr, <u32>at));
    Member.at = at + 1;
    return true;
  }
  if (encoding == <u32>Encoding.Listpack) {
    // The place has the member's number in its lower half, and the offset of its text in the upper one.
    if (<u32>at >= PackedSet.count(ptr)) return false;
    Member.ptr = PackedSet.texts(ptr) + <usize>(at >> 32);
    Member.length = PackedSet.lengthAt(ptr, <u32>at);
    Member.at = at + 1 + ((<u64>Member.length) << 32);
    return true;
  }
  const record = dictNext(ptr, at);
  if (record == 0) return false;
  Member.at = Dict.at;
  showRecord(record);
  return true;
}

/**
 * Picks a random member, all equally likely, and writes it to `Member`. It counts as found. The set must not be
 * empty.
 */
export function setRandomMember(encoding: u32, ptr: usize): void {
  if (encoding == <u32>Encoding.IntSet) {
    IntSet.at = randomBelow(IntSet.count(ptr));
    showInteger(IntSet.get(ptr, IntSet.at));
  } else if (encoding == <u32>Encoding.Listpack) {
    PackedSet.found = randomBelow(PackedSet.count(ptr));
    Member.ptr = PackedSet.textAt(ptr, PackedSet.found);
    Member.length = PackedSet.lengthAt(ptr, PackedSet.found);
  } else showRecord(dictRandom(ptr, nextRandom64()));
}

// The functions that every type of value has.

/**
 * Returns the bytes allocated for the value. For large values, estimates them from the first `samples` elements (0:
 * all).
 */
export function setBytes(encoding: u32, ptr: usize, samples: u32): usize {
  if (encoding != <u32>Encoding.HashTable) return usableSize(ptr);
  if (samples == 0) return dictBytes(ptr) + dictRecordBytes(ptr);
  const count = dictCount(ptr);
  let sampled: u32 = 0;
  let bytes: u64 = 0;
  let record = dictNext(ptr, 0);
  while (record != 0) {
    bytes += <u64>usableSize(record);
    if (++sampled == samples) break;
    record = dictNext(ptr, Dict.at);
  }
  if (sampled > 0 && sampled < count) bytes = (bytes * <u64>count) / <u64>sampled;
  return <usize>bytes + dictBytes(ptr);
}

/** Frees up to `budget` elements and returns how many. A result below `budget` means that the whole value is freed. */
export function setFreeSome(encoding: u32, ptr: usize, budget: u32): u32 {
  if (encoding != <u32>Encoding.HashTable) {
    free(ptr);
    return 0;
  }
  const count = dictCount(ptr);
  if (count < budget && Dict.depth(ptr) == 0) {
    dictFreeSmall(ptr);
    return count;
  }
  for (let freed: u32 = 0; freed < budget; freed++) {
    const record = dictTakeAny(ptr);
    if (record == 0) {
      dictFree(ptr);
      return freed;
    }
    free(record);
  }
  return budget;
}

/** Returns a deep copy, or 0 when memory is short. */
export function setCopy(encoding: u32, ptr: usize): usize {
  if (encoding != <u32>Encoding.HashTable) {
    const bytes = encoding == <u32>Encoding.IntSet ? IntSet.bytes(ptr) : PackedSet.bytes(ptr);
    if (!canAllocate(bytes)) return 0;
    const copy = alloc(bytes);
    memory.copy(copy, ptr, bytes);
    return copy;
  }
  if (!canAllocate(512)) return 0;
  const copy = dictNew(MEMBER_HEADER);
  dictReserve(copy, dictCount(ptr));
  let record = dictNext(ptr, 0);
  while (record != 0) {
    const length = load<u32>(record);
    const next = Dict.at;
    if (!canAllocate(<usize>length + 128)) {
      setFreeSome(encoding, copy, u32.MAX_VALUE);
      return 0;
    }
    addNewMember(copy, record + MEMBER_HEADER, length);
    record = dictNext(ptr, next);
  }
  return copy;
}

/** Checks the invariants, for tests. */
export function checkSet(encoding: u32, ptr: usize): bool {
  if (encoding == <u32>Encoding.IntSet) return checkIntSet(ptr);
  if (encoding == <u32>Encoding.Listpack) return checkPackedSet(ptr);
  return dictCount(ptr) > 0 && checkDict(ptr);
}

function checkIntSet(ptr: usize): bool {
  if (IntSet.bytes(ptr) > usableSize(ptr)) return false;
  return intsetValid(ptr, <u32>IntSet.bytes(ptr));
}
