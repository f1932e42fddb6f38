/**
 * The hash bucket shared by the keyspace's hash tables (`keyspace/slot-table.ts`) and the hash tables inside values
 * (`structures/dict/`). A bucket is one cache line with room for 12 entries, and is searched with a single SIMD
 * comparison.
 *
 *   +0 12 x u8 tag (0: free; otherwise the highest bit is set)   +14 u8 overflow   +16 12 x u32 address
 *
 * Each kind of table has its own use for bytes 12, 13 and 15.
 */
import { Vector } from "./vector";

/** Size of a bucket in bytes. */
export const BUCKET: u32 = 64;
/** Number of places in a bucket. */
export const WIDTH: u32 = 12;
/** One bit for each place. */
export const TAG_MASK: u32 = 0xfff;
/** An overflow count that has reached this value never changes again. */
export const OVERFLOW_MAX: u32 = 255;

/** Each function returns places of the bucket at this address, one bit for each. */
export class Bucket {
  @inline static taken(bucket: usize): u32 {
    return Vector.highBits(bucket) & TAG_MASK;
  }
  @inline static vacant(bucket: usize): u32 {
    return Bucket.taken(bucket) ^ TAG_MASK;
  }
  @inline static matching(bucket: usize, tag: u8): u32 {
    return Vector.equalBytes(bucket, tag) & TAG_MASK;
  }
}
