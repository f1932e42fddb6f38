/** Detects duplicate fields or members in a listpack, including those that an insertion would create. */
import { hash32, hashSeed } from "../base/hash";
import { lpCount, lpFind, lpFirst, lpNext } from "./listpack";
import { LpElement, lpRead } from "./listpack-element";

/**
 * One bit for each value of a part of the hash. Each false alarm costs a search, so there are many more bits than
 * elements.
 */
const SEEN_WORDS_MAX: u32 = 1024;
const seen: usize = memory.data(SEEN_WORDS_MAX * 8, 16);
let seenMask: u32 = 0;

/** Forgets all marks, and prepares for about `count` texts. */
export function clearSeen(count: u32): void {
  seenMask = min(SEEN_WORDS_MAX - 1, u32.MAX_VALUE >> clz(count | 1));
  memory.fill(seen, 0, (seenMask + 1) << 3);
}

/** Marks a text. Returns true if it is certainly new. */
export function markSeen(ptr: usize, length: u32): bool {
  return markSeenHash(hash32(ptr, <i32>length, hashSeed));
}

/** Does the same for the text that has this hash. */
export function markSeenHash(hash: u32): bool {
  const word = seen + ((<usize>((hash >> 6) & seenMask)) << 3);
  const bit = (<u64>1) << (<u64>hash & 63);
  const marks = load<u64>(word);
  store<u64>(word, marks | bit);
  return (marks & bit) == 0;
}

/**
 * Returns whether an element occurs twice; `skip` elements after each one are not compared. Only elements whose bit
 * another one has set before are searched for.
 */
export function lpRepeats(lp: usize, skip: u32): bool {
  clearSeen(lpCount(lp));
  const first = lpFirst(lp);
  for (let p = first; p != 0;) {
    lpRead(p);
    const isNew = markSeen(LpElement.ptr, LpElement.length);
    if (!isNew && lpFind(lp, first, LpElement.ptr, LpElement.length, skip) != p) return true;
    p = lpNext(lp, p);
    for (let i: u32 = 0; i < skip && p != 0; i++) p = lpNext(lp, p);
  }
  return false;
}
