/**
 * LZF, the compression of strings in RDB files and DUMP payloads. The compressed data is a sequence of items:
 *
 *   000nnnnn                     n + 1 uncompressed bytes follow
 *   nnnooooo oooooooo            copy n + 2 bytes (n is 1 to 6) from o + 1 bytes back
 *   111ooooo nnnnnnnn oooooooo   copy n + 9 bytes from o + 1 bytes back
 *
 * The compressor searches for matches exactly as LibLZF 3.6 with Redis's settings (HLOG 16, VERY_FAST), so that the
 * result is the same as in Redis. A table with 2^16 places, indexed by a hash of three bytes, has the last position
 * where each hash was seen.
 */
import { copyBytes } from "../base/bytes";
import { Vector } from "../base/vector";

const HASH_BITS: u32 = 16;
const OFFSET_MAX: usize = 1 << 13;
const MATCH_MAX: usize = (1 << 8) + (1 << 3);
const LITERAL_MAX: u32 = 1 << 5;

/**
 * Positions are stored as `position + epoch`. Each call gets an epoch above all positions of earlier calls, so the
 * table must be cleared only when the epochs are used up.
 */
const PLACES: usize = memory.data(65536 * 4, 16);
let epoch: u32 = 0;

class MatchTable {
  /** Returns the table's entry for the lowest three bytes of `window`. The first of them is the highest. */
  @inline
  static entry(window: u32): usize {
    return PLACES + ((<usize>(((window >> (24 - HASH_BITS)) - window * 5) & 0xffff)) << 2);
  }

  /** Returns the two bytes at `ptr`. With the next one added, they are a window. */
  @inline
  static firstTwo(ptr: usize): u32 {
    return ((<u32>load<u8>(ptr)) << 8) | <u32>load<u8>(ptr, 1);
  }
}

/**
 * Compresses `inLength` bytes to at most `outCapacity`. Returns the compressed length, or 0 if the result does not
 * fit. Redis compresses strings above 20 bytes with a capacity of `inLength - 4`.
 */
export function lzfCompress(input: usize, inLength: i32, output: usize, outCapacity: i32): i32 {
  if (inLength <= 0 || outCapacity <= 0) return 0;
  if (epoch > 0xffffffff - <u32>inLength - 1) {
    memory.fill(PLACES, 0, 65536 * 4);
    epoch = 0;
  }
  // The table contains offset + base. The position of the first byte counts as empty, as in LibLZF.
  const base = epoch;
  epoch += <u32>inLength;

  const inEnd = input + <usize>inLength;
  const outEnd = output + <usize>outCapacity;
  let at = input;
  // One byte is reserved for the count before the literals.
  let to = output + 1;
  let literals: u32 = 0;
  // The bytes before and at `at`, as far as they are known.
  let window: u32 = inLength > 2 ? MatchTable.firstTwo(at) : 0;
  while (inEnd - at > 2) {
    window = (window << 8) | <u32>load<u8>(at, 2);
    const entry = MatchTable.entry(window);
    const place = load<u32>(entry);
    const source = input + <usize>(place - base);
    store<u32>(entry, <u32>(at - input) + base);
    const back = at - source - 1;
    if (
      place > base &&
      back < OFFSET_MAX &&
      load<u16>(source) == load<u16>(at) &&
      load<u8>(source, 2) == load<u8>(at, 2)
    ) {
      // Three bytes for the longest item, and one for the next count.
      if (to - <usize>(literals == 0) + 3 + 1 >= outEnd) return 0;
      store<u8>(to - <usize>literals - 1, <u8>(literals - 1));
      to -= <usize>(literals == 0);
      const length = inline.always(matchLength(source, at, inEnd));
      to = inline.always(writeMatch(to, back, length));
      literals = 0;
      to++;
      at += length;
      if (inEnd - at <= 2) break;
      window = (MatchTable.firstTwo(at - 2) << 8) | <u32>load<u8>(at);
      store<u32>(MatchTable.entry(window), <u32>(at - 2 - input) + base);
      window = (window << 8) | <u32>load<u8>(at, 1);
      store<u32>(MatchTable.entry(window), <u32>(at - 1 - input) + base);
    } else {
      if (to >= outEnd) return 0;
      store<u8>(to++, load<u8>(at++));
      if (++literals == LITERAL_MAX) {
        store<u8>(to - LITERAL_MAX - 1, <u8>(LITERAL_MAX - 1));
        literals = 0;
        to++;
      }
    }
  }
  // At most three more literals, and a count.
  if (to + 3 > outEnd) return 0;
  while (at != inEnd) {
    store<u8>(to++, load<u8>(at++));
    if (++literals == LITERAL_MAX) {
      store<u8>(to - LITERAL_MAX - 1, <u8>(LITERAL_MAX - 1));
      literals = 0;
      to++;
    }
  }
  if (literals) store<u8>(to - <usize>literals - 1, <u8>(literals - 1));
  else to--;
  return <i32>(to - output);
}

