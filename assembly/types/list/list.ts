/** List commands. Behaviour: Redis 7.0 t_list.c. */

import { Notify, ValueType } from "../../abi";
import { Arg, argc, slot } from "../../base/frame";
import { Command } from "../../command-ids";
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
  replyNullArray,
  replyOk,
} from "../../protocol/reply";
import {
  deleteHere,
  deleteRange,
  replaceHere,
  replyHere,
  seek,
  seekEnd,
} from "../../structures/list/place";
import { pushHead, pushTail, Quicklist } from "../../structures/list/quicklist";
import { DirtyCount } from "../dirty";
import { isReplyRefused } from "../refused-reply";
import {
  addList,
  deleteEmptyList,
  ensureElementMemory,
  notifyPopped,
  popSome,
  replyRange,
} from "./common";
import { blockingMove, blockingPop, blockingPopMany, move, popMany } from "./moves";
import { closeLists, openList, readList } from "./opened";
import { insert, position, remove } from "./search";

export function runList(id: u32): void {
  runCommand(id);
  closeLists();
}

function runCommand(id: u32): void {
  switch (id) {
    case Command.LPush:
      return push(false, false);
    case Command.RPush:
      return push(true, false);
    case Command.LPushX:
      return push(false, true);
    case Command.RPushX:
      return push(true, true);
    case Command.LPop:
      return pop(false);
    case Command.RPop:
      return pop(true);
    case Command.LLen:
      return length();
    case Command.LIndex:
      return index();
    case Command.LRange:
      return range();
    case Command.LSet:
      return setAt();
    case Command.LTrim:
      return trim();
    case Command.LInsert:
      return insert();
    case Command.LPos:
      return position();
    case Command.LRem:
      return remove();
    case Command.LMove:
    case Command.RPopLPush:
      return move(id);
    case Command.LMPop:
      return popMany();
    case Command.BLPop:
      return blockingPop(false);
    case Command.BRPop:
      return blockingPop(true);
    case Command.BLMove:
    case Command.BRPopLPush:
      return blockingMove(id);
    case Command.BLMPop:
      return blockingPopMany();
    default:
      unreachable();
  }
}

function push(tail: bool, onlyExisting: bool): void {
  const database = currentDatabase();
  const key = Arg.ptr(1);
  const keyLength = Arg.length(1);
  const e = lookupWrite(database, slot, key, keyLength);
  let list: usize = 0;
  if (e != 0) {
    if (rejectType(e, ValueType.List)) return;
    willChange(database, slot, e);
    list = openList(e);
  } else {
    if (onlyExisting) {
      replyInt(0);
      return;
    }
    list = addList(database, slot, key, keyLength);
  }
  if (tail) for (let i: u32 = 2; i < argc; i++) pushTail(list, Arg.ptr(i), Arg.length(i));
  else for (let i: u32 = 2; i < argc; i++) pushHead(list, Arg.ptr(i), Arg.length(i));
  DirtyCount.add(argc - 2);
  if (tail) notify(Notify.List, "rpush", database.index, key, keyLength);
  else notify(Notify.List, "lpush", database.index, key, keyLength);
  Journal.verbatim(database.index);
  replyInt(Quicklist.at(list).count);
}

function pop(tail: bool): void {
  if (argc > 3) {
    replyError(
      tail
        ? "ERR wrong number of arguments for 'rpop' command"
        : "ERR wrong number of arguments for 'lpop' command",
    );
    return;
  }
  const hasCount = argc == 3;
  let wanted: i64 = 1;
  if (hasCount) {
    if (!ParseArg.atLeast(2, 0, "ERR value is out of range, must be positive")) return;
    wanted = parsedInt64();
  }
  const database = currentDatabase();
  const key = Arg.ptr(1);
  const keyLength = Arg.length(1);
  const e = lookupWrite(database, slot, key, keyLength);
  if (e == 0) {
    if (hasCount) replyNullArray();
    else replyNull();
    return;
  }
  if (rejectType(e, ValueType.List)) return;
  if (wanted == 0) {
    replyArray(0);
    return;
  }
  if (hasCount) {
    if (popSome(database, slot, key, keyLength, e, tail, wanted) == 0) return;
  } else {
    willChange(database, slot, e);
    const list = openList(e);
    seekEnd(list, tail);
    replyHere();
    if (isReplyRefused()) return;
    deleteHere(list);
    notifyPopped(database, slot, key, keyLength, tail, Quicklist.at(list).count == 0);
    DirtyCount.increment();
  }
  Journal.verbatim(database.index);
}

