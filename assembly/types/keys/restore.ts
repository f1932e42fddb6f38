/**
 * RESTORE. `rdb/payload.ts` describes the payload. Behaviour: Redis 7.0 cluster.c.
 *
 * A large value is read in slices, so that other clients need not wait. The command runs again in each slice, and
 * continues at `Restoring`. There is one such value at a time; another RESTORE waits for it.
 *
 * With APPEND, which only Atoll has, the payload is a time series that replaces the one at the key, but keeps its
 * samples before its own. `atoll restore` sends a large series in such parts, because no other command recreates all
 * its state.
 */

import { ClientFlag, LoadStatus, Notify, ValueType } from "../../abi";
import { Arg, argc, client, clientFlags, now, Settings, slot } from "../../base/frame";
import { LongCommand } from "../../base/long-command";
import { Database, find } from "../../keyspace/database";
import { Entry, freeEntry } from "../../keyspace/entry";
import { GivenLives } from "../../keyspace/given-lives";
import { isRecreating, keepsPastTimes } from "../../keyspace/import-mode";
import { Journal } from "../../keyspace/journal";
import { currentDatabase, deleteFound, insertEntry, lookupWrite } from "../../keyspace/keyspace";
import { notify, notifyRefused } from "../../keyspace/notify";
import { ParseArg } from "../../protocol/arguments";
import { parsedInt64 } from "../../protocol/number";
import { replyError, replyOk, replyOutOfMemory, replySyntaxError } from "../../protocol/reply";
import { crc64 } from "../../rdb/crc64";
import { RdbType, VALKEY_TYPES, VALKEY_TYPES_FIRST, VALKEY_VERSION } from "../../rdb/format";
import { loadsFile } from "../../rdb/load";
import { FOOTER_BYTES } from "../../rdb/payload";
import { loadedEntry, readStringEntry, restoredClock } from "../../rdb/read-entry";
import { beginValue, continueValue, dropLoading, loadedEmpty } from "../../rdb/read-value";
import { Loading } from "../../rdb/read-value-state";
import { RdbReader } from "../../rdb/reader";
import { Restoring } from "../../rdb/restoring";
import { continueFrom } from "../../rdb/series";
import { Setting } from "../../settings";
import { DirtyCount } from "../dirty";
import { isSeries, seriesOf } from "../series/common";
import { mayUseLinks } from "../series/links";
import { journalRestore, prepareRestoreJournal } from "./restore-journal";

/**
 * How much of a payload one slice checks, and how much it reads: about a millisecond each. An element of a list is a
 * node with many of them.
 */
const CHECKED_BYTES: u32 = 1 << 20;
const ELEMENTS: u32 = 4096;
const READ_BYTES: usize = 64 << 10;
/** How much of a key is in the log when its value is refused. */
const LOGGED_KEY_MAX: u32 = 128;

let replace: bool = false;
let appends: bool = false;
let absolute: bool = false;
let idle: i64 = -1;
let frequency: i32 = -1;

/** Parses the options. Returns false after an error reply. */
function parseOptions(): bool {
  replace = false;
  appends = false;
  absolute = false;
  idle = -1;
  frequency = -1;
  for (let i: u32 = 4; i < argc; i++) {
    const more = i + 1 < argc;
    if (Arg.is(i, "replace")) replace = true;
    else if (Arg.is(i, "append") && isRecreating()) appends = true;
    else if (Arg.is(i, "absttl")) absolute = true;
    else if (more && frequency == -1 && Arg.is(i, "idletime")) {
      if (!ParseArg.integer(++i)) return false;
      idle = parsedInt64();
      if (idle < 0) return refuse("ERR Invalid IDLETIME value, must be >= 0");
    } else if (more && idle == -1 && Arg.is(i, "freq")) {
      if (!ParseArg.integer(++i)) return false;
      const value = parsedInt64();
      if (value < 0 || value > 255) {
        return refuse("ERR Invalid FREQ value, must be >= 0 and <= 255");
      }
      frequency = <i32>value;
    } else {
      replySyntaxError();
      return false;
    }
  }
  return true;
}

function refuse(text: string): bool {
  replyError(text);
  return false;
}

/** `mayUse` says whether the client may read and write a key that the command does not name. */
export function restore(mayUse: (key: usize, length: u32) => bool): void {
  if (!parseOptions()) return;
  const database = currentDatabase();
  const key = Arg.ptr(1);
  const keyLength = Arg.length(1);
  if (!replace && lookupWrite(database, slot, key, keyLength) != 0) {
    replyError("BUSYKEY Target key name already exists.");
    return;
  }
  if (appends && !isSeries(lookupWrite(database, slot, key, keyLength))) {
    replyError("ERR APPEND needs a key that holds a time series");
    return;
  }
  if (!ParseArg.integer(2)) return;
  const expireAt = parsedInt64();
  if (expireAt < 0) {
    replyError("ERR Invalid TTL value, must be >= 0");
    return;
  }
  if (loadsFile()) {
    // Only a writable replica comes here.
    replyError("LOADING Redis is loading the dataset in memory");
    return;
  }
  if (!takeTurn()) return;
  const payload = Arg.ptr(3);
  const length = Arg.length(3);
  const isLong = length >= FOOTER_BYTES;
  if (isLong && !continueChecksum(payload, length - 8)) return;
  if (!isLong || !matchesChecksum(load<u64>(payload + length - 8))) {
    Restoring.client = 0;
    replyError("ERR DUMP payload version or checksum are wrong");
    return;
  }
  restoreValid(database, expireAt, mayUse);
}

