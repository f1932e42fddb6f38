/** Set values in RDB files and in digests. Formats: Redis 7.0 rdb.c; digest: debug.c. */
import { Encoding } from "../abi";
import { copyBytes } from "../base/bytes";
import { alloc, canAllocate, free } from "../base/memory";
import { xor } from "../snapshot/digest-sum";
import { dictReserve } from "../structures/dict/dict";
import { IntSet, intsetValid } from "../structures/intset";
import { lpCount, lpFirst, lpNext, lpValid } from "../structures/listpack";
import { LpElement, lpRead } from "../structures/listpack-element";
import { PACKED_MEMBERS_MAX, PackedDraft, PackedSet } from "../structures/packed-set";
import {
  intsetMax,
  MEMBER_HEADER,
  Member,
  SetValue,
  setCanInsert,
  setConvertIfLarge,
  setCount,
  setEncodingFor,
  setFreeSome,
  setHas,
  setInsertSearched,
  setNew,
  setNext,
} from "../structures/set-value";
import { RdbType } from "./format";
import { Loading } from "./read-value-state";
import { RdbReader, RdbString } from "./reader";
import { SaveCursor, StepLimits } from "./save-cursor";
import { RdbWriter } from "./writer";

export function setRdbType(encoding: u32, _ptr: usize): u32 {
  return encoding == <u32>Encoding.IntSet ? RdbType.SetIntset : RdbType.Set;
}

/** Continues writing the value with `RdbWriter`. Returns whether all of it is written; see `SaveCursor`. */
export function saveSet(cursor: SaveCursor): bool {
  const ptr = cursor.ptr;
  if (cursor.encoding == <u32>Encoding.IntSet) {
    RdbWriter.string(ptr, <u32>IntSet.bytes(ptr));
    return true;
  }
  if (cursor.step == 0) {
    cursor.step = 1;
    RdbWriter.length(setCount(cursor.encoding, ptr));
  }
  if (cursor.encoding == <u32>Encoding.Listpack) {
    savePacked(ptr);
    return true;
  }
  for (let record = cursor.next(ptr); record != 0; record = cursor.next(ptr)) {
    RdbWriter.string(record + MEMBER_HEADER, load<u32>(record));
    if (StepLimits.countElement()) return false;
  }
  return true;
}

/** It cannot use `setNext`, because a snapshot may save a set while a command holds a `Member`. */
function savePacked(ptr: usize): void {
  let text = PackedSet.texts(ptr);
  for (let index: u32 = 0; index < PackedSet.count(ptr); index++) {
    RdbWriter.string(text, PackedSet.lengthAt(ptr, index));
    text += PackedSet.lengthAt(ptr, index);
  }
}

/** Reads the beginning of a value, or all of it: sets `ptr`, `encoding` and `left` of `Loading`. */
export function beginSet(rdbType: u32): bool {
  if (rdbType == RdbType.SetIntset) return readIntset();
  if (rdbType == RdbType.SetListpack) return readListpack();
  if (!RdbReader.length()) return false;
  const count = RdbReader.value;
  if (count == 0) return true;
  if (!canAllocate(1024)) return RdbReader.outOfMemory();
  const first = RdbReader.at;
  if (count <= PACKED_MEMBERS_MAX && <f64>count <= intsetMax() && readPacked(<u32>count))
    return true;
  RdbReader.begin(first, RdbReader.end - first);
  Loading.encoding = <f64>count > intsetMax() ? Encoding.HashTable : Encoding.IntSet;
  Loading.ptr = setNew(Loading.encoding);
  Loading.left = count;
  return true;
}

/**
 * Reads all members into a packed set. Returns false, with only the reader changed, if they do not all fit or have not
 * all arrived. Reading them one by one then handles these cases, and finds any fault.
 */
function readPacked(count: u32): bool {
  PackedDraft.begin(count);
  for (let index: u32 = 0; index < count; index++) {
    if (!RdbReader.string(1)) return false;
    const isAdded = addToDraft(index, RdbString.ptr, RdbString.length);
    free(RdbString.owned);
    if (!isAdded) return false;
  }
  return takeDraft();
}