/**
 * Returns how many bytes at `at` equal those at `source`; the first three are known to be equal. LibLZF excludes the
 * last two bytes of the input from a match, except that it compares the first sixteen further bytes without checking
 * the limit.
 */
function matchLength(source: usize, at: usize, inEnd: usize): usize {
  const within = min<usize>(inEnd - at - 2, MATCH_MAX);
  const lengthMax = within > 16 ? max<usize>(within, 19) : within;
  let length: usize = 3;
  for (; length + 8 <= lengthMax; length += 8) {
    const difference = load<u64>(source + length) ^ load<u64>(at + length);
    if (difference != 0) return length + <usize>(ctz(difference) >> 3);
  }
  while (length < lengthMax && load<u8>(source + length) == load<u8>(at + length)) length++;
  return length;
}

/** Writes the item that copies `length` bytes from `back` + 1 bytes back. Returns the address after it. */
function writeMatch(to: usize, back: usize, length: usize): usize {
  const count = length - 2;
  if (count < 7) {
    store<u8>(to, <u8>((back >> 8) + (count << 5)));
    store<u8>(to, <u8>back, 1);
    return to + 2;
  }
  store<u8>(to, <u8>((back >> 8) + (7 << 5)));
  store<u8>(to, <u8>(count - 7), 1);
  store<u8>(to, <u8>back, 2);
  return to + 3;
}

/**
 * Decompresses `inLength` bytes to at most `outLength`. Returns the decompressed length, or 0 if the input is not
 * valid or the result does not fit. Never reads or writes outside of the two ranges.
 */
export function lzfDecompress(input: usize, inLength: i32, output: usize, outLength: i32): i32 {
  const inEnd = input + <usize>inLength;
  const outEnd = output + <usize>outLength;
  let from = input;
  let to = output;
  while (from != inEnd) {
    const control = <usize>load<u8>(from++);
    if (control < 32) {
      const count = control + 1;
      if (inEnd - from < count || outEnd - to < count) return 0;
      // One copy of a fixed size is fastest. The next items overwrite what is too much.
      if (count <= 16 && min(inEnd - from, outEnd - to) >= 16) Vector.copy(to, from);
      else copyBytes(to, from, <u32>count);
      from += count;
      to += count;
      continue;
    }
    let length = (control >> 5) + 2;
    if (length == 9) {
      if (from == inEnd) return 0;
      length += <usize>load<u8>(from++);
    }
    if (from == inEnd) return 0;
    const back = (((control & 31) << 8) | <usize>load<u8>(from++)) + 1;
    if (to - output < back || outEnd - to < length) return 0;
    if (back >= length) {
      if (length <= 16 && outEnd - to >= 16) Vector.copy(to, to - back);
      else copyBytes(to, to - back, <u32>length);
      to += length;
    } else {
      // The source overlaps the target: the copy repeats a pattern.
      const end = to + length;
      for (; to != end; to++) store<u8>(to, load<u8>(to - back));
    }
  }
  return <i32>(to - output);
}
