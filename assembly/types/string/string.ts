/** String commands. Behaviour: Redis 7.0 t_string.c. */

import { ClientFlag, Encoding, Notify, ValueType } from "../../abi";
import { Arg, argc, clientFlags, now, Settings, slot } from "../../base/frame";
import { canAllocate } from "../../base/memory";
import { Database, find } from "../../keyspace/database";
import { Entry } from "../../keyspace/entry";
import { keepsPastTimes } from "../../keyspace/import-mode";
import { Journal } from "../../keyspace/journal";
import {
  addEntry,
  currentDatabase,
  deleteFound,
  expiryOf,
  lookupRead,
  lookupWrite,
  rejectType,
  setExpiry,
} from "../../keyspace/keyspace";
import {
  growString,
  StringView,
  setString,
  stringLength,
  viewString,
} from "../../keyspace/string-value";
import { ParseArg } from "../../protocol/arguments";
import { parsedInt64 } from "../../protocol/number";
import {
  replyBulk,
  replyError,
  replyInt,
  replyNull,
  replyOk,
  replyOutOfMemory,
  replyStringTooLong,
} from "../../protocol/reply";
import { Setting } from "../../settings";
import { DirtyCount } from "../dirty";
import { isReplyRefused } from "../refused-reply";
import { deleteKey, journalSet, notifyKey, replyValue } from "./common";
import { meetsComparison, rejectDigest } from "./compare";
import {
  comparedArgument,
  existenceForbids,
  expiryArgument,
  GETEX_OPTIONS,
  Option,
  options,
  parseExpiry,
  parseOptions,
  SET_OPTIONS,
} from "./options";

export function set(): void {
  if (argc == 3) {
    const database = currentDatabase();
    const e = lookupWrite(database, slot, Arg.ptr(1), Arg.length(1));
    setString(database, slot, Arg.ptr(1), Arg.length(1), e, Arg.ptr(2), Arg.length(2), -1);
    notifyKey(Notify.String, "set", database);
    DirtyCount.increment();
    journalSet(database, 1, Arg.ptr(2), Arg.length(2), -1, false);
    replyOk();
    return;
  }
  if (!parseOptions(3, SET_OPTIONS)) return;
  let expireAt: i64 = -1;
  if ((options & Option.Expiry) != 0) {
    expireAt = parseExpiry(expiryArgument, options, "set");
    if (expireAt < 0) return;
  }
  const database = currentDatabase();
  const withGet = (options & Option.Get) != 0;
  const compares = (options & Option.Compares) != 0;
  let e: usize = 0;
  if (withGet) {
    e = lookupRead(database, slot, Arg.ptr(1), Arg.length(1));
    if (rejectType(e, ValueType.String)) return;
  }
  e = lookupWrite(database, slot, Arg.ptr(1), Arg.length(1));
  if (compares && (rejectType(e, ValueType.String) || rejectDigest(e, options, comparedArgument)))
    return;
  if (withGet) {
    replyValue(e);
    if (isReplyRefused()) return;
  }
  if (existenceForbids(e) || (compares && !meetsComparison(e, options, comparedArgument))) {
    if (!withGet) replyNull();
    return;
  }
  const keepTtl = (options & Option.KeepTtl) != 0;
  const stored = keepTtl && e != 0 ? expiryOf(e) : expireAt;
  setString(database, slot, Arg.ptr(1), Arg.length(1), e, Arg.ptr(2), Arg.length(2), stored);
  notifyKey(Notify.String, "set", database);
  if (expireAt >= 0) notifyKey(Notify.Generic, "expire", database);
  DirtyCount.increment();
  journalSet(database, 1, Arg.ptr(2), Arg.length(2), expireAt, keepTtl);
  if (!withGet) replyOk();
}

export function setNx(): void {
  const database = currentDatabase();
  const e = lookupWrite(database, slot, Arg.ptr(1), Arg.length(1));
  if (e != 0) {
    replyInt(0);
    return;
  }
  setString(database, slot, Arg.ptr(1), Arg.length(1), 0, Arg.ptr(2), Arg.length(2), -1);
  notifyKey(Notify.String, "set", database);
  DirtyCount.increment();
  journalSet(database, 1, Arg.ptr(2), Arg.length(2), -1, false);
  replyInt(1);
}

