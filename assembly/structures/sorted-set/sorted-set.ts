/** Operations on the sorted set that the current command has opened, independent of its encoding. */
import { Encoding } from "../../abi";
import { canAllocate, free } from "../../base/memory";
import { writeInt64 } from "../../protocol/number";
import { dictFind, dictRemoveFound } from "../dict/dict";
import { LpElement, lpGet } from "../listpack-element";
import {
  addressOfRank,
  newPack,
  Pack,
  packBeforeLex,
  packBelow,
  packDelete,
  packFind,
  packInsert,
  packSafeToAdd,
  packUpToLex,
  storeAddresses,
} from "./small-sorted-set";
import { insertRecord, removeRank, removeRecord } from "./tree";
import { MemberRecord, OrderedSet, RECORD_SCORE } from "./tree-node";
import {
  placeAfter,
  placeBefore,
  rankOfLex,
  rankOfRecord,
  rankOfScore,
  recordAt,
  seekRank,
  TreePlace,
} from "./tree-search";
import {
  addSearched,
  BigSortedSet,
  bigOfPack,
  newBig,
  packOfBig,
  sortedSetCount,
  sortedSetFreeSome,
} from "./value";

/** Enough for one short member. A pack grows as needed, and many sorted sets stay tiny. */
const FIRST_PACK_BYTES: usize = 16;

/**
 * A buffer for the text of an integer. The walk has its own, so that the text stays valid while other packs are read.
 */
const integerText: usize = memory.data(32, 16);

/** The current set. After a change, the caller writes `encoding` and `ptr` back to the entry. */
export class CurrentSortedSet {
  static encoding: u32 = 0;
  static ptr: usize = 0;
  /** The member that `find` has found: its record, or its address in the pack and its rank. */
  static found: usize = 0;
  static rank: u32 = 0;
  /** The score of the member that was found. */
  static score: f64 = 0;

  static open(encoding: u32, ptr: usize): void {
    CurrentSortedSet.encoding = encoding;
    CurrentSortedSet.ptr = ptr;
  }

  /** Creates a new, empty set. */
  static create(big: bool): void {
    CurrentSortedSet.encoding = big ? <u32>Encoding.SkipList : <u32>Encoding.Listpack;
    CurrentSortedSet.ptr = big ? newBig() : newPack(FIRST_PACK_BYTES);
  }

  @inline static isBig(): bool {
    return CurrentSortedSet.encoding != <u32>Encoding.Listpack;
  }

  static count(): u32 {
    return sortedSetCount(CurrentSortedSet.encoding, CurrentSortedSet.ptr);
  }

  static find(member: usize, length: u32): bool {
    if (CurrentSortedSet.isBig()) {
      CurrentSortedSet.found = dictFind(BigSortedSet.of(CurrentSortedSet.ptr).dict, member, length);
      if (CurrentSortedSet.found != 0)
        CurrentSortedSet.score = MemberRecord.score(CurrentSortedSet.found);
    } else {
      CurrentSortedSet.found = packFind(CurrentSortedSet.ptr, member, length);
      if (CurrentSortedSet.found != 0) {
        CurrentSortedSet.rank = Pack.index;
        CurrentSortedSet.score = Pack.score(CurrentSortedSet.ptr, CurrentSortedSet.rank);
      }
    }
    return CurrentSortedSet.found != 0;
  }

  /** Adds a member that `find` has not found. Returns false when memory is short. */
  static add(member: usize, length: u32, score: f64, entriesMax: f64, valueMax: f64): bool {
    if (!CurrentSortedSet.isBig()) {
      const small =
        <f64>Pack.count(CurrentSortedSet.ptr) + 1 <= entriesMax &&
        <f64>length <= valueMax &&
        packSafeToAdd(CurrentSortedSet.ptr, length);
      if (small) {
        CurrentSortedSet.ptr = packInsert(CurrentSortedSet.ptr, member, length, score);
        return true;
      }
      const big = bigOfPack(CurrentSortedSet.ptr);
      if (big == 0) return false;
      free(CurrentSortedSet.ptr);
      CurrentSortedSet.open(Encoding.SkipList, big);
      dictFind(BigSortedSet.of(big).dict, member, length);
    }
    addSearched(BigSortedSet.of(CurrentSortedSet.ptr), member, length, score);
    return true;
  }

