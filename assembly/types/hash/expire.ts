/** Expiry times of hash fields. Behaviour: Redis 7.4 t_hash.c; HGETEX as in Redis 8.8. */
import { Notify } from "../../abi";
import { Arg, argc, isReplica, journalOn, slot } from "../../base/frame";
import { Database, noteFieldExpiry } from "../../keyspace/database";
import { setPointer } from "../../keyspace/entry";
import { deleteEmptyHash, findField, isVisible } from "../../keyspace/field-expiry";
import { Journal } from "../../keyspace/journal";
import { currentDatabase, willChange } from "../../keyspace/keyspace";
import { notify } from "../../keyspace/notify";
import { noteReplicaField } from "../../keyspace/writable-replica-keys";
import { replyArray, replyInt } from "../../protocol/reply";
import { CurrentHash } from "../../structures/hash/fields";
import { DirtyCount } from "../dirty";
import {
  Condition,
  FieldOptions,
  hasPassed,
  parseExpireOptions,
  parseFieldOptions,
  parseFields,
  parseTime,
} from "./options";
import { openHash, openHashForWrite, refused, replyFound, replyValues } from "./read";

/** Reply for each field. */
enum Outcome {
  NoField = -2,
  NoExpiry = -1,
  ConditionUnmet = 0,
  Done = 1,
  /** The time is in the past, so the field was deleted. */
  Deleted = 2,
}

function replyNoFields(): void {
  replyArray(FieldOptions.end - FieldOptions.first);
  for (let i = FieldOptions.first; i < FieldOptions.end; i++) replyInt(Outcome.NoField);
}

/** HEXPIRE, HPEXPIRE, HEXPIREAT, HPEXPIREAT. `base` is the current time for relative times, and 0 for absolute ones. */
export function hexpire(base: i64, seconds: bool, name: string): void {
  const database = currentDatabase();
  const e = openHashForWrite(database);
  if (refused) return;
  const at = parseTime(2, base, seconds, name);
  if (at < 0 || !parseExpireOptions()) return;
  if (e == 0) replyNoFields();
  else expireFields(database, e, at, false);
}

/** Sets the expiry time of the command's fields. Replies for each its `Outcome`, or `withValues` its value. */
function expireFields(database: Database, e: usize, at: i64, withValues: bool): void {
  const passed = hasPassed(at);
  let changed: u32 = 0;
  let outcome = Outcome.NoField;
  replyArray(FieldOptions.end - FieldOptions.first);
  for (let i = FieldOptions.first; i < FieldOptions.end; i++) {
    // Files and primaries name the fields in their order.
    const isNext = outcome == Outcome.Done && CurrentHash.findNext(Arg.ptr(i), Arg.length(i));
    const exists =
      (isNext && isVisible(CurrentHash.found)) ||
      findField(database, slot, e, Arg.ptr(i), Arg.length(i), true);
    if (withValues) replyFound(exists);
    outcome = exists ? expireFound(database, e, i, at, passed, changed == 0) : Outcome.NoField;
    if (outcome == Outcome.Done || outcome == Outcome.Deleted) changed++;
    if (!withValues) replyInt(outcome);
  }
  if (changed > 0) {
    if (!passed) {
      noteFieldExpiry(database, slot, at);
      journalExpiry(database, at, changed);
    }
    DirtyCount.add(changed);
    notify(Notify.Hash, passed ? "hdel" : "hexpire", database.index, Arg.ptr(1), Arg.length(1));
  }
  if (CurrentHash.count() == 0) deleteEmptyHash(database, slot, e);
}

/** Sets the expiry time of the field that was just found, or deletes the field when the time is in the past. */
function expireFound(
  database: Database,
  e: usize,
  argument: u32,
  at: i64,
  passed: bool,
  isFirst: bool,
): Outcome {
  const field = Arg.ptr(argument);
  const length = Arg.length(argument);
  if (!mayExpire(CurrentHash.expiry(CurrentHash.found), at)) return Outcome.ConditionUnmet;
  if (isFirst) {
    willChange(database, slot, e);
    CurrentHash.findAgain(field, length);
  }
  if (passed) {
    CurrentHash.removeFound();
    if (Journal.begin(database.index, 3)) {
      Journal.word("HDEL");
      Journal.bytes(Arg.ptr(1), Arg.length(1));
      Journal.bytes(field, length);
    }
  } else {
    CurrentHash.expireFound(at);
    if (isReplica) noteReplicaField(database, Arg.ptr(1), Arg.length(1), field, length);
  }
  setPointer(e, CurrentHash.encoding, CurrentHash.ptr);
  return passed ? Outcome.Deleted : Outcome.Done;
}

