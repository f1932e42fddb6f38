/**
 * XXH3 with 64 bits, the seed 0 and the default secret, for DIGEST. Clients calculate the same hash themselves.
 * Source: "XXH3 Algorithm Overview" in https://github.com/Cyan4973/xxHash/blob/dev/doc/xxhash_spec.md
 */
import { Span } from "./span";

const PRIME32_1: u64 = 0x9e3779b1;
export const PRIME32_2: u64 = 0x85ebca77;
const PRIME32_3: u64 = 0xc2b2ae3d;
export const PRIME64_1: u64 = 0x9e3779b185ebca87;
export const PRIME64_2: u64 = 0xc2b2ae3d27d4eb4f;
const PRIME64_3: u64 = 0x165667b19e3779f9;
export const PRIME64_4: u64 = 0x85ebca77c2b2ae63;
const PRIME64_5: u64 = 0x27d4eb2f165667c5;
const PRIME_MX1: u64 = 0x165667919e3779f9;
export const PRIME_MX2: u64 = 0x9fb21c651e98df25;

const SECRET: usize = memory.data<u64>([
  0xbe4ba423396cfeb8, 0x1cad21f72c81017c, 0xdb979083e96dd4de, 0x1f67b3b7a4a44072,
  0x78e5c0cc4ee679cb, 0x2172ffcc7dd05a82, 0x8e2443f7744608b8, 0x4c263a81e69035e0,
  0xcb00c391bb52283c, 0xa32e531b8b65d088, 0x4ef90da297486471, 0xd8acdea946ef1938,
  0x3f349ce33f76faa8, 0x1d4f0bc7c7bbdcf9, 0x3159b4cd4be0518a, 0x647378d9c97e9fc8,
  0xc3ebd33483acc5ea, 0xeb6313faffa081c5, 0x49daf0b751dd0d17, 0x9e68d429265516d3,
  0xfca1477d58be162b, 0xce31d07ad1b8f88f, 0x280416958f3acb45, 0x7e404bbbcafbd7af,
]);
const SECRET_BYTES: usize = 192;
const STRIPE_BYTES: usize = 64;
const BLOCK_BYTES: usize = 16 * STRIPE_BYTES;

const FIRST_SUMS: usize = memory.data<u64>([
  PRIME32_3,
  PRIME64_1,
  PRIME64_2,
  PRIME64_3,
  PRIME64_4,
  PRIME32_2,
  PRIME64_5,
  PRIME32_1,
]);
/** The eight accumulators for long inputs. */
const sums: usize = memory.data(64, 16);

export function xxh3(ptr: usize, length: u32): u64 {
  if (length <= 3) return hashUpTo3(ptr, length);
  if (length <= 8) return hashUpTo8(ptr, length);
  if (length <= 16) return hashUpTo16(ptr, length);
  if (length <= 128) return hashUpTo128(ptr, length);
  return length <= 240 ? hashUpTo240(ptr, length) : hashLong(ptr, length);
}

/** Returns the XOR of the two words of the secret that begin at this offset. */
export function secretPair(offset: usize): u64 {
  return load<u64>(SECRET + offset) ^ load<u64>(SECRET + offset, 8);
}

export function avalanche(value: u64): u64 {
  value = (value ^ (value >> 37)) * PRIME_MX1;
  return value ^ (value >> 32);
}

/** Returns the upper half of the product, which has 128 bits. */
export function productHigh(a: u64, b: u64): u64 {
  const low: u64 = 0xffffffff;
  const first = (a >> 32) * (b & low) + (((a & low) * (b & low)) >> 32);
  const second = (a & low) * (b >> 32) + (first & low);
  return (a >> 32) * (b >> 32) + (first >> 32) + (second >> 32);
}

function foldedProduct(a: u64, b: u64): u64 {
  return (a * b) ^ productHigh(a, b);
}

