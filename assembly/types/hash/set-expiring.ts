/**
 * HSETEX, as in Redis 8.8, with Valkey's NX and XX. Redis 8 and Valkey 9 also write HINCRBYFLOAT in this form to their replicas and append-only
 * files.
 */
import { Notify } from "../../abi";
import { Arg, isReplica, slot } from "../../base/frame";
import { Database, noteFieldExpiry } from "../../keyspace/database";
import { deleteEmptyHash, findField, isVisible } from "../../keyspace/field-expiry";
import { Journal } from "../../keyspace/journal";
import { currentDatabase } from "../../keyspace/keyspace";
import { notify } from "../../keyspace/notify";
import { noteReplicaField } from "../../keyspace/writable-replica-keys";
import { replyInt, replyOutOfMemory } from "../../protocol/reply";
import { CurrentHash, prepareHashGrowth } from "../../structures/hash/fields";
import { DirtyCount } from "../dirty";
import {
  beginChange,
  endChange,
  FIRST_BYTES_MAX,
  journalFieldDeletion,
  longestArgument,
  measure,
  packedBytes,
} from "./change";
import { Condition, FieldOptions, hasPassed, parseFieldOptions } from "./options";
import { openHashForWrite, refused } from "./read";

function meetsCondition(e: usize): bool {
  if (FieldOptions.has(e == 0 ? Condition.Xx : Condition.Nx)) return false;
  if (!FieldOptions.has(Condition.Fnx | Condition.Fxx)) return true;
  for (let i = FieldOptions.first; i < FieldOptions.end; i += 2) {
    const exists =
      e != 0 && CurrentHash.find(Arg.ptr(i), Arg.length(i)) && isVisible(CurrentHash.found);
    if (exists == FieldOptions.has(Condition.Fnx)) return false;
  }
  return true;
}

export function hSetEx(): void {
  if (!parseFieldOptions(true)) return;
  const first = FieldOptions.first;
  const end = FieldOptions.end;
  const expireAt = FieldOptions.expireAt;
  const keepsExpiry = FieldOptions.insteadOfTime;
  const database = currentDatabase();
  const known = openHashForWrite(database);
  if (refused) return;
  if (!meetsCondition(known)) {
    replyInt(0);
    return;
  }
  // An expired field has no time to keep. The search deletes it.
  for (let i = first; keepsExpiry && known != 0 && i < end; i += 2) {
    findField(database, slot, known, Arg.ptr(i), Arg.length(i), true);
  }
  measure(first, end);
  const e = beginChange(database, known, <usize>min<u64>(packedBytes, FIRST_BYTES_MAX));
  if (!prepareHashGrowth(packedBytes, longestArgument)) {
    replyOutOfMemory();
    return;
  }
  const passed = expireAt != 0 && hasPassed(expireAt);
  if (passed) deleteFields(database, first, end);
  else storeFields(database, first, end, keepsExpiry);
  if (known == 0) CurrentHash.trim();
  endChange(database, e, "hset");
  if (expireAt != 0) {
    notify(Notify.Hash, passed ? "hdel" : "hexpire", database.index, Arg.ptr(1), Arg.length(1));
  }
  DirtyCount.add((end - first) >> 1);
  if (CurrentHash.count() == 0) deleteEmptyHash(database, slot, e);
  replyInt(1);
}

function deleteFields(database: Database, first: u32, end: u32): void {
  for (let i = first; i < end; i += 2) {
    if (CurrentHash.find(Arg.ptr(i), Arg.length(i))) CurrentHash.removeFound();
  }
  journalFieldDeletion(database, first, end, 2);
}

function storeFields(database: Database, first: u32, end: u32, keepsExpiry: bool): void {
  const expireAt = FieldOptions.expireAt;
  let expires = expireAt != 0;
  for (let i = first; i < end; i += 2) {
    const field = Arg.ptr(i);
    const length = Arg.length(i);
    const exists = CurrentHash.find(field, length);
    if (exists && keepsExpiry && CurrentHash.expiry(CurrentHash.found) != 0) expires = true;
    CurrentHash.put(field, length, Arg.ptr(i + 1), Arg.length(i + 1), keepsExpiry);
    if (expireAt == 0) continue;
    CurrentHash.find(field, length);
    CurrentHash.expireFound(expireAt);
    if (isReplica) noteReplicaField(database, Arg.ptr(1), Arg.length(1), field, length);
  }
  if (expireAt != 0) noteFieldExpiry(database, slot, expireAt);
  journalFields(database, first, end, expires);
}

/** Unless a field `expires`, the command is HSET, which Redis 7.0 knows. */
function journalFields(database: Database, first: u32, end: u32, expires: bool): void {
  const keepsExpiry = FieldOptions.insteadOfTime;
  const optionCount: u32 = expires ? (keepsExpiry ? 3 : 4) : 0;
  if (!Journal.begin(database.index, 2 + optionCount + end - first)) return;
  Journal.word(expires ? "HSETEX" : "HSET");
  Journal.bytes(Arg.ptr(1), Arg.length(1));
  if (expires) {
    Journal.word(keepsExpiry ? "KEEPTTL" : "PXAT");
    if (!keepsExpiry) Journal.int(FieldOptions.expireAt);
    Journal.word("FIELDS");
    Journal.int((end - first) >> 1);
  }
  for (let i = first; i < end; i++) Journal.bytes(Arg.ptr(i), Arg.length(i));
}
