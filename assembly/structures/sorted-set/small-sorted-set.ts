/**
 * Small sorted sets, called packs. Redis stores them as a listpack of member, score, member, score ... A pack has an
 * array of scores, followed by the members, both in order:
 *
 *   u32 bytes in total | u32 count << 2 | width | count scores of 1 << width bytes | members
 *
 *   width 0, 1, 2: all scores are integers of 8, 16, 32 bits; 3: doubles
 *   a member is the element of a listpack (listpack-element.ts) without its backlen
 *
 * This is smaller than the listpack, where a score takes up to 21 bytes, and a search by score reads only scores.
 * Members can only be read from the front. Files and payloads get the listpack of Redis
 * (sorted-set/redis-listpack.ts).
 */
import { compareBytes } from "../../base/bytes";
import { alloc, resize, roundedSize, usableSize } from "../../base/memory";
import { parsedInt64, parseInt64 } from "../../protocol/number";
import { lpSafeBytes } from "../listpack";
import {
  bareBytes,
  encodedSize,
  LpElement,
  lpEqualsParsed,
  lpRead,
  validEntrySize,
  writeBare,
} from "../listpack-element";

const SCORES: usize = 8;
export const DOUBLES: u32 = 3;
/** Packs longer than this grow by an eighth, so that appending stays cheap. */
const GROW_ABOVE: usize = 16384;

export class Pack {
  /** Rank of the member that `packFind` has found, or that was inserted. */
  static index: u32 = 0;

  @inline static bytes(pack: usize): usize {
    return load<u32>(pack);
  }
  @inline static count(pack: usize): u32 {
    return load<u32>(pack, 4) >> 2;
  }
  @inline static width(pack: usize): u32 {
    return <u32>load<u8>(pack, 4) & 3;
  }
  @inline static writeHeader(pack: usize, bytes: usize, count: u32, width: u32): void {
    store<u32>(pack, <u32>bytes);
    store<u32>(pack, (count << 2) | width, 4);
  }
  /** Returns the address of the first member. */
  @inline static members(pack: usize): usize {
    return pack + SCORES + ((<usize>Pack.count(pack)) << Pack.width(pack));
  }
  /** Returns the address of the member after the one at `at`. */
  @inline static after(at: usize): usize {
    return at + encodedSize(at);
  }
  static score(pack: usize, index: u32): f64 {
    const width = Pack.width(pack);
    const at = pack + SCORES + ((<usize>index) << width);
    if (width == 2) return <f64>load<i32>(at);
    if (width == DOUBLES) return load<f64>(at);
    return width == 1 ? <f64>load<i16>(at) : <f64>load<i8>(at);
  }
  /** Returns the address of the member with this rank. If the rank is the count, returns the end. */
  static member(pack: usize, index: u32): usize {
    if (index == Pack.count(pack)) return pack + Pack.bytes(pack);
    let at = Pack.members(pack);
    for (; index > 0; index--) at = Pack.after(at);
    return at;
  }
}

/** Returns the smallest width that can hold the score. */
export function scoreWidth(score: f64): u32 {
  if (!(abs(score) <= 2147483647)) return DOUBLES;
  const whole = <i32>score;
  if (<f64>whole != score) return DOUBLES;
  if (whole == <i32>(<i8>whole)) return 0;
  return whole == <i32>(<i16>whole) ? 1 : 2;
}

function storeScore(pack: usize, width: u32, index: u32, score: f64): void {
  const at = pack + SCORES + ((<usize>index) << width);
  // There is no -0 in Redis's listpack either.
  if (width == DOUBLES) store<f64>(at, score == 0 ? 0.0 : score);
  else if (width == 2) store<i32>(at, <i32>score);
  else if (width == 1) store<i16>(at, <i16>(<i32>score));
  else store<i8>(at, <i8>(<i32>score));
}

/** Creates an empty pack with space for `bytes` bytes of members and scores. */
export function newPack(bytes: usize): usize {
  const pack = alloc(SCORES + bytes);
  Pack.writeHeader(pack, SCORES, 0, 0);
  return pack;
}

/** Creates a pack for `count` members. The caller writes their elements from `Pack.members` on. */
export function sizedPack(count: u32, width: u32, memberBytes: usize): usize {
  const bytes = SCORES + ((<usize>count) << width) + memberBytes;
  const pack = alloc(bytes);
  Pack.writeHeader(pack, bytes, count, width);
  return pack;
}

