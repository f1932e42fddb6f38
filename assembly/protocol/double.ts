/**
 * Converts doubles from and to text without error. Reading rounds to nearest even. Writing gives the shortest digits
 * that read back as the same double and, among those, the closest; or the digits of a version of Redis.
 */
import { writeText } from "../base/bytes";
import {
  bignumIsZero,
  divide,
  multiplyPowerOfFive,
  quotientLow,
  setBignum,
  shiftLeft,
} from "./bignum";
import {
  convertDecimal,
  digits,
  exponent,
  leadingBits,
  leadingExponent,
  NUMBER_DECIMAL,
  NUMBER_FINITE,
  NUMBER_HUGE,
  NUMBER_INFINITE,
  NUMBER_INVALID,
  NUMBER_NAN,
  NUMBER_ZERO,
  numberIsNegative,
  scanNumber,
  TAIL_NONE,
  tail,
} from "./decimal";
import { grisuDigits, grisuExponent } from "./grisu";
import { digitCount, powerOfTen, writeDigits, writeInt64, writeUint64 } from "./number";
import { DENOMINATOR, LOW_63, Log, multiplyHigh, NUMERATOR, scaleOf } from "./scales";

/** The powers of ten that are exact doubles, 10^0 to 10^22. */
const EXACT_POWERS: usize = memory.data(23 * 8, 16);

function initDouble(): void {
  let power: f64 = 1;
  for (let i: usize = 0; i <= 22; i++, power *= 10) store<f64>(EXACT_POWERS + (i << 3), power);
}

initDouble();

/** For a power of -22 to 22 both numbers are exact, so the one operation rounds correctly (Clinger 1990). */
export function timesPowerOfTen(whole: f64, power: i32): f64 {
  const factor = load<f64>(EXACT_POWERS + ((<usize>abs(power)) << 3));
  return power < 0 ? whole / factor : whole * factor;
}

let parsedValue: f64 = 0;

/** Returns the result of the last successful `parseDouble` or `parseBound`. */
export function parsedDouble(): f64 {
  return parsedValue;
}

/** Reads up to 15 characters that are digits, or one point after the first. Returns false for other texts. */
function parsePlain(ptr: usize, length: i32): bool {
  if (length <= 0 || length > 15) return false;
  let mantissa: i64 = 0;
  let point = 0;
  for (let at = 0; at < length; at++) {
    const byte = <u32>load<u8>(ptr + <usize>at);
    if (byte - 0x30 <= 9) mantissa = mantissa * 10 + <i64>(byte - 0x30);
    else if (byte == 0x2e && point == 0 && at > 0) point = at;
    else return false;
  }
  const places = point == 0 ? 0 : length - point - 1;
  parsedValue = <f64>mantissa / load<f64>(EXACT_POWERS + ((<usize>places) << 3));
  return true;
}

/**
 * Reads a double as Redis's `string2d` does, for example for scores: everything that `strtod` accepts, except a
 * leading space, trailing bytes, NaN, and finite numbers other than zero that are too large or too small for a
 * double. `inf` in all its spellings is accepted. Returns false for other texts and keeps the last result.
 */
export function parseDouble(ptr: usize, length: i32): bool {
  if (parsePlain(ptr, length)) return true;
  const kind = scanNumber(ptr, length, false);
  let value: f64;
  if (kind == NUMBER_DECIMAL) {
    const mantissa = digits();
    const power = exponent();
    if (mantissa <= 1 << 53 && power >= -22 && power <= 22) {
      value = timesPowerOfTen(<f64>mantissa, power);
    } else {
      convertDecimal();
      value = roundToDouble();
    }
  } else if (kind == NUMBER_FINITE) value = roundToDouble();
  else if (kind == NUMBER_ZERO) {
    parsedValue = numberIsNegative() ? -0.0 : 0;
    return true;
  } else if (kind == NUMBER_INFINITE) {
    parsedValue = numberIsNegative() ? -Infinity : Infinity;
    return true;
  } else return false;
  if (value == 0 || value == Infinity) return false;
  parsedValue = numberIsNegative() ? -value : value;
  return true;
}

