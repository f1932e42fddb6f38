/**
 * INCREX: an increment within bounds that may also change the expiry time. It replies the new value and what was really
 * added. Behaviour: Redis 8.8 t_string.c.
 */

import { Notify, ValueType } from "../../abi";
import { Arg, argc, now, slot } from "../../base/frame";
import { Entry } from "../../keyspace/entry";
import { isReplayed, keepsPastTimes } from "../../keyspace/import-mode";
import { currentDatabase, expiryOf, lookupWrite, rejectType } from "../../keyspace/keyspace";
import {
  StringView,
  setString,
  setStringBytes,
  viewInteger,
  viewString,
} from "../../keyspace/string-value";
import { ParseArg } from "../../protocol/arguments";
import { LONG_DOUBLE_TEXT_MAX, LongDouble } from "../../protocol/long-double";
import { parsedInt64, writeInt64 } from "../../protocol/number";
import {
  replyArray,
  replyDoubleText,
  replyError,
  replyInt,
  replyNotInteger,
  SYNTAX,
} from "../../protocol/reply";
import { DirtyCount } from "../dirty";
import { deleteKey, journalSet, notifyKey } from "./common";
import { expiryOption, Option, parseExpiry } from "./options";

/** Indexes of the arguments with these values; 0: not given. */
let incrementAt: u32 = 0;
let lowerAt: u32 = 0;
let upperAt: u32 = 0;
let timeAt: u32 = 0;
/** `Option` bits of the expiry time, or of PERSIST. */
let lifetime: u32 = 0;
let byFloat: bool = false;
/** SATURATE: a result beyond a bound becomes this bound. Without it, nothing changes then. */
let saturates: bool = false;
/** ENX: an expiry time that the key has already stays. */
let onlyFirstExpiry: bool = false;
/** Milliseconds since 1970; -1 if no time is given. */
let expireAt: i64 = -1;

/** The operands of integer increments. */
class Whole {
  static increment: i64 = 0;
  static lower: i64 = 0;
  static upper: i64 = 0;
}

/** The operands and results of BYFLOAT. */
const increment = changetype<LongDouble>(memory.data(16, 8));
const lower = changetype<LongDouble>(memory.data(16, 8));
const upper = changetype<LongDouble>(memory.data(16, 8));
const previous = changetype<LongDouble>(memory.data(16, 8));
const sum = changetype<LongDouble>(memory.data(16, 8));
const applied = changetype<LongDouble>(memory.data(16, 8));

const text: usize = memory.data(LONG_DOUBLE_TEXT_MAX, 16);

export function incrEx(): void {
  if (!parseOptions()) return;
  const e = lookupWrite(currentDatabase(), slot, Arg.ptr(1), Arg.length(1));
  if (rejectType(e, ValueType.String)) return;
  if (byFloat) addFloat(e);
  else addInteger(e);
}

// The parsers return false after an error reply.

function refuse(error: string): bool {
  replyError(error);
  return false;
}

function parseOptions(): bool {
  incrementAt = lowerAt = upperAt = timeAt = lifetime = 0;
  byFloat = saturates = onlyFirstExpiry = false;
  Whole.increment = 1;
  for (let i: u32 = 2; i < argc; i++) {
    if (parseFlag(i)) continue;
    if (i + 1 == argc) return refuse(SYNTAX);
    if (!parseValued(i++)) return false;
  }
  if (!(byFloat ? parseFloatBounds() : parseIntegerBounds())) return false;
  expireAt = -1;
  if (timeAt == 0) return !onlyFirstExpiry || refuse("ERR ENX flag requires an expiration");
  expireAt = parseExpiry(timeAt, lifetime, "increx");
  return expireAt >= 0;
}

/** Returns whether the argument is an option without a value that is possible here. Replies nothing. */
function parseFlag(at: u32): bool {
  if (!saturates && Arg.is(at, "saturate")) saturates = true;
  else if (!onlyFirstExpiry && lifetime != <u32>Option.Persist && Arg.is(at, "enx"))
    onlyFirstExpiry = true;
  else if (!onlyFirstExpiry && lifetime == 0 && Arg.is(at, "persist")) lifetime = Option.Persist;
  else return false;
  return true;
}

function parseValued(at: u32): bool {
  if (lowerAt == 0 && Arg.is(at, "lbound")) lowerAt = at + 1;
  else if (upperAt == 0 && Arg.is(at, "ubound")) upperAt = at + 1;
  else if (lifetime == 0 && expiryOption(at) != 0) {
    lifetime = expiryOption(at);
    timeAt = at + 1;
  } else if (incrementAt == 0 && (Arg.is(at, "byint") || Arg.is(at, "byfloat"))) {
    byFloat = Arg.is(at, "byfloat");
    incrementAt = at + 1;
    return parseIncrement();
  } else return refuse(SYNTAX);
  return true;
}

