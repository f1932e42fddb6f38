/**
 * SIMD operations on 16 bytes at once. The runtime has no SIMD instructions on x64 without AVX, so each operation has a
 * scalar fallback that gives the same result. Only this file, `span.ts` and `types/hyperloglog/dense.ts` may use
 * `v128`.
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

  @inline private static storeHalves(target: usize, low: u64, high: u64): void {
    store<u64>(target, low);
    store<u64>(target, high, 8);
  }
}