/**
 * Reads a bound of a score range: C's `strtod`, with the whole text used. Leading spaces are accepted, an empty text
 * is 0, a number that is too large is infinite, and one that is too small is 0. The text ends at a zero byte. Returns
 * false when it is not a number, or NaN.
 */
export function parseBound(ptr: usize, length: i32): bool {
  let end = 0;
  while (end < length && load<u8>(ptr + <usize>end) != 0) end++;
  if (end == 0) {
    parsedValue = 0;
    return true;
  }
  let at = 0;
  while (at < end) {
    const byte = <u32>load<u8>(ptr + <usize>at);
    if (byte != 32 && byte - 9 > 4) break;
    at++;
  }
  if (parseDouble(ptr + <usize>at, end - at)) return true;
  const kind = scanNumber(ptr + <usize>at, end - at, false);
  if (kind == NUMBER_INVALID || kind == NUMBER_NAN) return false;
  let value: f64 = 0;
  if (kind == NUMBER_HUGE) value = Infinity;
  else if (kind == NUMBER_DECIMAL) {
    convertDecimal();
    value = roundToDouble();
  } else if (kind == NUMBER_FINITE) value = roundToDouble();
  parsedValue = numberIsNegative() ? -value : value;
  return true;
}

/**
 * Returns the scanned magnitude as a double, rounded to nearest even: infinity if it is too large, 0 if it is too
 * small.
 */
function roundToDouble(): f64 {
  const bits = leadingBits();
  const top = leadingExponent() + 63;
  if (top > 1023) return Infinity;
  // Subnormal doubles have fewer bits.
  const drop = 11 + (top < -1022 ? -1022 - top : 0);
  if (drop > 64) return 0;
  const kept: u64 = drop == 64 ? 0 : bits >> <u64>drop;
  const rest = drop == 64 ? bits : bits & (((<u64>1) << (<u64>drop)) - 1);
  const half = (<u64>1) << (<u64>(drop - 1));
  const up = rest > half || (rest == half && (tail() != TAIL_NONE || (kept & 1) != 0));
  const mantissa = kept + <u64>up;
  // The mantissa's leading bit adds one to the exponent, and so does a carry out of the mantissa.
  const base: u64 = top < -1022 ? 0 : (<u64>(top + 1022)) << 52;
  return reinterpret<f64>(base + mantissa);
}

/*
 * The shortest digits, after R. Giulietti, "The Schubfach way to render doubles" (2021). A double v = c * 2^q and the
 * limits of the interval that rounds to it are multiplied by a power of ten, which is known to 126 bits. Then at most
 * one multiple of ten, or two neighbouring integers, lie in the interval.
 */

/** Returns scale * value / 2^127. The last bit is set if the result is not exact ("round to odd"). */
function scaled(scale: usize, value: u64): u64 {
  const upper = load<u64>(scale);
  const middle = ((upper * value) >> 1) + multiplyHigh(load<u64>(scale, 8), value);
  const whole = multiplyHigh(upper, value) + (middle >> 63);
  return whole | <u64>((middle & LOW_63) != 0);
}

export let shortDigits: u64 = 0;
export let shortExponent: i32 = 0;

