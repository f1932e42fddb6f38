/**
 * The key that XADD IDMPAUTO derives from an entry's content. It equals that of Redis 8.8, so a producer's retry is
 * recognized after a failover from or to Redis, too. The order of the fields does not matter.
 *
 * Each pair is hashed with XXH3 (128 bits) as: field, the field's length in 8 bytes, value. The sum and the xor of
 * these hashes are combined.
 */
import { copyBytes } from "../../base/bytes";
import { Arg, argc } from "../../base/frame";
import { alloc, canAllocate, free } from "../../base/memory";
import { Xxh128 } from "../../base/xxh128";

export const CONTENT_KEY_BYTES: u32 = 16;

const keyBytes: usize = memory.data(16, 16);

/** Returns the key of the pairs from argument `first` on. Valid until the next call. Returns 0 when memory is short. */
export function contentKey(first: u32): usize {
  let longest: u32 = 0;
  for (let i = first; i < argc; i += 2) longest = max(longest, Arg.length(i) + Arg.length(i + 1));
  if (!canAllocate(<usize>longest + 8)) return 0;
  const pair = alloc(<usize>longest + 8);
  let sumLow: u64 = 0;
  let sumHigh: u64 = 0;
  let xorLow: u64 = 0;
  let xorHigh: u64 = 0;
  for (let i = first; i < argc; i += 2) {
    const length = Arg.length(i);
    copyBytes(pair, Arg.ptr(i), length);
    store<u64>(pair + length, length);
    copyBytes(pair + length + 8, Arg.ptr(i + 1), Arg.length(i + 1));
    Xxh128.hash(pair, length + 8 + Arg.length(i + 1));
    sumLow += Xxh128.low;
    sumHigh += Xxh128.high;
    xorLow ^= Xxh128.low;
    xorHigh ^= Xxh128.high;
  }
  free(pair);
  store<u64>(keyBytes, sumLow ^ rotl<u64>(xorHigh, 1));
  store<u64>(keyBytes, sumHigh ^ rotl<u64>(xorLow, 1), 8);
  return keyBytes;
}
