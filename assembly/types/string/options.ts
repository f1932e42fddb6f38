/** The options of SET, GETEX and MSETEX, and expiry times in arguments. Behaviour: Redis 8.8 t_string.c. */

import { equalsWord } from "../../base/bytes";
import { Arg, argc, now } from "../../base/frame";
import { GivenLives } from "../../keyspace/given-lives";
import { isReplayed } from "../../keyspace/import-mode";
import { ParseArg } from "../../protocol/arguments";
import { parsedInt64 } from "../../protocol/number";
import { replyInvalidExpiry, replySyntaxError } from "../../protocol/reply";

/** Option bits of SET, GETEX and MSETEX. */
export enum Option {
  None = 0,
  IfMissing = 1,
  IfPresent = 2,
  Expiry = 4,
  KeepTtl = 8,
  Get = 16,
  Persist = 32,
  /** The expiry time is absolute. */
  Absolute = 64,
  Seconds = 128,
  /** The command compares the old value with an argument. */
  Compares = 256,
  /** The two must differ. */
  Unequal = 512,
  /** The argument is a digest. */
  ByDigest = 1024,
}

const EXISTENCE: u32 = Option.IfMissing | Option.IfPresent;
const TIME: u32 = Option.Expiry | Option.Absolute | Option.Seconds;
const LIFETIME: u32 = TIME | Option.KeepTtl | Option.Persist;
const COMPARISON: u32 = Option.Compares | Option.Unequal | Option.ByDigest;

export const GETEX_OPTIONS: u32 = TIME | Option.Persist;
export const MSETEX_OPTIONS: u32 = TIME | Option.KeepTtl | EXISTENCE;
export const SET_OPTIONS: u32 = MSETEX_OPTIONS | Option.Get | COMPARISON;

/** Results of `parseOptions`: `Option` bits, and the indexes of the expiry time and of the text to compare with. */
export let options: u32 = 0;
export let expiryArgument: u32 = 0;
export let comparedArgument: u32 = 0;

/**
 * Parses the options among `allowed`, beginning at argument `from`. An option may be repeated, and its last value
 * applies. Returns false after an error reply.
 */
export function parseOptions(from: u32, allowed: u32): bool {
  options = 0;
  for (let i = from; i < argc; i++) {
    const bits = optionAt(i);
    if ((bits & Option.Expiry) != 0) {
      expiryArgument = ++i;
      // Of `MSETEX ... EX 1 EX 2`, Redis 8.8 passes on only the last time as PXAT.
      if (isReplayed()) options &= ~TIME;
    } else if ((bits & Option.Compares) != 0) comparedArgument = ++i;
    if (bits == 0 || (bits & ~allowed) != 0 || i == argc || conflicts(bits)) {
      replySyntaxError();
      return false;
    }
    options |= bits;
  }
  return true;
}

/** As in Redis 8.8, NX and XX may follow a comparison, but not precede it. */
function conflicts(bits: u32): bool {
  let rivals: u32 = 0;
  if ((bits & LIFETIME) != 0) rivals = LIFETIME;
  else if ((bits & EXISTENCE) != 0) rivals = EXISTENCE;
  else if ((bits & COMPARISON) != 0) rivals = COMPARISON | EXISTENCE;
  return (options & rivals) != 0 && (options & rivals) != bits;
}

function optionAt(index: u32): u32 {
  const expiry = expiryOption(index);
  if (expiry != 0) return expiry;
  if (Arg.is(index, "nx")) return Option.IfMissing;
  if (Arg.is(index, "xx")) return Option.IfPresent;
  if (Arg.is(index, "get")) return Option.Get;
  if (Arg.is(index, "keepttl")) return Option.KeepTtl;
  if (Arg.is(index, "persist")) return Option.Persist;
  return comparisonOption(index);
}

/** Returns the `Option` bits of IFEQ and the like, or 0 for another argument. */
export function comparisonOption(index: u32): u32 {
  if (Arg.is(index, "ifeq")) return Option.Compares;
  if (Arg.is(index, "ifne")) return Option.Compares | Option.Unequal;
  if (Arg.is(index, "ifdeq")) return Option.Compares | Option.ByDigest;
  if (Arg.is(index, "ifdne")) return COMPARISON;
  return 0;
}

/** Returns whether NX or XX forbids writing to the entry (0: none). */
export function existenceForbids(e: usize): bool {
  return (options & (e == 0 ? Option.IfPresent : Option.IfMissing)) != 0;
}

/** Returns the `Option` bits of EX and the like, or 0 for another argument. */
export function expiryOption(index: u32): u32 {
  const ptr = Arg.ptr(index);
  const length = Arg.length(index);
  if (equalsWord(ptr, length, "ex")) return Option.Expiry | Option.Seconds;
  if (equalsWord(ptr, length, "px")) return Option.Expiry;
  if (equalsWord(ptr, length, "exat")) return Option.Expiry | Option.Absolute | Option.Seconds;
  if (equalsWord(ptr, length, "pxat")) return Option.Expiry | Option.Absolute;
  return 0;
}

/**
 * Returns the expiry time in milliseconds since 1970, or -1 after an error reply. `name` is the command's name in the
 * error.
 */
export function parseExpiry(argument: u32, kind: u32, name: string): i64 {
  if (!ParseArg.integer(argument)) return -1;
  let at = parsedInt64();
  const seconds = (kind & Option.Seconds) != 0;
  let valid = at > 0 && !(seconds && at > i64.MAX_VALUE / 1000);
  if (valid) {
    if (seconds) at *= 1000;
    if ((kind & Option.Absolute) == 0) {
      valid = at <= i64.MAX_VALUE - now;
      at += now;
    }
  }
  if (!valid) {
    replyInvalidExpiry(name);
    return -1;
  }
  GivenLives.note(at, (kind & Option.Absolute) == 0);
  return at;
}
