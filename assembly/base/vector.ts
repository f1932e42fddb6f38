/**
 * Operations on 16 bytes at once. The runtime has no SIMD instructions on x64 without AVX, so each operation has a scalar
 * twin with the same result. No other file of the engine may use `v128`.
 */

const LOW_BITS: u64 = 0x0101010101010101;
const HIGH_BITS: u64 = 0x8080808080808080;

/** Returns the highest bit of each of eight bytes. The product moves them into its last byte, without carries. */
function highBitsOf(word: u64): u32 {
  return <u32>(((word & HIGH_BITS) * 0x0002040810204081) >> 56);
}

/** Returns one bit for each of eight bytes that is 0. */
function zeroBytesOf(word: u64): u32 {
  return highBitsOf(~(((word & ~HIGH_BITS) + ~HIGH_BITS) | word));
}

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

export class Vector {
  /** Source and target may overlap. */
  @inline static copy(target: usize, source: usize): void {
    if (ASC_FEATURE_SIMD) v128.store(target, v128.load(source));
    else Vector.storeHalves(target, load<u64>(source), load<u64>(source, 8));
  }

  /** Returns one bit for each byte whose highest bit is set. */
  @inline static highBits(ptr: usize): u32 {
    if (ASC_FEATURE_SIMD) return <u32>i8x16.bitmask(v128.load(ptr));
    return highBitsOf(load<u64>(ptr)) | (highBitsOf(load<u64>(ptr, 8)) << 8);
  }

  /** Returns one bit for each byte that equals `byte`. */
  @inline static equalBytes(ptr: usize, byte: u8): u32 {
    if (ASC_FEATURE_SIMD) {
      return <u32>i8x16.bitmask(i8x16.eq(v128.load(ptr), i8x16.splat(<i8>byte)));
    }
    const wanted = <u64>byte * LOW_BITS;
    return zeroBytesOf(load<u64>(ptr) ^ wanted) | (zeroBytesOf(load<u64>(ptr, 8) ^ wanted) << 8);
  }

  /**
   * The inner loop of XXH3: adds the stripes of 64 bytes from `ptr` to `end` to eight sums. Each word of a stripe is
   * added to its neighbor's sum. Its own sum gets the product of its halves, after an XOR with the secret.
   */
  static addStripes(sums: usize, ptr: usize, end: usize, secret: usize): void {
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
      Vector.storeHalves(sums + lane, first, second);
    }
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
      for (; at + 16 <= length; at += 16) {
        const one = v128.load(left + at);
        const other = v128.load(right + at);
        if (rule == BitRule.And) v128.store(target + at, v128.and(one, other));
        else if (rule == BitRule.Or) v128.store(target + at, v128.or(one, other));
        else if (rule == BitRule.Xor) v128.store(target + at, v128.xor(one, other));
        else if (rule == BitRule.AndNot) v128.store(target + at, v128.andnot(one, other));
        else v128.store(target + at, v128.not(one));
      }
    }
    for (; at + 8 <= length; at += 8) {
      store<u64>(target + at, combined(rule, load<u64>(left + at), load<u64>(right + at)));
    }
    for (; at < length; at++) {
      store<u8>(target + at, <u8>combined(rule, load<u8>(left + at), load<u8>(right + at)));
    }
  }

  @inline private static storeHalves(target: usize, low: u64, high: u64): void {
    store<u64>(target, low);
    store<u64>(target, high, 8);
  }
}
