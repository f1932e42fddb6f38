/** Records the data that was skipped while an RDB file was loaded, so that the host can log it. */
import { copyBytes } from "../base/bytes";
import { ByteStream, publishFrame, Streams } from "../base/frame";

/** Only the first keys of each kind are reported by name, and longer names are cut to this many bytes. */
const KEYS_MAX: u32 = 10;
const KEY_BYTES_MAX: u32 = 128;
const COUNTS_BYTES: u32 = 16;

/** For each key its name, after a byte with its RDB type; 0: it had no elements. Each has its length before it. */
const keysPointer: usize = memory.data(16, 16);

export class LeftOut {
  /** Keys without elements. */
  static empty: u32 = 0;
  /** Values of types that Atoll does not have. */
  static unknown: u32 = 0;
  /** Records of module data that belong to no value. */
  static moduleRecords: u32 = 0;
  /** Keys of slots that the file's node was still importing. */
  static importing: u32 = 0;

  static forget(): void {
    LeftOut.empty = 0;
    LeftOut.unknown = 0;
    LeftOut.moduleRecords = 0;
    LeftOut.importing = 0;
    changetype<ByteStream>(keysPointer).clear();
  }

  static noteEmpty(key: usize, length: u32): void {
    if (++LeftOut.empty <= KEYS_MAX) note(0, key, length);
  }

  static noteUnknown(type: u32, key: usize, length: u32): void {
    if (++LeftOut.unknown <= KEYS_MAX) note(type, key, length);
  }
}

function note(type: u32, key: usize, length: u32): void {
  const keys = changetype<ByteStream>(keysPointer);
  const kept = min(length, KEY_BYTES_MAX);
  if (!keys.canHold(<usize>kept + 5)) return;
  const at = keys.spaceFor(<usize>kept + 5);
  store<u32>(at, kept + 1);
  store<u8>(at, <u8>type, 4);
  copyBytes(at + 5, key, kept);
  keys.length += <usize>kept + 5;
}

/**
 * Writes strings to the output region, in the format of `loadAux`: the four counts of `LeftOut`, and then the keys
 * with their types.
 */
export function loadLeftOut(): void {
  const keys = changetype<ByteStream>(keysPointer);
  const output = Streams.output;
  output.length = 0;
  const size = <usize>COUNTS_BYTES + 4 + keys.length;
  const at = output.spaceFor(size);
  store<u32>(at, COUNTS_BYTES);
  store<u32>(at, LeftOut.empty, 4);
  store<u32>(at, LeftOut.unknown, 8);
  store<u32>(at, LeftOut.moduleRecords, 12);
  store<u32>(at, LeftOut.importing, 16);
  copyBytes(at + COUNTS_BYTES + 4, keys.base, <u32>keys.length);
  output.length = size;
  publishFrame();
}
