/**
 * HSETEX, as in Redis 8.8, with Valkey's NX and XX. Redis 8 and Valkey 9 also write HINCRBYFLOAT in this form to their
 * replicas and append-only files.
 */
import { Notify } from "../../abi";
import { Arg, isReplica, journalOn, slot } from "../../base/frame";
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
  journalFieldExpiry,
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
  if (!reserveJournal(known)) {
    replyOutOfMemory();
    return;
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
  for (let i = first; i < end; i += 2) {
    const field = Arg.ptr(i);
    const length = Arg.length(i);
    CurrentHash.find(field, length);
    CurrentHash.put(field, length, Arg.ptr(i + 1), Arg.length(i + 1), keepsExpiry);
    if (expireAt == 0) continue;
    CurrentHash.find(field, length);
    CurrentHash.expireFound(expireAt);
    if (isReplica) noteReplicaField(database, Arg.ptr(1), Arg.length(1), field, length);
  }
  if (expireAt != 0) noteFieldExpiry(database, slot, expireAt);
  journalFields(database, first, end);
}

/** Returns the time that the field at this argument keeps with KEEPTTL, or 0. */
function keptExpiry(i: u32): i64 {
  if (!FieldOptions.insteadOfTime || !CurrentHash.find(Arg.ptr(i), Arg.length(i))) return 0;
  return CurrentHash.expiry(CurrentHash.found);
}

/** Upper bounds of the journal's bytes around one argument, and of a HPEXPIREAT without key and fields. */
const ARGUMENT_BYTES: u64 = 16;
const EXPIRY_BYTES: u64 = 128;

/** The journal names fields twice, so it needs more than the command's own size. */
function reserveJournal(e: usize): bool {
  if (!journalOn) return true;
  const perCommand = EXPIRY_BYTES + Arg.length(1);
  let bytes = 2 * perCommand;
  for (let i = FieldOptions.first; i < FieldOptions.end; i += 2) {
    bytes += 3 * ARGUMENT_BYTES + 2 * <u64>Arg.length(i) + Arg.length(i + 1);
    if (e != 0 && keptExpiry(i) != 0) bytes += perCommand;
  }
  return bytes <= <u64>i32.MAX_VALUE && Journal.reserve(<usize>bytes);
}

/** Journals HSET, and then the expiry times. A replica of Redis 7.4 has expiring fields, but would skip HSETEX. */
function journalFields(database: Database, first: u32, end: u32): void {
  if (!Journal.begin(database.index, 2 + end - first)) return;
  Journal.word("HSET");
  Journal.bytes(Arg.ptr(1), Arg.length(1));
  for (let i = first; i < end; i++) Journal.bytes(Arg.ptr(i), Arg.length(i));
  if (FieldOptions.expireAt != 0) journalFieldExpiry(database, FieldOptions.expireAt, first, end);
  for (let i = first; i < end; i += 2) {
    const kept = keptExpiry(i);
    if (kept != 0) journalFieldExpiry(database, kept, i, i + 2);
  }
}
