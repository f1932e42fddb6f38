/** Expiry times of keys: the EXPIRE and TTL commands, and PERSIST. Behaviour: Redis 7.0 expire.c. */

import { Notify } from "../../abi";
import { equalsWord } from "../../base/bytes";
import { Arg, argc, now, Settings, slot } from "../../base/frame";
import { Entry } from "../../keyspace/entry";
import { GivenLives } from "../../keyspace/given-lives";
import { keepsPastTimes } from "../../keyspace/import-mode";
import { Journal } from "../../keyspace/journal";
import {
  currentDatabase,
  deleteFound,
  expiryOf,
  lookupNoTouch,
  lookupWrite,
  setExpiry,
} from "../../keyspace/keyspace";
import { notify } from "../../keyspace/notify";
import { ParseArg } from "../../protocol/arguments";
import { parsedInt64 } from "../../protocol/number";
import {
  beginError,
  cTextLength,
  endError,
  errorBytes,
  errorText,
  replyError,
  replyInt,
  replyInvalidExpiry,
} from "../../protocol/reply";
import { Setting } from "../../settings";
import { DirtyCount } from "../dirty";

enum Condition {
  None = 0,
  IfNone = 1,
  IfSome = 2,
  IfLater = 4,
  IfEarlier = 8,
}

/** Parses NX, XX, GT and LT, beginning at argument 3. Returns a sum of `Condition` bits, or -1 after an error reply. */
function parseConditions(): i32 {
  let bits: i32 = 0;
  for (let i: u32 = 3; i < argc; i++) {
    const ptr = Arg.ptr(i);
    const length = Arg.length(i);
    if (equalsWord(ptr, length, "nx")) bits |= Condition.IfNone;
    else if (equalsWord(ptr, length, "xx")) bits |= Condition.IfSome;
    else if (equalsWord(ptr, length, "gt")) bits |= Condition.IfLater;
    else if (equalsWord(ptr, length, "lt")) bits |= Condition.IfEarlier;
    else {
      beginError();
      errorText("ERR Unsupported option ");
      errorBytes(ptr, cTextLength(ptr, length));
      endError();
      return -1;
    }
  }
  const others = Condition.IfSome | Condition.IfLater | Condition.IfEarlier;
  if ((bits & Condition.IfNone) != 0 && (bits & others) != 0) {
    replyError("ERR NX and XX, GT or LT options at the same time are not compatible");
    return -1;
  }
  if ((bits & Condition.IfLater) != 0 && (bits & Condition.IfEarlier) != 0) {
    replyError("ERR GT and LT options at the same time are not compatible");
    return -1;
  }
  return bits;
}

/** EXPIRE, PEXPIRE, EXPIREAT, PEXPIREAT. `base` is the current time for relative times, and 0 for absolute ones. */
export function expire(base: i64, seconds: bool, name: string): void {
  const conditions = parseConditions();
  if (conditions < 0) return;
  if (!ParseArg.integer(2)) return;
  let at = parsedInt64();
  if (seconds) {
    if (at > i64.MAX_VALUE / 1000 || at < i64.MIN_VALUE / 1000) {
      replyInvalidExpiry(name);
      return;
    }
    at *= 1000;
  }
  if (at > i64.MAX_VALUE - base) {
    replyInvalidExpiry(name);
    return;
  }
  at += base;
  GivenLives.note(at, base != 0);
  const database = currentDatabase();
  const e = lookupWrite(database, slot, Arg.ptr(1), Arg.length(1));
  if (e == 0 || !mayExpire(conditions, expiryOf(e), at)) {
    replyInt(0);
    return;
  }
  DirtyCount.increment();
  if (at <= now && !keepsPastTimes()) {
    deleteFound(database, slot, e);
    notify(Notify.Generic, "del", database.index, Arg.ptr(1), Arg.length(1));
    Journal.keyed(
      database.index,
      Settings.isOn(Setting.LazyExpire) ? "UNLINK" : "DEL",
      Arg.ptr(1),
      Arg.length(1),
    );
    replyInt(1);
    return;
  }
  // A negative value would mean no expiry time. Time 0 has expired as well.
  setExpiry(database, slot, e, max<i64>(at, 0));
  notify(Notify.Generic, "expire", database.index, Arg.ptr(1), Arg.length(1));
  if (Journal.begin(database.index, 3)) {
    Journal.word("PEXPIREAT");
    Journal.bytes(Arg.ptr(1), Arg.length(1));
    Journal.int(at);
  }
  replyInt(1);
}

function mayExpire(conditions: i32, current: i64, at: i64): bool {
  if ((conditions & Condition.IfNone) != 0 && current >= 0) return false;
  if ((conditions & Condition.IfSome) != 0 && current < 0) return false;
  if ((conditions & Condition.IfLater) != 0 && (current < 0 || at <= current)) return false;
  if ((conditions & Condition.IfEarlier) != 0 && current >= 0 && at >= current) return false;
  return true;
}

/** TTL, PTTL, EXPIRETIME, PEXPIRETIME. */
export function ttl(seconds: bool, absolute: bool): void {
  const e = lookupNoTouch(currentDatabase(), slot, Arg.ptr(1), Arg.length(1));
  if (e == 0) {
    replyInt(-2);
    return;
  }
  if (!Entry.expires(e)) {
    replyInt(-1);
    return;
  }
  let left = Entry.expireAt(e);
  if (!absolute) left = max<i64>(left - now, 0);
  // The sum is unsigned because it could exceed the largest signed integer.
  replyInt(seconds ? <i64>((<u64>left + 500) / 1000) : left);
}

export function persist(): void {
  const database = currentDatabase();
  const e = lookupWrite(database, slot, Arg.ptr(1), Arg.length(1));
  if (e == 0 || !Entry.expires(e)) {
    replyInt(0);
    return;
  }
  setExpiry(database, slot, e, -1);
  notify(Notify.Generic, "persist", database.index, Arg.ptr(1), Arg.length(1));
  DirtyCount.increment();
  Journal.verbatim(database.index);
  replyInt(1);
}
