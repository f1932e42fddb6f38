/** String commands with several keys: MGET, MSET, MSETNX and MSETEX. Behaviour: Redis 8.8 t_string.c. */
import { Notify } from "../../abi";
import { Arg, argc, journalOn, slot } from "../../base/frame";
import { Journal } from "../../keyspace/journal";
import {
  currentDatabase,
  expiryOf,
  isString,
  lookupRead,
  lookupWrite,
  lookupWriteNoTouch,
  slotOf,
} from "../../keyspace/keyspace";
import { notify } from "../../keyspace/notify";
import { setString } from "../../keyspace/string-value";
import { parsedInt64, parseInt64 } from "../../protocol/number";
import { replyArray, replyError, replyInt, replyNull, replyOk } from "../../protocol/reply";
import { DirtyCount } from "../dirty";
import { journalSet, replyValue } from "./common";
import {
  existenceForbids,
  expiryArgument,
  MSETEX_OPTIONS,
  Option,
  options,
  parseExpiry,
  parseOptions,
} from "./options";

export function mGet(): void {
  const database = currentDatabase();
  replyArray(argc - 1);
  for (let i: u32 = 1; i < argc; i++) {
    const key = Arg.ptr(i);
    const length = Arg.length(i);
    const e = lookupRead(database, i == 1 ? slot : slotOf(key, length), key, length);
    if (e == 0 || !isString(e)) replyNull();
    else replyValue(e);
  }
}

export function mSet(onlyNew: bool): void {
  if ((argc & 1) == 0) {
    replyError(
      onlyNew
        ? "ERR wrong number of arguments for 'msetnx' command"
        : "ERR wrong number of arguments for 'mset' command",
    );
    return;
  }
  const database = currentDatabase();
  if (onlyNew) {
    for (let i: u32 = 1; i < argc; i += 2) {
      const key = Arg.ptr(i);
      if (lookupWrite(database, slotOf(key, Arg.length(i)), key, Arg.length(i)) != 0) {
        replyInt(0);
        return;
      }
    }
  } else if (journalOn) {
    // The DEL of an expired key must precede the MSET in the journal.
    for (let i: u32 = 1; i < argc; i += 2) {
      const key = Arg.ptr(i);
      lookupWriteNoTouch(database, slotOf(key, Arg.length(i)), key, Arg.length(i));
    }
  }
  // The command is journaled first, because running it takes over values that were received in their own allocations.
  Journal.verbatim(database.index);
  for (let i: u32 = 1; i < argc; i += 2) {
    const key = Arg.ptr(i);
    const length = Arg.length(i);
    const keySlot = slotOf(key, length);
    const e = lookupWrite(database, keySlot, key, length);
    setString(database, keySlot, key, length, e, Arg.ptr(i + 1), Arg.length(i + 1), -1);
    notify(Notify.String, "set", database.index, key, length);
  }
  DirtyCount.add((argc - 1) >> 1);
  if (onlyNew) replyInt(1);
  else replyOk();
}

/** Returns the index after the last pair of MSETEX, or 0 after an error reply. */
function parsePairCount(): u32 {
  const count = parseInt64(Arg.ptr(1), <i32>Arg.length(1)) ? parsedInt64() : 0;
  if (count < 1 || count > i32.MAX_VALUE) replyError("ERR invalid numkeys value");
  else if (2 + count * 2 > <i64>argc) replyError("ERR wrong number of key-value pairs");
  else return 2 + <u32>count * 2;
  return 0;
}

/** Returns whether all keys of MSETEX before argument `end` are as NX or XX demands. */
function allMeetCondition(end: u32): bool {
  if ((options & (Option.IfMissing | Option.IfPresent)) == 0) return true;
  for (let i: u32 = 2; i < end; i += 2) {
    const key = Arg.ptr(i);
    const length = Arg.length(i);
    if (existenceForbids(lookupWrite(currentDatabase(), slotOf(key, length), key, length)))
      return false;
  }
  return true;
}

export function mSetEx(): void {
  const end = parsePairCount();
  if (end == 0 || !parseOptions(end, MSETEX_OPTIONS)) return;
  let expireAt: i64 = -1;
  if ((options & Option.Expiry) != 0) {
    expireAt = parseExpiry(expiryArgument, options, "msetex");
    if (expireAt < 0) return;
  }
  if (!allMeetCondition(end)) {
    replyInt(0);
    return;
  }
  const database = currentDatabase();
  const keepTtl = (options & Option.KeepTtl) != 0;
  for (let i: u32 = 2; i < end; i += 2) {
    const key = Arg.ptr(i);
    const length = Arg.length(i);
    const keySlot = slotOf(key, length);
    const e = lookupWrite(database, keySlot, key, length);
    const stored = keepTtl && e != 0 ? expiryOf(e) : expireAt;
    journalSet(database, i, Arg.ptr(i + 1), Arg.length(i + 1), expireAt, keepTtl);
    setString(database, keySlot, key, length, e, Arg.ptr(i + 1), Arg.length(i + 1), stored);
    if (expireAt >= 0) notify(Notify.Generic, "expire", database.index, key, length);
    notify(Notify.String, "set", database.index, key, length);
  }
  DirtyCount.add((end - 2) >> 1);
  replyInt(1);
}