export function setEx(seconds: bool): void {
  const kind = seconds ? Option.Seconds : Option.None;
  const expireAt = parseExpiry(2, kind, seconds ? "setex" : "psetex");
  if (expireAt < 0) return;
  const database = currentDatabase();
  const e = lookupWrite(database, slot, Arg.ptr(1), Arg.length(1));
  setString(database, slot, Arg.ptr(1), Arg.length(1), e, Arg.ptr(3), Arg.length(3), expireAt);
  notifyKey(Notify.String, "set", database);
  notifyKey(Notify.Generic, "expire", database);
  DirtyCount.increment();
  journalSet(database, 1, Arg.ptr(3), Arg.length(3), expireAt, false);
  replyOk();
}

// Commands that read.

export function get(): void {
  const e = lookupRead(currentDatabase(), slot, Arg.ptr(1), Arg.length(1));
  if (rejectType(e, ValueType.String)) return;
  replyValue(e);
}

export function getSet(): void {
  const database = currentDatabase();
  const read = lookupRead(database, slot, Arg.ptr(1), Arg.length(1));
  if (rejectType(read, ValueType.String)) return;
  replyValue(read);
  if (isReplyRefused()) return;
  const e = lookupWrite(database, slot, Arg.ptr(1), Arg.length(1));
  setString(database, slot, Arg.ptr(1), Arg.length(1), e, Arg.ptr(2), Arg.length(2), -1);
  notifyKey(Notify.String, "set", database);
  DirtyCount.increment();
  journalSet(database, 1, Arg.ptr(2), Arg.length(2), -1, false);
}

export function getDel(): void {
  const database = currentDatabase();
  const e = lookupRead(database, slot, Arg.ptr(1), Arg.length(1));
  if (rejectType(e, ValueType.String)) return;
  replyValue(e);
  if (e != 0 && !isReplyRefused()) deleteKey(database, e);
}

export function getEx(): void {
  if (!parseOptions(2, GETEX_OPTIONS)) return;
  const database = currentDatabase();
  const e = lookupRead(database, slot, Arg.ptr(1), Arg.length(1));
  if (e == 0) {
    replyNull();
    return;
  }
  if (rejectType(e, ValueType.String)) return;
  let expireAt: i64 = -1;
  if ((options & Option.Expiry) != 0) {
    expireAt = parseExpiry(expiryArgument, options, "getex");
    if (expireAt < 0) return;
  }
  replyValue(e);
  if (isReplyRefused()) return;
  if ((options & Option.Expiry) != 0) {
    applyExpiry(database, slot, e, expireAt, (options & Option.Absolute) != 0);
  } else if ((options & Option.Persist) != 0 && Entry.expires(e)) {
    setExpiry(database, slot, e, -1);
    notifyKey(Notify.Generic, "persist", database);
    DirtyCount.increment();
    Journal.keyed(database.index, "PERSIST", Arg.ptr(1), Arg.length(1));
  }
}

/**
 * Sets the expiry time of the entry that was just found, which is the first argument's. Deletes the key when the time
 * is absolute and in the past.
 */
function applyExpiry(database: Database, slot: u32, e: usize, expireAt: i64, absolute: bool): void {
  DirtyCount.increment();
  if (absolute && expireAt <= now && !keepsPastTimes()) {
    deleteFound(database, slot, e);
    notifyKey(Notify.Generic, "del", database);
    Journal.keyed(
      database.index,
      Settings.isOn(Setting.LazyExpire) ? "UNLINK" : "DEL",
      Arg.ptr(1),
      Arg.length(1),
    );
    return;
  }
  setExpiry(database, slot, e, expireAt);
  notifyKey(Notify.Generic, "expire", database);
  if (!Journal.begin(database.index, 3)) return;
  Journal.word("PEXPIREAT");
  Journal.bytes(Arg.ptr(1), Arg.length(1));
  Journal.int(expireAt);
}

export function strLen(): void {
  const e = lookupRead(currentDatabase(), slot, Arg.ptr(1), Arg.length(1));
  if (e == 0) replyInt(0);
  else if (rejectType(e, ValueType.String)) return;
  else replyInt(stringLength(e));
}