function parseIncrement(): bool {
  if (byFloat) {
    if (!parseNumber(increment, incrementAt, "ERR Increment is not a valid float")) return false;
    return !increment.isInfinite || refuse("ERR BYFLOAT increment cannot be Infinity");
  }
  if (!ParseArg.integerOr(incrementAt, "ERR Increment is not an integer or out of range"))
    return false;
  Whole.increment = parsedInt64();
  return true;
}

function parseNumber(target: LongDouble, at: u32, error: string): bool {
  return target.read(Arg.ptr(at), Arg.length(at)) || refuse(error);
}

function parseFloatBounds(): bool {
  lower.setLimit(true);
  upper.setLimit(false);
  if (lowerAt != 0 && !parseNumber(lower, lowerAt, "ERR LBOUND is not a valid float")) return false;
  if (upperAt != 0 && !parseNumber(upper, upperAt, "ERR UBOUND is not a valid float")) return false;
  return !upper.isBelow(lower) || refuse("ERR LBOUND can't be greater than UBOUND");
}

function parseIntegerBounds(): bool {
  if (lowerAt != 0 && !ParseArg.integerOr(lowerAt, "ERR LBOUND is not an integer or out of range"))
    return false;
  Whole.lower = lowerAt == 0 ? i64.MIN_VALUE : parsedInt64();
  if (upperAt != 0 && !ParseArg.integerOr(upperAt, "ERR UBOUND is not an integer or out of range"))
    return false;
  Whole.upper = upperAt == 0 ? i64.MAX_VALUE : parsedInt64();
  return Whole.lower <= Whole.upper || refuse("ERR LBOUND can't be greater than UBOUND");
}

// The increment.

function addInteger(e: usize): void {
  if (e != 0 && !viewInteger(e)) {
    replyNotInteger();
    return;
  }
  const old: i64 = e == 0 ? 0 : parsedInt64();
  let result = old + Whole.increment;
  const overflows = Whole.increment < 0 ? result > old : result < old;
  const isAbove = overflows ? Whole.increment > 0 : result > Whole.upper;
  const isOutside = overflows || isAbove || result < Whole.lower;
  if (isOutside) result = !saturates ? old : isAbove ? Whole.upper : Whole.lower;
  const added = result - old;
  if (result < old ? added >= 0 : added < 0) {
    replyError("ERR applied increment would overflow");
    return;
  }
  if (saturates || !isOutside) storeText(e, <u32>writeInt64(text, result));
  replyArray(2);
  replyInt(result);
  replyInt(added);
}

function readPrevious(e: usize): bool {
  store<u8>(text, 48);
  if (e == 0) return previous.read(text, 1);
  viewString(e, 0);
  if (!previous.read(StringView.ptr, StringView.length))
    return refuse("ERR value is not a valid float");
  return !previous.isInfinite || refuse("ERR value cannot be Infinity");
}

function addFloat(e: usize): void {
  if (!readPrevious(e)) return;
  sum.setSum(previous, increment, false);
  const isAbove = sum.isInfinite ? !sum.negative : upper.isBelow(sum);
  const isOutside = sum.isInfinite || isAbove || sum.isBelow(lower);
  let result = sum;
  if (isOutside) result = !saturates ? previous : isAbove ? upper : lower;
  if (!result.isInfinite) applied.setSum(result, previous, true);
  if (result.isInfinite || applied.isInfinite) {
    replyError("ERR applied increment would be Infinity");
    return;
  }
  const length = result.write(text);
  if (saturates || !isOutside) storeText(e, length);
  replyArray(2);
  replyDoubleText(text, length);
  replyDoubleText(text, applied.write(text));
}

/** Stores the number in `text` under the key, whose entry (0: none) was just found. */
function storeText(e: usize, length: u32): void {
  const database = currentDatabase();
  const hadExpiry = e != 0 && Entry.expires(e);
  const persists = lifetime == <u32>Option.Persist;
  const at = onlyFirstExpiry && hadExpiry ? -1 : expireAt;
  if (at >= 0 && at <= now && !keepsPastTimes() && !isReplayed()) {
    if (e != 0) deleteKey(database, e);
    return;
  }
  const keepTtl = at < 0 && !persists;
  const stored = keepTtl && hadExpiry ? expiryOf(e) : at;
  if (byFloat) setStringBytes(database, slot, Arg.ptr(1), Arg.length(1), e, text, length, stored);
  else setString(database, slot, Arg.ptr(1), Arg.length(1), e, text, length, stored);
  notifyKey(Notify.String, byFloat ? "incrbyfloat" : "incrby", database);
  if (at >= 0) notifyKey(Notify.Generic, "expire", database);
  else if (persists && hadExpiry) notifyKey(Notify.Generic, "persist", database);
  DirtyCount.increment();
  journalSet(database, 1, text, length, at, keepTtl);
}
