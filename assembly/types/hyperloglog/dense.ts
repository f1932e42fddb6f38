/**
 * SIMD loops over all HyperLogLog registers, which convert between the dense format (6 bits per register) and an array
 * of one byte per register. As in `base/vector.ts`, each loop has a scalar fallback that gives the same result.
 */
import {
  DENSE_BYTES,
  HEADER_BYTES,
  REGISTER_COUNT,
  REGISTER_MAX,
} from "../../structures/hyperloglog";

/**
 * Shuffles and masks. The runtime's compiler would build a constant vector anew in each pass of a loop, but keeps a
 * loaded one in a register.
 */
const SPREAD: usize = memory.data<u8>([4, 5, 5, 6, 7, 8, 8, 9, 10, 11, 11, 12, 13, 14, 14, 15]);
const GATHER: usize = memory.data<u8>([0, 1, 2, 4, 5, 6, 8, 9, 10, 12, 13, 14, 3, 3, 3, 3]);
const MASKS: usize = memory.data<u32>([0x10010, 0x3f003f, 0x3f003f00, 0x10000001]);

/** Raises each of the `bytes` to at least its dense register. Reads four bytes of the header before `dense`. */
export function mergeDense(bytes: usize, dense: usize): void {
  const end = bytes + <usize>REGISTER_COUNT;
  if (ASC_FEATURE_SIMD) {
    const triples = v128.load(SPREAD);
    const toTop = v128.load32_splat(MASKS);
    const low = v128.load32_splat(MASKS, 4);
    const high = v128.load32_splat(MASKS, 8);
    for (; bytes < end; bytes += 16, dense += 12) {
      // Each lane of 16 bits gets two registers, as its upper twelve bits.
      const pairs = i16x8.mul(i8x16.swizzle(v128.load(dense - 4), triples), toTop);
      const values = v128.or(
        v128.and(i16x8.shr_u(pairs, 4), low),
        v128.and(i16x8.shr_u(pairs, 2), high),
      );
      v128.store(bytes, i8x16.max_u(v128.load(bytes), values));
    }
    return;
  }
  for (; bytes < end; dense += 3) {
    let four = load<u32>(dense - 1) >> 8;
    for (const next = bytes + 4; bytes < next; bytes++, four >>= 6) {
      store<u8>(bytes, <u8>max<u32>(load<u8>(bytes), four & REGISTER_MAX));
    }
  }
}

/** The highest bit of each of eight dense registers, and their other bits. */
const TOPS: u64 = 0x820820820820;
const RESTS: u64 = 0x7df7df7df7df;
/** The same for sixteen registers in the middle of a vector, so that each half has eight. */
const FIELDS: usize = memory.data<u64>([TOPS << 16, TOPS, RESTS << 16, RESTS]);

/**
 * Raises each dense register of `target` to at least that of `source`, without unpacking them. One subtraction compares
 * the lower bits of eight registers, and decides where their highest bits are equal. Reads two bytes before and after
 * both.
 */
export function raiseDense(target: usize, source: usize): void {
  const length = <usize>(DENSE_BYTES - HEADER_BYTES);
  if (ASC_FEATURE_SIMD) {
    const tops = v128.load(FIELDS);
    const rests = v128.load(FIELDS, 16);
    // Two passes, because a load that overlaps the last store would wait for it.
    for (let start: usize = 0; start <= 12; start += 12) {
      for (let at = start; at < length; at += 24) {
        const own = v128.load(target + at - 2);
        const other = v128.load(source + at - 2);
        const differing = v128.xor(own, other);
        const compared = i64x2.sub(v128.or(other, tops), v128.and(own, rests));
        const wins = v128.and(v128.bitselect(other, compared, differing), tops);
        const taken = i64x2.sub(i64x2.add(wins, wins), i64x2.shr_u(wins, 5));
        v128.store(target + at - 2, v128.xor(own, v128.and(differing, taken)));
      }
    }
    return;
  }
  for (let at: usize = 0; at < length; at += 6) {
    const own = load<u64>(target + at);
    const other = load<u64>(source + at);
    const differing = own ^ other;
    const compared = (other | TOPS) - (own & RESTS);
    const wins = ((other & differing) | (compared & ~differing)) & TOPS;
    store<u64>(target + at, own ^ (differing & (wins + wins - (wins >> 5))));
  }
}

