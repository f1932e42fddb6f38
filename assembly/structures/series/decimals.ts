/**
 * Turns doubles into integers. Sensors send decimals, and 21.37 is 2137 with two places. The idea is that of "ALP:
 * Adaptive Lossless floating-Point Compression" (2023).
 */
import { timesPowerOfTen } from "../../protocol/double";
import { CODE_BITS_MAX } from "./column";

/** In place of a number of places: the integer is the double's bits. */
export const RAW: i32 = -1;
/** Higher powers of ten are not exact. */
const PLACES_MAX: i32 = 22;
const BITS_PER_PLACE: f64 = 3.32;

/** How many values need each number of places. */
const needs: usize = memory.data(23 * 4, 16);

export class Decimal {
  static integer: i64 = 0;

  /** Sets `integer`. Returns false if dividing it by the power of ten would not give the same bits again. */
  @inline static fits(value: f64, places: i32): bool {
    if (places == RAW) {
      Decimal.integer = reinterpret<i64>(value);
      return true;
    }
    const scaled = nearest(timesPowerOfTen(value, places));
    if (!(abs(scaled) <= F64.MAX_SAFE_INTEGER)) return false;
    Decimal.integer = <i64>scaled;
    return (
      reinterpret<i64>(timesPowerOfTen(<f64>Decimal.integer, -places)) == reinterpret<i64>(value)
    );
  }
}

/** Returns the number of places that suits `count` doubles, `stride` bytes apart. Each place costs all; too few make exceptions. */
export function choosePlaces(ptr: usize, count: u32, stride: u32): i32 {
  memory.fill(needs, 0, 23 * 4);
  for (let i: u32 = 0; i < count; i++) {
    const places = placesOf(load<f64>(ptr + i * stride));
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
  return best;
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
