/**
 * Writes RDB data, byte for byte as Redis 7.0 (rdb.c). `RdbWriter` appends to one byte stream. When memory is short,
 * it does not trap: it stops writing and sets `failed`.
 *
 * A snapshot may write in the middle of a command (`beforeWrite`). So this file uses no state that commands use: not
 * `StringView`, not the last parsed integer, not the last search.
 */
import { Family } from "../abi";
import { copyBytes } from "../base/bytes";
import { ByteStream, Settings } from "../base/frame";
import { free } from "../base/memory";
import {
  isSpare,
  isSpareInUse,
  PAGE_SIZE,
  spareBytes,
  spareRegion,
  takeSpare,
} from "../base/pages";
import { Setting } from "../settings";
import { StringCode } from "./format";
import { lzfCompress } from "./lzf";

/** Texts up to this length may be integers of 32 bits. */
const INTEGER_TEXT_MAX: u32 = 11;
/** Redis compresses strings longer than this. */
const COMPRESS_ABOVE: u32 = 20;
/** Of longer strings, two samples are compressed first. If neither gets smaller, the rest is not tried. */
const SAMPLE_ABOVE: u32 = 16 * 1024;
const SAMPLE_BYTES: u32 = 4 * 1024;
/** A code and two lengths of at most five bytes. */
const LZF_HEADER_MAX: usize = 11;

/** Returns the compressed length, or 0 if the string does not get smaller. */
function compress(ptr: usize, length: u32, target: usize): u32 {
  if (length > SAMPLE_ABOVE) {
    const middle = ptr + <usize>(length >> 1);
    if (lzf(ptr, SAMPLE_BYTES, target) == 0 && lzf(middle, SAMPLE_BYTES, target) == 0) return 0;
  }
  return lzf(ptr, length, target);
}

function lzf(ptr: usize, length: u32, target: usize): u32 {
  return <u32>lzfCompress(ptr, <i32>length, target, <i32>length - 4);
}

/** Returns whether the stream can take `bytes` more, if necessary in the spare region. */
function canGrow(stream: ByteStream, bytes: usize): bool {
  if (isSpare(stream.base)) return false;
  if (stream.canHold(bytes)) return true;
  if (!RdbWriter.mayUseSpare || isSpareInUse) return false;
  // One page stays free, because readers look ahead.
  if (<u64>stream.length + <u64>bytes + PAGE_SIZE > <u64>spareBytes() || spareRegion() == 0)
    return false;
  const spare = takeSpare();
  memory.copy(spare, stream.base, stream.length);
  free(stream.base);
  stream.base = spare;
  stream.capacity = spareBytes() - PAGE_SIZE;
  return true;
}

export class RdbWriter {
  /**
   * Whether the stream may move to the spare region (`base/pages.ts`) when memory is short. That is allowed only
   * between commands, because a command may have counted on the region for its reply.
   */
  static mayUseSpare: bool = false;
  static stream: usize = 0;
  /** Memory was short: the data is incomplete and must not be used. */
  static failed: bool = false;
  /** Who will read the data. */
  static family: Family = Family.Redis;

  static begin(stream: ByteStream): void {
    RdbWriter.stream = changetype<usize>(stream);
    RdbWriter.failed = false;
  }

  /** Makes space for `bytes` more and returns its address, or 0. The caller then calls `advance`. */
  static spaceFor(bytes: usize): usize {
    if (RdbWriter.failed) return 0;
    const stream = changetype<ByteStream>(RdbWriter.stream);
    if (bytes > stream.capacity - stream.length && !canGrow(stream, bytes)) {
      RdbWriter.failed = true;
      return 0;
    }
    return stream.spaceFor(bytes);
  }

  @inline static advance(bytes: usize): void {
    changetype<ByteStream>(RdbWriter.stream).length += bytes;
  }

  static byte(value: u32): void {
    const at = RdbWriter.spaceFor(1);
    if (at == 0) return;
    store<u8>(at, <u8>value);
    RdbWriter.advance(1);
  }

  static u16(value: u32): void {
    const at = RdbWriter.spaceFor(2);
    if (at == 0) return;
    store<u16>(at, <u16>value);
    RdbWriter.advance(2);
  }

