/** The options of SORT. Behaviour: Redis 7.0 sort.c; patterns in a cluster as in Redis 7.4. */
import { ClientFlag } from "../../abi";
import { Arg, argc, clientFlags, clusterEnabled, slot } from "../../base/frame";
import { ParseArg } from "../../protocol/arguments";
import { parsedInt64 } from "../../protocol/number";
import { beginError, endError, errorText, replySyntaxError } from "../../protocol/reply";
import { hasStar, staysInSlot } from "./lookup";
import { SortOrder } from "./order";

/** The options of the current command. */
export class Options {
  /** Indexes of the arguments of BY and STORE; 0: not given. */
  static by: u32 = 0;
  static store: u32 = 0;
  /** Number of GET options. */
  static gets: u32 = 0;
  static offset: i64 = 0;
  static count: i64 = -1;
  /** BY has a pattern without a star: the elements keep their order. */
  static unsorted: bool = false;
  /** There is a GET, or a BY with a star. */
  static readsKeys: bool = false;
}

/** A pattern may name any key, also one of another slot or another user. Returns false after an error reply. */
function checkPattern(index: u32, mayReadAllKeys: bool, beginning: string): bool {
  const leavesSlot =
    clusterEnabled && (clientFlags & ClientFlag.AnySlots) == 0 && !staysInSlot(index, slot);
  Options.readsKeys = true;
  if (!leavesSlot && mayReadAllKeys) return true;
  beginError();
  errorText(beginning);
  errorText(" option of SORT denied ");
  errorText(
    leavesSlot
      ? "in Cluster mode when keys formed by the pattern may be in different slots."
      : "due to insufficient ACL permissions.",
  );
  endError();
  return false;
}

/** In a cluster, Redis 7.0 refuses all patterns, even from its primary. */
export function journalsResult(): bool {
  return clusterEnabled && Options.readsKeys;
}

export function parseOptions(mayStore: bool, mayReadAllKeys: bool): bool {
  Options.by = 0;
  Options.store = 0;
  Options.gets = 0;
  Options.offset = 0;
  Options.count = -1;
  Options.unsorted = false;
  Options.readsKeys = false;
  SortOrder.descending = false;
  SortOrder.alpha = false;
  for (let i: u32 = 2; i < argc; i++) {
    const left = argc - i - 1;
    if (Arg.is(i, "asc")) SortOrder.descending = false;
    else if (Arg.is(i, "desc")) SortOrder.descending = true;
    else if (Arg.is(i, "alpha")) SortOrder.alpha = true;
    else if (left >= 2 && Arg.is(i, "limit")) {
      if (!parseLimit(i)) return false;
      i += 2;
    } else if (mayStore && left >= 1 && Arg.is(i, "store")) Options.store = ++i;
    else if (left >= 1 && Arg.is(i, "by")) {
      Options.by = ++i;
      if (!hasStar(i)) Options.unsorted = true;
      else if (!checkPattern(i, mayReadAllKeys, "ERR BY")) return false;
    } else if (left >= 1 && Arg.is(i, "get")) {
      if (!checkPattern(++i, mayReadAllKeys, "ERR GET")) return false;
      Options.gets++;
    } else {
      replySyntaxError();
      return false;
    }
  }
  return true;
}

function parseLimit(index: u32): bool {
  for (let i = index + 1; i <= index + 2; i++) {
    if (!ParseArg.integer(i)) return false;
    if (i == index + 1) Options.offset = parsedInt64();
    else Options.count = parsedInt64();
  }
  return true;
}

/** Returns the index of the next GET pattern after argument `after`. There must be one. */
export function nextGet(after: u32): u32 {
  for (let i = after + 1; i < argc; i++) {
    if (Arg.is(i, "get")) return i + 1;
    if (Arg.is(i, "limit")) i += 2;
    else if (Arg.is(i, "store") || Arg.is(i, "by")) i++;
  }
  return unreachable();
}
