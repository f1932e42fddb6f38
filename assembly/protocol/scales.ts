/**
 * The powers of ten by which a double is scaled when it is converted to decimal digits. Each is computed on first use.
 */
import {
  BIGNUM_BYTES,
  bitLength,
  bitsFrom,
  divide,
  multiplyPowerOfFive,
  quotientHigh,
  quotientLow,
  setBignum,
  shiftLeft,
} from "./bignum";

const POWER_MIN: i32 = -300;
const POWER_MAX: i32 = 324;
/** 10^power as 126 leading bits, rounded up: bits 63..125, then bits 0..62. */
const SCALES: usize = memory.data((POWER_MAX - POWER_MIN + 1) * 16, 16);
/** Space for one long division. */
export const NUMERATOR: usize = memory.data(BIGNUM_BYTES, 16);
export const DENOMINATOR: usize = memory.data(BIGNUM_BYTES, 16);

export const LOW_63: u64 = 0x7fffffffffffffff;

export class Log {
  /** floor(log10(2^power)) */
  @inline
  static ten(power: i32): i32 {
    return <i32>((<i64>power * 661971961083) >> 41);
  }

  /** floor(log10(3/4 * 2^power)) */
  @inline
  static tenOfThreeQuarters(power: i32): i32 {
    return <i32>((<i64>power * 661971961083 - 274743187321) >> 41);
  }

  /** floor(log2(10^power)) */
  @inline
  static two(power: i32): i32 {
    return <i32>((<i64>power * 913124641741) >> 38);
  }
}

/** Returns the address of the scale for 10^power. */
export function scaleOf(power: i32): usize {
  const ptr = SCALES + ((<usize>(power - POWER_MIN)) << 4);
  if (!load<u64>(ptr)) makeScale(ptr, power);
  return ptr;
}

function makeScale(ptr: usize, power: i32): void {
  let high: u64;
  let low: u64;
  setBignum(NUMERATOR, 1);
  if (power >= 0) {
    multiplyPowerOfFive(NUMERATOR, power);
    const below = bitLength(NUMERATOR) - 126;
    low = bitsFrom(NUMERATOR, below);
    high = bitsFrom(NUMERATOR, below + 64);
  } else {
    setBignum(DENOMINATOR, 1);
    multiplyPowerOfFive(DENOMINATOR, -power);
    shiftLeft(NUMERATOR, bitLength(DENOMINATOR) + 125);
    divide(NUMERATOR, DENOMINATOR);
    low = quotientLow();
    high = quotientHigh();
  }
  low++;
  if (!low) high++;
  store<u64>(ptr, (high << 1) | (low >> 63));
  store<u64>(ptr, low & LOW_63, 8);
}

/** Returns bits 64 to 127 of a product. */
export function multiplyHigh(a: u64, b: u64): u64 {
  const aLow = a & 0xffffffff;
  const aHigh = a >> 32;
  const bLow = b & 0xffffffff;
  const bHigh = b >> 32;
  const middle = aHigh * bLow + ((aLow * bLow) >> 32);
  const other = aLow * bHigh + (middle & 0xffffffff);
  return aHigh * bHigh + (middle >> 32) + (other >> 32);
}