/** Finds the shortest `shortDigits` * 10^`shortExponent` for the bits of a positive finite double. */
function shortest(bits: u64): void {
  const biased = <i32>(bits >> 52);
  const fraction = bits & 0xfffffffffffff;
  const c: u64 = biased ? fraction | 0x10000000000000 : fraction;
  const q: i32 = biased ? biased - 1075 : -1074;
  // A power of two is closer to the double below it than to the one above.
  const uneven = fraction == 0 && biased > 1;
  const odd = c & 1;

  const k = uneven ? Log.tenOfThreeQuarters(q) : Log.ten(q);
  const h = <u64>(q + Log.two(-k) + 2);
  const scale = scaleOf(-k);
  const middle = scaled(scale, (c << 2) << h);
  const lower = scaled(scale, ((c << 2) - (uneven ? 1 : 2)) << h) + odd;
  const upper = scaled(scale, ((c << 2) + 2) << h) - odd;

  shortExponent = k;
  const below = middle >> 2;
  if (below >= 10) {
    const tens = (below / 10) * 10;
    const belowFits = lower <= tens << 2;
    const aboveFits = (tens + 10) << 2 <= upper;
    if (belowFits != aboveFits) {
      shortDigits = belowFits ? tens : tens + 10;
      return;
    }
  }
  const belowFits = lower <= below << 2;
  const aboveFits = (below + 1) << 2 <= upper;
  if (belowFits != aboveFits) {
    shortDigits = belowFits ? below : below + 1;
    return;
  }
  // Both fit, or neither: take the closer one, or the even one if both are equally close.
  const between = (below << 2) + 2;
  shortDigits = middle < between || (middle == between && !(below & 1)) ? below : below + 1;
}

/**
 * Moves the zeros at the end of `shortDigits` to `shortExponent`. Each of them needs a zero bit, which is cheap to
 * test.
 */
function dropZeros(): void {
  for (let count = 16; count > 0; count >>= 1) {
    if (<i32>ctz(shortDigits) < count) continue;
    const rest = shortDigits / powerOfTen(count);
    if (rest * powerOfTen(count) != shortDigits) continue;
    shortDigits = rest;
    shortExponent += count;
  }
}

/** Handles halves, quarters and the like of up to 15 digits. Nothing is rounded, so all formats have these digits. */
function exactDecimal(bits: u64): bool {
  const c = (bits & 0xfffffffffffff) | 0x10000000000000;
  const odd = c >> ctz(c);
  const places = 1075 - <i32>(bits >> 52) - <i32>ctz(c);
  if (places <= 0 || places > 10 || odd > <u64>u32.MAX_VALUE) return false;
  shortDigits = odd * (powerOfTen(places) >> <u64>places);
  shortExponent = -places;
  return shortDigits < powerOfTen(15);
}

/**
 * Handles decimals of few digits, by far the most common case. If v * 10^n is near an integer below 10^15, and that
 * integer divided by 10^n is v again, its digits are the result: different decimals of up to 15 digits are always
 * different doubles. Returns false when there is no such integer.
 */
function shortDecimal(value: f64): bool {
  if (value >= 1e15 || value < 1e-5) return false;
  for (let places: i32 = 1; places <= 6; places++) {
    const power = load<f64>(EXACT_POWERS + ((<usize>places) << 3));
    const candidate = nearest<f64>(value * power);
    if (candidate >= 1e15) return false;
    if (candidate / power == value) {
      shortDigits = <u64>candidate;
      shortExponent = -places;
      return true;
    }
  }
  return false;
}

/** Sets `shortDigits` and `shortExponent` for a finite double that is not below 0. */
export function findShortest(value: f64): void {
  shortDigits = 0;
  shortExponent = 0;
  if (value == 0) return;
  if (!shortDecimal(value)) shortest(reinterpret<u64>(value));
  dropZeros();
}

/**
 * Writes a double as Redis 7.2 and later reply with it (`d2string`): `nan`, `inf`, `-inf`, `-0`; an integer up to
 * 2^62 in full; other numbers with the shortest digits that read back the same. Returns the length, at most 24.
 * `out` must have space for 32 bytes, as for `writeDouble17`. With `usesGrisu` the digits are those of Redis also
 * where it misses the shortest or the closest ones.
 */
export function writeDouble(out: usize, value: f64, usesGrisu: bool): i32 {
  if (abs(value) <= 4611686018427387904.0 && value == trunc(value)) {
    if (value != 0 || reinterpret<i64>(value) == 0) return writeInt64(out, <i64>value);
  }
  const length = writeSpecial(out, value);
  if (length) return length;
  const sign = <i32>(value < 0);
  if (sign) store<u8>(out, 0x2d);
  value = abs(value);
  if (!exactDecimal(reinterpret<u64>(value))) {
    if (usesGrisu) {
      shortDigits = grisuDigits(reinterpret<u64>(value));
      shortExponent = grisuExponent;
      dropZeros();
    } else findShortest(value);
  }
  return sign + layOut(out + <usize>sign, shortDigits, shortExponent);
}

