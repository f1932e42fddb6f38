/**
 * The 128-bit variant of the XXH3 hash, for inputs of at least 4 bytes. It reuses the helpers of xxh3.ts and follows
 * the specification cited there.
 */
import {
  avalanche,
  hashLong,
  mergeSums,
  mix,
  PRIME_MX2,
  PRIME32_2,
  PRIME64_1,
  PRIME64_2,
  PRIME64_4,
  productHigh,
  secretPair,
} from "./xxh3";

export class Xxh128 {
  static low: u64 = 0;
  static high: u64 = 0;

  /** Sets `low` and `high` to the hash of the bytes. */
  static hash(ptr: usize, length: u32): void {
    if (length <= 8) hashUpTo8(ptr, length);
    else if (length <= 16) hashUpTo16(ptr, length);
    else if (length <= 240) hashUpTo240(ptr, length);
    else {
      Xxh128.low = hashLong(ptr, length);
      Xxh128.high = mergeSums(~(<u64>length * PRIME64_2), 117);
    }
  }
}

function hashUpTo8(ptr: usize, length: u32): void {
  const word = <u64>load<u32>(ptr) | ((<u64>load<u32>(ptr + length - 4)) << 32);
  const keyed = word ^ secretPair(16);
  const factor = PRIME64_1 + ((<u64>length) << 2);
  let low = keyed * factor;
  const high = productHigh(keyed, factor) + (low << 1);
  low ^= high >> 3;
  low = (low ^ (low >> 35)) * PRIME_MX2;
  Xxh128.low = low ^ (low >> 28);
  Xxh128.high = avalanche(high);
}

function hashUpTo16(ptr: usize, length: u32): void {
  const last = load<u64>(ptr + length - 8);
  const first = load<u64>(ptr) ^ last ^ secretPair(32);
  const second = last ^ secretPair(48);
  const high = productHigh(first, PRIME64_1) + second + (second & 0xffffffff) * (PRIME32_2 - 1);
  const low = (first * PRIME64_1 + ((<u64>(length - 1)) << 54)) ^ bswap<u64>(high);
  Xxh128.low = avalanche(low * PRIME64_2);
  Xxh128.high = avalanche(productHigh(low, PRIME64_2) + high * PRIME64_2);
}

function hashUpTo240(ptr: usize, length: u32): void {
  const end = ptr + length;
  Xxh128.low = <u64>length * PRIME64_1;
  Xxh128.high = 0;
  if (length <= 128) {
    for (let i = <i32>((length - 1) >> 5); i >= 0; i--) {
      mixTwoChunks(ptr + <usize>i * 16, end - 16 - <usize>i * 16, <usize>i * 32);
    }
  } else {
    for (let at: usize = 0; at < 128; at += 32) mixTwoChunks(ptr + at, ptr + at + 16, at);
    Xxh128.low = avalanche(Xxh128.low);
    Xxh128.high = avalanche(Xxh128.high);
    for (let at: usize = 128; at + 32 <= length; at += 32)
      mixTwoChunks(ptr + at, ptr + at + 16, at - 125);
    mixTwoChunks(end - 16, end - 32, 103);
  }
  const low = Xxh128.low;
  const high = Xxh128.high;
  Xxh128.low = avalanche(low + high);
  Xxh128.high = 0 - avalanche(low * PRIME64_1 + high * PRIME64_4 + <u64>length * PRIME64_2);
}

/** Mixes two chunks of 16 bytes into both halves of the state. */
function mixTwoChunks(first: usize, second: usize, offset: usize): void {
  Xxh128.low = (Xxh128.low + mix(first, offset)) ^ (load<u64>(second) + load<u64>(second, 8));
  Xxh128.high = (Xxh128.high + mix(second, offset + 16)) ^ (load<u64>(first) + load<u64>(first, 8));
}
