/**
 * Encodes and decodes JSON numbers in the binary format of `value.ts`. Most floats are short decimals, which are stored
 * in fewer bytes than an f64.
 */
import {
  findShortest,
  layOutFloat,
  shortDigits,
  shortExponent,
  timesPowerOfTen,
} from "../../protocol/double";
import { writeInt64, writeUint64 } from "../../protocol/number";
import { Char } from "./input";
import { Json, Tag } from "./value";

export const NUMBER_TEXT_MAX: u32 = 32;
/** Up to here digits and powers of ten are exact doubles, so one operation gives the number back. */
const DECIMAL_DIGITS_MAX: u64 = ((<u64>1) << 47) - 1;
const DECIMAL_POWER_MAX: i32 = 22;

function bytesOfSigned(number: i64): u32 {
  return <u32>(72 - clz(number ^ (number >> 63))) >> 3;
}

/** Reads the integer that ends at `end`. The load begins before it, because the memory may end after it. */
function signedBefore(end: usize, bytes: u32): i64 {
  return load<i64>(end - 8) >> (64 - <i64>bytes * 8);
}

/** The two writers need 10 bytes of space, and return the size. */
export function storeInteger(at: usize, number: i64): u32 {
  if (<u64>number < <u64>(Tag.Integer - Tag.Small)) {
    store<u8>(at, Tag.Small + <i32>number);
    return 1;
  }
  const bytes = bytesOfSigned(number);
  store<u8>(at, Tag.Integer + bytes - 1);
  store<i64>(at, number, 1);
  return 1 + bytes;
}

export function storeFloat(at: usize, number: f64): u32 {
  findShortest(abs(number));
  const isMinusZero = reinterpret<i64>(number) == i64.MIN_VALUE;
  if (shortDigits > DECIMAL_DIGITS_MAX || abs(shortExponent) > DECIMAL_POWER_MAX || isMinusZero) {
    store<u8>(at, Tag.Double);
    store<f64>(at, number, 1);
    return 9;
  }
  const signed = number < 0 ? -(<i64>shortDigits) : <i64>shortDigits;
  const bytes = bytesOfSigned(signed);
  store<u8>(at, Tag.Decimal + bytes - 1);
  store<i8>(at, shortExponent, 1);
  store<i64>(at, signed, 2);
  return 2 + bytes;
}

export function isInt64(value: usize): bool {
  return Json.tag(value) >= Tag.Small && Json.tag(value) < Tag.Decimal;
}

/** Returns an integer, or the digits of a decimal. */
export function integerOf(value: usize): i64 {
  const tag = Json.tag(value);
  return tag < Tag.Integer ? <i64>(tag - Tag.Small) : signedBefore(Json.end(value), (tag & 7) + 1);
}

export function floatOf(value: usize): f64 {
  const tag = Json.tag(value);
  if (tag == Tag.Double) return load<f64>(value, 1);
  if (tag == Tag.Unsigned) return <f64>load<u64>(value, 1);
  const whole = <f64>integerOf(value);
  return tag < Tag.Decimal ? whole : timesPowerOfTen(whole, load<i8>(value, 1));
}

/** Writes the text of a number, and returns its length. */
export function writeJsonNumber(out: usize, value: usize): u32 {
  const tag = Json.tag(value);
  if (tag < Tag.Decimal) return writeInt64(out, integerOf(value));
  if (tag == Tag.Unsigned) return writeUint64(out, load<u64>(value, 1));
  const signed = tag == Tag.Double ? load<i64>(value, 1) : integerOf(value);
  const sign = <i32>(signed < 0);
  store<u8>(out, Char.Minus);
  if (tag != Tag.Double) return sign + layOutFloat(out + sign, abs(signed), load<i8>(value, 1));
  findShortest(abs(floatOf(value)));
  return sign + layOutFloat(out + sign, shortDigits, shortExponent);
}