/** Writes NaN, the infinities and -0. Returns the length, or 0 for other numbers. */
function writeSpecial(out: usize, value: f64): i32 {
  if (F64.isNaN(value)) {
    store<u16>(out, 0x616e);
    store<u8>(out, 0x6e, 2);
    return 3;
  }
  if (value == Infinity || value == -Infinity) {
    const sign = <i32>(value < 0);
    store<u8>(out, 0x2d);
    store<u16>(out + <usize>sign, 0x6e69);
    store<u8>(out + <usize>sign, 0x66, 2);
    return 3 + sign;
  }
  if (value == 0) {
    store<u16>(out, 0x302d);
    return 2;
  }
  return 0;
}

/**
 * Writes `found` * 10^`power` in the layout of Redis 7.2's `fpconv_dtoa`: an integer with up to six zeros added; a
 * decimal fraction if it has few places or lies in 0.001 to 10000; otherwise with an exponent (`1.5e-7`, `1e+20`).
 */
function layOut(out: usize, found: u64, power: i32): i32 {
  const count = digitCount(found);
  const scientific = count + power - 1;
  if (power >= 0 && scientific < count + 7) {
    writeDigits(out, found, count);
    memory.fill(out + <usize>count, 0x30, <usize>power);
    return count + power;
  }
  if (power < 0 && (power > -7 || abs(scientific) < 4))
    return layOutFraction(out, found, count, power);
  return layOutScientific(out, found, count, scientific, 1);
}

/** Writes `found` * 10^`power` so that JSON tells it from an integer: `3.0`, `0.25`, `1e16`. */
export function layOutFloat(out: usize, found: u64, power: i32): i32 {
  const count = digitCount(found);
  const scientific = count + power - 1;
  if (scientific < -5 || scientific > 15)
    return layOutScientific(out, found, count, scientific, 1, false);
  if (power < 0) return layOutFraction(out, found, count, power);
  return layOutFraction(out, found * powerOfTen(power + 1), scientific + 2, -1);
}

/** Writes a value of a time series as Redis does in RESP2: `21.5`, `100`, `5E-1`, `1.5E300`, `NaN`. */
export function writeSampleValue(out: usize, value: f64): i32 {
  if (F64.isNaN(value)) return writeText(out, "NaN");
  if (abs(value) == Infinity || (abs(value) < 1e17 && value == trunc(value)))
    return writeDouble(out, value, false);
  const sign = <i32>(value < 0);
  store<u8>(out, 0x2d);
  findShortest(abs(value));
  const count = digitCount(shortDigits);
  const scientific = count + shortExponent - 1;
  if (scientific >= 0 && shortExponent < 0)
    return sign + layOutFraction(out + sign, shortDigits, count, shortExponent);
  const length = layOutScientific(out + sign, shortDigits, count, scientific, 1, false);
  store<u8>(out + sign + count + <i32>(count > 1), 0x45);
  return sign + length;
}

/** Writes with a decimal point and without an exponent; `power` is below 0. */
function layOutFraction(out: usize, found: u64, count: i32, power: i32): i32 {
  const whole = count + power;
  if (whole > 0) {
    writeDigits(out + 1, found, count);
    for (let at = out; at < out + <usize>whole; at++) store<u8>(at, load<u8>(at, 1));
    store<u8>(out + <usize>whole, 0x2e);
    return count + 1;
  }
  memory.fill(out, 0x30, <usize>(2 - whole));
  store<u8>(out, 0x2e, 1);
  writeDigits(out + <usize>(2 - whole), found, count);
  return 2 - whole + count;
}

