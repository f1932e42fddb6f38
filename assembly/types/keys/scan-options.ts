/**
 * Cursor, options and start of the reply, shared by SCAN, SSCAN, HSCAN and ZSCAN (scanGenericCommand in Redis 7.0's
 * db.c).
 */
import { Arg, argc, commandId } from "../../base/frame";
import { Command } from "../../command-ids";
import { ParseArg } from "../../protocol/arguments";
import { globMatch } from "../../protocol/glob";
import { parsedInt64, writeUint64 } from "../../protocol/number";
import {
  cTextLength,
  replyArray,
  replyBulk,
  replyError,
  replySyntaxError,
} from "../../protocol/reply";

const cursorText: usize = memory.data(32, 16);

/** The parsed arguments of the current command. */
export class ScanOptions {
  static cursor: u64 = 0;
  static count: u64 = 10;
  /** Index of the argument with the pattern; 0: everything matches. */
  static pattern: u32 = 0;
  /** Index of the argument with the name of a type; 0: any type. */
  static type: u32 = 0;
  /** HSCAN has NOVALUES, or ZSCAN has NOSCORES. */
  static namesOnly: bool = false;

  /** Returns whether the text matches the pattern, if there is one. */
  static matches(ptr: usize, length: u32): bool {
    if (ScanOptions.pattern == 0) return true;
    const pattern = Arg.ptr(ScanOptions.pattern);
    return globMatch(pattern, Arg.length(ScanOptions.pattern), ptr, length, false);
  }
}

/** Returns whether the pattern is `*`, which matches everything, including the empty text. */
export function matchesAll(pattern: usize, length: u32): bool {
  return length == 1 && load<u8>(pattern) == 42;
}

/**
 * Parses an unsigned 64-bit cursor as strtoul does: it may have a sign, and an empty text is 0. Returns false after an
 * error reply.
 */
export function parseScanCursor(argument: u32): bool {
  const ptr = Arg.ptr(argument);
  const length = cTextLength(ptr, Arg.length(argument));
  let value: u64 = 0;
  let at: u32 = 0;
  const negative = length > 0 && load<u8>(ptr) == 45;
  if (negative || (length > 0 && load<u8>(ptr) == 43)) at = 1;
  let valid = at == 0 || at < length;
  for (; valid && at < length; at++) {
    const digit = <u64>load<u8>(ptr + at) - 48;
    if (digit > 9 || value > (u64.MAX_VALUE - digit) / 10) valid = false;
    else value = value * 10 + digit;
  }
  if (!valid) {
    replyError("ERR invalid cursor");
    return false;
  }
  ScanOptions.cursor = negative ? -value : value;
  return true;
}

/**
 * Parses MATCH, COUNT, NOVALUES, NOSCORES and, if `allowType` is set, TYPE, beginning at argument `first`. Returns
 * false after an error reply.
 */
export function parseScanOptions(first: u32, allowType: bool): bool {
  ScanOptions.pattern = 0;
  ScanOptions.type = 0;
  ScanOptions.count = 10;
  ScanOptions.namesOnly = false;
  for (let i = first; i < argc; i += 2) {
    for (; Arg.is(i, "novalues") || Arg.is(i, "noscores"); i++) {
      if (!parseNamesOnly(Arg.is(i, "novalues"))) return false;
      if (i + 1 == argc) return true;
    }
    if (i + 1 == argc) {
      replySyntaxError();
      return false;
    }
    if (Arg.is(i, "count")) {
      if (!ParseArg.integer(i + 1)) return false;
      if (parsedInt64() < 1) {
        replySyntaxError();
        return false;
      }
      ScanOptions.count = <u64>parsedInt64();
    } else if (Arg.is(i, "match")) {
      ScanOptions.pattern = matchesAll(Arg.ptr(i + 1), Arg.length(i + 1)) ? 0 : i + 1;
    } else if (allowType && Arg.is(i, "type")) ScanOptions.type = i + 1;
    else if (commandId != <u32>Command.ClusterScan || !Arg.is(i, "slot")) {
      replySyntaxError();
      return false;
    }
  }
  return true;
}

function parseNamesOnly(forHash: bool): bool {
  ScanOptions.namesOnly = true;
  if (commandId == <u32>(forHash ? Command.HScan : Command.ZScan)) return true;
  replyError(
    forHash
      ? "ERR NOVALUES option can only be used in HSCAN"
      : "ERR NOSCORES option can only be used in ZSCAN",
  );
  return false;
}

/** Replies the next cursor. The caller then replies the array of results. */
export function replyScanCursor(cursor: u64): void {
  replyArray(2);
  replyBulk(cursorText, <u32>writeUint64(cursorText, cursor));
}
