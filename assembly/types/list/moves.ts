/** List commands that pop from one of several keys or move an element to another key, and their blocking forms. */

import { Notify, ValueType } from "../../abi";
import { Arg, argc, slot } from "../../base/frame";
import { alloc, canAllocate, free } from "../../base/memory";
import { Command } from "../../command-ids";
import {
  blockOn,
  mayBlock,
  mayServe,
  parseSecondsTimeout,
  runsAgain,
} from "../../keyspace/blocking";
import { Database } from "../../keyspace/database";
import { Journal } from "../../keyspace/journal";
import {
  currentDatabase,
  lookupWrite,
  rejectType,
  slotOf,
  willChange,
} from "../../keyspace/keyspace";
import { notify } from "../../keyspace/notify";
import { ParseArg } from "../../protocol/arguments";
import { INT64_TEXT_MAX, parsedInt64, writeInt64 } from "../../protocol/number";
import {
  replyArray,
  replyBulk,
  replyNull,
  replyNullArray,
  replyOutOfMemory,
  replySyntaxError,
} from "../../protocol/reply";
import { deleteHere, readHere, replyHere, seekEnd } from "../../structures/list/place";
import { pushHead, pushTail, Quicklist } from "../../structures/list/quicklist";
import { LpElement } from "../../structures/listpack-element";
import { DirtyCount } from "../dirty";
import { isReplyRefused } from "../refused-reply";
import { addList, notifyPopped, popSome } from "./common";
import { openList } from "./opened";

const integerText: usize = memory.data(32, 16);
if (INT64_TEXT_MAX > 32) ERROR("no space for an integer");

/** Result of `parseEnd`: true for RIGHT. */
let namedTail: bool = false;

/** Parses LEFT or RIGHT and sets `namedTail`. Returns false after an error reply. */
function parseEnd(argument: u32): bool {
  namedTail = Arg.is(argument, "right");
  if (namedTail || Arg.is(argument, "left")) return true;
  replySyntaxError();
  return false;
}

// LMOVE, RPOPLPUSH.

/** LMOVE source destination LEFT|RIGHT LEFT|RIGHT, or RPOPLPUSH source destination */
export function move(id: u32): void {
  let fromTail = true;
  let toTail = false;
  if (id == <u32>Command.LMove) {
    if (!parseEnd(3)) return;
    fromTail = namedTail;
    if (!parseEnd(4)) return;
    toTail = namedTail;
  }
  const database = currentDatabase();
  const e = lookupWrite(database, slot, Arg.ptr(1), Arg.length(1));
  if (e == 0) replyNull();
  else if (rejectType(e, ValueType.List)) return;
  else if (moveElement(database, e, fromTail, toTail)) Journal.verbatim(database.index);
}

/**
 * Moves an element from the list of `e`, which is the first argument's, to the second argument's. Returns false after
 * an error reply.
 */
function moveElement(database: Database, e: usize, fromTail: bool, toTail: bool): bool {
  const key = Arg.ptr(2);
  const length = Arg.length(2);
  const targetSlot = slotOf(key, length);
  const target = lookupWrite(database, targetSlot, key, length);
  if (rejectType(target, ValueType.List)) return false;
  const list = openList(e);
  seekEnd(list, fromTail);
  readHere();
  if (LpElement.isInteger) {
    LpElement.ptr = integerText;
    LpElement.length = <u32>writeInt64(integerText, LpElement.value);
  }
  const size = LpElement.length;
  if (size > 1024 && (size > 0x60000000 || !canAllocate(((<usize>size) << 1) + 65536))) {
    replyOutOfMemory();
    return false;
  }
  let element = LpElement.ptr;
  let copy: usize = 0;
  if (target == e) {
    // Source and target are the same list, so the element is copied before the list changes.
    copy = alloc(size);
    memory.copy(copy, element, size);
    element = copy;
  }
  replyBulk(element, size);
  let targetList: usize = 0;
  if (target != 0) {
    willChange(database, targetSlot, target);
    targetList = openList(target);
  } else targetList = addList(database, targetSlot, key, length);
  if (target != e) willChange(database, slot, e);
  if (copy != 0) deleteHere(list);
  if (toTail) pushTail(targetList, element, size);
  else pushHead(targetList, element, size);
  if (copy != 0) free(copy);
  else deleteHere(list);
  if (toTail) notify(Notify.List, "rpush", database.index, key, length);
  else notify(Notify.List, "lpush", database.index, key, length);
  const empty = Quicklist.at(list).count == 0;
  notifyPopped(database, slot, Arg.ptr(1), Arg.length(1), fromTail, empty);
  DirtyCount.increment();
  return true;
}

