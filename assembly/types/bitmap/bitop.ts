/** BITOP: AND, OR, XOR and NOT of whole strings, 16 bytes at a time. */
import { Notify, ValueType } from "../../abi";
import { Arg, argc } from "../../base/frame";
import { alloc, canAllocate } from "../../base/memory";
import { Vector } from "../../base/vector";
import { Database } from "../../keyspace/database";
import { RAW_HEADER } from "../../keyspace/entry";
import { Journal } from "../../keyspace/journal";
import {
  currentDatabase,
  lookupNoStats,
  lookupRead,
  lookupWrite,
  rejectType,
  slotOf,
} from "../../keyspace/keyspace";
import { notify } from "../../keyspace/notify";
import { StringView, setRaw, stringLength, viewString } from "../../keyspace/string-value";
import { replyError, replyInt, replyOutOfMemory, replySyntaxError } from "../../protocol/reply";
import { DirtyCount } from "../dirty";
import { dropTarget } from "../keys/target";

enum Operation {
  None = 0,
  And = 1,
  Or = 2,
  Xor = 3,
  Not = 4,
}

/** Index of the first argument that is a source key. */
const FIRST_SOURCE: u32 = 3;

function parseOperation(): Operation {
  if (Arg.is(1, "and")) return Operation.And;
  if (Arg.is(1, "or")) return Operation.Or;
  if (Arg.is(1, "xor")) return Operation.Xor;
  if (Arg.is(1, "not")) return Operation.Not;
  return Operation.None;
}

export function bitOperation(): void {
  const operation = parseOperation();
  if (operation == Operation.None) {
    replySyntaxError();
    return;
  }
  if (operation == Operation.Not && argc != FIRST_SOURCE + 1) {
    replyError("ERR BITOP NOT must be called with a single source key.");
    return;
  }
  const database = currentDatabase();
  let longest: u32 = 0;
  for (let i = FIRST_SOURCE; i < argc; i++) {
    const key = Arg.ptr(i);
    const e = lookupRead(database, slotOf(key, Arg.length(i)), key, Arg.length(i));
    if (e == 0) continue;
    if (rejectType(e, ValueType.String)) return;
    longest = max(longest, stringLength(e));
  }
  if (longest == 0) {
    dropTarget(database, slotOf(Arg.ptr(2), Arg.length(2)), Arg.ptr(2), Arg.length(2));
    replyInt(0);
    return;
  }
  if (!canAllocate(<usize>longest * 2)) {
    replyOutOfMemory();
    return;
  }
  const raw = alloc(<usize>longest + RAW_HEADER);
  store<u32>(raw, longest);
  for (let i = FIRST_SOURCE; i < argc; i++) {
    viewSource(database, i);
    if (i == FIRST_SOURCE) copyFirst(raw + RAW_HEADER, longest, operation == Operation.Not);
    else combine(raw + RAW_HEADER, longest, operation);
  }
  const key = Arg.ptr(2);
  const length = Arg.length(2);
  const slot = slotOf(key, length);
  setRaw(database, slot, key, length, lookupWrite(database, slot, key, length), raw);
  Journal.verbatim(database.index);
  notify(Notify.String, "set", database.index, key, length);
  DirtyCount.increment();
  replyInt(longest);
}

function viewSource(database: Database, index: u32): void {
  const key = Arg.ptr(index);
  const length = Arg.length(index);
  const e = lookupNoStats(database, slotOf(key, length), key, length);
  StringView.ptr = 0;
  StringView.length = 0;
  if (e != 0) viewString(e, 0);
}

/** Copies the first source and fills the rest with zeros. With `inverted`, inverts all bits. */
function copyFirst(target: usize, longest: u32, inverted: bool): void {
  memory.copy(target, StringView.ptr, StringView.length);
  memory.fill(target + StringView.length, 0, longest - StringView.length);
  if (!inverted) return;
  const end = target + longest;
  let at = target;
  for (; at + 16 <= end; at += 16) Vector.not(at);
  for (; at < end; at++) store<u8>(at, ~load<u8>(at));
}

/** Combines another source with the target. The source counts as if zeros followed it. */
function combine(target: usize, longest: u32, operation: Operation): void {
  const end = target + StringView.length;
  let from = StringView.ptr;
  let at = target;
  if (operation == Operation.And) {
    for (; at + 16 <= end; at += 16) {
      Vector.and(at, from);
      from += 16;
    }
    for (; at < end; at++) {
      store<u8>(at, load<u8>(at) & load<u8>(from));
      from++;
    }
    memory.fill(end, 0, longest - StringView.length);
  } else if (operation == Operation.Or) {
    for (; at + 16 <= end; at += 16) {
      Vector.or(at, from);
      from += 16;
    }
    for (; at < end; at++) {
      store<u8>(at, load<u8>(at) | load<u8>(from));
      from++;
    }
  } else {
    for (; at + 16 <= end; at += 16) {
      Vector.xor(at, from);
      from += 16;
    }
    for (; at < end; at++) {
      store<u8>(at, load<u8>(at) ^ load<u8>(from));
      from++;
    }
  }
}