/** Does the same for the members in a valid listpack. */
function packListpack(lp: usize): bool {
  const count = lpCount(lp);
  if (count == 0 || count > PACKED_MEMBERS_MAX) return false;
  PackedDraft.begin(count);
  for (let p = lpFirst(lp), index: u32 = 0; p != 0; p = lpNext(lp, p), index++) {
    lpRead(p);
    if (!addToDraft(index, LpElement.ptr, LpElement.length)) return false;
  }
  return takeDraft();
}

/** A set that begins with an integer may have to become an array, so it is not drafted. */
function addToDraft(index: u32, member: usize, length: u32): bool {
  if (index == 0 && setEncodingFor(member, length) == <u32>Encoding.IntSet) return false;
  return PackedDraft.add(member, length);
}

function takeDraft(): bool {
  Loading.encoding = Encoding.Listpack;
  Loading.ptr = PackedDraft.finish();
  return Loading.ptr != 0;
}

/** Reads one element into `Loading.ptr`. */
export function continueSet(): bool {
  if (!RdbReader.string(1)) return false;
  const added = addLoaded(RdbString.ptr, RdbString.length, Loading.left);
  free(RdbString.owned);
  return added;
}

/** `expected` is a number of members that the set will have at least. */
function addLoaded(member: usize, length: u32, expected: u64): bool {
  if (setHas(Loading.encoding, Loading.ptr, member, length)) return RdbReader.corrupt();
  if (!setCanInsert(Loading.encoding, Loading.ptr, length)) return RdbReader.outOfMemory();
  setInsertSearched(Loading.encoding, Loading.ptr, member, length);
  Loading.encoding = SetValue.encoding;
  Loading.ptr = SetValue.ptr;
  if (Loading.encoding == <u32>Encoding.HashTable) dictReserve(Loading.ptr, expected);
  return true;
}

/** Reads an array of integers, which has the same format in memory. */
function readIntset(): bool {
  if (!RdbReader.string(1)) return false;
  const made = takeIntset(RdbString.ptr, RdbString.length);
  free(RdbString.owned);
  return made;
}

function takeIntset(bytes: usize, length: u32): bool {
  if (!intsetValid(bytes, length)) return RdbReader.corrupt();
  if (!canAllocate(length)) return RdbReader.outOfMemory();
  const ptr = alloc(length);
  copyBytes(ptr, bytes, length);
  if (!setCanInsert(Encoding.IntSet, ptr, 0)) {
    free(ptr);
    return RdbReader.outOfMemory();
  }
  setConvertIfLarge(Encoding.IntSet, ptr);
  Loading.encoding = SetValue.encoding;
  Loading.ptr = SetValue.ptr;
  return true;
}

/** Reads a listpack of members: Redis 7.2 and later. */
function readListpack(): bool {
  if (!RdbReader.string(1)) return false;
  const owned = RdbString.owned;
  const made = takeListpack(RdbString.ptr, RdbString.length);
  free(owned);
  if (!made && Loading.ptr != 0) dropMade();
  return made;
}

function takeListpack(lp: usize, length: u32): bool {
  if (!lpValid(lp, length, true)) return RdbReader.corrupt();
  if (!canAllocate(1024)) return RdbReader.outOfMemory();
  if (packListpack(lp)) return true;
  Loading.encoding = Encoding.IntSet;
  Loading.ptr = setNew(Encoding.IntSet);
  const count = lpCount(lp);
  for (let p = lpFirst(lp); p != 0; p = lpNext(lp, p)) {
    lpRead(p);
    if (!addLoaded(LpElement.ptr, LpElement.length, count)) return false;
  }
  return true;
}

function dropMade(): void {
  setFreeSome(Loading.encoding, Loading.ptr, u32.MAX_VALUE);
  Loading.ptr = 0;
}

/** Adds the members to the digest at `sum`; their order does not matter. */
export function digestSet(sum: usize, encoding: u32, ptr: usize): void {
  for (let more = setNext(encoding, ptr, 0); more; more = setNext(encoding, ptr, Member.at)) {
    xor(sum, Member.ptr, Member.length);
  }
}