  /** Changes the score of the member that was just found. `member` must be a copy of its bytes. */
  static setScore(member: usize, length: u32, score: f64): void {
    if (CurrentSortedSet.isBig()) {
      const big = BigSortedSet.of(CurrentSortedSet.ptr);
      removeRecord(big, CurrentSortedSet.found);
      store<f64>(CurrentSortedSet.found, score, RECORD_SCORE);
      insertRecord(big, CurrentSortedSet.found);
      return;
    }
    CurrentSortedSet.ptr = packDelete(
      CurrentSortedSet.ptr,
      CurrentSortedSet.found,
      CurrentSortedSet.rank,
      1,
    );
    CurrentSortedSet.ptr = packInsert(CurrentSortedSet.ptr, member, length, score);
  }

  /** Removes the member that was just found. */
  static removeFound(): void {
    if (!CurrentSortedSet.isBig()) {
      CurrentSortedSet.ptr = packDelete(
        CurrentSortedSet.ptr,
        CurrentSortedSet.found,
        CurrentSortedSet.rank,
        1,
      );
      return;
    }
    const big = BigSortedSet.of(CurrentSortedSet.ptr);
    const record = dictRemoveFound(big.dict);
    removeRecord(big, record);
    free(record);
  }

  static rankOfFound(): u32 {
    if (CurrentSortedSet.isBig())
      return rankOfRecord(OrderedSet.at(CurrentSortedSet.ptr), CurrentSortedSet.found);
    return CurrentSortedSet.rank;
  }

  /** Removes `count` members, beginning at the rank. */
  static removeRange(rank: u32, count: u32): void {
    if (count == 0) return;
    if (!CurrentSortedSet.isBig()) {
      CurrentSortedSet.ptr = packDelete(
        CurrentSortedSet.ptr,
        Pack.member(CurrentSortedSet.ptr, rank),
        rank,
        count,
      );
      return;
    }
    const big = BigSortedSet.of(CurrentSortedSet.ptr);
    for (; count > 0; count--) {
      const record = removeRank(big, rank);
      dictFind(big.dict, MemberRecord.member(record), MemberRecord.length(record));
      dictRemoveFound(big.dict);
      free(record);
    }
  }

  /** Returns how many members have a score below `score`, or with `passEqual`, not above it. */
  static rankOfScore(score: f64, passEqual: bool): u32 {
    if (CurrentSortedSet.isBig())
      return rankOfScore(OrderedSet.at(CurrentSortedSet.ptr), score, passEqual);
    return packBelow(CurrentSortedSet.ptr, score, passEqual);
  }

  /**
   * Returns how many members come before the bytes. In a pack, the first `from` members are counted without a
   * comparison.
   */
  static rankOfLex(from: u32, ptr: usize, length: u32, passEqual: bool): u32 {
    if (CurrentSortedSet.isBig())
      return rankOfLex(OrderedSet.at(CurrentSortedSet.ptr), ptr, length, passEqual);
    return packBeforeLex(CurrentSortedSet.ptr, from, ptr, length, passEqual);
  }

  /** As `rankOfLex`, but a pack is searched up to the rank `end`. The result is the same when all scores are equal. */
  static endOfLex(end: u32, ptr: usize, length: u32, passEqual: bool): u32 {
    if (CurrentSortedSet.isBig())
      return rankOfLex(OrderedSet.at(CurrentSortedSet.ptr), ptr, length, passEqual);
    return packUpToLex(CurrentSortedSet.ptr, end, ptr, length, passEqual);
  }

