/**
 * Converts sample values losslessly from doubles to integers for compression. Sensors send decimals, so 21.37 is stored
 * as 2137 with two decimal places. The idea is from "ALP: Adaptive Lossless floating-Point Compression" (2023).
 *
 * A reading that has passed through a 32-bit float arrives as 21.3700008392334. It is also stored as 2137, and the
 * chunk's `Form` says how to reproduce the rounding. A "scheme" is a `Form` plus the number of decimal places, or
 * `RAW`.
 */
import { timesPowerOfTen } from "../../protocol/double";
import { CODE_BITS_MAX } from "./column";

/** The scheme in which the integer is the double's bits. */
export const RAW: i32 = -1;
/** Higher powers of ten are not exact. */
const PLACES_MAX: i32 = 22;
const BITS_PER_PLACE: f64 = 3.32;
export const PLACES_MASK: i32 = 31;
/** From this size on, an integer saves next to nothing against the 24 bits of a float. */
const SHORT_LIMIT: f64 = 4194304;
/** The form is chosen from about this many values. */
const PROBES: u32 = 16;

export enum Form {
  /** The double that is nearest to the decimal. */
  Double = 0,
  /** That double, rounded to a float. */
  Float = 32,
  /** The product of two floats, as when a controller multiplies a register by 0.01. It can differ in the last bit. */
  FloatProduct = 64,
}

/** How many values need each number of places. */
const needs: usize = memory.data(23 * 4, 16);

export class Decimal {
  static integer: i64 = 0;

  /** Sets `integer`. Returns false if decoding it would not give the same bits again. */
  @inline static fits(value: f64, scheme: i32): bool {
    if (scheme == RAW) {
      Decimal.integer = reinterpret<i64>(value);
      return true;
    }
    const places = scheme & PLACES_MASK;
    const scaled = nearest(timesPowerOfTen(value, places));
    if (!(abs(scaled) <= F64.MAX_SAFE_INTEGER)) return false;
    Decimal.integer = <i64>scaled;
    let decoded = timesPowerOfTen(<f64>Decimal.integer, -places);
    if (scheme >= Form.Float)
      decoded = Decimal.toFloat(decoded, scheme, timesPowerOfTen(1, places));
    return reinterpret<i64>(decoded) == reinterpret<i64>(value);
  }

  /** Returns the float that stands for a decimal in one of the two forms for floats. `scale` is the power of ten. */
  @inline static toFloat(decimal: f64, scheme: i32, scale: f64): f64 {
    if (scheme < Form.FloatProduct) return <f64>(<f32>decimal);
    return <f64>(<f32>nearest(decimal * scale) * <f32>(1 / scale));
  }
}

/**
 * Returns the scheme that suits `count` doubles, `stride` bytes apart. Each place costs all; too few make exceptions.
 */
export function chooseScheme(ptr: usize, count: u32, stride: u32): i32 {
  const form = chooseForm(ptr, count, stride);
  memory.fill(needs, 0, 23 * 4);
  for (let i: u32 = 0; i < count; i++) {
    const value = load<f64>(ptr + i * stride);
    const places = form == Form.Double ? placesOf(value) : shortPlacesOf(value, form);
    if (places != RAW) store<u32>(needs + (places << 2), load<u32>(needs + (places << 2)) + 1);
  }
  let best = 0;
  let bestBits = Infinity;
  let fitting: u32 = 0;
  for (let places = 0; places <= PLACES_MAX; places++) {
    fitting += load<u32>(needs + (places << 2));
    const bits =
      <f64>(fitting * places) * BITS_PER_PLACE + <f64>((count - fitting) * CODE_BITS_MAX);
    if (bits >= bestBits) continue;
    bestBits = bits;
    best = places;
  }
  if (form == Form.Double) return best;
  // The two forms for floats agree on most values, so a few probes cannot tell them apart.
  const floats = countFitting(ptr, count, stride, Form.Float + best);
  const isProduct =
    floats < count && countFitting(ptr, count, stride, Form.FloatProduct + best) > floats;
  return (isProduct ? Form.FloatProduct : Form.Float) + best;
}

function countFitting(ptr: usize, count: u32, stride: u32, scheme: i32): u32 {
  let fitting: u32 = 0;
  for (let i: u32 = 0; i < count; i++)
    fitting += <u32>Decimal.fits(load<f64>(ptr + i * stride), scheme);
  return fitting;
}

/** Returns the form in which most values are short decimals. A form for floats must suit more than half of them. */
function chooseForm(ptr: usize, count: u32, stride: u32): Form {
  let probed: u32 = 0;
  let doubles: u32 = 0;
  let floats: u32 = 0;
  let products: u32 = 0;
  for (let i: u32 = 0; i < count; i += count / PROBES + 1) {
    const value = load<f64>(ptr + i * stride);
    if (!F64.isNaN(value)) probed++;
    if (<f64>(<f32>value) != value) continue;
    doubles += <u32>(shortPlacesOf(value, Form.Double) != RAW);
    floats += <u32>(shortPlacesOf(value, Form.Float) != RAW);
    products += <u32>(shortPlacesOf(value, Form.FloatProduct) != RAW);
  }
  if (max(floats, products) <= max(doubles, probed >> 1)) return Form.Double;
  return floats >= products ? Form.Float : Form.FloatProduct;
}

/** Returns the fewest places with which the value is an integer below `SHORT_LIMIT` in this form, or `RAW`. */
function shortPlacesOf(value: f64, form: Form): i32 {
  for (let places = 0; places <= PLACES_MAX; places++) {
    if (!(abs(timesPowerOfTen(value, places)) < SHORT_LIMIT)) break;
    if (Decimal.fits(value, form + places)) return places;
  }
  return RAW;
}

/** Returns the fewest places with which the value is an integer of up to 15 digits, or `RAW`. */
function placesOf(value: f64): i32 {
  const exponent = <i32>((reinterpret<u64>(value) >> 52) & 0x7ff) - 1023;
  // 1233 / 4096 is log10(2). With these places, the integer stays below 2^50.
  let places = min(max(((49 - exponent) * 1233) >> 12, 0), PLACES_MAX);
  if (!Decimal.fits(value, places)) return RAW;
  let rest = Decimal.integer;
  for (; places >= 4 && rest % 10000 == 0; places -= 4) rest /= 10000;
  for (; places >= 1 && rest % 10 == 0; places--) rest /= 10;
  return places;
}
