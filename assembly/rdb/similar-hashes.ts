/**
 * A fast path for loading small hashes, most of which have the same fields as the previous hash in the file. Such a
 * listpack is validated and converted to shared field names (field-names.ts) in one pass, without any lookups, which is
 * about twice as fast.
 */
import { bytesEqual, copyBytes } from "../base/bytes";
import { alloc } from "../base/memory";
import { addNameUse, Name } from "../structures/hash/field-names";
import { Packed } from "../structures/hash/small-hash";
import { LP_HEADER, lpAfterValidEntry, lpCount, lpValid } from "../structures/listpack";
import { nameAt, writeName } from "../structures/listpack-element";

const FIELDS_MAX: u32 = 128;
const BYTES_MAX: u32 = 4096;
/** The first byte of a text of up to 63 bytes, without its length. */
const SHORT_TEXT: u32 = 0x80;

/** The names of the last hash. A number may mean another text by now, but different numbers never mean the same one. */
const expected: usize = memory.data(FIELDS_MAX * 4, 16);
let expectedCount: u32 = 0;
const converted: usize = memory.data(BYTES_MAX, 16);

/** Remembers the fields of a valid listpack with `width` elements for each, if all of them are names. */
export function expectFieldsOf(lp: usize, width: u32): void {
  const count = lpCount(lp) / width;
  expectedCount = 0;
  if (count > FIELDS_MAX) return;
  for (let index: u32 = 0, p = lp + LP_HEADER; index < count; index++, p = Packed.end(p, width)) {
    if (nameAt(p) == 0) return;
    store<u32>(expected + (index << 2), nameAt(p));
  }
  expectedCount = count;
}

/**
 * Returns a copy with names if these bytes are a valid listpack with the expected fields, at most `fieldsMax`; else 0.
 */
export function copyIfExpected(source: usize, length: u32, width: u32, fieldsMax: f64): usize {
  if (expectedCount == 0 || <f64>expectedCount > fieldsMax || length > BYTES_MAX) return 0;
  if (!lpValid(source, length, false) || <u32>load<u16>(source, 4) != expectedCount * width)
    return 0;
  const end = source + length - 1;
  let from = source + LP_HEADER;
  let to = converted + LP_HEADER;
  for (let index: u32 = 0; index < expectedCount; index++) {
    const name = load<u32>(expected + (index << 2));
    const value = afterField(from, end, name);
    from = value == 0 ? 0 : lpAfterValidEntry(value, end);
    if (width == 3 && from != 0) from = from == end ? 0 : lpAfterValidEntry(from, end);
    if (from == 0) return 0;
    to = writeName(to, name);
    copyBytes(to, value, <u32>(from - value));
    to += from - value;
  }
  if (from != end) return 0;
  const bytes = <u32>(to - converted) + 1;
  store<u32>(converted, bytes);
  store<u16>(converted, <u16>(expectedCount * width), 4);
  store<u8>(to, load<u8>(end));
  const lp = alloc(bytes);
  memory.copy(lp, converted, bytes);
  for (let index: u32 = 0; index < expectedCount; index++)
    addNameUse(load<u32>(expected + (index << 2)));
  return lp;
}

/** Returns the address of the next entry if the one at `p` is the text of `name`, and not the last; else 0. */
function afterField(p: usize, end: usize, name: u32): usize {
  if (!Name.exists(name)) return 0;
  const length = Name.length(name);
  if (end - p <= <usize>length + 2 || <u32>load<u8>(p) != (SHORT_TEXT | length)) return 0;
  const isSame =
    <u32>load<u8>(p + 1 + length) == length + 1 && bytesEqual(p + 1, Name.text(name), length);
  return isSame ? p + length + 2 : 0;
}
