/** HDEL, and HGETDEL as in Redis 8.8. */

import { Notify } from "../../abi";
import { Arg, argc, ensureLongReplySpace, slot } from "../../base/frame";
import { Database } from "../../keyspace/database";
import { setPointer } from "../../keyspace/entry";
import { deleteEmptyHash, findField } from "../../keyspace/field-expiry";
import { Journal } from "../../keyspace/journal";
import { currentDatabase, willChange } from "../../keyspace/keyspace";
import { notify } from "../../keyspace/notify";
import { replyArray, replyInt } from "../../protocol/reply";
import { CurrentHash, HashText } from "../../structures/hash/fields";
import { DirtyCount } from "../dirty";
import { isReplyRefused } from "../refused-reply";
import { journalFieldDeletion } from "./change";
import { FieldOptions, parseFields } from "./options";
import { openHashForWrite, refused, replyFound, replyValues } from "./read";

export function hDel(): void {
  const database = currentDatabase();
  const e = openHashForWrite(database);
  if (refused) return;
  const deleted = e == 0 ? 0 : removeFields(database, e, 2, false);
  if (deleted > 0) Journal.verbatim(database.index);
  replyInt(deleted);
}

/** What a bulk string, or the head of an array, needs at most beside its content. */
const ELEMENT_BYTES_MAX: u64 = 32;

export function hGetDel(): void {
  const database = currentDatabase();
  const e = openHashForWrite(database);
  if (refused || !parseFields(2, argc, false)) return;
  const first = FieldOptions.first;
  if (e == 0) {
    replyValues(e, first, argc);
    return;
  }
  ensureLongReplySpace(replyBytesOf(first));
  if (isReplyRefused()) return;
  replyArray(argc - first);
  if (removeFields(database, e, first, true) > 0) journalFieldDeletion(database, first, argc, 1);
}

/** Returns an upper bound for the reply with the values of the fields from argument `first` on. */
function replyBytesOf(first: u32): usize {
  let bytes: u64 = 0;
  for (let i = first; i < argc; i++) {
    bytes += ELEMENT_BYTES_MAX;
    if (!CurrentHash.find(Arg.ptr(i), Arg.length(i))) continue;
    CurrentHash.readValue(CurrentHash.found);
    bytes += HashText.length;
  }
  return <usize>min<u64>(bytes, i32.MAX_VALUE);
}

/** Removes the fields from argument `first` on, and returns how many existed. `withValues`: replies their values. */
function removeFields(database: Database, e: usize, first: u32, withValues: bool): u32 {
  let deleted: u32 = 0;
  for (let i = first; i < argc; i++) {
    const exists = findField(database, slot, e, Arg.ptr(i), Arg.length(i), true);
    if (withValues) replyFound(exists);
    if (!exists) continue;
    if (deleted++ == 0) {
      willChange(database, slot, e);
      CurrentHash.find(Arg.ptr(i), Arg.length(i));
    }
    CurrentHash.removeFound();
    setPointer(e, CurrentHash.encoding, CurrentHash.ptr);
  }
  if (deleted > 0) {
    notify(Notify.Hash, "hdel", database.index, Arg.ptr(1), Arg.length(1));
    DirtyCount.add(deleted);
  }
  if (CurrentHash.count() == 0) deleteEmptyHash(database, slot, e);
  return deleted;
}