/** Writes a score into a pack. The pack's width must be large enough for it. */
export function putScore(pack: usize, index: u32, score: f64): void {
  storeScore(pack, Pack.width(pack), index, score);
}

/** Returns the member that equals this text, or 0. */
export function packFind(pack: usize, member: usize, length: u32): usize {
  const isInteger = parseInt64(member, <i32>length);
  const value = isInteger ? parsedInt64() : 0;
  const count = Pack.count(pack);
  let at = Pack.members(pack);
  for (let index: u32 = 0; index < count; index++) {
    if (lpEqualsParsed(at, member, length, isInteger, value)) {
      Pack.index = index;
      return at;
    }
    at = Pack.after(at);
  }
  return 0;
}

/** Compares the member at `at` with the bytes. */
function compareMember(at: usize, ptr: usize, length: u32): i32 {
  lpRead(at);
  return compareBytes(LpElement.ptr, LpElement.length, ptr, length);
}

// Changing. These functions return the pack's address, which may be new.

/** Inserts a new member at its place in the order. */
export function packInsert(pack: usize, member: usize, length: u32, score: f64): usize {
  const count = Pack.count(pack);
  let at = Pack.members(pack);
  let index: u32 = 0;
  for (; index < count; index++) {
    const other = Pack.score(pack, index);
    if (other > score || (other == score && compareMember(at, member, length) > 0)) break;
    at = Pack.after(at);
  }
  return insertAt(pack, index, at, member, length, score);
}

/** Appends a member that belongs after all others. */
export function packAppend(pack: usize, member: usize, length: u32, score: f64): usize {
  return insertAt(pack, Pack.count(pack), pack + Pack.bytes(pack), member, length, score);
}

function insertAt(
  pack: usize,
  index: u32,
  at: usize,
  member: usize,
  length: u32,
  score: f64,
): usize {
  const size = <usize>bareBytes(member, length);
  const count = Pack.count(pack);
  const had = Pack.width(pack);
  const width = max(had, scoreWidth(score));
  const scoreBytes = (<usize>count + 1) << width;
  const before = at - Pack.members(pack);
  const after = pack + Pack.bytes(pack) - at;
  const bytes = SCORES + scoreBytes + before + size + after;
  if (bytes > usableSize(pack)) {
    const wanted = bytes > GROW_ABOVE ? bytes + (bytes >> 3) : bytes;
    pack = resize(pack, Pack.bytes(pack), wanted);
  }
  // Moves the last part first, so that nothing is overwritten before it has moved.
  const from = pack + SCORES + ((<usize>count) << had);
  const to = pack + SCORES + scoreBytes;
  if (after != 0) memory.copy(to + before + size, from + before, after);
  if (before != 0) memory.copy(to, from, before);
  if (width != had) widen(pack, count, width, index);
  else if (index != count) {
    const gap = pack + SCORES + ((<usize>index) << width);
    memory.copy(gap + ((<usize>1) << width), gap, (<usize>(count - index)) << width);
  }
  Pack.writeHeader(pack, bytes, count + 1, width);
  storeScore(pack, width, index, score);
  writeBare(to + before, member, length);
  Pack.index = index;
  return pack;
}

/** Makes the scores wider, and leaves a gap at `index`. */
function widen(pack: usize, count: u32, width: u32, index: u32): void {
  for (let i = count; i > 0;) {
    i--;
    storeScore(pack, width, i >= index ? i + 1 : i, Pack.score(pack, i));
  }
}

/** Deletes `removed` members, beginning with the one at `at`, which has the rank `index`. */
export function packDelete(pack: usize, at: usize, index: u32, removed: u32): usize {
  const count = Pack.count(pack);
  const width = Pack.width(pack);
  const members = Pack.members(pack);
  const end = pack + Pack.bytes(pack);
  let after = at;
  for (let i: u32 = 0; i < removed; i++) after = Pack.after(after);
  const gap = pack + SCORES + ((<usize>index) << width);
  const scoreBytes = (<usize>removed) << width;
  memory.copy(gap, gap + scoreBytes, (<usize>(count - index - removed)) << width);
  memory.copy(members - scoreBytes, members, at - members);
  memory.copy(at - scoreBytes, after, end - after);
  const bytes = end - pack - scoreBytes - (after - at);
  Pack.writeHeader(pack, bytes, count - removed, width);
  return roundedSize(bytes) << 1 <= usableSize(pack) ? resize(pack, bytes, bytes) : pack;
}

