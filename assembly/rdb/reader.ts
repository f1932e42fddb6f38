/**
 * Reading RDB data from a file, a link or a client. The input is never trusted: a function that fails returns false
 * (or 0) and sets the reason in `status`. `LoadStatus.More` means that more bytes are needed. Reading changes only
 * the reader, so the caller may try again with more bytes.
 */
import { LoadStatus } from "../abi";
import { alloc, canAllocate, free } from "../base/memory";
import { RAW_HEADER } from "../base/pending-input";
import { writeInt64 } from "../protocol/number";
import { StringCode } from "./format";
import { lzfDecompress } from "./lzf";

/** The longest string that is accepted: two copies of it must fit into the instance's memory. */
const STRING_MAX: u64 = 1 << 30;
/** LZF decompresses 3 bytes to at most 264. */
const LZF_RATIO_MAX: u64 = 88;

/** Texts of integers: one buffer for a key, one for a value. */
const integerTexts: usize = memory.data(64, 16);

/** The string that was read last. */
export class RdbString {
  static ptr: usize = 0;
  static length: u32 = 0;
  /**
   * If the string was compressed: the allocation {u32 length, bytes} that contains it, which the caller must free.
   * Otherwise 0.
   */
  static owned: usize = 0;
}

export class RdbReader {
  static at: usize = 0;
  static end: usize = 0;
  static status: LoadStatus = LoadStatus.More;
  /** With the status `More`: the address up to which bytes are needed before reading again can succeed. */
  static wantedEnd: u64 = 0;
  /** The result of `length`: a length, or the code of a special string. */
  static value: u64 = 0;
  static special: bool = false;

  static begin(ptr: usize, length: usize): void {
    RdbReader.at = ptr;
    RdbReader.end = ptr + length;
    RdbReader.status = LoadStatus.More;
  }

  /** Returns whether `bytes` more are available. */
  static hasBytes(bytes: usize): bool {
    if (RdbReader.end - RdbReader.at >= bytes) return true;
    RdbReader.status = LoadStatus.More;
    RdbReader.wantedEnd = <u64>RdbReader.at + <u64>bytes;
    return false;
  }

  /** Notes why reading has failed. Returns false, as the next two do. */
  static refuse(reason: LoadStatus): bool {
    RdbReader.status = reason;
    return false;
  }

  static corrupt(): bool {
    return RdbReader.refuse(LoadStatus.Corrupt);
  }

  static outOfMemory(): bool {
    return RdbReader.refuse(LoadStatus.OutOfMemory);
  }

  /** Skips `bytes`. */
  static skip(bytes: usize): bool {
    if (!RdbReader.hasBytes(bytes)) return false;
    RdbReader.at += bytes;
    return true;
  }

  /** Reads a length or the code of a special string into `value`. */
  static lengthOrCode(): bool {
    if (!RdbReader.hasBytes(1)) return false;
    const at = RdbReader.at;
    const first = <u32>load<u8>(at);
    RdbReader.special = false;
    switch (first >> 6) {
      case 0:
        RdbReader.value = first;
        RdbReader.at = at + 1;
        return true;
      case 1:
        if (!RdbReader.hasBytes(2)) return false;
        RdbReader.value = ((first & 63) << 8) | <u32>load<u8>(at, 1);
        RdbReader.at = at + 2;
        return true;
      case 3:
        RdbReader.special = true;
        RdbReader.value = first & 63;
        RdbReader.at = at + 1;
        return true;
      default:
        return RdbReader.wideLength(first);
    }
  }

  static wideLength(first: u32): bool {
    const at = RdbReader.at;
    if (first == 0x80) {
      if (!RdbReader.hasBytes(5)) return false;
      RdbReader.value = bswap<u32>(load<u32>(at, 1));
      RdbReader.at = at + 5;
      return true;
    }
    if (first != 0x81) return RdbReader.corrupt();
    if (!RdbReader.hasBytes(9)) return false;
    RdbReader.value = bswap<u64>(load<u64>(at, 1));
    RdbReader.at = at + 9;
    return true;
  }

  /** Reads a length into `value`. */
  static length(): bool {
    if (!RdbReader.lengthOrCode()) return false;
    return RdbReader.special ? RdbReader.corrupt() : true;
  }

  /** Reads a string into `RdbString`. `buffer` (0 or 1) selects the buffer for the text of an integer. */
  static string(buffer: u32): bool {
    RdbString.owned = 0;
    if (!RdbReader.lengthOrCode()) return false;
    if (RdbReader.special) return RdbReader.specialString(buffer);
    if (RdbReader.value > STRING_MAX) return RdbReader.corrupt();
    const length = <u32>RdbReader.value;
    RdbString.ptr = RdbReader.at;
    RdbString.length = length;
    return RdbReader.skip(length);
  }

  static specialString(buffer: u32): bool {
    const code = <i32>RdbReader.value;
    if (code == StringCode.Lzf) return RdbReader.compressedString();
    const at = RdbReader.at;
    let value: i64 = 0;
    if (code == StringCode.Int8) {
      if (!RdbReader.skip(1)) return false;
      value = load<i8>(at);
    } else if (code == StringCode.Int16) {
      if (!RdbReader.skip(2)) return false;
      value = load<i16>(at);
    } else if (code == StringCode.Int32) {
      if (!RdbReader.skip(4)) return false;
      value = load<i32>(at);
    } else return RdbReader.corrupt();
    RdbString.ptr = integerTexts + ((<usize>buffer) << 5);
    RdbString.length = <u32>writeInt64(RdbString.ptr, value);
    return true;
  }

  static compressedString(): bool {
    if (!RdbReader.length()) return false;
    const compressed = RdbReader.value;
    if (!RdbReader.length()) return false;
    const length = RdbReader.value;
    if (compressed > STRING_MAX || length > STRING_MAX) return RdbReader.corrupt();
    if (length > compressed * LZF_RATIO_MAX) return RdbReader.corrupt();
    const source = RdbReader.at;
    if (!RdbReader.skip(<usize>compressed)) return false;
    const size = <usize>length + RAW_HEADER;
    if (!canAllocate(size)) return RdbReader.outOfMemory();
    const raw = alloc(size);
    store<u32>(raw, <u32>length);
    const made = lzfDecompress(source, <i32>compressed, raw + RAW_HEADER, <i32>length);
    if (<u64>made != length) {
      free(raw);
      return RdbReader.corrupt();
    }
    RdbString.ptr = raw + RAW_HEADER;
    RdbString.length = <u32>length;
    RdbString.owned = raw;
    return true;
  }

  /** Skips a string without decoding it. */
  static skipString(): bool {
    if (!RdbReader.lengthOrCode()) return false;
    if (!RdbReader.special) {
      return RdbReader.value > STRING_MAX
        ? RdbReader.corrupt()
        : RdbReader.skip(<usize>RdbReader.value);
    }
    const code = <i32>RdbReader.value;
    if (code > StringCode.Lzf) return RdbReader.corrupt();
    if (code != StringCode.Lzf) return RdbReader.skip((<usize>1) << code);
    if (!RdbReader.length()) return false;
    const compressed = RdbReader.value;
    if (!RdbReader.length()) return false;
    return compressed > STRING_MAX ? RdbReader.corrupt() : RdbReader.skip(<usize>compressed);
  }
}
