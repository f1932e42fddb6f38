/**
 * A column is a compressed sequence of 64-bit integers: the timestamps of a chunk, or its values. Each integer is
 * predicted as the previous one plus `step`. The prediction error (the "miss") is a multiple of `unit`. It is divided
 * by `unit`, its sign is moved to the lowest bit, and the result is written in a Rice code (Rice and Plaunt, 1971):
 *
 *   usual       q zeros, a one, `width` bits       the result is q * 2^width + these bits, with q below 16
 *   large       16 zeros, 7 bits for n, n bits
 *   exception   16 zeros, 7 bits for 65, 64 bits   a double that has no integer; the prediction stays
 *
 * If every prediction is exact, the column takes no bits at all. All arithmetic wraps around, so any sequence of
 * integers is decoded without loss.
 */
import { Bits } from "./bits";

export const LARGE_ZEROS: u32 = 16;
const LENGTH_BITS: u32 = 7;
const ESCAPE_BITS: u32 = LARGE_ZEROS + LENGTH_BITS;
const EXCEPTION: u32 = 65;
export const CODE_BITS_MAX: u32 = ESCAPE_BITS + 64;
/** The step is the median of so many differences. */
const PROBES: u32 = 15;

const probes: usize = memory.data(15 * 8, 16);
/** How many misses have each number of bits, from 0 to 64. */
const lengths: usize = memory.data(65 * 4, 16);

/** The miss that `Column.fits` has found, or the exception that `Column.read` has. */
export class Code {
  static miss: u64 = 0;
  static isException: bool = false;
}

@unmanaged
export class Column {
  /** What precedes the first integer: that minus `step`. */
  origin: i64;
  last: i64;
  step: i64;
  /** 0: no integer misses its prediction. */
  unit: u64;
  width: u8;

  /** Returns whether `value` can follow, and sets `Code.miss`. */
  @inline fits(value: i64): bool {
    const miss = value - this.last - this.step;
    let size = magnitude(miss);
    if (this.unit != 1 && size != 0) {
      if (this.unit == 0) return false;
      const units = size / this.unit;
      if (units * this.unit != size) return false;
      size = units;
    }
    Code.miss = (size << 1) - <u64>(miss < 0);
    return true;
  }

  @inline bitsFor(miss: u64): u32 {
    if (this.unit == 0) return 0;
    const high = miss >> this.width;
    return high < LARGE_ZEROS ? <u32>high + 1 + this.width : ESCAPE_BITS + bitLength(miss);
  }

  write(value: i64, miss: u64): void {
    this.last = value;
    if (this.unit == 0) return;
    const high = miss >> this.width;
    if (high < LARGE_ZEROS && this.width <= 64 - <u8>LARGE_ZEROS) {
      // Both parts of the code fit into one word.
      Bits.write(((miss << 1) | 1) << high, <u32>high + 1 + this.width);
    } else if (high < LARGE_ZEROS) {
      Bits.write((<u64>1) << high, <u32>high + 1);
      Bits.write(miss, this.width);
    } else {
      Bits.write((<u64>bitLength(miss)) << LARGE_ZEROS, ESCAPE_BITS);
      Bits.write(miss, bitLength(miss));
    }
  }

  /**
   * Returns the integer after `before`. After an exception, that is `before` again; the caller resets
   * `Code.isException`.
   */
  read(before: i64): i64 {
    if (this.unit == 0) return before + this.step;
    const miss = readMiss(<u32>ctz(Bits.peek()), this.width);
    return Code.isException ? before : before + this.difference(miss);
  }

  /**
   * Returns the miss in a usual code, which is at the start of `bits` and begins with so many zeros. `mask` has `width`
   * ones.
   */
  @inline static usualMiss(bits: u64, zeros: u64, mask: u64): u64 {
    return zeros * mask + zeros + ((bits >> (zeros + 1)) & mask);
  }