/** Mixes 16 bytes with 16 bytes of the secret. */
export function mix(ptr: usize, offset: usize): u64 {
  const secret = SECRET + offset;
  const first = load<u64>(ptr) ^ load<u64>(secret);
  return foldedProduct(first, load<u64>(ptr, 8) ^ load<u64>(secret, 8));
}

function hashUpTo3(ptr: usize, length: u32): u64 {
  let value = secretPair(56);
  if (length != 0) {
    const first = <u32>load<u8>(ptr);
    const middle = <u32>load<u8>(ptr + (length >> 1));
    const combined =
      (middle << 24) | (first << 16) | (length << 8) | <u32>load<u8>(ptr + length - 1);
    value = <u64>(combined ^ load<u32>(SECRET) ^ load<u32>(SECRET, 4));
  }
  value = (value ^ (value >> 33)) * PRIME64_2;
  value = (value ^ (value >> 29)) * PRIME64_3;
  return value ^ (value >> 32);
}

function hashUpTo8(ptr: usize, length: u32): u64 {
  let value = (((<u64>load<u32>(ptr)) << 32) | <u64>load<u32>(ptr + length - 4)) ^ secretPair(8);
  value = (value ^ rotl<u64>(value, 49) ^ rotl<u64>(value, 24)) * PRIME_MX2;
  value = (value ^ ((value >> 35) + <u64>length)) * PRIME_MX2;
  return value ^ (value >> 28);
}

function hashUpTo16(ptr: usize, length: u32): u64 {
  const low = load<u64>(ptr) ^ secretPair(24);
  const high = load<u64>(ptr + length - 8) ^ secretPair(40);
  return avalanche(<u64>length + bswap<u64>(low) + high + foldedProduct(low, high));
}

function hashUpTo128(ptr: usize, length: u32): u64 {
  let sum = <u64>length * PRIME64_1;
  for (let at: usize = 0; at * 2 < <usize>length; at += 16) {
    sum += mix(ptr + at, at * 2) + mix(ptr + length - at - 16, at * 2 + 16);
  }
  return avalanche(sum);
}

function hashUpTo240(ptr: usize, length: u32): u64 {
  let sum = <u64>length * PRIME64_1;
  for (let at: usize = 0; at < 128; at += 16) sum += mix(ptr + at, at);
  sum = avalanche(sum);
  for (let at: usize = 128; at + 16 <= <usize>length; at += 16) sum += mix(ptr + at, at - 128 + 3);
  return avalanche(sum + mix(ptr + length - 16, 119));
}

export function hashLong(ptr: usize, length: u32): u64 {
  memory.copy(sums, FIRST_SUMS, 64);
  const end = ptr + length;
  for (; end - ptr > BLOCK_BYTES; ptr += BLOCK_BYTES) {
    Span.addStripes(sums, ptr, ptr + BLOCK_BYTES, SECRET);
    scramble();
  }
  Span.addStripes(sums, ptr, ptr + ((end - ptr - 1) & ~(STRIPE_BYTES - 1)), SECRET);
  Span.addStripes(sums, end - STRIPE_BYTES, end, SECRET + SECRET_BYTES - STRIPE_BYTES - 7);
  return mergeSums(<u64>length * PRIME64_1, 11);
}

/** Merges the accumulators of the last `hashLong` with the secret from this offset on. */
export function mergeSums(sum: u64, offset: usize): u64 {
  for (let at: usize = 0; at < STRIPE_BYTES; at += 16) sum += mix(sums + at, at + offset);
  return avalanche(sum);
}

function scramble(): void {
  for (let at: usize = 0; at < STRIPE_BYTES; at += 8) {
    const sum = load<u64>(sums + at);
    const secret = load<u64>(SECRET + SECRET_BYTES - STRIPE_BYTES + at);
    store<u64>(sums + at, (sum ^ (sum >> 47) ^ secret) * PRIME32_1);
  }
}