export function getRange(): void {
  if (!ParseArg.integer(2)) return;
  let start = parsedInt64();
  if (!ParseArg.integer(3)) return;
  let end = parsedInt64();
  const e = lookupRead(currentDatabase(), slot, Arg.ptr(1), Arg.length(1));
  if (e == 0) {
    replyBulk(0, 0);
    return;
  }
  if (rejectType(e, ValueType.String)) return;
  viewString(e, 0);
  const length = <i64>StringView.length;
  if (start < 0 && end < 0 && start > end) {
    replyBulk(0, 0);
    return;
  }
  if (start < 0) start = max<i64>(start + length, 0);
  if (end < 0) end = max<i64>(end + length, 0);
  if (end >= length) end = length - 1;
  if (start > end || length == 0) replyBulk(0, 0);
  else replyBulk(StringView.ptr + <usize>start, <u32>(end - start + 1));
}

// Commands that change strings in place.

/**
 * Maximum length of a string in bytes. Addresses have 32 bits, and growing needs space for the old and the new string.
 */
export const LENGTH_MAX: f64 = 1610612736;

/**
 * Replies an error and returns false when the string would exceed proto-max-bulk-len, as Redis's checkStringLength
 * does.
 */
function checkLength(size: i64, added: i64): bool {
  const total = size + added;
  const obeys = (clientFlags & ClientFlag.Primary) != 0;
  const most = obeys ? LENGTH_MAX : Settings.value(Setting.ProtoMaxBulkLength);
  if (total >= size && <f64>total <= min<f64>(most, LENGTH_MAX)) return true;
  replyStringTooLong();
  return false;
}

export function append(): void {
  const database = currentDatabase();
  const key = Arg.ptr(1);
  const added = Arg.length(2);
  const e = lookupWrite(database, slot, key, Arg.length(1));
  let total = added;
  if (e == 0) {
    Journal.verbatim(database.index);
    setString(database, slot, key, Arg.length(1), 0, Arg.ptr(2), added, -1);
  } else {
    if (rejectType(e, ValueType.String)) return;
    const had = stringLength(e);
    if (!checkLength(had, added)) return;
    total = had + added;
    const ptr = growString(database, slot, e, total);
    if (ptr == 0) {
      replyOutOfMemory();
      return;
    }
    memory.copy(ptr + had, Arg.ptr(2), added);
    Journal.verbatim(database.index);
  }
  notifyKey(Notify.String, "append", database);
  DirtyCount.increment();
  replyInt(total);
}

export function setRange(): void {
  if (!ParseArg.integer(2)) return;
  const offset = parsedInt64();
  if (offset < 0) {
    replyError("ERR offset is out of range");
    return;
  }
  const database = currentDatabase();
  const added = Arg.length(3);
  let e = lookupWrite(database, slot, Arg.ptr(1), Arg.length(1));
  if (rejectType(e, ValueType.String)) return;
  const had = e == 0 ? 0 : stringLength(e);
  if (added == 0) {
    replyInt(had);
    return;
  }
  if (!checkLength(offset, added)) return;
  const length = max(had, <u32>offset + added);
  // A new string gets exactly its length, and `growString` checks the memory for one that exists.
  if (e == 0 && !canAllocate(<usize>length + Arg.length(1))) {
    replyOutOfMemory();
    return;
  }
  const isNew = e == 0;
  if (isNew) {
    e = addEntry(
      database,
      slot,
      Arg.ptr(1),
      Arg.length(1),
      ValueType.String,
      Encoding.InlineRaw,
      -1,
      0,
    );
    find(database, slot, Arg.ptr(1), Arg.length(1));
  }
  const ptr = growString(database, slot, e, length);
  if (ptr == 0) {
    if (isNew) deleteFound(database, slot, e);
    replyOutOfMemory();
    return;
  }
  memory.copy(ptr + <usize>offset, Arg.ptr(3), added);
  Journal.verbatim(database.index);
  notifyKey(Notify.String, "setrange", database);
  DirtyCount.increment();
  replyInt(length);
}
