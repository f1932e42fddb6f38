/** Finds out whether a listpack from a file has a field or member twice. */
import { hash32, hashSeed } from "../base/hash";
import { lpCount, lpFind, lpFirst, lpNext } from "./listpack";
import { LpElement, lpRead } from "./listpack-element";

/** One bit for each value of a part of the hash. Each false alarm costs a search, so there are many more bits than elements. */
const SEEN_WORDS_MAX: u32 = 1024;
const seen: usize = memory.data(SEEN_WORDS_MAX * 8, 16);

/**
 * Returns whether an element occurs twice; `skip` elements after each one are not compared. Only elements whose bit
 * another one has set before are searched for.
 */
export function lpRepeats(lp: usize, skip: u32): bool {
  const mask = min(SEEN_WORDS_MAX - 1, u32.MAX_VALUE >> clz(lpCount(lp) | 1));
  memory.fill(seen, 0, (mask + 1) << 3);
  const first = lpFirst(lp);
  for (let p = first; p != 0; ) {
    lpRead(p);
    const hash = hash32(LpElement.ptr, <i32>LpElement.length, hashSeed);
    const word = seen + ((<usize>((hash >> 6) & mask)) << 3);
    const bit = (<u64>1) << (<u64>hash & 63);
    const marks = load<u64>(word);
    if ((marks & bit) != 0 && lpFind(lp, first, LpElement.ptr, LpElement.length, skip) != p) {
      return true;
    }
    store<u64>(word, marks | bit);
    p = lpNext(lp, p);
    for (let i: u32 = 0; i < skip && p != 0; i++) p = lpNext(lp, p);
  }
  return false;
}