/** Writes one digit, the others after a point, and an exponent of at least `digitsMin` digits. */
function layOutScientific(
  out: usize,
  found: u64,
  count: i32,
  power: i32,
  digitsMin: i32,
  hasPlus: bool = true,
): i32 {
  writeDigits(out + 1, found, count);
  store<u8>(out, load<u8>(out, 1));
  let at = out + 1;
  if (count > 1) {
    store<u8>(out, 0x2e, 1);
    at += <usize>count;
  }
  store<u8>(at++, 0x65);
  if (power < 0 || hasPlus) store<u8>(at++, power < 0 ? 0x2d : 0x2b);
  const magnitude = <u64>abs(power);
  const length = max(digitCount(magnitude), digitsMin);
  writeDigits(at, magnitude, length);
  return <i32>(at - out) + length;
}

/**
 * Writes a double as `printf("%.17g")`. Redis before 7.2 uses this in replies, DEBUG DIGEST and listpacks. `nan`,
 * `inf`, `-inf`, `-0` and small integers are written as by `writeDouble`. Returns the length.
 */
export function writeDouble17(out: usize, value: f64): i32 {
  if (abs(value) < 4503599627370496.0 && value == trunc(value)) {
    if (value != 0 || reinterpret<i64>(value) == 0) return writeInt64(out, <i64>value);
  }
  const length = writeSpecial(out, value);
  if (length) return length;
  const sign = <i32>(value < 0);
  if (sign) store<u8>(out, 0x2d);
  out += <usize>sign;
  seventeenDigits(reinterpret<u64>(value) & LOW_63);
  dropZeros();
  const found = shortDigits;
  const power = shortExponent;
  const count = digitCount(found);
  const scientific = count + power - 1;
  if (scientific < -4 || scientific >= 17) {
    return sign + layOutScientific(out, found, count, scientific, 2);
  }
  if (power < 0) return sign + layOutFraction(out, found, count, power);
  writeUint64(out, found);
  memory.fill(out + <usize>count, 0x30, <usize>power);
  return sign + count + power;
}

/** Finds the 17 digits closest to a positive finite double, or the even ones if two are equally close. */
function seventeenDigits(bits: u64): void {
  const biased = <i32>(bits >> 52);
  const fraction = bits & 0xfffffffffffff;
  const c: u64 = biased ? fraction | 0x10000000000000 : fraction;
  const q: i32 = biased ? biased - 1075 : -1074;
  if (exactDecimal(bits)) return;
  // Never too large. It may be one too small; then the result has eighteen digits.
  let power = Log.ten(q + 63 - <i32>clz<u64>(c)) - 16;
  while (true) {
    const twice = twiceScaled(c, q, -power);
    let found = twice >> 1;
    if (found < powerOfTen(17)) {
      if (twice & 1 && (hasRest || found & 1)) found++;
      shortDigits = found;
      shortExponent = power;
      return;
    }
    power++;
  }
}

/** Whether `twiceScaled` has cut something off. */
let hasRest: bool = false;

/** Returns the whole part of 2 * c * 2^q * 10^places, whose last bit is therefore the half. */
function twiceScaled(c: u64, q: i32, places: i32): u64 {
  const shift = q + 1 + places;
  if (<u32>places <= 19 && shift < 0 && shift > -64) {
    // From about 0.001 to 10^15, the product has at most 128 bits.
    const fives = powerOfTen(places) >> <u64>places;
    const low = c * fives;
    hasRest = low << (<u64>(64 + shift)) != 0;
    return (multiplyHigh(c, fives) << (<u64>(64 + shift))) | (low >> <u64>-shift);
  }
  setBignum(NUMERATOR, c);
  setBignum(DENOMINATOR, 1);
  multiplyPowerOfFive(places > 0 ? NUMERATOR : DENOMINATOR, abs(places));
  shiftLeft(shift > 0 ? NUMERATOR : DENOMINATOR, abs(shift));
  divide(NUMERATOR, DENOMINATOR);
  hasRest = !bignumIsZero(NUMERATOR);
  return quotientLow();
}
