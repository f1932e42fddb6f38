/**
 * The memory layout of the hash table of dict.ts, and access to its parts.
 *
 *   table      +0 cell (see below; with a directory: its address, and the progress of `dictTakeAny`)
 *              +8 u32 records   +12 u8 key offset   +13 u8 depth of the directory (0: none)   +14 u16 seed of the salt
 *   directory  +0 u32 segments that are as deep as the directory   +8 1 << depth cells
 *   cell       +0 u32 address of the buckets   +4 u32 number of buckets << 8 | depth of the segment
 *   bucket     +0 12 x u8 tag (0: free)   +14 u8 overflow   +16 12 x u32 record
 *   first one  +12 u16 and +15 u8: records of the segment
 */
import { hash32, hashSeed } from "../../base/hash";

export const HEADER: usize = 16;

/** The place that the last search has found, and other additional results. */
export class Dict {
  /** Where `dictNext` continues. */
  static at: u64 = 0;
  /** Where `dictScan` continues; 0: the scan is complete. */
  static cursor: u64 = 0;
  static position: u32 = 0;
  static tag: u32 = 0;
  /** The address of the place in a bucket where the record was found, and the bucket's number. */
  static found: usize = 0;
  static bucket: u32 = 0;
  /** For tests: how many records were put into buckets so far, both new and moved ones. */
  static placed: u32 = 0;
  /** For tests: how many records walks and random draws have read so far. */
  static visited: u32 = 0;

  @inline static depth(d: usize): u32 {
    return load<u8>(d, 13);
  }
  @inline static salt(d: usize): u32 {
    return (((<u32>load<u16>(d, 14)) << 1) * 0x9e3779b1) | 1;
  }
  @inline static keyPtr(d: usize, record: usize): usize {
    return record + <usize>load<u8>(d, 12);
  }
  /** Sets `tag` and `position` for a key. The functions that follow use them. */
  @inline static locate(d: usize, key: usize, length: u32): void {
    const hash = hash32(key, <i32>length, hashSeed);
    Dict.tag = (hash & 0x7f) | 0x80;
    Dict.position = hash * Dict.salt(d);
  }
  @inline static positionOf(d: usize, record: usize): u32 {
    return hash32(Dict.keyPtr(d, record), load<i32>(record), hashSeed) * Dict.salt(d);
  }
}

/** Access to a segment by its cell in the directory. */
export class SegmentCell {
  @inline static of(d: usize, position: u32): usize {
    const depth = Dict.depth(d);
    if (depth == 0) return d;
    return load<usize>(d) + 8 + ((<usize>(position >> (32 - depth))) << 3);
  }
  /** Returns the address of the first cell; the others follow it. */
  @inline static first(d: usize): usize {
    return Dict.depth(d) == 0 ? d : load<usize>(d) + 8;
  }
  @inline static buckets(cell: usize): usize {
    return load<usize>(cell);
  }
  @inline static count(cell: usize): u32 {
    return load<u32>(cell, 4) >> 8;
  }
  @inline static depth(cell: usize): u32 {
    return load<u8>(cell, 4);
  }
  @inline static set(cell: usize, buckets: usize, count: u32, depth: u32): void {
    store<usize>(cell, buckets);
    store<u32>(cell, (count << 8) | depth, 4);
  }
  @inline static used(cell: usize): u32 {
    const buckets = load<usize>(cell);
    return <u32>load<u16>(buckets, 12) | ((<u32>load<u8>(buckets, 15)) << 16);
  }
  @inline static setUsed(cell: usize, used: u32): void {
    const buckets = load<usize>(cell);
    store<u16>(buckets, <u16>used, 12);
    store<u8>(buckets, <u8>(used >> 16), 15);
  }
  @inline static home(position: u32, depth: u32, count: u32): u32 {
    return <u32>((<u64>(position << depth) * <u64>count) >> 32);
  }
}

export function dictCount(d: usize): u32 {
  return load<u32>(d, 8);
}
