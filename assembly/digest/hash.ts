/**
 * The hash functions for the data digest. They also count the work that they do, so that a snapshot step can stop when
 * it reaches its limit.
 */
import { avalanche, PRIME64_1, PRIME64_2, xxh3 } from "../base/xxh3";
import { StepLimits } from "../rdb/save-cursor";
import { LpElement, lpRead } from "../structures/listpack-element";

/** Hashing a short text takes about as long as hashing this many further bytes. */
const CALL_BYTES: u32 = 8;

export class Digest {
  /** The hash of the current value so far. */
  static value: u64 = 0;
  /** Keys and fields that expire at this time or earlier are left out. All nodes get the same time. */
  static expiredAt: i64 = 0;
  /** A digest writes almost nothing, so the bytes that it has hashed count against the budget of a step instead. */
  static hashedBytes: usize = 0;

  /** Adds a part whose position in the value matters. */
  @inline static append(part: u64): void {
    Digest.value = combine(Digest.value, part);
  }

  /** Adds an element of a collection that has no order. */
  @inline static include(element: u64): void {
    Digest.value += element;
  }

  /** Counts an element, and returns whether the step must end. */
  static endsStep(): bool {
    return StepLimits.countElement() || Digest.hashedBytes >= StepLimits.until;
  }
}

/** A change of only one of the two arguments always changes the result. */
export function combine(first: u64, second: u64): u64 {
  return avalanche(first * PRIME64_1 + second + PRIME64_2);
}

export function hashBytes(ptr: usize, length: u32): u64 {
  Digest.hashedBytes += length + CALL_BYTES;
  return xxh3(ptr, length);
}

/** An integer in a listpack has the hash of its decimal text. */
export function hashElement(element: usize): u64 {
  lpRead(element);
  return hashBytes(LpElement.ptr, LpElement.length);
}

/** Some encodings drop the sign of a zero, and processors differ in the bits of a NaN. */
export function hashDouble(value: f64): u64 {
  if (value == 0) return 0;
  return F64.isNaN(value) ? u64.MAX_VALUE : reinterpret<u64>(value);
}
