/** ZPOPMIN, ZPOPMAX, ZMPOP and their blocking forms. Behaviour: Redis 7.0 t_zset.c, genericZpopCommand. */

import { Notify, ValueType } from "../../abi";
import { Arg, argc, resp3 } from "../../base/frame";
import {
  blockOn,
  mayBlock,
  mayServe,
  parseSecondsTimeout,
  runsAgain,
} from "../../keyspace/blocking";
import { Journal } from "../../keyspace/journal";
import { currentDatabase, lookupWrite, slotOf, willChange } from "../../keyspace/keyspace";
import { notify } from "../../keyspace/notify";
import { ParseArg } from "../../protocol/arguments";
import { parsedInt64 } from "../../protocol/number";
import {
  replyArray,
  replyBulk,
  replyDouble,
  replyNullArray,
  replySyntaxError,
} from "../../protocol/reply";
import { CurrentSortedSet, SortedSetWalk } from "../../structures/sorted-set/sorted-set";
import { DirtyCount } from "../dirty";
import { isReplyRefused } from "../refused-reply";
import { closeEntry, openEntry } from "./common";

/** The form in which popped members are replied. */
enum Shape {
  /** Members and scores alternate. */
  Flat = 0,
  /** An array of pairs. */
  Pairs = 1,
  /** The key, the member and the score. */
  KeyFlat = 2,
  /** The key, then an array of pairs. */
  KeyPairs = 3,
}

/** The form in which the command is journaled. */
enum JournalForm {
  Verbatim = 0,
  /** ZPOPMIN key */
  Single = 1,
  /** ZPOPMIN key count */
  Counted = 2,
}

/**
 * Returns the argument index of the first key that exists, and opens its set. Returns 0 when none exists, and -1 after
 * an error reply.
 */
let openedEntry: usize = 0;
function firstKey(first: u32, count: u32): i32 {
  const database = currentDatabase();
  for (let i = first; i < first + count; i++) {
    if (!mayServe(i)) continue;
    const key = Arg.ptr(i);
    const length = Arg.length(i);
    const e = lookupWrite(database, slotOf(key, length), key, length);
    if (e == 0) continue;
    if (!openEntry(e)) return -1;
    openedEntry = e;
    return <i32>i;
  }
  return 0;
}

/**
 * Looks the key up again. When a blocking command need not block, Redis continues with the other form of the command,
 * which counts as two accesses.
 */
function countSecondAccess(argument: u32): void {
  if (runsAgain) return;
  const key = Arg.ptr(argument);
  const length = Arg.length(argument);
  lookupWrite(currentDatabase(), slotOf(key, length), key, length);
}

/** Pops up to `count` members from one end of the open set, which belongs to the key at `argument`. */
function pop(argument: u32, highest: bool, count: i64, shape: Shape, form: JournalForm): void {
  const database = currentDatabase();
  const key = Arg.ptr(argument);
  const length = Arg.length(argument);
  const keySlot = slotOf(key, length);
  const e = openedEntry;
  const size = CurrentSortedSet.count();
  const taken = <u32>min<i64>(count, size);
  if (shape == Shape.Flat) replyArray(taken << 1);
  else if (shape == Shape.Pairs) replyArray(taken);
  else {
    replyArray(shape == Shape.KeyFlat ? 3 : 2);
    replyBulk(key, length);
    if (shape == Shape.KeyPairs) replyArray(taken);
  }
  SortedSetWalk.start(highest ? size - 1 : 0, highest);
  for (let left = taken; left > 0; left--) {
    SortedSetWalk.step();
    if (shape == Shape.Pairs || shape == Shape.KeyPairs) replyArray(2);
    replyBulk(SortedSetWalk.member, SortedSetWalk.length);
    replyDouble(SortedSetWalk.score);
  }
  if (isReplyRefused()) return;
  willChange(database, keySlot, e);
  CurrentSortedSet.removeRange(highest ? size - taken : 0, taken);
  const isEmpty = closeEntry(database, keySlot, e);
  DirtyCount.add(taken);
  const event = highest ? "zpopmax" : "zpopmin";
  notify(Notify.SortedSet, event, database.index, key, length);
  if (isEmpty) notify(Notify.Generic, "del", database.index, key, length);
  if (form == JournalForm.Verbatim) {
    Journal.verbatim(database.index);
    return;
  }
  if (!Journal.begin(database.index, form == JournalForm.Counted ? 3 : 2)) return;
  Journal.word(highest ? "ZPOPMAX" : "ZPOPMIN");
  Journal.bytes(key, length);
  if (form == JournalForm.Counted) Journal.int(taken);
}

export function zPop(highest: bool): void {
  if (argc > 3) {
    replySyntaxError();
    return;
  }
  let count: i64 = -1;
  if (argc == 3) {
    if (!ParseArg.atLeast(2, 0, "ERR value is out of range, must be positive")) return;
    count = parsedInt64();
  }
  const found = firstKey(1, 1);
  if (found < 0) return;
  if (found == 0 || count == 0) {
    replyArray(0);
    return;
  }
  const shape = resp3 && count != -1 ? Shape.Pairs : Shape.Flat;
  pop(1, highest, count == -1 ? 1 : count, shape, JournalForm.Verbatim);
}

/** ZMPOP and BZMPOP. The number of keys is at argument `countAt`. */
export function zMPop(countAt: u32, blocks: bool): void {
  if (!ParseArg.atLeast(countAt, 1, "ERR numkeys should be greater than 0")) return;
  if (parsedInt64() >= <i64>(argc - countAt - 1)) {
    replySyntaxError();
    return;
  }
  const keys = <u32>parsedInt64();
  const where = countAt + keys + 1;
  const highest = Arg.is(where, "max");
  if (!highest && !Arg.is(where, "min")) {
    replySyntaxError();
    return;
  }
  const count = parseCount(where + 1);
  if (count < 0) return;
  let timeout: f64 = 0;
  if (blocks) {
    timeout = parseSecondsTimeout(1);
    if (timeout < 0) return;
  }
  const found = firstKey(countAt + 1, keys);
  if (found > 0) {
    if (blocks) countSecondAccess(found);
    pop(found, highest, count, Shape.KeyPairs, JournalForm.Counted);
  } else if (found == 0) {
    if (blocks && mayBlock()) blockOn(ValueType.SortedSet, countAt + 1, keys, timeout);
    else replyNullArray();
  }
}

/**
 * Parses the option COUNT, beginning at argument `first`. Returns 1 when it is missing, and -1 after an error reply.
 */
function parseCount(first: u32): i64 {
  let count: i64 = -1;
  for (let i = first; i < argc; i++) {
    if (count != -1 || i + 1 >= argc || !Arg.is(i, "count")) {
      replySyntaxError();
      return -1;
    }
    i++;
    if (!ParseArg.atLeast(i, 1, "ERR count should be greater than 0")) return -1;
    count = parsedInt64();
  }
  return count == -1 ? 1 : count;
}

/** BZPOPMIN and BZPOPMAX. */
export function blockingPop(highest: bool): void {
  const timeout = parseSecondsTimeout(argc - 1);
  if (timeout < 0) return;
  const found = firstKey(1, argc - 2);
  if (found > 0) {
    countSecondAccess(found);
    pop(found, highest, 1, Shape.KeyFlat, JournalForm.Single);
  } else if (found == 0) {
    if (mayBlock()) blockOn(ValueType.SortedSet, 1, argc - 2, timeout);
    else replyNullArray();
  }
}
