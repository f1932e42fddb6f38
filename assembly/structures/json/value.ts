/**
 * The stored form of a JSON document: one allocation that begins with its root value. Each value begins with a tag.
 *
 *   00..7f   string of that many bytes        ef       u64 above the range of i64
 *   80..df   integer 0 to 95                  f0..f2   null, false, true
 *   e0..e7   integer of 1 to 8 bytes          f4..f6   string: length, bytes
 *   e8..ed   i8 power of ten, 1 to 6 bytes    f8..fa   array:  length, [count], values
 *   ee       f64                              fc..fe   object: length, [count], { string, value }
 *
 * From f4 on, the last two bits say whether length and count have 1, 2 or 4 bytes. A container of up to 255 bytes has
 * no count. Each value has exactly one form, so equal scalars have equal bytes. Files never hold this form.
 */
import { bytesEqual, Search } from "../../base/bytes";

/** The text has at most seven times as many bytes, so it fits into one argument of a command. */
export const DOCUMENT_BYTES_MAX: u32 = 64 << 20;
/** Containers inside each other. This bounds all recursion over values. */
export const JSON_DEPTH_MAX: u32 = 128;
export const HEADER_BYTES_MAX: u32 = 9;

export enum Tag {
  Small = 0x80,
  Integer = 0xe0,
  Decimal = 0xe8,
  Double = 0xee,
  Unsigned = 0xef,
  Null = 0xf0,
  False = 0xf1,
  True = 0xf2,
  String = 0xf4,
  Array = 0xf8,
  Object = 0xfc,
}

/** Bits, so that a command can name all kinds that it takes. */
export enum Kind {
  Null = 1,
  Boolean = 2,
  Integer = 4,
  Float = 8,
  String = 16,
  Array = 32,
  Object = 64,
}

export class Json {
  @inline static tag(value: usize): i32 {
    return load<u8>(value);
  }
  @inline static isContainer(value: usize): bool {
    return Json.tag(value) >= Tag.Array;
  }
  @inline static isObject(value: usize): bool {
    return Json.tag(value) >= Tag.Object;
  }

  static kind(value: usize): Kind {
    const tag = Json.tag(value);
    if (tag < Tag.Small) return Kind.String;
    if (tag < Tag.Decimal || tag == Tag.Unsigned) return Kind.Integer;
    if (tag <= Tag.Double) return Kind.Float;
    if (tag <= Tag.True) return tag == Tag.Null ? Kind.Null : Kind.Boolean;
    return tag < Tag.Array ? Kind.String : tag < Tag.Object ? Kind.Array : Kind.Object;
  }

  /** Returns the address after a value. */
  static end(value: usize): usize {
    const tag = Json.tag(value);
    if (tag < Tag.Small) return value + 1 + tag;
    if (tag < Tag.Integer) return value + 1;
    if (tag < Tag.Decimal) return value + 2 + (tag & 7);
    if (tag < Tag.Double) return value + 3 + (tag & 7);
    if (tag < Tag.String) return value + (tag < Tag.Null ? 9 : 1);
    return Json.body(value) + Json.length(value);
  }

  @inline static size(value: usize): u32 {
    return <u32>(Json.end(value) - value);
  }

  /** Returns where the bytes of a string, or the children of a container, begin. */
  static body(value: usize): usize {
    const tag = Json.tag(value);
    if (tag < Tag.Small) return value + 1;
    const width = 1 << (tag & 3);
    return value + 1 + (tag >= Tag.Array && width > 1 ? width << 1 : width);
  }

  /** Returns the bytes of the body. */
  static length(value: usize): u32 {
    const tag = Json.tag(value);
    if (tag < Tag.Small) return tag;
    if ((tag & 3) == 0) return load<u8>(value, 1);
    return (tag & 3) == 1 ? <u32>load<u16>(value, 1) : load<u32>(value, 1);
  }

  /** Returns the number of elements or members. */
  static count(container: usize): u32 {
    const form = Json.tag(container) & 3;
    if (form != 0) return form == 1 ? <u32>load<u16>(container, 3) : load<u32>(container, 5);
    const end = Json.end(container);
    let values: u32 = 0;
    for (let at = Json.body(container); at < end; at = Json.end(at)) values++;
    return Json.isObject(container) ? values >> 1 : values;
  }

  /** Returns the address after `count` values. */
  static skip(at: usize, count: u32): usize {
    for (; count > 0; count--) at = Json.end(at);
    return at;
  }

  /** Returns whether two values have the same bytes. */
  @inline static isSame(left: usize, right: usize): bool {
    if (Json.tag(left) != Json.tag(right)) return false;
    return Search.matches(left, Json.size(left), right, Json.size(right));
  }
}

/** Writes what precedes the body of a string or container. Returns its length. */
export function writeJsonHeader(at: usize, kind: Kind, length: u32, count: u32): u32 {
  const isString = kind == Kind.String;
  if (isString && length < <u32>Tag.Small) {
    store<u8>(at, length);
    return 1;
  }
  const form = length < 256 ? 0 : length < 65536 ? 1 : 2;
  store<u8>(at, (isString ? Tag.String : kind == Kind.Array ? Tag.Array : Tag.Object) + form);
  store<u32>(at, length, 1);
  store<u32>(at + (1 << form), count, 1);
  return <u32>(Json.body(at) - at);
}

const expectedHeader: usize = memory.data(16, 16);

/** Returns whether all lengths and counts agree, and have their shortest form. */
export function checkJson(value: usize, depth: u32): bool {
  const kind = Json.kind(value);
  if (kind < Kind.String) return true;
  let count: u32 = 0;
  if (kind != Kind.String) {
    let at = Json.body(value);
    for (; at < Json.end(value); at = Json.end(at), count++) {
      const isName = kind == Kind.Object && (count & 1) == 0;
      if ((isName && Json.kind(at) != Kind.String) || !checkJson(at, depth + 1)) return false;
    }
    if (at != Json.end(value) || depth == JSON_DEPTH_MAX) return false;
    if (kind == Kind.Object) count >>= 1;
  }
  const length = writeJsonHeader(expectedHeader, kind, Json.length(value), count);
  return bytesEqual(expectedHeader, value, length);
}