  /** Converts a big set to a pack. `bytes` is the size of its members. */
  static pack(bytes: usize): void {
    const pack = packOfBig(CurrentSortedSet.ptr, bytes);
    sortedSetFreeSome(Encoding.SkipList, CurrentSortedSet.ptr, u32.MAX_VALUE);
    CurrentSortedSet.open(Encoding.Listpack, pack);
  }

  /** Returns whether there is enough memory to convert a pack to a big set, which `add` may have to do. */
  static canConvert(): bool {
    if (CurrentSortedSet.isBig()) return true;
    return canAllocate(
      (Pack.bytes(CurrentSortedSet.ptr) << 1) + ((<usize>Pack.count(CurrentSortedSet.ptr)) << 6),
    );
  }

  static drop(): void {
    sortedSetFreeSome(CurrentSortedSet.encoding, CurrentSortedSet.ptr, u32.MAX_VALUE);
  }
}

/** A walk over the members of one set in either direction, beginning at any rank. The set must not change meanwhile. */
export class SortedSetWalk {
  static member: usize = 0;
  static length: u32 = 0;
  static score: f64 = 0;
  /** The member is an integer in a pack: its text is valid until the next step. */
  static isNumber: bool = false;
  static big: bool = false;
  static reverse: bool = false;
  /** The pack, for a small set. */
  static pack: usize = 0;
  /** The address of the next member in the pack, or the leaf that contains it; 0: the end. */
  static next: usize = 0;
  /** The next member's rank in the pack, or its index in the leaf. */
  static index: u32 = 0;

  /** Begins a walk over the current set at the rank. */
  static start(rank: u32, reverse: bool): void {
    SortedSetWalk.big = CurrentSortedSet.isBig();
    SortedSetWalk.reverse = reverse;
    SortedSetWalk.pack = CurrentSortedSet.ptr;
    SortedSetWalk.isNumber = false;
    SortedSetWalk.next = 0;
    if (rank >= CurrentSortedSet.count()) return;
    if (SortedSetWalk.big) {
      seekRank(OrderedSet.at(CurrentSortedSet.ptr), rank);
      SortedSetWalk.next = TreePlace.leaf;
      SortedSetWalk.index = TreePlace.index;
    } else {
      SortedSetWalk.next = reverse
        ? storeAddresses(CurrentSortedSet.ptr, rank)
        : Pack.member(CurrentSortedSet.ptr, rank);
      SortedSetWalk.index = rank;
    }
  }

  /** Reads the next member into `member`, `length` and `score`. Returns false when there is none. */
  static step(): bool {
    const at = SortedSetWalk.next;
    if (at == 0) return false;
    if (SortedSetWalk.big) {
      const record = recordAt(at, SortedSetWalk.index);
      SortedSetWalk.member = MemberRecord.member(record);
      SortedSetWalk.length = MemberRecord.length(record);
      SortedSetWalk.score = MemberRecord.score(record);
      if (SortedSetWalk.reverse) placeBefore(at, SortedSetWalk.index);
      else placeAfter(at, SortedSetWalk.index);
      SortedSetWalk.next = TreePlace.leaf;
      SortedSetWalk.index = TreePlace.index;
      return true;
    }
    SortedSetWalk.score = Pack.score(SortedSetWalk.pack, SortedSetWalk.index);
    lpGet(at);
    SortedSetWalk.isNumber = LpElement.isInteger;
    if (LpElement.isInteger) {
      SortedSetWalk.member = integerText;
      SortedSetWalk.length = <u32>writeInt64(integerText, LpElement.value);
    } else {
      SortedSetWalk.member = LpElement.ptr;
      SortedSetWalk.length = LpElement.length;
    }
    if (!SortedSetWalk.reverse) {
      SortedSetWalk.index++;
      SortedSetWalk.next =
        SortedSetWalk.index < Pack.count(SortedSetWalk.pack) ? Pack.after(at) : 0;
    } else if (SortedSetWalk.index > 0) {
      SortedSetWalk.index--;
      SortedSetWalk.next = addressOfRank(SortedSetWalk.pack, SortedSetWalk.index);
    } else SortedSetWalk.next = 0;
    return true;
  }
}