export function packCopy(pack: usize): usize {
  const copy = alloc(Pack.bytes(pack));
  memory.copy(copy, pack, Pack.bytes(pack));
  return copy;
}

/** Frees the unused part of the allocation. */
export function packTrim(pack: usize): usize {
  return resize(pack, Pack.bytes(pack), Pack.bytes(pack));
}

/** Returns whether a member can be added and the set's listpack stays within the limit of Redis. */
export function packSafeToAdd(pack: usize, length: u32): bool {
  return lpSafeBytes(<u64>Pack.bytes(pack) + <u64>length);
}

// Ranks.

/** Returns how many members have a score below `score`, or with `passEqual`, not above it. */
export function packBelow(pack: usize, score: f64, passEqual: bool): u32 {
  const count = Pack.count(pack);
  let rank: u32 = 0;
  for (; rank < count; rank++) {
    const at = Pack.score(pack, rank);
    if (at > score || (at == score && !passEqual)) break;
  }
  return rank;
}

/**
 * Returns how many members come before the bytes, or with `passEqual`, are equal to them. The first `from` members
 * are counted without a comparison.
 */
export function packBeforeLex(
  pack: usize,
  from: u32,
  ptr: usize,
  length: u32,
  passEqual: bool,
): u32 {
  const count = Pack.count(pack);
  let at = Pack.members(pack);
  let rank: u32 = 0;
  for (; rank < count; rank++) {
    if (rank >= from) {
      const order = compareMember(at, ptr, length);
      if (order > 0 || (order == 0 && !passEqual)) break;
    }
    at = Pack.after(at);
  }
  return rank;
}

/**
 * As `packBeforeLex`, searching the members below the rank `end`: returns the rank after the last one that comes
 * before the bytes, or with `passEqual`, is equal to them.
 */
export function packUpToLex(pack: usize, end: u32, ptr: usize, length: u32, passEqual: bool): u32 {
  const last = min(end, Pack.count(pack));
  let at = Pack.members(pack);
  let rank: u32 = 0;
  for (let index: u32 = 0; index < last; index++) {
    const order = compareMember(at, ptr, length);
    if (order < 0 || (order == 0 && passEqual)) rank = index + 1;
    at = Pack.after(at);
  }
  return rank;
}

// Walking backwards.

const ADDRESSES_MAX: u32 = 256;
const addresses: usize = memory.data(256 * 4, 16);
/** The trail has the addresses of the members from this rank on. */
let addressesFrom: u32 = 0;

/**
 * Stores the addresses of the members up to the rank `last`, for `addressOfRank`. Returns the address of the last one.
 */
export function storeAddresses(pack: usize, last: u32): usize {
  addressesFrom = last < ADDRESSES_MAX ? 0 : last - ADDRESSES_MAX + 1;
  let at = Pack.member(pack, addressesFrom);
  for (let index = addressesFrom; index < last; index++) {
    store<usize>(addresses + ((<usize>(index - addressesFrom)) << 2), at);
    at = Pack.after(at);
  }
  return at;
}

/** Returns the address of the member with this rank. The rank must be below the one that was requested before. */
export function addressOfRank(pack: usize, index: u32): usize {
  if (index < addressesFrom) return storeAddresses(pack, index);
  return load<usize>(addresses + ((<usize>(index - addressesFrom)) << 2));
}

/** Checks the invariants, for tests: the members are valid and fill the pack. */
export function checkPack(pack: usize): bool {
  const end = pack + Pack.bytes(pack);
  const count = Pack.count(pack);
  if (Pack.bytes(pack) > usableSize(pack) || Pack.members(pack) > end) return false;
  let at = Pack.members(pack);
  for (let index: u32 = 0; index < count; index++) {
    if (at >= end) return false;
    const size = validEntrySize(at, end);
    if (size == 0 || size > <u64>(end - at)) return false;
    at = Pack.after(at);
  }
  return at == end;
}
