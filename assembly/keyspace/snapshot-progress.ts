/**
 * Determines whether a running snapshot has saved an entry, and whether its value takes long to save. See
 * `snapshot-marks.ts`.
 */

import { Encoding, Interest, ValueType } from "../abi";
import { Series } from "../structures/series/series";
import { Database } from "./database";
import { Entry } from "./entry";
import { KeyHash } from "./slot-table";
import { SnapshotMarks } from "./snapshot-marks";
import { valueCount, valueSize } from "./value";

/**
 * Collections with more elements or bytes than this are big: they are saved in slices. Others take less than a
 * millisecond.
 */
const BIG_COUNT: u32 = 4096;
const BIG_BYTES: usize = 256 << 10;
/**
 * Strings with more bytes than this are big; `BIG_BYTES` does not apply to them. They are written in pieces, and not
 * compressed, because that cannot be done in slices.
 */
const BIG_STRING: u32 = 1 << 20;
const BIG_CHUNKS: u32 = 32;
const SAMPLES: u32 = 4;

/** Returns whether the snapshot has saved an entry of a marked slot, or need not save it. */
export function isSaved(database: Database, slot: u32, e: usize): bool {
  if (Entry.mark(e) == SnapshotMarks.mark) return true;
  if (slot != SnapshotMarks.slot || changetype<usize>(database) != SnapshotMarks.database)
    return false;
  if (SnapshotMarks.hash == 0) return false;
  return KeyHash.of(Entry.keyPtr(e), Entry.keyLength(e)) < SnapshotMarks.hash;
}

/** Returns whether the value takes too long to be saved in one step. */
export function isBig(e: usize): bool {
  const encoding = Entry.encoding(e);
  switch (encoding) {
    case Encoding.Raw:
      return load<u32>(Entry.pointer(e)) > BIG_STRING;
    case Encoding.Series:
      return Series.at(Entry.pointer(e)).chunkCount > BIG_CHUNKS;
    case Encoding.HashTable:
    case Encoding.HashTableEx:
    case Encoding.SkipList:
    case Encoding.Quicklist:
    case Encoding.Stream:
    case Encoding.Json:
    case Encoding.Bloom:
      break;
    case Encoding.Int:
    case Encoding.Inline:
    case Encoding.InlineRaw:
    case Encoding.Listpack:
    case Encoding.ListpackEx:
    case Encoding.IntSet:
      return false;
    default:
      unreachable();
  }
  const type = Entry.type(e);
  const ptr = Entry.pointer(e);
  // Lists and streams are saved one listpack at a time.
  const packed = type == <u32>ValueType.List || type == <u32>ValueType.Stream;
  if (!packed && valueCount(type, encoding, ptr) > BIG_COUNT) return true;
  return valueSize(type, encoding, ptr, SAMPLES) > BIG_BYTES;
}

/** Returns whether a running snapshot has yet to save the entry. */
export function isUnsaved(database: Database, slot: u32, e: usize): bool {
  return (database.table(slot).interest & Interest.Snapshot) != 0 && !isSaved(database, slot, e);
}

/**
 * Returns whether a running snapshot has yet to save the entry, and its value is big. It must not change before that.
 */
export function mustBeSavedFirst(database: Database, slot: u32, e: usize): bool {
  return isUnsaved(database, slot, e) && isBig(e);
}
