/**
 * Small sorted sets in the format of Redis, for files and payloads: a listpack of member, score, member, score ... in
 * order. Scores have the same text as in Redis 7.0 (zzlInsertAt in t_zset.c): whole numbers as integers, others with
 * the digits of `double-format`.
 */
import { copyBytes } from "../../base/bytes";
import { Settings } from "../../base/frame";
import { alloc, free } from "../../base/memory";
import { parseDouble, parsedDouble, writeDouble, writeDouble17 } from "../../protocol/double";
import { Setting } from "../../settings";
import { LP_EMPTY, LP_HEADER, lpCount, lpFirst, lpNext } from "../listpack";
import {
  backlenSize,
  encodedSize,
  integerBytes,
  LpElement,
  lpGet,
  writeBacklen,
  writeIntegerElement,
} from "../listpack-element";
import { DOUBLES, Pack, putScore, scoreWidth, sizedPack } from "./small-sorted-set";

const scoreText: usize = memory.data(32, 16);
/** The largest score that double2ll (util.c) treats as an integer: half of the range of 64 bits. */
const WHOLE_MAX: f64 = 4611686018427387904;
/** Size of the longest score element, and of the longest backlen after a member. */
const SCORE_MAX: usize = 28;
const BACKLEN_MAX: usize = 5;

/** Returns the score in the element at `p`; NaN for a text that is not a number. */
export function scoreAt(p: usize): f64 {
  lpGet(p);
  if (LpElement.isInteger) return <f64>LpElement.value;
  return parseDouble(LpElement.ptr, <i32>LpElement.length) ? parsedDouble() : NaN;
}

/** Returns whether a listpack stores the score as an integer. */
export function isIntegerScore(score: f64): bool {
  return abs(score) <= WHOLE_MAX && score == trunc(score);
}

/**
 * Returns a new pack with the content of a valid listpack of members and scores, in the same order. The caller keeps
 * the listpack. Returns 0 if a score is not a number.
 */
export function packOfListpack(lp: usize): usize {
  let width: u32 = 0;
  let bytes: usize = 0;
  for (let p = lpFirst(lp); p != 0; p = lpNext(lp, p)) {
    bytes += encodedSize(p);
    p = lpNext(lp, p);
    if (width != DOUBLES) width = max(width, scoreWidth(scoreAt(p)));
  }
  const pack = sizedPack(lpCount(lp) >> 1, width, bytes);
  let at = Pack.members(pack);
  let index: u32 = 0;
  for (let p = lpFirst(lp); p != 0; p = lpNext(lp, p)) {
    const size = encodedSize(p);
    copyBytes(at, p, size);
    at += size;
    p = lpNext(lp, p);
    const score = scoreAt(p);
    if (F64.isNaN(score)) {
      free(pack);
      return 0;
    }
    putScore(pack, index, score);
    index++;
  }
  return pack;
}

/** Returns how many bytes are enough for `listpackOfPack`. */
export function listpackBytesMax(pack: usize): usize {
  const members = Pack.bytes(pack) - (Pack.members(pack) - pack);
  return <usize>LP_EMPTY + members + <usize>Pack.count(pack) * (SCORE_MAX + BACKLEN_MAX);
}

/**
 * Returns a listpack with the content of a pack; the caller must free it and keeps the pack. A snapshot may call this
 * while a command is running, so it uses no state that commands use.
 */
export function listpackOfPack(pack: usize): usize {
  const lp = alloc(listpackBytesMax(pack));
  const count = Pack.count(pack);
  let from = Pack.members(pack);
  let at = lp + LP_HEADER;
  for (let index: u32 = 0; index < count; index++) {
    const size = encodedSize(from);
    copyBytes(at, from, size);
    writeBacklen(at + size, size);
    at += size + backlenSize(size);
    from += size;
    at = writeScore(at, Pack.score(pack, index));
  }
  store<u8>(at, 0xff);
  store<u32>(lp, <u32>(at - lp) + 1);
  store<u16>(lp, <u16>min<u32>(count << 1, 0xffff), 4);
  return lp;
}

/** Writes the text that a listpack has for a score that is no integer. Returns its length. */
export function writeStoredScore(out: usize, score: f64): i32 {
  return Settings.isOn(Setting.ShortestDoubles)
    ? writeDouble(out, score, true)
    : writeDouble17(out, score);
}

/** Writes the element of a score. Returns its end. */
function writeScore(at: usize, score: f64): usize {
  if (isIntegerScore(score)) {
    const bytes = integerBytes(<i64>score);
    writeIntegerElement(at, bytes, <i64>score);
    return at + bytes + 1;
  }
  const length = <u32>writeStoredScore(scoreText, score);
  store<u8>(at, <u8>(0x80 | length));
  copyBytes(at + 1, scoreText, length);
  store<u8>(at + 1 + length, <u8>(length + 1));
  return at + length + 2;
}
