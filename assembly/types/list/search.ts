/** List commands that search for an element. Behaviour: Redis 7.0 t_list.c. */

import { Notify, ValueType } from "../../abi";
import { Arg, argc, closeReplyGap, openReplyGap, slot } from "../../base/frame";
import { refusesSince } from "../../base/reported-version";
import { Journal } from "../../keyspace/journal";
import {
  currentDatabase,
  lookupRead,
  lookupWrite,
  rejectType,
  willChange,
} from "../../keyspace/keyspace";
import { notify } from "../../keyspace/notify";
import { ParseArg } from "../../protocol/arguments";
import { parsedInt64 } from "../../protocol/number";
import {
  replyArray,
  replyError,
  replyInt,
  replyNull,
  replySyntaxError,
} from "../../protocol/reply";
import { Redis } from "../../settings";
import {
  deleteEqualFromHere,
  equalsHere,
  insertHere,
  seekEnd,
  step,
} from "../../structures/list/place";
import { Quicklist } from "../../structures/list/quicklist";
import { DirtyCount } from "../dirty";
import { deleteEmptyList, ensureElementMemory } from "./common";
import { openList, readList } from "./opened";

/** LINSERT key BEFORE|AFTER pivot element */
export function insert(): void {
  const after = Arg.is(2, "after");
  if (!after && !Arg.is(2, "before")) {
    replySyntaxError();
    return;
  }
  const database = currentDatabase();
  const e = lookupWrite(database, slot, Arg.ptr(1), Arg.length(1));
  if (e == 0) {
    replyInt(0);
    return;
  }
  if (rejectType(e, ValueType.List)) return;
  const list = openList(e);
  seekEnd(list, false);
  while (!equalsHere(Arg.ptr(3), Arg.length(3))) {
    if (step(false)) continue;
    replyInt(-1);
    return;
  }
  if (!ensureElementMemory(Arg.length(4))) return;
  willChange(database, slot, e);
  insertHere(list, Arg.ptr(4), Arg.length(4), after);
  notify(Notify.List, "linsert", database.index, Arg.ptr(1), Arg.length(1));
  DirtyCount.increment();
  Journal.verbatim(database.index);
  replyInt(Quicklist.at(list).count);
}

/** Parses an integer whose sign is a direction. Returns false after an error reply. */
function parseDirected(index: u32): bool {
  if (!ParseArg.integer(index)) return false;
  if (parsedInt64() != i64.MIN_VALUE || !refusesSince(Redis.V7_2)) return true;
  replyError(
    "ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807",
  );
  return false;
}

/** LREM key count element */
export function remove(): void {
  if (!parseDirected(2)) return;
  const wanted = parsedInt64();
  const database = currentDatabase();
  const key = Arg.ptr(1);
  const keyLength = Arg.length(1);
  const e = lookupWrite(database, slot, key, keyLength);
  if (e == 0) {
    replyInt(0);
    return;
  }
  if (rejectType(e, ValueType.List)) return;
  const list = openList(e);
  const backwards = wanted < 0;
  seekEnd(list, backwards);
  while (!equalsHere(Arg.ptr(3), Arg.length(3))) {
    if (step(backwards)) continue;
    replyInt(0);
    return;
  }
  willChange(database, slot, e);
  // A number beyond the maximum length of a list means all.
  const most = backwards ? -wanted : wanted;
  const bounded: u32 = most > <i64>u32.MAX_VALUE ? 0 : <u32>most;
  const removed = deleteEqualFromHere(list, Arg.ptr(3), Arg.length(3), bounded, backwards);
  notify(Notify.List, "lrem", database.index, key, keyLength);
  if (Quicklist.at(list).count == 0) deleteEmptyList(database, slot, key, keyLength);
  DirtyCount.add(removed);
  Journal.verbatim(database.index);
  replyInt(removed);
}

// LPOS.

let rank: i64 = 1;
/** Maximum number of positions; 0: all; -1: without COUNT, so that the reply is one position instead of an array. */
let most: i64 = -1;
let lookAt: i64 = 0;

function parsePositionOptions(): bool {
  rank = 1;
  most = -1;
  lookAt = 0;
  for (let i: u32 = 3; i < argc; i += 2) {
    if (i + 1 < argc && Arg.is(i, "rank")) {
      if (!parseDirected(i + 1)) return false;
      rank = parsedInt64();
      if (rank == 0) {
        replyError(
          "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... \
or use negative to start from the end of the list",
        );
        return false;
      }
    } else if (i + 1 < argc && Arg.is(i, "count")) {
      if (!ParseArg.atLeast(i + 1, 0, "ERR COUNT can't be negative")) return false;
      most = parsedInt64();
    } else if (i + 1 < argc && Arg.is(i, "maxlen")) {
      if (!ParseArg.atLeast(i + 1, 0, "ERR MAXLEN can't be negative")) return false;
      lookAt = parsedInt64();
    } else {
      replySyntaxError();
      return false;
    }
  }
  // Redis 7.0 cannot negate this rank, so all matches are replied, and COUNT is never reached.
  if (rank == i64.MIN_VALUE && most > 0) most = 0;
  return true;
}

/** LPOS key element [RANK rank] [COUNT matches] [MAXLEN elements] */
export function position(): void {
  if (!parsePositionOptions()) return;
  const e = lookupRead(currentDatabase(), slot, Arg.ptr(1), Arg.length(1));
  if (e == 0) {
    if (most >= 0) replyArray(0);
    else replyNull();
    return;
  }
  if (rejectType(e, ValueType.List)) return;
  const list = readList(e);
  if (most < 0) {
    if (replyPositions(list, 1) == 0) replyNull();
    return;
  }
  const gap = openReplyGap();
  closeReplyGap(gap, replyPositions(list, most));
}

/**
 * Replies the positions of up to `wanted` matches (0: all), beginning with the match number `rank`. Returns how many it
 * has replied.
 */
function replyPositions(list: usize, wanted: i64): u32 {
  const backwards = rank < 0;
  const skipped = backwards ? -rank : rank;
  const count = <i64>Quicklist.at(list).count;
  let matches: i64 = 0;
  let replied: u32 = 0;
  let index: i64 = 0;
  seekEnd(list, backwards);
  while (lookAt == 0 || index < lookAt) {
    if (equalsHere(Arg.ptr(2), Arg.length(2)) && ++matches >= skipped) {
      replyInt(backwards ? count - index - 1 : index);
      replied++;
      if (wanted != 0 && <i64>replied >= wanted) break;
    }
    if (!step(backwards)) break;
    index++;
  }
  return replied;
}