  static u64(value: u64): void {
    const at = RdbWriter.spaceFor(8);
    if (at == 0) return;
    store<u64>(at, value);
    RdbWriter.advance(8);
  }

  static bytes(ptr: usize, length: u32): void {
    const at = RdbWriter.spaceFor(length);
    if (at == 0) return;
    copyBytes(at, ptr, length);
    RdbWriter.advance(length);
  }

  static length(value: u32): void {
    const at = RdbWriter.spaceFor(5);
    if (at != 0) RdbWriter.advance(storeLength(at, value));
  }

  /** Writes a length that may need 64 bits. */
  static length64(value: u64): void {
    if (value <= <u64>u32.MAX_VALUE) {
      RdbWriter.length(<u32>value);
      return;
    }
    RdbWriter.byte(0x81);
    RdbWriter.u64(bswap<u64>(value));
  }

  /** Writes a string as Redis does: as an integer, compressed, or as it is. */
  static string(ptr: usize, length: u32): void {
    if (length <= INTEGER_TEXT_MAX && parseSmall(ptr, length)) {
      RdbWriter.integer(small);
      return;
    }
    const at = RdbWriter.spaceFor(<usize>length + LZF_HEADER_MAX);
    if (at == 0) return;
    if (length > COMPRESS_ABOVE && Settings.isOn(Setting.RdbCompression)) {
      const body = at + LZF_HEADER_MAX;
      const compressed = compress(ptr, length, body);
      if (compressed != 0) {
        store<u8>(at, <u8>(0xc0 | StringCode.Lzf));
        let header = 1 + storeLength(at + 1, compressed);
        header += storeLength(at + header, length);
        memory.copy(at + header, body, compressed);
        RdbWriter.advance(<usize>compressed + header);
        return;
      }
    }
    const header = storeLength(at, length);
    copyBytes(at + header, ptr, length);
    RdbWriter.advance(<usize>length + header);
  }

  /** Writes a string that is a 32-bit integer. */
  static integer(value: i32): void {
    const at = RdbWriter.spaceFor(5);
    if (at == 0) return;
    if (value == <i32>(<i8>value)) {
      store<u8>(at, <u8>(0xc0 | StringCode.Int8));
      store<u8>(at, <u8>value, 1);
      RdbWriter.advance(2);
    } else if (value == <i32>(<i16>value)) {
      store<u8>(at, <u8>(0xc0 | StringCode.Int16));
      store<u16>(at, <u16>value, 1);
      RdbWriter.advance(3);
    } else {
      store<u8>(at, <u8>(0xc0 | StringCode.Int32));
      store<i32>(at, value, 1);
      RdbWriter.advance(5);
    }
  }
}

/** Writes a length in its shortest form. Returns how many bytes it has (1 to 5). */
function storeLength(at: usize, value: u32): u32 {
  if (value < 64) {
    store<u8>(at, <u8>value);
    return 1;
  }
  if (value < 16384) {
    store<u16>(at, <u16>(0x40 | (value >> 8) | ((value & 0xff) << 8)));
    return 2;
  }
  store<u8>(at, 0x80);
  store<u32>(at, bswap<u32>(value), 1);
  return 5;
}

/** The result of `parseSmall`. */
let small: i32 = 0;

/** Reads a 32-bit integer. Returns false unless the text is exactly the decimal text of such an integer. */
function parseSmall(ptr: usize, length: u32): bool {
  if (length == 0) return false;
  const first = <u32>load<u8>(ptr);
  const negative = first == 45;
  let at: u32 = negative ? 1 : 0;
  if (at == length) return false;
  const leading = <u32>load<u8>(ptr + at);
  if (leading == 48 && length > 1) return false;
  let value: i64 = 0;
  for (; at < length; at++) {
    const digit = <u32>load<u8>(ptr + at) - 48;
    if (digit > 9) return false;
    value = value * 10 + <i64>digit;
  }
  if (negative) value = -value;
  if (value != <i64>(<i32>value)) return false;
  small = <i32>value;
  return true;
}
