/** The steps that several string commands share. */
import { Notify } from "../../abi";
import { Arg, slot } from "../../base/frame";
import { Database } from "../../keyspace/database";
import { Journal } from "../../keyspace/journal";
import { deleteFound } from "../../keyspace/keyspace";
import { notify } from "../../keyspace/notify";
import { StringView, viewString } from "../../keyspace/string-value";
import { replyBulk, replyNull } from "../../protocol/reply";
import { DirtyCount } from "../dirty";

/** Notifies subscribers about the command's first key. */
export function notifyKey(kind: Notify, event: string, database: Database): void {
  notify(kind, event, database.index, Arg.ptr(1), Arg.length(1));
}

/**
 * Journals a SET of the key at argument `key`, with an absolute expiry time (below 0: none) and without conditions,
 * because they were met.
 */
export function journalSet(
  database: Database,
  key: u32,
  value: usize,
  length: u32,
  expireAt: i64,
  keepTtl: bool,
): void {
  const count: u32 = expireAt >= 0 ? 5 : keepTtl ? 4 : 3;
  if (!Journal.begin(database.index, count)) return;
  Journal.word("SET");
  Journal.bytes(Arg.ptr(key), Arg.length(key));
  Journal.bytes(value, length);
  if (expireAt >= 0) {
    Journal.word("PXAT");
    Journal.int(expireAt);
  } else if (keepTtl) Journal.word("KEEPTTL");
}

/** Deletes the command's first key, whose entry was just found. */
export function deleteKey(database: Database, e: usize): void {
  deleteFound(database, slot, e);
  notifyKey(Notify.Generic, "del", database);
  DirtyCount.increment();
  Journal.keyed(database.index, "DEL", Arg.ptr(1), Arg.length(1));
}

export function replyValue(e: usize): void {
  if (e == 0) {
    replyNull();
    return;
  }
  viewString(e, 0);
  replyBulk(StringView.ptr, StringView.length);
}
