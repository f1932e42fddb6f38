/** BITCOUNT and BITPOS, for ranges of bytes or bits of a string. */
import { Arg, argc } from "../../base/frame";
import { reportsAtLeast } from "../../base/reported-version";
import { Span } from "../../base/span";
import { StringView } from "../../keyspace/string-value";
import { ParseArg } from "../../protocol/arguments";
import { parsedInt64 } from "../../protocol/number";
import { replyError, replyInt, replySyntaxError } from "../../protocol/reply";
import { Redis } from "../../settings";
import { SourceBits } from "./target";

/** A range of bits that includes both ends. It is empty when `first` is greater than `last`. */
class Range {
  static first: i64 = 0;
  static last: i64 = -1;

  /**
   * Sets the range from the command's arguments, in bits or bytes. Negative values count from the end of the string.
   */
  static set(first: i64, last: i64, inBits: bool): void {
    const total = inBits ? (<i64>StringView.length) << 3 : <i64>StringView.length;
    if (first < 0) first = max<i64>(first + total, 0);
    if (last < 0) last = max<i64>(last + total, 0);
    if (last >= total) last = total - 1;
    // Converting a byte index far beyond the end to bits would overflow.
    if (first > last) {
      first = 0;
      last = -1;
    }
    Range.first = inBits ? first : first << 3;
    Range.last = inBits ? last : (last << 3) | 7;
    if (last < 0) Range.last = -1;
  }
}

/** Parses argument `index`. Returns 1 for BIT, 0 for BYTE, and -1 after an error reply. */
function parseUnit(index: u32): i32 {
  if (Arg.is(index, "bit")) return 1;
  if (Arg.is(index, "byte")) return 0;
  replySyntaxError();
  return -1;
}

/** Looks the string up. Returns false after a reply, which is `ifMissing` when the key does not exist. */
function findSource(ifMissing: i64): bool {
  if (!SourceBits.read()) return false;
  if (!SourceBits.found) replyInt(ifMissing);
  return SourceBits.found;
}

export function bitCount(): void {
  const parsesFirst = reportsAtLeast(Redis.V7_4);
  if (!parsesFirst && !findSource(0)) return;
  if (argc > 5) {
    replySyntaxError();
    return;
  }
  if (argc > 2 && !ParseArg.integer(2)) return;
  const first: i64 = argc > 2 ? parsedInt64() : 0;
  // Valkey accepts a start alone.
  if (argc > 3 && !ParseArg.integer(3)) return;
  const last: i64 = argc > 3 ? parsedInt64() : -1;
  const isReversed = first < 0 && last < 0 && first > last;
  const unit = argc == 5 && (parsesFirst || !isReversed) ? parseUnit(4) : 0;
  if (unit < 0 || (parsesFirst && !findSource(0))) return;
  Range.set(first, last, unit == 1);
  replyInt(
    isReversed || Range.first > Range.last ? 0 : onesIn(StringView.ptr, Range.first, Range.last),
  );
}

/** Returns the number of ones among the bits `first` to `last`. */
function onesIn(base: usize, first: i64, last: i64): i64 {
  const start = base + <usize>(first >> 3);
  const end = base + <usize>(last >> 3);
  const head: u32 = <u32>load<u8>(start) & (255 >> (<u32>first & 7));
  const tailMask: u32 = (0xff00 >> ((<u32>last & 7) + 1)) & 255;
  if (start == end) return popcnt<u32>(head & tailMask);
  const atEnds = popcnt<u32>(head) + popcnt<u32>(<u32>load<u8>(end) & tailMask);
  return <i64>Span.countOnes(start + 1, end) + <i64>atEnds;
}

export function bitPosition(): void {
  if (!ParseArg.integer(2)) return;
  const bit = parsedInt64();
  if (bit != 0 && bit != 1) {
    replyError("ERR The bit argument must be 1 or 0.");
    return;
  }
  const parsesFirst = reportsAtLeast(Redis.V7_4);
  const ifMissing: i64 = bit == 1 ? -1 : 0;
  if (!parsesFirst && !findSource(ifMissing)) return;
  if (argc > 6) {
    replySyntaxError();
    return;
  }
  if (argc > 3 && !ParseArg.integer(3)) return;
  const first: i64 = argc > 3 ? parsedInt64() : 0;
  const unit = argc == 6 ? parseUnit(5) : 0;
  const endGiven = argc >= 5;
  if (unit < 0 || (endGiven && !ParseArg.integer(4))) return;
  const last: i64 = endGiven ? parsedInt64() : -1;
  if (parsesFirst && !findSource(ifMissing)) return;
  Range.set(first, last, unit == 1);
  if (Range.first > Range.last) {
    replyInt(-1);
    return;
  }
  const found = findBit(StringView.ptr, Range.first, Range.last, bit == 1);
  // Without an explicit end, the string counts as if it was followed by zeros.
  if (found < 0 && bit == 0 && !endGiven) replyInt(Range.last + 1);
  else replyInt(found);
}

/** Returns the position of the first such bit among the bits `first` to `last`, or -1. */
function findBit(base: usize, first: i64, last: i64, one: bool): i64 {
  // The search is for ones. To find a zero, all bits are inverted.
  const flip: u64 = one ? 0 : ~(<u64>0);
  const end = base + <usize>(last >> 3);
  let at = base + <usize>(first >> 3);
  let bits: u32 = (<u32>load<u8>(at) ^ (<u32>flip & 255)) & (255 >> (<u32>first & 7));
  if (bits == 0) {
    // `at` stays the last byte that is known to lack the bit.
    if (one) while (at + 128 <= end && Span.isUniform(at + 1, false)) at += 128;
    else while (at + 128 <= end && Span.isUniform(at + 1, true)) at += 128;
    while (at + 8 <= end && load<u64>(at, 1) == flip) at += 8;
  }
  while (bits == 0) {
    if (++at > end) return -1;
    bits = <u32>load<u8>(at) ^ (<u32>flip & 255);
  }
  const found = ((<i64>(at - base)) << 3) + <i64>clz<u32>(bits) - 24;
  return found <= last ? found : -1;
}
