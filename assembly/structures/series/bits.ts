/**
 * Reads and writes a bit stream, starting at the lowest bit of each byte. Both the reader and the writer access up to 8
 * bytes past the current byte, so the buffer must include this much padding.
 */
export const BITS_SLACK: u32 = 8;
export const PEEKED_BITS: u32 = 57;

export class Bits {
  static base: usize = 0;
  /** The next bit, counted from `base`. */
  static at: u32 = 0;

  @inline static begin(base: usize, at: u32): void {
    Bits.base = base;
    Bits.at = at;
  }

  /** Returns at least the next `PEEKED_BITS`. */
  @inline static peek(): u64 {
    return load<u64>(Bits.base + (Bits.at >> 3)) >> (Bits.at & 7);
  }

  /** Reads 0 to 64 bits. */
  static read(count: u32): u64 {
    if (count > 56) {
      const low = Bits.read(32);
      return low | (Bits.read(count - 32) << 32);
    }
    const value = Bits.peek() & lowBits(count);
    Bits.at += count;
    return value;
  }

  /** Writes the lowest 0 to 64 bits of `value`. */
  static write(value: u64, count: u32): void {
    if (count > 56) {
      Bits.write(value, 32);
      Bits.write(value >> 32, count - 32);
      return;
    }
    const ptr = Bits.base + (Bits.at >> 3);
    const used = Bits.at & 7;
    store<u64>(ptr, (<u64>load<u8>(ptr) & lowBits(used)) | ((value & lowBits(count)) << used));
    Bits.at += count;
  }
}

/** Returns a mask of 0 to 63 bits. */
export function lowBits(count: u32): u64 {
  return ((<u64>1) << count) - 1;
}
