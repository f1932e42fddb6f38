/** String commands with several keys: MGET, MSET, MSETNX and MSETEX. Behaviour: Redis 8.8 t_string.c. */

import { Notify } from "../../abi";
import { Arg, argc, journalOn } from "../../base/frame";
import { Database } from "../../keyspace/database";
import { Journal } from "../../keyspace/journal";
import {
  currentDatabase,
  expiryOf,
  isString,
  lookupRead,
  lookupWrite,
  lookupWriteNoTouch,
} from "../../keyspace/keyspace";
import { ManyKeys } from "../../keyspace/many-keys";
import { notify } from "../../keyspace/notify";
import { setString } from "../../keyspace/string-value";
import { parsedInt64, parseInt64 } from "../../protocol/number";
import { replyArray, replyError, replyInt, replyNull, replyOk } from "../../protocol/reply";
import { DirtyCount } from "../dirty";
import { journalSet, replyValue } from "./common";
import {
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
  for (ManyKeys.begin(database, 1, argc, 1); ManyKeys.next();) {
    const e = lookupRead(database, ManyKeys.slot, ManyKeys.key, ManyKeys.length);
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
  if (onlyNew && !allAre(database, 1, argc, false)) {
    replyInt(0);
    return;
  }
  if (!onlyNew && journalOn && database.expires != 0) {
    // The DEL of an expired key must precede the MSET in the journal.
    for (ManyKeys.begin(database, 1, argc, 2); ManyKeys.next();)
      lookupWriteNoTouch(database, ManyKeys.slot, ManyKeys.key, ManyKeys.length);
  }
  // The command is journaled first, because running it takes over values that were received in their own allocations.
  Journal.verbatim(database.index);
  for (ManyKeys.begin(database, 1, argc, 2); ManyKeys.next();) {
    const i = ManyKeys.argument;
    const key = ManyKeys.key;
    const length = ManyKeys.length;
    const keySlot = ManyKeys.slot;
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

/** Returns whether the keys of all pairs from argument `first` to before `end` exist, or whether all are missing. */
function allAre(database: Database, first: u32, end: u32, present: bool): bool {
  for (ManyKeys.begin(database, first, end, 2); ManyKeys.next();) {
    const e = lookupWrite(database, ManyKeys.slot, ManyKeys.key, ManyKeys.length);
    if ((e != 0) == present) continue;
    ManyKeys.end();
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
  const database = currentDatabase();
  const condition = options & (Option.IfMissing | Option.IfPresent);
  if (condition != 0 && !allAre(database, 2, end, condition == Option.IfPresent)) {
    replyInt(0);
    return;
  }
  const keepTtl = (options & Option.KeepTtl) != 0;
  for (ManyKeys.begin(database, 2, end, 2); ManyKeys.next();) {
    const i = ManyKeys.argument;
    const key = ManyKeys.key;
    const length = ManyKeys.length;
    const keySlot = ManyKeys.slot;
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
