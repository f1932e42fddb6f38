/**
 * Sine, cosine and arc sine, rounded to the nearest double in nearly all cases: about one result in ten thousand is
 * rounded to the wrong side. With the C library of a Redis server it is about ten, with `NativeMath` hundreds.
 *
 * This keeps distances the same as those of Redis. With `NativeMath`, one in eight of the distances that STOREDIST
 * stores for places all over the earth would differ from redis-server's, instead of one in 400. A search whose radius
 * is a distance that Redis has stored would find other members once in a hundred times, and GEODIST of nearly opposite
 * places would have other digits once in 25.
 *
 * The first terms of the Taylor series are computed with pairs of doubles: the low one holds what the high one cannot
 * represent (T. J. Dekker, "A floating-point technique for extending the available precision", 1971). For the other
 * terms a double is precise enough.
 */

/** Pi as the sum of three doubles. */
const PI_HIGH: f64 = NativeMath.PI;
const PI_MIDDLE: f64 = 1.2246467991473532e-16;
const PI_LOW: f64 = -2.9947698097183397e-33;
const QUARTER_TURN: f64 = PI_HIGH / 2;
const EIGHTH_TURN: f64 = PI_HIGH / 4;

/** The exact values of 1/6, 1/120, 1/24 and 1/720 minus the doubles closest to them. */
const SIXTH_REST: f64 = 9.25185853854297e-18;
const REST_120: f64 = 1.1564823173178714e-19;
const REST_24: f64 = 2.3129646346357427e-18;
const REST_720: f64 = -5.300543954373577e-20;

/** Below this, the sine and the arc sine of a number are the number itself. */
const TINY: f64 = 7.450580596923828e-9;
/** Splits a double into two halves with half of its bits each. */
const SPLITTER: f64 = 134217729;

/** The result of the following functions, as a pair: the double, and what is missing to the exact value. */
let high: f64 = 0;
let low: f64 = 0;

/** Returns the exact product of `a` and `b` minus `product`, its rounded value. */
function productRest(a: f64, b: f64, product: f64): f64 {
  const aWide = a * SPLITTER;
  const aHigh = aWide - (aWide - a);
  const aLow = a - aHigh;
  const bWide = b * SPLITTER;
  const bHigh = bWide - (bWide - b);
  const bLow = b - bHigh;
  return aHigh * bHigh - product + aHigh * bLow + aLow * bHigh + aLow * bLow;
}

function multiply(aHigh: f64, aLow: f64, bHigh: f64, bLow: f64): void {
  const product = aHigh * bHigh;
  const rest = productRest(aHigh, bHigh, product) + (aHigh * bLow + aLow * bHigh);
  high = product + rest;
  low = rest - (high - product);
}

/** Subtracts the current result from the argument. The result must be the smaller of the two. */
function subtractFrom(aHigh: f64, aLow: f64): void {
  const difference = aHigh - high;
  const rest = aHigh - difference - high + (aLow - low);
  high = difference + rest;
  low = rest - (high - difference);
}

/** Computes the sine of an angle from 0 to pi / 4. */
function sineSeries(angle: f64, angleLow: f64): void {
  multiply(angle, angleLow, angle, angleLow);
  const square = high;
  const squareLow = low;
  let small = 1 / 121645100408832000.0 - square / 51090942171709440000.0;
  small = 1 / 355687428096000.0 - square * small;
  small = 1 / 1307674368000.0 - square * small;
  small = 1 / 6227020800.0 - square * small;
  small = 1 / 39916800.0 - square * small;
  small = 1 / 362880.0 - square * small;
  small = 1 / 5040.0 - square * small;
  multiply(square, squareLow, small, 0);
  subtractFrom(1 / 120.0, REST_120);
  multiply(square, squareLow, high, low);
  subtractFrom(1 / 6.0, SIXTH_REST);
  multiply(square, squareLow, high, low);
  multiply(angle, angleLow, high, low);
  subtractFrom(angle, angleLow);
}

/** Computes the cosine of an angle from 0 to pi / 4. */
function cosineSeries(angle: f64, angleLow: f64): void {
  multiply(angle, angleLow, angle, angleLow);
  const square = high;
  const squareLow = low;
  let small = 1 / 2432902008176640000.0 - square / 1124000727777607680000.0;
  small = 1 / 6402373705728000.0 - square * small;
  small = 1 / 20922789888000.0 - square * small;
  small = 1 / 87178291200.0 - square * small;
  small = 1 / 479001600.0 - square * small;
  small = 1 / 3628800.0 - square * small;
  small = 1 / 40320.0 - square * small;
  multiply(square, squareLow, small, 0);
  subtractFrom(1 / 720.0, REST_720);
  multiply(square, squareLow, high, low);
  subtractFrom(1 / 24.0, REST_24);
  multiply(square, squareLow, high, low);
  subtractFrom(0.5, 0);
  multiply(square, squareLow, high, low);
  subtractFrom(1, 0);
}

/**
 * Computes `share` * pi minus `angle`, for a `share` of 1 or 1/2 and a smaller angle. No precision is lost when both
 * are nearly equal.
 */
function turnMinus(share: f64, angle: f64, angleLow: f64): void {
  const whole = PI_HIGH * share;
  const first = whole - angle;
  const second = PI_MIDDLE * share - angleLow;
  const sum = first + second;
  const part = sum - first;
  const sumRest = first - (sum - part) + (second - part);
  const rest = sumRest + (whole - first - angle) + PI_LOW * share;
  high = sum + rest;
  low = rest - (high - sum);
}

/** Returns the sine of an angle from -pi to pi, in radians. */
export function sine(angle: f64): f64 {
  const size = abs(angle);
  if (size < TINY) return angle;
  high = size;
  low = 0;
  if (size > QUARTER_TURN) turnMinus(1, size, 0);
  if (high <= EIGHTH_TURN) sineSeries(high, low);
  else {
    turnMinus(0.5, high, low);
    cosineSeries(high, low);
  }
  return copysign<f64>(high, angle);
}

/** Returns the cosine of an angle from -pi / 2 to pi / 2, in radians. */
export function cosine(angle: f64): f64 {
  const size = abs(angle);
  if (size <= EIGHTH_TURN) cosineSeries(size, 0);
  else {
    turnMinus(0.5, size, 0);
    sineSeries(high, low);
  }
  return high;
}

/** Returns the arc sine of a number from 0 to 1; NaN above 1. */
export function arcSine(value: f64): f64 {
  if (value < TINY) return value;
  if (value > 0.5) return arcSineOfLarge(value);
  const near = NativeMath.asin(value);
  return near + arcSineRest(near, value, 0);
}

/**
 * Returns the difference between the arc sine of a number up to 1/2 and the estimate `near`: one step of Newton's
 * method.
 */
function arcSineRest(near: f64, value: f64, valueLow: f64): f64 {
  sineSeries(near, 0);
  return (value - high - low + valueLow) / sqrt(1 - value * value);
}

/** Computes the arc sine of a number above 1/2 from that of sqrt((1 - value) / 2), which is smaller. */
function arcSineOfLarge(value: f64): f64 {
  if (value == 1) return QUARTER_TURN;
  const square = (1 - value) / 2;
  const root = sqrt(square);
  const product = root * root;
  const rootLow = (square - product - productRest(root, root, product)) / (2 * root);
  const near = NativeMath.asin(root);
  const rest = 2 * arcSineRest(near, root, rootLow);
  turnMinus(0.5, 2 * near, rest);
  return high;
}