  @inline difference(miss: u64): i64 {
    return this.step + <i64>(((miss >> 1) ^ (0 - (miss & 1))) * this.unit);
  }

  /**
   * Chooses the code for `count` integers at `ptr`, and makes the column empty. Returns about how many bits they will
   * take.
   */
  plan(ptr: usize, count: u32, hasExceptions: bool): f64 {
    this.step = medianStep(ptr, count);
    this.origin = (count == 0 ? 0 : load<i64>(ptr)) - this.step;
    let unit: u64 = 0;
    for (let i: u32 = 1; i < count && unit != 1; i++) {
      unit = commonFactor(magnitude(differenceAt(ptr, i) - this.step), unit);
    }
    this.unit = unit == 0 && hasExceptions ? 1 : unit;
    memory.fill(lengths, 0, 65 * 4);
    this.last = this.origin;
    for (let i: u32 = 0; i < count && unit != 0; i++) {
      const value = load<i64>(ptr + (i << 3));
      this.fits(value);
      this.last = value;
      const cell = lengths + (bitLength(Code.miss) << 2);
      store<u32>(cell, load<u32>(cell) + 1);
    }
    this.last = this.origin;
    return this.chooseWidth();
  }

  private chooseWidth(): f64 {
    let longest: u32 = 64;
    while (longest > 0 && load<u32>(lengths + (longest << 2)) == 0) longest--;
    let best = Infinity;
    for (let width: u32 = 0; width <= min<u32>(longest, 63); width++) {
      const bits = estimateBits(width, longest);
      if (bits >= best) continue;
      best = bits;
      this.width = <u8>width;
    }
    return best;
  }
}

export function writeException(bits: u64): void {
  Bits.write((<u64>EXCEPTION) << LARGE_ZEROS, ESCAPE_BITS);
  Bits.write(bits, 64);
}

function readMiss(high: u32, width: u32): u64 {
  if (high < LARGE_ZEROS) {
    Bits.at += high + 1;
    return ((<u64>high) << width) | Bits.read(width);
  }
  const length = <u32>(Bits.read(ESCAPE_BITS) >> LARGE_ZEROS);
  Code.isException = length == EXCEPTION;
  Code.miss = Bits.read(min<u32>(length, 64));
  return Code.miss;
}

/** Takes each miss for the middle of all that have its length. */
function estimateBits(width: u32, longest: u32): f64 {
  let bits: f64 = 0;
  for (let length: u32 = 0; length <= longest; length++) {
    const count = <f64>load<u32>(lengths + (length << 2));
    if (count == 0) continue;
    if (length <= width) bits += count * <f64>(width + 1);
    else if (length > width + 4) bits += count * <f64>(ESCAPE_BITS + length);
    else bits += count * (<f64>width + 0.5 + 0.75 * <f64>(1 << (length - width)));
  }
  return bits;
}

function medianStep(ptr: usize, count: u32): i64 {
  if (count < 2) return 0;
  const taken = min(count - 1, PROBES);
  for (let i: u32 = 0; i < taken; i++) {
    const difference = differenceAt(ptr, 1 + (i * (count - 1)) / taken);
    let at = probes + (i << 3);
    for (; at > probes && load<i64>(at - 8) > difference; at -= 8)
      store<i64>(at, load<i64>(at - 8));
    store<i64>(at, difference);
  }
  return load<i64>(probes + ((taken >> 1) << 3));
}

function differenceAt(ptr: usize, index: u32): i64 {
  return load<i64>(ptr + (index << 3)) - load<i64>(ptr + (index << 3) - 8);
}

function commonFactor(a: u64, b: u64): u64 {
  return b == 0 ? a : commonFactor(b, a % b);
}

function magnitude(value: i64): u64 {
  return <u64>(value < 0 ? 0 - value : value);
}

function bitLength(value: u64): u32 {
  return 64 - <u32>clz(value);
}
