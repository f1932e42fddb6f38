/** Sorted set values in RDB files and in digests. Formats: Redis 7.0 rdb.c; digest: debug.c. */
import { Encoding } from "../abi";
import { Settings } from "../base/frame";
import { canAllocate, canBorrow, free } from "../base/memory";
import { parseDouble, parsedDouble, writeDouble17 } from "../protocol/double";
import { Setting } from "../settings";
import { mix, xor } from "../snapshot/digest-sum";
import { dictFind } from "../structures/dict/dict";
import {
  lpBytes,
  lpCopy,
  lpCount,
  lpFirst,
  lpNext,
  lpSafeToAdd,
  lpValid,
} from "../structures/listpack";
import { LpElement, lpRead } from "../structures/listpack-element";
import { lpRepeats } from "../structures/listpack-repeats";
import {
  listpackBytesMax,
  listpackOfPack,
  packOfListpack,
  scoreAt,
} from "../structures/sorted-set/redis-listpack";
import { CurrentSortedSet, SortedSetWalk } from "../structures/sorted-set/sorted-set";
import { MemberRecord, OrderedSet } from "../structures/sorted-set/tree-node";
import { lastLeaf, leafBefore, leafCount, recordAt } from "../structures/sorted-set/tree-search";
import {
  addSearched,
  BigSortedSet,
  canAddMember,
  newBig,
  packOfBig,
  sortedSetFreeSome,
} from "../structures/sorted-set/value";
import { RdbType } from "./format";
import { Loading } from "./read-value-state";
import { RdbReader, RdbString } from "./reader";
import { SaveCursor, StepLimits } from "./save-cursor";
import { RdbWriter } from "./writer";
import { listpackOfZiplist } from "./ziplist";

/** Returns the RDB type of the value. */
export function sortedSetRdbType(encoding: u32, _ptr: usize): u32 {
  return encoding == <u32>Encoding.Listpack ? RdbType.ZSetListpack : RdbType.ZSet2;
}

/**
 * Continues writing the value with `RdbWriter`. Returns whether all of it is written; see `SaveCursor`. A big set is
 * written from its end, so that loading it always inserts at the front.
 */
export function saveSortedSet(cursor: SaveCursor): bool {
  if (cursor.encoding == <u32>Encoding.Listpack) {
    savePack(cursor.ptr);
    return true;
  }
  if (cursor.step == 0) {
    cursor.step = 1;
    const set = OrderedSet.at(cursor.ptr);
    RdbWriter.length(set.count);
    cursor.node = lastLeaf(set);
    cursor.index = cursor.node == 0 ? 0 : leafCount(cursor.node);
  }
  let leaf = cursor.node;
  let index = cursor.index;
  while (leaf != 0) {
    while (index > 0) {
      const record = recordAt(leaf, --index);
      RdbWriter.string(MemberRecord.member(record), MemberRecord.length(record));
      RdbWriter.u64(reinterpret<u64>(MemberRecord.score(record)));
      if (!StepLimits.countElement()) continue;
      cursor.node = leaf;
      cursor.index = index;
      return false;
    }
    leaf = leafBefore(leaf);
    if (leaf != 0) index = leafCount(leaf);
  }
  return true;
}

function savePack(pack: usize): void {
  if (!canBorrow(listpackBytesMax(pack))) {
    RdbWriter.failed = true;
    return;
  }
  const lp = listpackOfPack(pack);
  RdbWriter.string(lp, <u32>lpBytes(lp));
  free(lp);
}

/** Begins reading a value of the RDB type: see `Loading` in read-value-state.ts. */
export function beginSortedSet(type: u32): bool {
  if (type == RdbType.ZSetListpack || type == RdbType.ZSetZiplist) {
    if (!RdbReader.string(1)) return false;
    const owned = RdbString.owned;
    const loaded = loadPacked(type == RdbType.ZSetZiplist);
    free(owned);
    return loaded;
  }
  if (!RdbReader.length()) return false;
  Loading.left = RdbReader.value;
  Loading.state = 0;
  if (Loading.left == 0) return true;
  if (!canAllocate(4096)) return RdbReader.outOfMemory();
  Loading.ptr = newBig();
  Loading.encoding = Encoding.SkipList;
  return true;
}

/** Creates a set from the listpack or ziplist in `RdbString`: a big one if it has too many members for a small one. */
function loadPacked(ziplist: bool): bool {
  const length = <usize>RdbString.length;
  if (!canAllocate(length * 3 + 64)) return RdbReader.outOfMemory();
  let lp: usize = 0;
  if (ziplist) lp = listpackOfZiplist(RdbString.ptr, length);
  else if (lpValid(RdbString.ptr, length, true)) lp = lpCopy(RdbString.ptr, length);
  if (lp == 0) return RdbReader.corrupt();
  const count = lpCount(lp);
  if ((count & 1) != 0) {
    free(lp);
    return RdbReader.corrupt();
  }
  const small = <f64>(count >> 1) <= Settings.value(Setting.ZsetMaxListpackEntries);
  if (small && count <= QUICK_MAX) return keepSmall(lp);
  return convert(lp, small);
}