/** Sets all dense registers to the `bytes`. Overwrites up to four bytes after them. */
export function writeDense(dense: usize, bytes: usize): void {
  const end = bytes + <usize>REGISTER_COUNT;
  if (ASC_FEATURE_SIMD) {
    const triples = v128.load(GATHER);
    const low = v128.load32_splat(MASKS, 4);
    const pairFactors = v128.load32_splat(MASKS, 12);
    for (; bytes < end; bytes += 16, dense += 12) {
      const values = v128.load(bytes);
      const pairs = v128.or(v128.and(values, low), i16x8.shr_u(v128.andnot(values, low), 2));
      v128.store(dense, i8x16.swizzle(i32x4.dot_i16x8_s(pairs, pairFactors), triples));
    }
    return;
  }
  for (; bytes < end; bytes += 4, dense += 3) {
    const values = load<u32>(bytes);
    const pairs = (values & 0x3f003f) | ((values & 0x3f003f00) >> 2);
    store<u32>(dense, (pairs & 0xfff) | ((pairs >> 16) << 12));
  }
}

/** So few vectors that a count of one byte per lane cannot overflow. */
const BLOCK_BYTES: usize = 2048;

/** Adds the number of `bytes` with each value to that value's i32 in `histogram`. */
export function countValues(histogram: usize, bytes: usize): void {
  const end = bytes + <usize>REGISTER_COUNT;
  if (ASC_FEATURE_SIMD) {
    // Few values occur, so comparing all bytes with each of them is faster than a store for each byte.
    for (; bytes < end; bytes += BLOCK_BYTES) {
      let left = <i32>BLOCK_BYTES;
      for (let value: u32 = 0; left > 0; value += 4) left -= countFour(histogram, bytes, value);
    }
    return;
  }
  for (; bytes < end; bytes++) addCount(histogram, load<u8>(bytes), 1);
}

export function addCount(histogram: usize, value: u32, count: i32): void {
  const at = histogram + ((<usize>value) << 2);
  store<i32>(at, load<i32>(at) + count);
}

/** Counts the four values from `value` on in one block. Returns how many bytes have one of them. */
function countFour(histogram: usize, block: usize, value: u32): i32 {
  const first = i8x16.splat(<i8>value);
  const second = i8x16.splat(<i8>(value + 1));
  const third = i8x16.splat(<i8>(value + 2));
  const fourth = i8x16.splat(<i8>(value + 3));
  let firsts = i8x16.splat(0);
  let seconds = firsts;
  let thirds = firsts;
  let fourths = firsts;
  for (let at = block; at < block + BLOCK_BYTES; at += 16) {
    const values = v128.load(at);
    // An equal lane is -1.
    firsts = i8x16.sub(firsts, i8x16.eq(values, first));
    seconds = i8x16.sub(seconds, i8x16.eq(values, second));
    thirds = i8x16.sub(thirds, i8x16.eq(values, third));
    fourths = i8x16.sub(fourths, i8x16.eq(values, fourth));
  }
  const two = addLanes(histogram, value, firsts) + addLanes(histogram, value + 1, seconds);
  return two + addLanes(histogram, value + 2, thirds) + addLanes(histogram, value + 3, fourths);
}

/** Adds the sum of the 16 `counts` to the histogram, and returns it. */
function addLanes(histogram: usize, value: u32, counts: v128): i32 {
  const pairs = i16x8.extadd_pairwise_i8x16_u(counts);
  const four = <u64>(i64x2.extract_lane(pairs, 0) + i64x2.extract_lane(pairs, 1));
  const sum = <i32>((four * 0x0001000100010001) >> 48);
  addCount(histogram, value, sum);
  return sum;
}