/** BLMOVE source destination LEFT|RIGHT LEFT|RIGHT timeout, or BRPOPLPUSH source destination timeout */
export function blockingMove(id: u32): void {
  const old = id == <u32>Command.BRPopLPush;
  let fromTail = true;
  let toTail = false;
  if (!old) {
    if (!parseEnd(3)) return;
    fromTail = namedTail;
    if (!parseEnd(4)) return;
    toTail = namedTail;
  }
  const timeout = parseSecondsTimeout(old ? 3 : 5);
  if (timeout < 0) return;
  const database = currentDatabase();
  const e = lookupWrite(database, slot, Arg.ptr(1), Arg.length(1));
  if (e == 0) {
    if (mayBlock()) blockOn(ValueType.List, 1, 1, timeout);
    else replyNull();
    return;
  }
  if (rejectType(e, ValueType.List)) return;
  // When it need not block, Redis continues as for LMOVE and looks the key up again. This counts as two accesses.
  if (!runsAgain) lookupWrite(database, slot, Arg.ptr(1), Arg.length(1));
  if (!moveElement(database, e, fromTail, toTail)) return;
  if (!Journal.begin(database.index, old ? 3 : 5)) return;
  Journal.word(old ? "RPOPLPUSH" : "LMOVE");
  Journal.bytes(Arg.ptr(1), Arg.length(1));
  Journal.bytes(Arg.ptr(2), Arg.length(2));
  if (old) return;
  // When the client was blocked, Redis journals its own spelling, because it has not kept the client's.
  if (runsAgain) {
    Journal.word(fromTail ? "right" : "left");
    Journal.word(toTail ? "right" : "left");
    return;
  }
  Journal.bytes(Arg.ptr(3), Arg.length(3));
  Journal.bytes(Arg.ptr(4), Arg.length(4));
}

// Popping from the first list that is not empty.

/** BLPOP key [key ...] timeout */
export function blockingPop(tail: bool): void {
  const timeout = parseSecondsTimeout(argc - 1);
  if (timeout < 0) return;
  const database = currentDatabase();
  for (let i: u32 = 1; i < argc - 1; i++) {
    if (!mayServe(i)) continue;
    const key = Arg.ptr(i);
    const length = Arg.length(i);
    const keySlot = slotOf(key, length);
    const e = lookupWrite(database, keySlot, key, length);
    if (e == 0) continue;
    if (rejectType(e, ValueType.List)) return;
    willChange(database, keySlot, e);
    const list = openList(e);
    replyArray(2);
    replyBulk(key, length);
    seekEnd(list, tail);
    replyHere();
    if (isReplyRefused()) return;
    deleteHere(list);
    notifyPopped(database, keySlot, key, length, tail, Quicklist.at(list).count == 0);
    DirtyCount.increment();
    Journal.keyed(database.index, tail ? "RPOP" : "LPOP", key, length);
    return;
  }
  if (mayBlock()) blockOn(ValueType.List, 1, argc - 2, timeout);
  else replyNullArray();
}

let keyCount: u32 = 0;
let wanted: i64 = 1;

/**
 * Parses `numkeys key [key ...] LEFT|RIGHT [COUNT count]`, beginning at argument `first`. Returns false after an error
 * reply.
 */
function parseMany(first: u32): bool {
  if (!ParseArg.atLeast(first, 1, "ERR numkeys should be greater than 0")) return false;
  if (parsedInt64() >= <i64>argc - <i64>first - 1) {
    replySyntaxError();
    return false;
  }
  keyCount = <u32>parsedInt64();
  const end = first + 1 + keyCount;
  if (!parseEnd(end)) return false;
  wanted = 1;
  if (end + 1 == argc) return true;
  if (end + 2 == argc || !Arg.is(end + 1, "count")) {
    replySyntaxError();
    return false;
  }
  if (!ParseArg.atLeast(end + 2, 1, "ERR count should be greater than 0")) return false;
  wanted = parsedInt64();
  if (end + 3 == argc) return true;
  replySyntaxError();
  return false;
}

/** Pops from the first existing list among the keys after argument `first`. Returns false when there is none. */
function takeMany(first: u32): bool {
  const database = currentDatabase();
  for (let i = first + 1; i <= first + keyCount; i++) {
    if (!mayServe(i)) continue;
    const key = Arg.ptr(i);
    const length = Arg.length(i);
    const keySlot = slotOf(key, length);
    const e = lookupWrite(database, keySlot, key, length);
    if (e == 0) continue;
    if (rejectType(e, ValueType.List)) return true;
    replyArray(2);
    replyBulk(key, length);
    const taken = popSome(database, keySlot, key, length, e, namedTail, wanted);
    if (taken == 0 || !Journal.begin(database.index, 3)) return true;
    Journal.word(namedTail ? "RPOP" : "LPOP");
    Journal.bytes(key, length);
    Journal.int(taken);
    return true;
  }
  return false;
}

/** LMPOP numkeys key [key ...] LEFT|RIGHT [COUNT count] */
export function popMany(): void {
  if (parseMany(1) && !takeMany(1)) replyNullArray();
}

/** BLMPOP timeout numkeys key [key ...] LEFT|RIGHT [COUNT count] */
export function blockingPopMany(): void {
  if (!parseMany(2)) return;
  const timeout = parseSecondsTimeout(1);
  if (timeout < 0 || takeMany(2)) return;
  if (mayBlock()) blockOn(ValueType.List, 3, keyCount, timeout);
  else replyNullArray();
}
