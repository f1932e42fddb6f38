/** Writes the RDB record of an entry: its attributes, type, key and value. The file of each type writes its values. */

import { Encoding, ValueType } from "../abi";
import { now } from "../base/frame";
import { RAW_HEADER } from "../base/pending-input";
import { Entry } from "../keyspace/entry";
import { lfuDecayed, lfuPolicy, policyUsesClock } from "../keyspace/keyspace";
import { writeInt64 } from "../protocol/number";
import { saveBloom } from "./bloom";
import { Opcode, RdbType, VALKEY_TYPES } from "./format";
import { hashRdbType, saveHash } from "./hash";
import { saveJson } from "./json";
import { listRdbType, saveList } from "./list";
import { SaveCursor, StepLimits } from "./save-cursor";
import { saveSeries } from "./series";
import { saveSet, setRdbType } from "./set";
import { saveSortedSet, sortedSetRdbType } from "./sorted-set";
import { saveStream, streamRdbType } from "./stream";
import { RdbWriter } from "./writer";

const integerText: usize = memory.data(32, 16);

/** Writes the whole record of an entry at once. */
export function writeRecord(e: usize): void {
  writeHeader(e);
  writeValue(e);
}

/**
 * Writes the part before the value: expiry time, idle time or frequency if the eviction policy uses it, type and key.
 */
export function writeHeader(e: usize): void {
  if (Entry.expires(e)) {
    RdbWriter.byte(Opcode.ExpireTimeMs);
    RdbWriter.u64(<u64>Entry.expireAt(e));
  }
  if (policyUsesClock() && !lfuPolicy()) {
    RdbWriter.byte(Opcode.Idle);
    RdbWriter.length(((<u32>(now / 1000) & 0xffffff) - Entry.clock(e)) & 0xffffff);
  } else if (lfuPolicy()) {
    RdbWriter.byte(Opcode.Freq);
    RdbWriter.byte(lfuDecayed(Entry.clock(e)));
  }
  writeType(e);
  RdbWriter.string(Entry.keyPtr(e), Entry.keyLength(e));
}

export function writeType(e: usize): void {
  RdbWriter.byte(rdbType(e) % VALKEY_TYPES);
}

const wholeCursor: usize = memory.data(64, 16);

/** Writes only the value: the part after the key in a file, and after the type in a DUMP payload. */
export function writeValue(e: usize): void {
  if (Entry.type(e) == ValueType.String) {
    writeStringValue(e);
    return;
  }
  const cursor = SaveCursor.at(wholeCursor);
  cursor.begin(Entry.type(e), Entry.encoding(e), Entry.pointer(e));
  StepLimits.clear();
  while (!writeSome(cursor) && !RdbWriter.failed);
}

/** Continues writing a value. Returns whether all of it is written. */
export function writeSome(cursor: SaveCursor): bool {
  switch (cursor.type) {
    case ValueType.String:
      return writeStringSome(cursor);
    case ValueType.List:
      return saveList(cursor);
    case ValueType.Set:
      return saveSet(cursor);
    case ValueType.SortedSet:
      return saveSortedSet(cursor);
    case ValueType.Hash:
      return saveHash(cursor);
    case ValueType.Stream:
      return saveStream(cursor);
    case ValueType.Json:
      return saveJson(cursor);
    case ValueType.Series:
      return saveSeries(cursor);
    case ValueType.Bloom:
      return saveBloom(cursor);
    default:
      return unreachable();
  }
}

/** Writes a long string in pieces, without compression. */
function writeStringSome(cursor: SaveCursor): bool {
  if (cursor.step == 0) {
    cursor.step = 1;
    RdbWriter.length(load<u32>(cursor.ptr));
  }
  return cursor.writeStringPieces();
}

/** Returns the RDB type of an entry's value, for `RdbWriter.family`. */
export function rdbType(e: usize): u32 {
  switch (Entry.type(e)) {
    case ValueType.String:
      return RdbType.String;
    case ValueType.List:
      return listRdbType(Entry.encoding(e), Entry.pointer(e));
    case ValueType.Set:
      return setRdbType(Entry.encoding(e), Entry.pointer(e));
    case ValueType.SortedSet:
      return sortedSetRdbType(Entry.encoding(e), Entry.pointer(e));
    case ValueType.Hash:
      return hashRdbType(Entry.encoding(e), Entry.pointer(e));
    case ValueType.Stream:
      return streamRdbType(Entry.encoding(e), Entry.pointer(e));
    case ValueType.Json:
    case ValueType.Series:
    case ValueType.Bloom:
      return RdbType.Module2;
    default:
      return unreachable();
  }
}

function writeStringValue(e: usize): void {
  const encoding = Entry.encoding(e);
  if (encoding == Encoding.Raw) {
    const raw = Entry.pointer(e);
    RdbWriter.string(raw + RAW_HEADER, load<u32>(raw));
  } else if (encoding == Encoding.Int) {
    RdbWriter.string(integerText, <u32>writeInt64(integerText, Entry.integer(e)));
  } else {
    RdbWriter.string(Entry.inlinePtr(e), Entry.inlineLength(e));
  }
}
