/**
 * Writes and parses the slash-terminated fields of the special labels in which RDB files store the marks and holds of a
 * time series. See `series-marks.ts` and `series-holds.ts`.
 */
import { copyBytes } from "../base/bytes";
import { parsedInt64, parseInt64, writeInt64 } from "../protocol/number";

const SLASH: u8 = 47;
/** In place of a field that is no integer. */
const INVALID: i64 = -2;

export function writeField(at: usize, text: usize, length: u32): usize {
  copyBytes(at, text, length);
  store<u8>(at + length, SLASH);
  return at + length + 1;
}

export function writeNumber(at: usize, value: i64): usize {
  const end = at + writeInt64(at, value);
  store<u8>(end, SLASH);
  return end + 1;
}

/** The next field of the text that is being read, and the text's end. */
export class Fields {
  static next: usize = 0;
  static end: usize = 0;

  static begin(text: usize, length: u32): void {
    Fields.next = text;
    Fields.end = text + length;
  }
}

/** Passes a field, and returns its length. */
export function skipField(): u32 {
  const start = Fields.next;
  while (Fields.next < Fields.end && load<u8>(Fields.next) != SLASH) Fields.next++;
  return <u32>(Fields.next++ - start);
}

export function readNumber(): i64 {
  const start = Fields.next;
  return parseInt64(start, skipField()) && Fields.next <= Fields.end ? parsedInt64() : INVALID;
}