/** Up to this many elements, duplicate members are found with `lpRepeats`; above, with a table. */
const QUICK_MAX: u32 = 256;

function keepSmall(lp: usize): bool {
  Loading.ptr = lpRepeats(lp, 1) ? 0 : packOfListpack(lp);
  Loading.encoding = Encoding.Listpack;
  free(lp);
  return Loading.ptr != 0 ? true : RdbReader.corrupt();
}

/** Creates a big set from the listpack, which finds duplicate members. With `keep`, the result is a pack instead. */
function convert(lp: usize, keep: bool): bool {
  if (!canAllocate(lpBytes(lp) * 2 + <usize>lpCount(lp) * 32)) {
    free(lp);
    return RdbReader.outOfMemory();
  }
  const ptr = newBig();
  const big = BigSortedSet.of(ptr);
  let sound = true;
  let p = lpFirst(lp);
  while (p != 0) {
    const scoreElement = lpNext(lp, p);
    const score = scoreAt(scoreElement);
    sound = !F64.isNaN(score);
    if (!sound) break;
    lpRead(p);
    sound = dictFind(big.dict, LpElement.ptr, LpElement.length) == 0;
    if (!sound) break;
    addSearched(big, LpElement.ptr, LpElement.length, score);
    p = lpNext(lp, scoreElement);
  }
  if (!sound || keep) sortedSetFreeSome(Encoding.SkipList, ptr, u32.MAX_VALUE);
  Loading.ptr = sound ? (keep ? packOfListpack(lp) : ptr) : 0;
  free(lp);
  if (!sound) return RdbReader.corrupt();
  Loading.encoding = keep ? Encoding.Listpack : Encoding.SkipList;
  return true;
}

/**
 * The score that was read last. As text, it begins with its length; three lengths are codes for NaN and the infinities
 * (rdbLoadDoubleValue).
 */
let readScore: f64 = 0;
function readTextScore(): bool {
  if (!RdbReader.hasBytes(1)) return false;
  const length = <u32>load<u8>(RdbReader.at);
  RdbReader.at += 1;
  if (length == 253) return RdbReader.corrupt();
  if (length >= 254) {
    readScore = length == 255 ? -Infinity : Infinity;
    return true;
  }
  const at = RdbReader.at;
  if (!RdbReader.skip(length)) return false;
  if (!parseDouble(at, <i32>length)) return RdbReader.corrupt();
  readScore = parsedDouble();
  return true;
}

function readBinaryScore(): bool {
  const at = RdbReader.at;
  if (!RdbReader.skip(8)) return false;
  readScore = load<f64>(at);
  return F64.isNaN(readScore) ? RdbReader.corrupt() : true;
}

/** Reads one more element. */
export function continueSortedSet(): bool {
  if (!RdbReader.string(1)) return false;
  const ptr = RdbString.ptr;
  const length = RdbString.length;
  const owned = RdbString.owned;
  const read =
    (Loading.rdbType == RdbType.ZSet2 ? readBinaryScore() : readTextScore()) &&
    addLoaded(ptr, length);
  free(owned);
  return read;
}

function addLoaded(ptr: usize, length: u32): bool {
  if (!canAddMember(length)) return RdbReader.outOfMemory();
  const big = BigSortedSet.of(Loading.ptr);
  if (dictFind(big.dict, ptr, length) != 0) return RdbReader.corrupt();
  addSearched(big, ptr, length, readScore);
  // The high 32 bits are the length of the longest member, the low ones the total size of all members.
  const longest = max<u64>(Loading.state >> 32, length);
  const bytes = min<u64>((Loading.state & 0xffffffff) + <u64>length, 0xffffffff);
  Loading.state = (longest << 32) | bytes;
  if (Loading.left == 1) packLoaded(longest, bytes);
  return true;
}

/** Converts a small set to a pack after its last element. */
function packLoaded(longest: u64, bytes: u64): void {
  const count = OrderedSet.at(Loading.ptr).count;
  if (
    <f64>count > Settings.value(Setting.ZsetMaxListpackEntries) ||
    <f64>longest > Settings.value(Setting.ZsetMaxListpackValue) ||
    !lpSafeToAdd(0, bytes) ||
    !canAllocate(<usize>bytes * 2 + ((<usize>count) << 5))
  ) {
    return;
  }
  const pack = packOfBig(Loading.ptr, <usize>bytes);
  sortedSetFreeSome(Encoding.SkipList, Loading.ptr, u32.MAX_VALUE);
  Loading.ptr = pack;
  Loading.encoding = Encoding.Listpack;
}

const elementDigest: usize = memory.data(32, 16);
const scoreText: usize = memory.data(32, 16);

/** Mixes the elements into the digest at `sum`. */
export function digestSortedSet(sum: usize, encoding: u32, ptr: usize): void {
  CurrentSortedSet.open(encoding, ptr);
  SortedSetWalk.start(0, false);
  while (SortedSetWalk.step()) {
    memory.fill(elementDigest, 0, 20);
    mix(elementDigest, SortedSetWalk.member, SortedSetWalk.length);
    mix(elementDigest, scoreText, <u32>writeDouble17(scoreText, SortedSetWalk.score));
    xor(sum, elementDigest, 20);
  }
}
