/** Finds the hash slot to which all keys matching a glob pattern must belong, if there is such a slot. */
import { keySlot } from "./crc16";

/**
 * Returns the only slot in which keys can match: the pattern has a hash tag before any special character, or no such
 * character. Otherwise -1.
 */
export function patternSlot(ptr: usize, length: u32): i32 {
  let plain: u32 = 0;
  while (plain < length && !isGlobCharacter(load<u8>(ptr + plain))) plain++;
  return plain == length || hasTag(ptr, plain) ? <i32>keySlot(ptr, <i32>plain) : -1;
}

/** `*`, `?`, `[` and the backslash. */
function isGlobCharacter(byte: u32): bool {
  return byte == 0x2a || byte == 0x3f || byte == 0x5b || byte == 0x5c;
}

/** Returns whether the first `{` is followed by a `}`, but not at once. */
function hasTag(ptr: usize, length: u32): bool {
  let open: u32 = 0;
  while (open < length && load<u8>(ptr + open) != 0x7b) open++;
  let close = open + 1;
  while (close < length && load<u8>(ptr + close) != 0x7d) close++;
  return close < length && close > open + 1;
}
