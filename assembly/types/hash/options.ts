/**
 * The arguments of the commands that name their fields after FIELDS. Options may precede or follow the fields, as in
 * Redis 8.8. The parsers return false after an error reply.
 */

import { Arg, argc, now } from "../../base/frame";
import { GivenLives } from "../../keyspace/given-lives";
import { isReplayed, keepsPastTimes } from "../../keyspace/import-mode";
import { ParseArg } from "../../protocol/arguments";
import { parsedInt64, parseInt64 } from "../../protocol/number";
import {
  beginError,
  endError,
  errorBytes,
  errorText,
  replyError,
  replyInvalidExpiry,
  SYNTAX,
} from "../../protocol/reply";
import { expiryOption, Option } from "../string/options";

/** Bits for the conditions of HEXPIRE, about a field's expiry time, and of HSETEX, about what exists. */
export enum Condition {
  Nx = 1,
  Xx = 2,
  Gt = 4,
  Lt = 8,
  Fnx = 16,
  Fxx = 32,
}

export class FieldOptions {
  /** The arguments from `first` to before `end` are the fields, in HSETEX with their values. */
  static first: u32 = 0;
  static end: u32 = 0;
  static conditions: u32 = 0;
  /** Milliseconds since 1970; 0 if no time is given. */
  static expireAt: i64 = 0;
  /** HSETEX has KEEPTTL, or HGETEX has PERSIST. */
  static insteadOfTime: bool = false;

  @inline static has(condition: u32): bool {
    return (FieldOptions.conditions & condition) != 0;
  }
}

/** Latest possible expiry time of a field, in milliseconds. Two of 48 bits are reserved (HFE_MAX_ABS_TIME_MSEC). */
const LATEST: i64 = (1 << 46) - 1;

function refuse(error: string): bool {
  replyError(error);
  return false;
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
  if (time <= LATEST / unit && time * unit <= LATEST - base) {
    GivenLives.note(time * unit + base, base != 0);
    return max<i64>(time * unit + base, 1);
  }
  // Valkey accepts times after the year 4199, and passes them on.
  if (isReplayed()) return LATEST;
  replyInvalidExpiry(name);
  return -1;
}

/** Returns whether this expiry time deletes a field at once. On replicas and in files, a later command does that. */
export function hasPassed(at: i64): bool {
  return at <= now && !keepsPastTimes();
}

// HEXPIRE, HTTL, HGETDEL and the like.

/** Parses FIELDS at argument `at`, and the number of fields. They must end at argument `end`. */
export function parseFields(at: u32, end: u32, forExpire: bool): bool {
  if (at >= argc || !Arg.is(at, "fields")) {
    return refuse("ERR Mandatory argument FIELDS is missing or not at the right position");
  }
  const count = countAfter(at);
  if (count < 1) {
    return refuse(
      forExpire
        ? "ERR Parameter `numFields` should be greater than 0"
        : "ERR Number of fields must be a positive integer",
    );
  }
  FieldOptions.first = at + 2;
  FieldOptions.end = end;
  if (count == <i64>end - <i64>at - 2) return true;
  return refuse("ERR The `numfields` parameter must match the number of arguments");
}

/** Returns the integer that follows argument `at`, or 0. */
function countAfter(at: u32): i64 {
  return at + 1 < argc && parseInt64(Arg.ptr(at + 1), <i32>Arg.length(at + 1)) ? parsedInt64() : 0;
}

/** Adds the argument to the conditions of HEXPIRE. Returns false when it is none; replies nothing. */
function takeCondition(at: u32): bool {
  if (Arg.is(at, "nx")) FieldOptions.conditions |= Condition.Nx;
  else if (Arg.is(at, "xx")) FieldOptions.conditions |= Condition.Xx;
  else if (Arg.is(at, "gt")) FieldOptions.conditions |= Condition.Gt;
  else if (Arg.is(at, "lt")) FieldOptions.conditions |= Condition.Lt;
  else return false;
  return true;
}