/** Begins this client's value, or continues it. Returns false if the command must wait for that of another client. */
function takeTurn(): bool {
  if (Restoring.client == client) return true;
  if (Restoring.client != 0) {
    // The stream of a primary and a transaction cannot wait; the other client begins again.
    if (mayPause()) {
      LongCommand.unfinished = true;
      return false;
    }
    Restoring.drop();
  }
  Restoring.client = client;
  Restoring.checked = 0;
  Restoring.checksum = 0;
  Restoring.at = 0;
  return true;
}

/** APPEND runs in one slice, so that its key cannot change meanwhile. */
function mayPause(): bool {
  return !appends && (clientFlags & (ClientFlag.Executing | ClientFlag.Internal)) == 0;
}

/** Adds the next bytes to the checksum. Returns false if more remain for the next slice. */
function continueChecksum(payload: usize, length: u32): bool {
  const left = length - Restoring.checked;
  const some = mayPause() ? min(left, CHECKED_BYTES) : left;
  Restoring.checksum = crc64(Restoring.checksum, payload + Restoring.checked, <i32>some);
  Restoring.checked += some;
  LongCommand.unfinished = some < left;
  return some == left;
}

function matchesChecksum(wanted: u64): bool {
  // Redis leaves it out when it moves slots, and passes these commands on.
  if (wanted == 0 && (clientFlags & ClientFlag.Primary) != 0) return true;
  return Restoring.checksum == wanted || Settings.isOn(Setting.SkipChecksums);
}

/** Reads the value of a payload whose checksum is correct, or continues to read it. */
function restoreValid(
  database: Database,
  given: i64,
  mayUse: (key: usize, length: u32) => bool,
): void {
  const payload = Arg.ptr(3);
  const end = payload + Arg.length(3) - FOOTER_BYTES;
  const at = payload + Restoring.at;
  RdbReader.begin(at, end - at);
  const isString = !appends && end != payload && load<u8>(payload) == <u8>RdbType.String;
  if (isString) RdbReader.skip(1);
  else {
    const isRead = (Restoring.at != 0 || beginPayload(<u32>load<u16>(end))) && readElements();
    Restoring.at = <u32>(RdbReader.at - payload);
    if (isRead && Loading.left > 0) {
      LongCommand.unfinished = true;
      return;
    }
    if (!isRead || loadedEmpty()) dropLoading();
  }
  Restoring.client = 0;
  const expires = given != 0;
  // Overflows as in Redis: a time that is too far in the future becomes one in the past.
  const expireAt = expires && !absolute ? given + now : given;
  GivenLives.note(expireAt, !absolute);
  const stored = expires ? max<i64>(expireAt, 0) : -1;
  const clock = restoredClock(frequency, idle);
  const key = Arg.ptr(1);
  const keyLength = Arg.length(1);
  let e: usize = 0;
  if (isString) e = readStringEntry(key, keyLength, stored, clock, false);
  else if (Loading.ptr != 0) e = loadedEntry(key, keyLength, stored, clock);
  if (isSeries(e) && !mayUseLinks(seriesOf(e), mayUse)) {
    freeEntry(e);
    replyError(
      "NOPERM this user may not read and write the keys that are linked to this time series by compaction rules",
    );
  } else if (e != 0) put(database, e, expires, expireAt);
  else if (RdbReader.status == LoadStatus.OutOfMemory) replyOutOfMemory();
  else {
    // An empty payload has no type.
    const type: u32 = end == payload ? u32.MAX_VALUE : load<u8>(payload);
    notifyRefused(type, key, min(keyLength, LOGGED_KEY_MAX));
    replyError("ERR Bad data format");
  }
}

/**
 * Reads the type and the beginning of the value. The version only tells which family has written it: what the payload
 * contains decides whether it can be read.
 */
function beginPayload(version: u32): bool {
  Loading.ptr = 0;
  const at = RdbReader.at;
  if (!RdbReader.skip(1)) return false;
  const type = <u32>load<u8>(at);
  const isValkey = version >= VALKEY_VERSION && type >= VALKEY_TYPES_FIRST;
  if (!beginValue(isValkey ? type + VALKEY_TYPES : type)) return false;
  if (!appends) return true;
  if (Loading.type != <u32>ValueType.Series) return RdbReader.corrupt();
  return continueFrom(seriesOf(find(currentDatabase(), slot, Arg.ptr(1), Arg.length(1))));
}

/** Reads the elements of one slice. Returns false when the payload is invalid or memory is short. */
function readElements(): bool {
  let budget = mayPause() ? ELEMENTS : u32.MAX_VALUE;
  const endAt = mayPause() ? RdbReader.at + READ_BYTES : usize.MAX_VALUE;
  while (Loading.left > 0 && budget > 0 && RdbReader.at < endAt) {
    if (!continueValue()) return false;
    Loading.left--;
    budget--;
  }
  return true;
}
/** Replaces the value of the key by the decoded entry. When that has expired already, deletes both. */
function put(database: Database, e: usize, expires: bool, expireAt: i64): void {
  const key = Entry.keyPtr(e);
  const length = Entry.keyLength(e);
  const obeys = keepsPastTimes();
  const hasExpired = expires && expireAt <= now && !obeys;
  if (!hasExpired && !prepareRestoreJournal(e, appends)) {
    freeEntry(e);
    replyOutOfMemory();
    return;
  }
  const old = replace ? find(database, slot, key, length) : 0;
  if (old != 0) deleteFound(database, slot, old);
  if (hasExpired) {
    if (old != 0) {
      notify(Notify.Generic, "del", database.index, key, length);
      DirtyCount.increment();
      Journal.keyed(database.index, "DEL", key, length);
    }
    freeEntry(e);
    replyOk();
    return;
  }
  find(database, slot, key, length);
  insertEntry(database, slot, e);
  notify(Notify.Generic, "restore", database.index, key, length);
  DirtyCount.increment();
  journalRestore(database.index, expires && !absolute, expireAt);
  replyOk();
}
