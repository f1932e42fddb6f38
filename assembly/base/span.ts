/**
 * SIMD loops over long strings, used by the bitmap commands and XXH3. As in `vector.ts`, each loop has a scalar
 * fallback that gives the same result.
 */

function productOfHalves(word: u64): u64 {
  return (word & 0xffffffff) * (word >> 32);
}

export enum BitRule {
  And = 0,
  Or = 1,
  Xor = 2,
  /** The left operand, and not the right one. */
  AndNot = 3,
  /** Not the left operand. */
  Not = 4,
}

function combined(rule: BitRule, left: u64, right: u64): u64 {
  if (rule == BitRule.And) return left & right;
  if (rule == BitRule.Or) return left | right;
  if (rule == BitRule.Xor) return left ^ right;
  return rule == BitRule.AndNot ? left & ~right : ~left;
}

export class Span {
  /**
   * The inner loop of XXH3: adds the stripes of 64 bytes from `ptr` to `end` to eight sums. Each word of a stripe is
   * added to its neighbor's sum. Its own sum gets the product of its halves, after an XOR with the secret.
   */
  static addStripes(sums: usize, ptr: usize, end: usize, secret: usize): void {
    if (ASC_FEATURE_SIMD) {
      addHalfStripes(sums, ptr, end, secret);
      addHalfStripes(sums + 32, ptr + 32, end, secret + 32);
      return;
    }
    for (let lane: usize = 0; lane < 64; lane += 16) {
      let first = load<u64>(sums + lane);
      let second = load<u64>(sums + lane, 8);
      let key = secret + lane;
      for (let at = ptr + lane; at < end; at += 64, key += 8) {
        const one = load<u64>(at);
        const other = load<u64>(at, 8);
        first += other + productOfHalves(one ^ load<u64>(key));
        second += one + productOfHalves(other ^ load<u64>(key, 8));
      }
      store<u64>(sums + lane, first);
      store<u64>(sums + lane, second, 8);
    }
  }

  /** Returns the number of ones in the bytes from `ptr` to before `end`. */
  static countOnes(ptr: usize, end: usize): u64 {
    let count: u64 = 0;
    if (ASC_FEATURE_SIMD) {
      const rest = end - ((end - ptr) % COUNTED_BYTES);
      if (rest != ptr) count = countOnesInBlocks(ptr, rest);
      ptr = rest;
    }
    for (; ptr + 32 <= end; ptr += 32) {
      count += popcnt<u64>(load<u64>(ptr)) + popcnt<u64>(load<u64>(ptr, 8));
      count += popcnt<u64>(load<u64>(ptr, 16)) + popcnt<u64>(load<u64>(ptr, 24));
    }
    for (; ptr < end; ptr++) count += <u64>popcnt<u32>(load<u8>(ptr));
    return count;
  }

  /** Returns whether all 128 bytes at `ptr` are 255 (`ones`), or all are 0. `ones` must be a constant. */
  @inline static isUniform(ptr: usize, ones: bool): bool {
    if (ASC_FEATURE_SIMD) {
      const rule = ones ? BitRule.And : BitRule.Or;
      const all = Bits.combined(rule, Bits.ofFour(rule, ptr), Bits.ofFour(rule, ptr + 64));
      return !v128.any_true(ones ? v128.not(all) : all);
    }
    let differing: u64 = 0;
    for (let at: usize = 0; at < 128; at += 8)
      differing |= ones ? ~load<u64>(ptr + at) : load<u64>(ptr + at);
    return differing == 0;
  }

  /** Combines `length` bytes of `left` and `right` bit by bit. `rule` must be a constant. `target` may be either. */
  @inline static combine(
    rule: BitRule,
    target: usize,
    left: usize,
    right: usize,
    length: usize,
  ): void {
    let at: usize = 0;
    if (ASC_FEATURE_SIMD) {
      for (; at + 64 <= length; at += 64) {
        const one = left + at;
        const other = right + at;
        const to = target + at;
        v128.store(to, Bits.combined(rule, v128.load(one), v128.load(other)));
        v128.store(to, Bits.combined(rule, v128.load(one, 16), v128.load(other, 16)), 16);
        v128.store(to, Bits.combined(rule, v128.load(one, 32), v128.load(other, 32)), 32);
        v128.store(to, Bits.combined(rule, v128.load(one, 48), v128.load(other, 48)), 48);
      }
    }
    for (; at + 8 <= length; at += 8) {
      store<u64>(target + at, combined(rule, load<u64>(left + at), load<u64>(right + at)));
    }
    for (; at < length; at++) {
      store<u8>(target + at, <u8>combined(rule, load<u8>(left + at), load<u8>(right + at)));
    }
  }