/** Parses what follows the time of HEXPIRE. As in Valkey, XX can be combined with GT or LT. */
export function parseExpireOptions(): bool {
  FieldOptions.conditions = 0;
  let at: u32 = 3;
  while (at < argc && takeCondition(at)) at++;
  const count = countAfter(at);
  let end = argc;
  while (<i64>end - <i64>at - 2 > max<i64>(count, 0) && takeCondition(end - 1)) end--;
  if (!parseFields(at, end, true)) return false;
  const given = FieldOptions.conditions;
  if (popcnt(FieldOptions.has(Condition.Nx) ? given : given & ~Condition.Xx) <= 1) return true;
  return refuse("ERR Multiple condition flags specified");
}

// HSETEX and HGETEX.

/** Parses the arguments of HSETEX (`sets`) or of HGETEX. */
export function parseFieldOptions(sets: bool): bool {
  FieldOptions.first = 0;
  FieldOptions.conditions = 0;
  FieldOptions.expireAt = 0;
  FieldOptions.insteadOfTime = false;
  for (let at: u32 = 2; at < argc; at++) {
    if (Arg.is(at, "fields")) {
      if (!parseFieldList(at, sets)) return false;
      at = FieldOptions.end - 1;
    } else if (expiryOption(at) != 0 || Arg.is(at, sets ? "keepttl" : "persist")) {
      if (!parseLifetime(at, sets)) return false;
      if (!FieldOptions.insteadOfTime) at++;
    } else if (!(sets ? parseExistence(at) : refuseUnknown(at))) return false;
  }
  return FieldOptions.first != 0 || refuse(SYNTAX);
}

function parseFieldList(at: u32, sets: bool): bool {
  if (FieldOptions.first != 0) return refuse("ERR FIELDS keyword specified multiple times");
  if (at + (sets ? 2 : 1) >= argc) {
    return refuse(
      sets
        ? "ERR wrong number of arguments for 'hsetex' command"
        : "ERR wrong number of arguments for 'hgetex' command",
    );
  }
  const count = countAfter(at);
  if (count < 1) return refuse("ERR invalid number of fields");
  const each: u32 = sets ? 2 : 1;
  FieldOptions.first = at + 2;
  if (count > <i64>((argc - FieldOptions.first) / each))
    return refuse("ERR wrong number of arguments");
  FieldOptions.end = FieldOptions.first + each * <u32>count;
  return true;
}

function parseLifetime(at: u32, sets: bool): bool {
  if (FieldOptions.insteadOfTime || FieldOptions.expireAt != 0) {
    return refuse(
      sets
        ? "ERR Only one of EX, PX, EXAT, PXAT or KEEPTTL arguments can be specified"
        : "ERR Only one of EX, PX, EXAT, PXAT or PERSIST arguments can be specified",
    );
  }
  const kind = expiryOption(at);
  FieldOptions.insteadOfTime = kind == 0;
  if (kind == 0) return true;
  if (at + 1 == argc) return refuse("ERR missing expire time");
  const base = (kind & Option.Absolute) != 0 ? 0 : now;
  FieldOptions.expireAt = parseTime(
    at + 1,
    base,
    (kind & Option.Seconds) != 0,
    sets ? "hsetex" : "hgetex",
  );
  return FieldOptions.expireAt >= 0;
}

/** FNX and FXX are about the fields. Valkey's NX and XX are about the key. */
function parseExistence(at: u32): bool {
  if (Arg.is(at, "fnx") || Arg.is(at, "fxx")) {
    if (FieldOptions.has(Condition.Fnx | Condition.Fxx)) {
      return refuse("ERR Only one of FXX or FNX arguments can be specified");
    }
    FieldOptions.conditions |= Arg.is(at, "fnx") ? Condition.Fnx : Condition.Fxx;
    return true;
  }
  if (!Arg.is(at, "nx") && !Arg.is(at, "xx")) return refuseUnknown(at);
  takeCondition(at);
  return !FieldOptions.has(Condition.Nx) || !FieldOptions.has(Condition.Xx) || refuse(SYNTAX);
}

function refuseUnknown(at: u32): bool {
  beginError();
  errorText("ERR unknown argument: ");
  errorBytes(Arg.ptr(at), min<u32>(Arg.length(at), 128));
  endError();
  return false;
}
