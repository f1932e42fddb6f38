/** Writes an entry as the commands that create its key, as BGREWRITEAOF of Redis does without an RDB preamble. */

import { Encoding, ValueType } from "../abi";
import { Entry } from "../keyspace/entry";
import { saveTextParts } from "../rdb/json";
import { SaveCursor, StepLimits } from "../rdb/save-cursor";
import { RdbWriter } from "../rdb/writer";
import { rewriteBloom } from "./bloom";
import { CommandWriter } from "./command-writer";
import { rewriteHash, rewriteList, rewriteSet, rewriteSortedSet } from "./elements";
import { rewriteAsRestore } from "./restore";
import { rewriteStream } from "./stream";

const wholeCursor: usize = memory.data(64, 16);

/** Writes the whole entry at once. */
export function rewriteEntry(e: usize): void {
  if (Entry.type(e) == ValueType.String && Entry.encoding(e) != <u32>Encoding.Raw) {
    CommandWriter.entry = e;
    writeShortString(e);
    writeExpiry(e);
    return;
  }
  const cursor = SaveCursor.at(wholeCursor);
  cursor.begin(Entry.type(e), Entry.encoding(e), Entry.pointer(e));
  StepLimits.clear();
  while (!rewriteSome(e, cursor) && !RdbWriter.failed);
}

/** Continues writing an entry. Returns whether all of it is written. */
export function rewriteSome(e: usize, cursor: SaveCursor): bool {
  CommandWriter.entry = e;
  if (!writeSomeOfValue(cursor)) return false;
  writeExpiry(e);
  return true;
}

function writeExpiry(e: usize): void {
  if (!Entry.expires(e)) return;
  CommandWriter.keyed("PEXPIREAT");
  CommandWriter.int(Entry.expireAt(e));
  CommandWriter.end();
}

function writeSomeOfValue(cursor: SaveCursor): bool {
  switch (cursor.type) {
    case ValueType.String:
      return writeLongString(cursor);
    case ValueType.List:
      return rewriteList(cursor);
    case ValueType.Set:
      return rewriteSet(cursor);
    case ValueType.SortedSet:
      return rewriteSortedSet(cursor);
    case ValueType.Hash:
      return rewriteHash(cursor);
    case ValueType.Stream:
      return rewriteStream(cursor);
    case ValueType.Json:
      return writeDocument(cursor);
    case ValueType.Series:
      return rewriteAsRestore(cursor);
    case ValueType.Bloom:
      return rewriteBloom(cursor);
    default:
      return unreachable();
  }
}

function writeShortString(e: usize): void {
  CommandWriter.beginSet();
  if (Entry.encoding(e) == <u32>Encoding.Int) CommandWriter.int(Entry.integer(e));
  else CommandWriter.bytes(Entry.inlinePtr(e), Entry.inlineLength(e));
  CommandWriter.endSet();
}

/** Writes a long string in pieces. Other entries may be written between them. */
function writeLongString(cursor: SaveCursor): bool {
  if (cursor.step == 0) {
    cursor.step = 1;
    CommandWriter.beginSet();
    CommandWriter.beginLong(load<u32>(cursor.ptr));
    CommandWriter.endSet();
  }
  if (!cursor.writeStringPieces()) return false;
  CommandWriter.endLong();
  return true;
}

function beginDocument(length: u32): void {
  CommandWriter.keyed("JSON.SET");
  CommandWriter.word(".");
  CommandWriter.beginLong(length);
  CommandWriter.end();
}

function writeDocument(cursor: SaveCursor): bool {
  if (!saveTextParts(cursor, beginDocument)) return false;
  CommandWriter.endLong();
  return true;
}