  /** Adds `length` bytes of `source` to the ones that were seen exactly `once`, and to those that were `repeated`. */
  static tally(once: usize, repeated: usize, source: usize, length: usize): void {
    let at: usize = 0;
    if (ASC_FEATURE_SIMD) {
      for (; at + 16 <= length; at += 16) {
        const seen = v128.load(once + at);
        const added = v128.load(source + at);
        const again = v128.or(v128.load(repeated + at), v128.and(seen, added));
        v128.store(repeated + at, again);
        v128.store(once + at, v128.andnot(v128.or(seen, added), again));
      }
    }
    for (; at < length; at++) {
      const seen = load<u8>(once + at);
      const added = load<u8>(source + at);
      const again = load<u8>(repeated + at) | (seen & added);
      store<u8>(repeated + at, again);
      store<u8>(once + at, (seen | added) & ~again);
    }
  }
}

/** `Span.addStripes` for four of the sums. */
function addHalfStripes(sums: usize, ptr: usize, end: usize, secret: usize): void {
  let first = v128.load(sums);
  let second = v128.load(sums, 16);
  let firstWords = i64x2.splat(0);
  let secondWords = firstWords;
  for (; ptr < end; ptr += 64, secret += 8) {
    const one = v128.load(ptr);
    const other = v128.load(ptr, 16);
    const left = v128.xor(one, v128.load(secret));
    const right = v128.xor(other, v128.load(secret, 16));
    const lows = i32x4.shuffle(left, right, 0, 2, 4, 6);
    const highs = i32x4.shuffle(left, right, 1, 3, 5, 7);
    first = i64x2.add(first, i64x2.extmul_low_i32x4_u(lows, highs));
    second = i64x2.add(second, i64x2.extmul_high_i32x4_u(lows, highs));
    firstWords = i64x2.add(firstWords, one);
    secondWords = i64x2.add(secondWords, other);
  }
  v128.store(sums, i64x2.add(first, i64x2.shuffle(firstWords, firstWords, 1, 0)));
  v128.store(sums, i64x2.add(second, i64x2.shuffle(secondWords, secondWords, 1, 0)), 16);
}

class Bits {
  @inline static combined(rule: BitRule, left: v128, right: v128): v128 {
    if (rule == BitRule.And) return v128.and(left, right);
    if (rule == BitRule.Or) return v128.or(left, right);
    if (rule == BitRule.Xor) return v128.xor(left, right);
    return rule == BitRule.AndNot ? v128.andnot(left, right) : v128.not(left);
  }
  @inline static onesIn(bits: v128): u64 {
    return popcnt<u64>(i64x2.extract_lane(bits, 0)) + popcnt<u64>(i64x2.extract_lane(bits, 1));
  }
  /** The low and the high bit of the sum of three bits, at each position. */
  @inline static sum(a: v128, b: v128, c: v128): v128 {
    return v128.xor(v128.xor(a, b), c);
  }
  @inline static carry(a: v128, b: v128, c: v128): v128 {
    return v128.or(v128.and(a, b), v128.and(v128.xor(a, b), c));
  }
  @inline static ofFour(rule: BitRule, ptr: usize): v128 {
    const half = Bits.combined(rule, v128.load(ptr), v128.load(ptr, 16));
    return Bits.combined(rule, half, Bits.combined(rule, v128.load(ptr, 32), v128.load(ptr, 48)));
  }
}

const COUNTED_BYTES: usize = 128;

/** Adds all vectors into a counter of three bits per position, and counts only what overflows (Harley and Seal). */
function countOnesInBlocks(ptr: usize, end: usize): u64 {
  let count: u64 = 0;
  let ones = i64x2.splat(0);
  let twos = ones;
  let fours = ones;
  for (; ptr < end; ptr += COUNTED_BYTES) {
    let a = v128.load(ptr);
    let b = v128.load(ptr, 16);
    let firstTwo = Bits.carry(a, b, ones);
    ones = Bits.sum(a, b, ones);
    a = v128.load(ptr, 32);
    b = v128.load(ptr, 48);
    let secondTwo = Bits.carry(a, b, ones);
    ones = Bits.sum(a, b, ones);
    const firstFour = Bits.carry(firstTwo, secondTwo, twos);
    twos = Bits.sum(firstTwo, secondTwo, twos);
    a = v128.load(ptr, 64);
    b = v128.load(ptr, 80);
    firstTwo = Bits.carry(a, b, ones);
    ones = Bits.sum(a, b, ones);
    a = v128.load(ptr, 96);
    b = v128.load(ptr, 112);
    secondTwo = Bits.carry(a, b, ones);
    ones = Bits.sum(a, b, ones);
    const secondFour = Bits.carry(firstTwo, secondTwo, twos);
    twos = Bits.sum(firstTwo, secondTwo, twos);
    count += Bits.onesIn(Bits.carry(firstFour, secondFour, fours)) << 3;
    fours = Bits.sum(firstFour, secondFour, fours);
  }
  return count + (Bits.onesIn(fours) << 2) + (Bits.onesIn(twos) << 1) + Bits.onesIn(ones);
}
