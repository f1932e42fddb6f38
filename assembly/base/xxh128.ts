/**
 * XXH3 with 128 bits, the default secret and the seed 0, for inputs of at least 4 bytes.
 *
 * Source: https://github.com/Cyan4973/xxHash/blob/dev/doc/xxhash_spec.md
 */

const PRIME32_1: u64 = 0x9e3779b1;
const PRIME32_2: u64 = 0x85ebca77;
const PRIME32_3: u64 = 0xc2b2ae3d;
const PRIME64_1: u64 = 0x9e3779b185ebca87;
const PRIME64_2: u64 = 0xc2b2ae3d27d4eb4f;
const PRIME64_3: u64 = 0x165667b19e3779f9;
const PRIME64_4: u64 = 0x85ebca77c2b2ae63;
const PRIME64_5: u64 = 0x27d4eb2f165667c5;
const PRIME_MX1: u64 = 0x165667919e3779f9;
const PRIME_MX2: u64 = 0x9fb21c651e98df25;

export class Xxh128 {
  static low: u64 = 0;
  static high: u64 = 0;

  /** Sets `low` and `high` to the hash of the bytes. */
  static hash(ptr: usize, length: u32): void {
    if (length <= 8) hashUpTo8(ptr, length);
    else if (length <= 16) hashUpTo16(ptr, length);
    else if (length <= 240) hashUpTo240(ptr, length);
    else {
      accumulateAll(ptr, length);
      Xxh128.low = mergeLanes(11, <u64>length * PRIME64_1);
      Xxh128.high = mergeLanes(117, ~(<u64>length * PRIME64_2));
    }
  }
}

function hashUpTo8(ptr: usize, length: u32): void {
  const word = <u64>load<u32>(ptr) | ((<u64>load<u32>(ptr + length - 4)) << 32);
  const keyed = word ^ secretAt(16) ^ secretAt(24);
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
  const first = load<u64>(ptr) ^ last ^ secretAt(32) ^ secretAt(40);
  const second = last ^ secretAt(48) ^ secretAt(56);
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
  Xxh128.low = (Xxh128.low + mixChunk(first, offset)) ^ (load<u64>(second) + load<u64>(second, 8));
  Xxh128.high =
    (Xxh128.high + mixChunk(second, offset + 16)) ^ (load<u64>(first) + load<u64>(first, 8));
}

// Parts that XXH3 with 64 bits has, too.

const secret: usize = memory.data<u64>([
  0xbe4ba423396cfeb8, 0x1cad21f72c81017c, 0xdb979083e96dd4de, 0x1f67b3b7a4a44072,
  0x78e5c0cc4ee679cb, 0x2172ffcc7dd05a82, 0x8e2443f7744608b8, 0x4c263a81e69035e0,
  0xcb00c391bb52283c, 0xa32e531b8b65d088, 0x4ef90da297486471, 0xd8acdea946ef1938,
  0x3f349ce33f76faa8, 0x1d4f0bc7c7bbdcf9, 0x3159b4cd4be0518a, 0x647378d9c97e9fc8,
  0xc3ebd33483acc5ea, 0xeb6313faffa081c5, 0x49daf0b751dd0d17, 0x9e68d429265516d3,
  0xfca1477d58be162b, 0xce31d07ad1b8f88f, 0x280416958f3acb45, 0x7e404bbbcafbd7af,
]);
const firstLanes: usize = memory.data<u64>([
  PRIME32_3,
  PRIME64_1,
  PRIME64_2,
  PRIME64_3,
  PRIME64_4,
  PRIME32_2,
  PRIME64_5,
  PRIME32_1,
]);
const lanes: usize = memory.data(64, 16);

function secretAt(offset: usize): u64 {
  return load<u64>(secret + offset);
}

/** Returns the upper half of the product of 128 bits. */
function productHigh(a: u64, b: u64): u64 {
  const cross = (a >> 32) * (b & 0xffffffff) + (((a & 0xffffffff) * (b & 0xffffffff)) >> 32);
  const other = (a & 0xffffffff) * (b >> 32) + (cross & 0xffffffff);
  return (a >> 32) * (b >> 32) + (cross >> 32) + (other >> 32);
}

function avalanche(value: u64): u64 {
  value = (value ^ (value >> 37)) * PRIME_MX1;
  return value ^ (value >> 32);
}

function mixChunk(ptr: usize, offset: usize): u64 {
  const a = load<u64>(ptr) ^ secretAt(offset);
  const b = load<u64>(ptr, 8) ^ secretAt(offset + 8);
  return (a * b) ^ productHigh(a, b);
}

function accumulate(stripe: usize, offset: usize): void {
  for (let at: usize = 0; at < 64; at += 8) {
    const keyed = load<u64>(stripe + at) ^ secretAt(offset + at);
    const sum = load<u64>(stripe + (at ^ 8)) + (keyed & 0xffffffff) * (keyed >> 32);
    store<u64>(lanes + at, load<u64>(lanes + at) + sum);
  }
}

/** Accumulates stripes of 64 bytes, and scrambles the lanes after each block of 16 stripes. */
function accumulateAll(ptr: usize, length: u32): void {
  memory.copy(lanes, firstLanes, 64);
  for (let stripe: usize = 0; stripe < <usize>((length - 1) >> 6); stripe++) {
    accumulate(ptr + (stripe << 6), (stripe & 15) << 3);
    if ((stripe & 15) != 15) continue;
    for (let at: usize = 0; at < 64; at += 8) {
      const lane = load<u64>(lanes + at);
      store<u64>(lanes + at, (lane ^ (lane >> 47) ^ secretAt(128 + at)) * PRIME32_1);
    }
  }
  accumulate(ptr + length - 64, 121);
}

function mergeLanes(offset: usize, sum: u64): u64 {
  for (let at: usize = 0; at < 64; at += 16) sum += mixChunk(lanes + at, offset + at);
  return avalanche(sum);
}