/** `current` is 0 for a field that never expires. */
function mayExpire(current: i64, at: i64): bool {
  if (current == 0) return !FieldOptions.has(Condition.Xx | Condition.Gt);
  if (FieldOptions.has(Condition.Gt)) return at > current;
  if (FieldOptions.has(Condition.Lt)) return at < current;
  return !FieldOptions.has(Condition.Nx);
}

/** Returns whether the field at the argument has this expiry time. */
function hasExpiry(argument: u32, at: i64): bool {
  return (
    CurrentHash.find(Arg.ptr(argument), Arg.length(argument)) &&
    CurrentHash.expiry(CurrentHash.found) == at
  );
}

/**
 * Journals a HPEXPIREAT with the fields that have received the expiry time, or for 0 a HPERSIST. Other fields are left
 * out, because a replica would revive one that has expired.
 */
function journalExpiry(database: Database, at: i64, changed: u32): void {
  if (!journalOn) return;
  const isAll = changed == FieldOptions.end - FieldOptions.first;
  let count: u32 = 0;
  for (let i = FieldOptions.first; i < FieldOptions.end; i++)
    if (isAll || hasExpiry(i, at)) count++;
  if (count == 0 || !Journal.begin(database.index, count + (at == 0 ? 4 : 5))) return;
  Journal.word(at == 0 ? "HPERSIST" : "HPEXPIREAT");
  Journal.bytes(Arg.ptr(1), Arg.length(1));
  if (at != 0) Journal.int(at);
  Journal.word("FIELDS");
  Journal.int(count);
  for (let i = FieldOptions.first; i < FieldOptions.end; i++) {
    if (isAll || hasExpiry(i, at)) Journal.bytes(Arg.ptr(i), Arg.length(i));
  }
}

/**
 * HTTL, HPTTL, HEXPIRETIME, HPEXPIRETIME. `base` is the current time to reply remaining times, and 0 for absolute ones.
 */
export function fieldTtl(base: i64, seconds: bool): void {
  const e = openHash();
  if (refused || !parseFields(2, argc, false)) return;
  if (e == 0) {
    replyNoFields();
    return;
  }
  replyArray(argc - 4);
  for (let i: u32 = 4; i < argc; i++) {
    if (!CurrentHash.find(Arg.ptr(i), Arg.length(i)) || !isVisible(CurrentHash.found)) {
      replyInt(Outcome.NoField);
      continue;
    }
    const at = CurrentHash.expiry(CurrentHash.found);
    if (at == 0) replyInt(Outcome.NoExpiry);
    else replyInt(seconds ? (at - base + 999) / 1000 : at - base);
  }
}

export function hpersist(): void {
  const database = currentDatabase();
  const e = openHashForWrite(database);
  if (refused || !parseFields(2, argc, false)) return;
  if (e == 0) replyNoFields();
  else persistFields(database, e, false);
}

/** Removes the expiry times of the command's fields. Replies as `expireFields` does. */
function persistFields(database: Database, e: usize, withValues: bool): void {
  const first = FieldOptions.first;
  const end = FieldOptions.end;
  let changed: u32 = 0;
  replyArray(end - first);
  for (let i = first; i < end; i++) {
    // HGETEX deletes an expired field, as reads do. HPERSIST leaves that to the expiry cycle.
    const exists = withValues
      ? findField(database, slot, e, Arg.ptr(i), Arg.length(i), true)
      : CurrentHash.find(Arg.ptr(i), Arg.length(i)) && isVisible(CurrentHash.found);
    const expires = exists && CurrentHash.expiry(CurrentHash.found) != 0;
    if (withValues) replyFound(exists);
    else replyInt(expires ? Outcome.Done : exists ? Outcome.NoExpiry : Outcome.NoField);
    if (!expires) continue;
    if (changed++ == 0) {
      willChange(database, slot, e);
      CurrentHash.findAgain(Arg.ptr(i), Arg.length(i));
    }
    CurrentHash.expireFound(0);
    setPointer(e, CurrentHash.encoding, CurrentHash.ptr);
  }
  if (CurrentHash.count() == 0) deleteEmptyHash(database, slot, e);
  if (changed == 0) return;
  DirtyCount.increment();
  notify(Notify.Hash, "hpersist", database.index, Arg.ptr(1), Arg.length(1));
  journalExpiry(database, 0, changed);
}

export function hGetEx(): void {
  const database = currentDatabase();
  const e = openHashForWrite(database);
  if (refused || !parseFieldOptions(false)) return;
  if (e != 0 && FieldOptions.expireAt != 0) expireFields(database, e, FieldOptions.expireAt, true);
  else if (e != 0 && FieldOptions.insteadOfTime) persistFields(database, e, true);
  else replyValues(e, FieldOptions.first, FieldOptions.end);
}
