/** Expiry times of hash fields. Behaviour: Redis 7.4 t_hash.c. */
import { ClientFlag, Notify } from "../../abi";
import { Arg, argc, clientFlags, isReplica, journalOn, now, slot } from "../../base/frame";
import { Database, noteFieldExpiry } from "../../keyspace/database";
import { setPointer } from "../../keyspace/entry";
import { deleteEmptyHash, findField, isVisible } from "../../keyspace/field-expiry";
import { Journal } from "../../keyspace/journal";
import { currentDatabase, willChange } from "../../keyspace/keyspace";
import { notify } from "../../keyspace/notify";
import { noteReplicaField } from "../../keyspace/writable-replica-keys";
import { ParseArg } from "../../protocol/arguments";
import { parsedInt64, parseInt64 } from "../../protocol/number";
import { replyArray, replyError, replyInt, replyInvalidExpiry } from "../../protocol/reply";
import { CurrentHash } from "../../structures/hash/fields";
import { DirtyCount } from "../dirty";
import { openHash, openHashForWrite, refused } from "./read";

/** Reply for each field. */
enum Outcome {
  NoField = -2,
  NoExpiry = -1,
  ConditionUnmet = 0,
  Done = 1,
  /** The time is in the past, so the field was deleted. */
  Deleted = 2,
}

enum Condition {
  None = 0,
  IfNone = 1,
  IfSome = 2,
  IfLater = 3,
  IfEarlier = 4,
}

/** Latest possible expiry time of a field, in milliseconds. Two of 48 bits are reserved (HFE_MAX_ABS_TIME_MSEC). */
const LATEST: i64 = (1 << 46) - 1;

function conditionAt(argument: u32): Condition {
  if (Arg.is(argument, "nx")) return Condition.IfNone;
  if (Arg.is(argument, "xx")) return Condition.IfSome;
  if (Arg.is(argument, "gt")) return Condition.IfLater;
  if (Arg.is(argument, "lt")) return Condition.IfEarlier;
  return Condition.None;
}

/** Parses FIELDS and the number of fields, beginning at argument `at`. Returns false after an error reply. */
function parseFields(at: u32, forExpire: bool): bool {
  if (at >= argc || !Arg.is(at, "fields")) {
    replyError("ERR Mandatory argument FIELDS is missing or not at the right position");
    return false;
  }
  const counted = at + 1 < argc && parseInt64(Arg.ptr(at + 1), <i32>Arg.length(at + 1));
  if (!counted || parsedInt64() < 1) {
    replyError(
      forExpire
        ? "ERR Parameter `numFields` should be greater than 0"
        : "ERR Number of fields must be a positive integer",
    );
    return false;
  }
  if (parsedInt64() != <i64>argc - <i64>at - 2) {
    replyError("ERR The `numfields` parameter must match the number of arguments");
    return false;
  }
  return true;
}

/** Parses the time. Returns milliseconds since 1970, or -1 after an error reply. */
export function parseTime(argument: u32, base: i64, seconds: bool, name: string): i64 {
  if (!ParseArg.integer(argument)) return -1;
  const time = parsedInt64();
  if (time < 0) {
    replyError("ERR invalid expire time, must be >= 0");
    return -1;
  }
  const unit: i64 = seconds ? 1000 : 1;
  // For a field, 0 means no expiry time, so the first possible one is 1.
  if (time <= LATEST / unit && time * unit <= LATEST - base) return max<i64>(time * unit + base, 1);
  replyInvalidExpiry(name);
  return -1;
}

/** Returns whether this expiry time deletes a field at once. On replicas and in files, a later command does that. */
export function hasPassed(at: i64): bool {
  return at <= now && !isReplica && (clientFlags & ClientFlag.Internal) == 0;
}

function replyNoFields(first: u32): void {
  replyArray(argc - first);
  for (let i = first; i < argc; i++) replyInt(Outcome.NoField);
}

