/**
 * Formats a double with the same digits as Redis 7.2 and later: Grisu2, after F. Loitsch, "Printing floating-point
 * numbers quickly and accurately with integers" (2010). The digits always parse back to the same double, but a few
 * results in a thousand are not the shortest or not the closest. Which ones depends on the choice of the power of ten
 * and on every rounding step, so improving any of these would break the match with Redis.
 */
import { Log, multiplyHigh, scaleOf } from "./scales";

/** The paper's alpha: a scaled number has at most this many bits after the point. */
const FRACTION_BITS_MAX: i32 = 60;

/** The power of ten that belongs to the last result of `grisuDigits`. */
export let grisuExponent: i32 = 0;

/** Returns the digits for the bits of a positive finite double. */
export function grisuDigits(bits: u64): u64 {
  const biased = <i32>(bits >> 52);
  const fraction = bits & 0xfffffffffffff;
  const significand: u64 = biased ? fraction | 0x10000000000000 : fraction;
  const shift = clz(significand);
  // The double is value * 2^twos. All numbers less than half a gap away round to it.
  const value = significand << shift;
  const twos = max(biased, 1) - 1075 - <i32>shift;
  const halfGap = (<u64>1) << (shift - 1);

  // Redis has only the powers 10^(8n + 4), and takes the first that is large enough.
  const tensMin = -Log.ten(twos + FRACTION_BITS_MAX + 1);
  const tens = tensMin + ((4 - tensMin) & 7);
  const scale = roundedScale(tens);
  // A product can be wrong by one, so the interval shrinks by that.
  const top = roundedProduct(value + halfGap, scale) - 1;
  const bottom = roundedProduct(value - (fraction ? halfGap : halfGap >> 1), scale) + 1;
  grisuExponent = -tens;
  const point = <u64>-(twos + Log.two(tens) + 1);
  return cutDigits(top, point, top - bottom, top - roundedProduct(value, scale));
}

/** Returns the leading 64 bits of 10^power. */
function roundedScale(power: i32): u64 {
  const ptr = scaleOf(power);
  return (load<u64>(ptr) << 1) + (((load<u64>(ptr, 8) >> 61) + 1) >> 1);
}

function roundedProduct(a: u64, b: u64): u64 {
  return multiplyHigh(a, b) + ((a * b) >> 63);
}

/**
 * Returns the fewest digits of a number that is at most `width` below `top`; among those, the one that is closest to
 * `target` below it. All three have `point` bits after the point.
 */
function cutDigits(top: u64, point: u64, width: u64, target: u64): u64 {
  let digits = top >> point;
  // What the last digit is worth, and how far the digits are below the top.
  let unit = (<u64>1) << point;
  let distance = top & (unit - 1);
  if (distance <= width) {
    for (; distance + (digits % 10) * unit <= width; grisuExponent++) {
      distance += (digits % 10) * unit;
      digits /= 10;
      unit *= 10;
    }
  } else {
    for (; distance >= width; grisuExponent--) {
      digits = digits * 10 + ((distance * 10) >> point);
      distance = (distance * 10) & (unit - 1);
      width *= 10;
      target *= 10;
    }
  }
  for (; distance + (unit >> 1) < target && unit <= width - distance; distance += unit) digits--;
  return digits;
}
