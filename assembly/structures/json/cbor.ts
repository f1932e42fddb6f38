/**
 * Decodes a JSON document that Redis 8.8 has saved as CBOR (RFC 8949) into `Scratch.values`. Arrays of numbers may be
 * little-endian typed arrays (RFC 8746). The functions return false for data that JSON cannot represent, and after any
 * other error.
 */
import { Build } from "./build";
import { Input } from "./input";
import { Fault } from "./scratch";
import { Kind, Tag } from "./value";

enum Major {
  Unsigned = 0,
  Negative = 1,
  Bytes = 2,
  Text = 3,
  Array = 4,
  Map = 5,
  Tagged = 6,
  Simple = 7,
}

/** Values of the last five bits of an item's first byte. */
enum Minor {
  False = 20,
  True = 21,
  Null = 22,
  OneByte = 24,
  EightBytes = 27,
  Indefinite = 31,
}

const BREAK: i32 = 0xff;
/** The tag of a typed array has the bits 010fsell: float, signed, little endian, width. */
const TYPED_FIRST: u64 = 64;
const TYPED_LAST: u64 = 86;
const BFLOAT16_ARRAY: u64 = 0x10000;

let major: i32 = 0;
let minor: i32 = 0;
let operand: u64 = 0;

export function parseCbor(ptr: usize, length: u32): bool {
  Input.begin(ptr, length);
  return readItem(0) && Input.at == Input.end;
}

function hasBytes(count: u64): bool {
  return count <= <u64>(Input.end - Input.at);
}

function readHead(): bool {
  if (!hasBytes(1)) return false;
  major = Input.next >> 5;
  minor = load<u8>(Input.at++) & 31;
  operand = minor;
  if (minor < Minor.OneByte) return true;
  if (minor == Minor.Indefinite) return major == Major.Array || major == Major.Map;
  let bytes = 1 << (minor - Minor.OneByte);
  if (minor > Minor.EightBytes || !hasBytes(bytes)) return false;
  for (operand = 0; bytes > 0; bytes--) operand = (operand << 8) | load<u8>(Input.at++);
  return true;
}

function readItem(depth: u32): bool {
  if (!readHead()) return false;
  switch (major) {
    case Major.Unsigned:
      return Build.unsigned(operand);
    case Major.Negative:
      return <i64>operand >= 0 ? Build.integer(~operand) : Build.float(-1.0 - <f64>operand);
    case Major.Text:
      return readText();
    case Major.Array:
    case Major.Map:
      return Build.nest(depth) && readContainer(depth);
    case Major.Tagged:
      return Build.nest(depth) && readTypedArray(operand);
    case Major.Simple:
      if (minor > Minor.OneByte)
        return Build.float(floatOfBits(operand, 1 << (minor - Minor.OneByte)));
      if (minor == Minor.Null) return Build.byte(Tag.Null);
      return minor == Minor.True
        ? Build.byte(Tag.True)
        : minor == Minor.False && Build.byte(Tag.False);
    default:
      return false;
  }
}

function readText(): bool {
  if (major != Major.Text || !hasBytes(operand)) return false;
  const start = Input.at;
  const end = start + <usize>operand;
  while (Input.at < end) if (!Input.takeCharacter(end)) return false;
  return Build.string(start, <u32>operand);
}

function readContainer(depth: u32): bool {
  const isMap = major == Major.Map;
  const endsAtBreak = minor == Minor.Indefinite;
  const wanted = operand;
  const start = Build.open(isMap ? Kind.Object : Kind.Array);
  let count: u32 = 0;
  for (; endsAtBreak ? !Input.take(BREAK) : <u64>count < wanted; count++) {
    if ((isMap && !(readHead() && readText())) || !readItem(depth + 1)) return false;
  }
  return Build.closeRead(start, count);
}

function readTypedArray(tag: u64): bool {
  const isBfloat = tag == BFLOAT16_ARRAY;
  const isFloat = (tag & 16) != 0;
  const width = <u32>((isFloat || isBfloat ? 2 : 1) << (<i32>tag & 3));
  const isLittle = (tag & 4) != 0 || width == 1;
  if (!isBfloat && (tag < TYPED_FIRST || tag > TYPED_LAST || !isLittle)) return false;
  if (!readHead() || major != Major.Bytes || !hasBytes(operand) || operand % width != 0)
    return false;
  const start = Build.open(Kind.Array);
  const count = <u32>operand / width;
  const unused = <u64>(64 - width * 8);
  for (let i: u32 = 0; i < count && !Fault.any; i++) {
    Input.at += width;
    const word = load<u64>(Input.at - 8);
    if (isBfloat) Build.float(floatOfBits((word >> unused) << 16, 4));
    else if (isFloat) Build.float(floatOfBits(word >> unused, width));
    else if ((tag & 8) != 0) Build.integer(<i64>word >> unused);
    else Build.unsigned(word >> unused);
  }
  return Build.close(start, count);
}

function floatOfBits(bits: u64, bytes: u32): f64 {
  if (bytes == 8) return reinterpret<f64>(bits);
  if (bytes == 4) return reinterpret<f32>(<u32>bits);
  const power = (bits >> 10) & 31;
  if (power == 31) return Infinity;
  // In units of the smallest float of 16 bits, which is 2^-24.
  const units = power == 0 ? bits & 1023 : ((bits & 1023) | 1024) << (power - 1);
  return <f64>units / ((bits & 0x8000) == 0 ? 16777216.0 : -16777216.0);
}