/** HEXPIRE, HPEXPIRE, HEXPIREAT, HPEXPIREAT. `base` is the current time for relative times, and 0 for absolute ones. */
export function hexpire(base: i64, seconds: bool, name: string): void {
  const database = currentDatabase();
  const e = openHashForWrite(database);
  if (refused) return;
  const at = parseTime(2, base, seconds, name);
  if (at < 0) return;
  const condition = conditionAt(3);
  const word: u32 = condition == Condition.None ? 3 : 4;
  if (!parseFields(word, true)) return;
  const first = word + 2;
  if (e == 0) {
    replyNoFields(first);
    return;
  }
  const passed = hasPassed(at);
  let updated: u32 = 0;
  let deleted: u32 = 0;
  replyArray(argc - first);
  for (let i = first; i < argc; i++) {
    const outcome = expireField(database, e, i, at, condition, passed, updated + deleted == 0);
    if (outcome == Outcome.Done) updated++;
    else if (outcome == Outcome.Deleted) deleted++;
    replyInt(outcome);
  }
  if (updated > 0) {
    noteFieldExpiry(database, slot, at);
    journalExpiry(database, first, at);
  }
  if (updated + deleted > 0) {
    DirtyCount.add(updated + deleted);
    const event = deleted > 0 ? "hdel" : "hexpire";
    notify(Notify.Hash, event, database.index, Arg.ptr(1), Arg.length(1));
  }
  if (CurrentHash.count() == 0) deleteEmptyHash(database, slot, e);
}

/** Sets the expiry time of one field, or deletes the field when the time is in the past. */
function expireField(
  database: Database,
  e: usize,
  argument: u32,
  at: i64,
  condition: Condition,
  passed: bool,
  isFirst: bool,
): Outcome {
  const field = Arg.ptr(argument);
  const length = Arg.length(argument);
  if (!findField(database, slot, e, field, length, true)) return Outcome.NoField;
  if (!mayExpire(condition, CurrentHash.expiry(CurrentHash.found), at))
    return Outcome.ConditionUnmet;
  if (isFirst) {
    willChange(database, slot, e);
    CurrentHash.find(field, length);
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

function mayExpire(condition: Condition, current: i64, at: i64): bool {
  switch (condition) {
    case Condition.IfNone:
      return current == 0;
    case Condition.IfSome:
      return current != 0;
    case Condition.IfLater:
      return current != 0 && at > current;
    case Condition.IfEarlier:
      return current == 0 || at < current;
    default:
      return true;
  }
}

/** Returns whether the field at the argument has this expiry time. */
function hasExpiry(argument: u32, at: i64): bool {
  return (
    CurrentHash.find(Arg.ptr(argument), Arg.length(argument)) &&
    CurrentHash.expiry(CurrentHash.found) == at
  );
}

/** Journals a HPEXPIREAT with the fields that have received the expiry time. */
function journalExpiry(database: Database, first: u32, at: i64): void {
  if (!journalOn) return;
  let count: u32 = 0;
  for (let i = first; i < argc; i++) if (hasExpiry(i, at)) count++;
  if (count == 0 || !Journal.begin(database.index, count + 5)) return;
  Journal.word("HPEXPIREAT");
  Journal.bytes(Arg.ptr(1), Arg.length(1));
  Journal.int(at);
  Journal.word("FIELDS");
  Journal.int(count);
  for (let i = first; i < argc; i++) {
    if (hasExpiry(i, at)) Journal.bytes(Arg.ptr(i), Arg.length(i));
  }
}

/**
 * HTTL, HPTTL, HEXPIRETIME, HPEXPIRETIME. `base` is the current time to reply remaining times, and 0 for absolute ones.
 */
export function fieldTtl(base: i64, seconds: bool): void {
  const e = openHash();
  if (refused || !parseFields(2, false)) return;
  if (e == 0) {
    replyNoFields(4);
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
  if (refused || !parseFields(2, false)) return;
  if (e == 0) {
    replyNoFields(4);
    return;
  }
  let changed: u32 = 0;
  replyArray(argc - 4);
  for (let i: u32 = 4; i < argc; i++) {
    if (!CurrentHash.find(Arg.ptr(i), Arg.length(i)) || !isVisible(CurrentHash.found)) {
      replyInt(Outcome.NoField);
      continue;
    }
    if (CurrentHash.expiry(CurrentHash.found) == 0) {
      replyInt(Outcome.NoExpiry);
      continue;
    }
    if (changed == 0) {
      willChange(database, slot, e);
      CurrentHash.find(Arg.ptr(i), Arg.length(i));
    }
    CurrentHash.expireFound(0);
    setPointer(e, CurrentHash.encoding, CurrentHash.ptr);
    changed++;
    replyInt(Outcome.Done);
  }
  if (changed == 0) return;
  DirtyCount.increment();
  notify(Notify.Hash, "hpersist", database.index, Arg.ptr(1), Arg.length(1));
  Journal.verbatim(database.index);
}