function length(): void {
  const e = lookupRead(currentDatabase(), slot, Arg.ptr(1), Arg.length(1));
  if (e == 0) replyInt(0);
  else if (rejectType(e, ValueType.List)) return;
  else replyInt(Quicklist.at(readList(e)).count);
}

/** Finds the element at an index, which counts from the end when negative. Returns false when there is none. */
function seekSigned(list: usize, index: i64): bool {
  const count = <i64>Quicklist.at(list).count;
  if (index < 0) index += count;
  if (index < 0 || index >= count) return false;
  seek(list, <u32>index);
  return true;
}

function index(): void {
  const e = lookupRead(currentDatabase(), slot, Arg.ptr(1), Arg.length(1));
  if (e == 0) {
    replyNull();
    return;
  }
  if (rejectType(e, ValueType.List)) return;
  if (!ParseArg.integer(2)) return;
  if (seekSigned(readList(e), parsedInt64())) replyHere();
  else replyNull();
}

let firstIndex: i64 = 0;
let lastIndex: i64 = 0;

/** Parses the second and third argument. Returns false after an error reply. */
function parseRange(): bool {
  if (!ParseArg.integer(2)) return false;
  firstIndex = parsedInt64();
  if (!ParseArg.integer(3)) return false;
  lastIndex = parsedInt64();
  return true;
}

/** Limits the range to a list of `count` elements. Returns false when the range is empty. */
function clampRange(count: i64): bool {
  if (firstIndex < 0) firstIndex = max<i64>(firstIndex + count, 0);
  if (lastIndex < 0) lastIndex += count;
  if (lastIndex >= count) lastIndex = count - 1;
  return firstIndex <= lastIndex && firstIndex < count;
}

function range(): void {
  if (!parseRange()) return;
  const e = lookupRead(currentDatabase(), slot, Arg.ptr(1), Arg.length(1));
  if (e == 0) {
    replyArray(0);
    return;
  }
  if (rejectType(e, ValueType.List)) return;
  const list = readList(e);
  if (!clampRange(Quicklist.at(list).count)) replyArray(0);
  else replyRange(list, <u32>firstIndex, <u32>(lastIndex - firstIndex + 1), false);
}

function setAt(): void {
  const database = currentDatabase();
  const e = lookupWrite(database, slot, Arg.ptr(1), Arg.length(1));
  if (e == 0) {
    replyError("ERR no such key");
    return;
  }
  if (rejectType(e, ValueType.List)) return;
  if (!ParseArg.integer(2)) return;
  const list = openList(e);
  if (!seekSigned(list, parsedInt64())) {
    replyError("ERR index out of range");
    return;
  }
  if (!ensureElementMemory(Arg.length(3))) return;
  willChange(database, slot, e);
  replaceHere(list, Arg.ptr(3), Arg.length(3));
  replyOk();
  notify(Notify.List, "lset", database.index, Arg.ptr(1), Arg.length(1));
  DirtyCount.increment();
  Journal.verbatim(database.index);
}

function trim(): void {
  if (!parseRange()) return;
  const database = currentDatabase();
  const key = Arg.ptr(1);
  const keyLength = Arg.length(1);
  const e = lookupWrite(database, slot, key, keyLength);
  if (e == 0) {
    replyOk();
    return;
  }
  if (rejectType(e, ValueType.List)) return;
  const list = openList(e);
  const count = Quicklist.at(list).count;
  willChange(database, slot, e);
  const some = clampRange(count);
  const kept: u32 = some ? <u32>(lastIndex - firstIndex + 1) : 0;
  if (some) {
    deleteRange(list, 0, <u32>firstIndex);
    deleteRange(list, kept, count - kept - <u32>firstIndex);
  }
  notify(Notify.List, "ltrim", database.index, key, keyLength);
  if (!some) deleteEmptyList(database, slot, key, keyLength);
  if (kept < count) {
    DirtyCount.add(count - kept);
    Journal.verbatim(database.index);
  }
  replyOk();
}
