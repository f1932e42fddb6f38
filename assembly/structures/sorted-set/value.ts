/**
 * Sorted set values. A small one is a pack (sorted-set/small-sorted-set.ts); its encoding is `Listpack`, and OBJECT
 * ENCODING reports "listpack". A big one has its members in a dict and in a tree:
 *
 *   BigSortedSet, 16 bytes  ->  sorted-set/tree.ts and dict.ts  ->  records {u32 length, f64 score, member}
 */
import { Encoding } from "../../abi";
import { copyBytes } from "../../base/bytes";
import { alloc, canAllocate, free, roundedSize, usableSize } from "../../base/memory";
import { dictBytes, dictFind, dictFree, dictInsertSearched, dictNew } from "../dict/dict";
import { dictCount } from "../dict/layout";
import { dictRecordBytes } from "../dict/walk";
import { LpElement, lpRead } from "../listpack-element";
import { checkPack, newPack, Pack, packAppend, packCopy, packTrim } from "./small-sorted-set";
import { checkOrdered, insertRecord, orderedBytes, takeLast } from "./tree";
import { MemberRecord, OrderedSet, RECORD_MEMBER, RECORD_SCORE } from "./tree-node";
import { placeAfter, seekRank, TreePlace } from "./tree-search";

@unmanaged
export class BigSortedSet extends OrderedSet {
  dict: usize;
  unused: u32;

  @inline static of(ptr: usize): BigSortedSet {
    return changetype<BigSortedSet>(ptr);
  }
}
if (offsetof<BigSortedSet>() != 16) ERROR("BigSortedSet must be 16 bytes");

export function newBig(): usize {
  const ptr = alloc(offsetof<BigSortedSet>());
  const big = BigSortedSet.of(ptr);
  big.root = 0;
  big.count = 0;
  big.dict = dictNew(<u32>RECORD_MEMBER);
  return ptr;
}

function newMemberRecord(member: usize, length: u32, score: f64): usize {
  const record = alloc(RECORD_MEMBER + <usize>length);
  store<u32>(record, length);
  store<f64>(record, score, RECORD_SCORE);
  copyBytes(record + RECORD_MEMBER, member, length);
  return record;
}

/** Returns whether there is memory for one more member, including the nodes and cells that it may need. */
export function canAddMember(length: u32): bool {
  return canAllocate(((<usize>length) << 1) + 32768);
}

/** Adds a member that the last search of the dict has not found. */
export function addSearched(big: BigSortedSet, member: usize, length: u32, score: f64): void {
  const record = newMemberRecord(member, length, score);
  dictInsertSearched(big.dict, record);
  insertRecord(big, record);
}

/** Returns a new big set with the content of a pack, or 0 when memory is short. The caller keeps the pack. */
export function bigOfPack(pack: usize): usize {
  const count = Pack.count(pack);
  if (!canAllocate(Pack.bytes(pack) * 2 + <usize>count * 64)) return 0;
  const ptr = newBig();
  const big = BigSortedSet.of(ptr);
  let at = Pack.members(pack);
  for (let index: u32 = 0; index < count; index++) {
    lpRead(at);
    dictFind(big.dict, LpElement.ptr, LpElement.length);
    addSearched(big, LpElement.ptr, LpElement.length, Pack.score(pack, index));
    at = Pack.after(at);
  }
  return ptr;
}

/**
 * Returns a new pack with the content of a big set. The caller keeps the big set. `bytes` is the size of all members.
 */
export function packOfBig(ptr: usize, bytes: usize): usize {
  const big = BigSortedSet.of(ptr);
  let pack = newPack(bytes + <usize>big.count * 8);
  if (big.count == 0) return pack;
  seekRank(big, 0);
  do {
    const record = TreePlace.record();
    pack = packAppend(
      pack,
      MemberRecord.member(record),
      MemberRecord.length(record),
      MemberRecord.score(record),
    );
  } while (placeAfter(TreePlace.leaf, TreePlace.index));
  return packTrim(pack);
}

/** Returns the number of members. */
export function sortedSetCount(encoding: u32, ptr: usize): u32 {
  return encoding == <u32>Encoding.Listpack ? Pack.count(ptr) : OrderedSet.at(ptr).count;
}

/**
 * Returns the bytes allocated for the value. For large values, estimates them from the first `samples` elements (0:
 * all).
 */
export function sortedSetBytes(encoding: u32, ptr: usize, samples: u32): usize {
  if (encoding == <u32>Encoding.Listpack) return usableSize(ptr);
  const big = BigSortedSet.of(ptr);
  const fixed = roundedSize(offsetof<BigSortedSet>()) + dictBytes(big.dict) + orderedBytes(big);
  if (big.count == 0) return fixed;
  if (samples == 0) return fixed + dictRecordBytes(big.dict);
  const wanted = min(samples, big.count);
  let records: usize = 0;
  let seen: u32 = 0;
  seekRank(big, 0);
  do {
    records += usableSize(TreePlace.record());
    seen++;
  } while (seen < wanted && placeAfter(TreePlace.leaf, TreePlace.index));
  return fixed + <usize>((<f64>records / <f64>seen) * <f64>big.count);
}

/** Frees up to `budget` elements and returns how many. A result below `budget` means that the whole value is freed. */
export function sortedSetFreeSome(encoding: u32, ptr: usize, budget: u32): u32 {
  if (encoding == <u32>Encoding.Listpack) {
    free(ptr);
    return 0;
  }
  const big = BigSortedSet.of(ptr);
  let freed: u32 = 0;
  while (freed < budget) {
    const record = takeLast(big);
    if (record == 0) {
      dictFree(big.dict);
      free(ptr);
      return freed;
    }
    free(record);
    freed++;
  }
  return freed;
}

/** Returns a deep copy, or 0 when memory is short. */
export function sortedSetCopy(encoding: u32, ptr: usize): usize {
  if (!canAllocate(sortedSetBytes(encoding, ptr, 0) * 2)) return 0;
  if (encoding == <u32>Encoding.Listpack) return packCopy(ptr);
  const big = BigSortedSet.of(ptr);
  const copyPtr = newBig();
  const copy = BigSortedSet.of(copyPtr);
  if (big.count == 0) return copyPtr;
  seekRank(big, 0);
  let leaf: usize;
  let index: u32;
  do {
    leaf = TreePlace.leaf;
    index = TreePlace.index;
    const record = TreePlace.record();
    const member = MemberRecord.member(record);
    dictFind(copy.dict, member, MemberRecord.length(record));
    addSearched(copy, member, MemberRecord.length(record), MemberRecord.score(record));
  } while (placeAfter(leaf, index));
  return copyPtr;
}

/** Checks the invariants, for tests: dict and tree are valid and have the same records. */
export function checkSortedSet(encoding: u32, ptr: usize): bool {
  if (encoding == <u32>Encoding.Listpack) return checkPack(ptr);
  const big = BigSortedSet.of(ptr);
  if (!checkOrdered(big) || dictCount(big.dict) != big.count) return false;
  if (big.count == 0) return true;
  seekRank(big, 0);
  do {
    const record = TreePlace.record();
    if (dictFind(big.dict, MemberRecord.member(record), MemberRecord.length(record)) != record)
      return false;
  } while (placeAfter(TreePlace.leaf, TreePlace.index));
  return true;
}
