/** SPOP and SRANDMEMBER. Behaviour: Redis 7.0 t_set.c. */

import { Notify, ValueType } from "../../abi";
import {
  Arg,
  argc,
  closeSetGap,
  isReplyAllowed,
  openReplyGap,
  replyFits,
  replyLost,
  slot,
} from "../../base/frame";
import { Database } from "../../keyspace/database";
import { Entry, setPointer } from "../../keyspace/entry";
import { Journal } from "../../keyspace/journal";
import {
  currentDatabase,
  lookupRead,
  lookupWrite,
  rejectType,
  willChange,
} from "../../keyspace/keyspace";
import { discardValue } from "../../keyspace/lazy-free";
import { notify } from "../../keyspace/notify";
import { ParseArg, parseRandomCount } from "../../protocol/arguments";
import { parsedInt64 } from "../../protocol/number";
import {
  replyArray,
  replyBulk,
  replyNull,
  replyOutOfMemory,
  replySet,
  replySyntaxError,
} from "../../protocol/reply";
import { Member, setNext, setRandomMember } from "../../structures/set-value";
import { DirtyCount } from "../dirty";
import { isReplyRefused } from "../refused-reply";
import { deleteEmptySet, memberCount, removeFoundMember } from "./common";
import { replyMembers, replyWalk, SetResult } from "./result";

/** When less than a fifth of the members remain, they are moved to a new set (SPOP_MOVE_STRATEGY_MUL). */
const MOVE_FACTOR: u64 = 5;
/** Size of the shortest bulk reply in bytes. */
const LEAST_BULK: i64 = 6;
/** Maximum number of bytes that are reserved at once. */
const ROOM_MAX: u64 = 1 << 31;

export function sPop(): void {
  if (argc > 3) {
    replySyntaxError();
    return;
  }
  if (argc == 3) {
    popMany();
    return;
  }
  const database = currentDatabase();
  const key = Arg.ptr(1);
  const length = Arg.length(1);
  const e = lookupWrite(database, slot, key, length);
  if (e == 0) {
    replyNull();
    return;
  }
  if (rejectType(e, ValueType.Set)) return;
  setRandomMember(Entry.encoding(e), Entry.pointer(e));
  if (
    !replyFits(<usize>Member.length + 64) ||
    !Journal.reserve(<usize>length + Member.length + 64)
  ) {
    replyOutOfMemory();
    return;
  }
  willChange(database, slot, e);
  replyBulk(Member.ptr, Member.length);
  if (isReplyRefused()) return;
  notify(Notify.Set, "spop", database.index, key, length);
  journalRemoval(database);
  removeFoundMember(e);
  if (memberCount(e) == 0) deleteEmptySet(database, slot, key, length);
  DirtyCount.increment();
}

/** Replicas must remove the same member, so they receive its name. */
function journalRemoval(database: Database): void {
  if (!Journal.begin(database.index, 3)) return;
  Journal.word("SREM");
  Journal.bytes(Arg.ptr(1), Arg.length(1));
  Journal.bytes(Member.ptr, Member.length);
}

function popMany(): void {
  if (!ParseArg.atLeast(2, 0, "ERR value is out of range, must be positive")) return;
  const wanted = <u64>parsedInt64();
  const database = currentDatabase();
  const e = lookupWrite(database, slot, Arg.ptr(1), Arg.length(1));
  if (e == 0) {
    replySet(0);
    return;
  }
  if (rejectType(e, ValueType.Set)) return;
  if (wanted == 0) {
    replySet(0);
    return;
  }
  const size = memberCount(e);
  if (wanted >= <u64>size) popAll(database, e, size);
  else popSome(database, e, <u32>wanted, size - <u32>wanted);
}

function popAll(database: Database, e: usize, size: u32): void {
  const key = Arg.ptr(1);
  const length = Arg.length(1);
  // Redis handles this as a union of one set, which looks the key up again.
  lookupRead(database, slot, key, length);
  replyMembers(e);
  if (replyLost) return;
  notify(Notify.Set, "spop", database.index, key, length);
  DirtyCount.add(size);
  Journal.keyed(database.index, "DEL", key, length);
  deleteEmptySet(database, slot, key, length);
}

function popSome(database: Database, e: usize, wanted: u32, remaining: u32): void {
  const gap = openReplyGap();
  willChange(database, slot, e);
  notify(Notify.Set, "spop", database.index, Arg.ptr(1), Arg.length(1));
  const few = <u64>remaining * MOVE_FACTOR <= <u64>wanted;
  let popped = wanted;
  if (few && pickRest(e, remaining)) popAllBut(database, e);
  else popped = popEach(database, e, wanted);
  DirtyCount.add(popped);
  closeSetGap(gap, popped);
}

/**
 * Pops members one by one while there is enough memory. Members that cannot be replied remain. Returns how many were
 * popped.
 */
function popEach(database: Database, e: usize, wanted: u32): u32 {
  let popped: u32 = 0;
  for (; popped < wanted; popped++) {
    setRandomMember(Entry.encoding(e), Entry.pointer(e));
    const bytes = <usize>Arg.length(1) + <usize>Member.length + 64;
    if (!replyFits(<usize>Member.length + 64) || !Journal.reserve(bytes)) break;
    // A refusal would now take the earlier members with it.
    if (popped > 0 && !isReplyAllowed(<usize>Member.length + 64)) break;
    replyBulk(Member.ptr, Member.length);
    if (isReplyRefused()) break;
    journalRemoval(database);
    removeFoundMember(e);
  }
  return popped;
}

/**
 * Copies `remaining` random members, which stay in the set, to a new set. Its encoding starts again, as in Redis. Also
 * reserves the space to reply all others. Returns false when memory is short; nothing has changed then.
 */
function pickRest(e: usize, remaining: u32): bool {
  const encoding = Entry.encoding(e);
  const ptr = Entry.pointer(e);
  if (!SetResult.begin()) return false;
  while (SetResult.count() < remaining) {
    setRandomMember(encoding, ptr);
    if (!SetResult.add(Member.ptr, Member.length)) return false;
  }
  let bytes: u64 = 0;
  for (let more = setNext(encoding, ptr, 0); more; more = setNext(encoding, ptr, Member.at)) {
    bytes += <u64>Member.length + 64;
  }
  const journaled = bytes + <u64>memberCount(e) * (<u64>Arg.length(1) + 32);
  const fits = journaled < ROOM_MAX && replyFits(<usize>bytes) && isReplyAllowed(<usize>bytes);
  if (fits && Journal.reserve(<usize>journaled)) return true;
  SetResult.drop();
  return false;
}

/** Replies all members except those that `pickRest` has selected, and replaces the set by these. */
function popAllBut(database: Database, e: usize): void {
  const encoding = Entry.encoding(e);
  const ptr = Entry.pointer(e);
  for (let more = setNext(encoding, ptr, 0); more; more = setNext(encoding, ptr, Member.at)) {
    if (SetResult.has(Member.ptr, Member.length)) continue;
    replyBulk(Member.ptr, Member.length);
    journalRemoval(database);
  }
  setPointer(e, SetResult.encoding, SetResult.take());
  discardValue(ValueType.Set, encoding, ptr);
}

export function sRandMember(): void {
  if (argc > 3) {
    replySyntaxError();
    return;
  }
  if (argc == 3) {
    randomMany();
    return;
  }
  const e = lookupRead(currentDatabase(), slot, Arg.ptr(1), Arg.length(1));
  if (e == 0) {
    replyNull();
    return;
  }
  if (rejectType(e, ValueType.Set)) return;
  setRandomMember(Entry.encoding(e), Entry.pointer(e));
  replyBulk(Member.ptr, Member.length);
}

function randomMany(): void {
  if (!parseRandomCount("")) return;
  const asked = parsedInt64();
  const e = lookupRead(currentDatabase(), slot, Arg.ptr(1), Arg.length(1));
  if (e == 0) {
    replyArray(0);
    return;
  }
  if (rejectType(e, ValueType.Set)) return;
  const size = memberCount(e);
  if (asked < 0) pickAny(e, -asked);
  else if (asked == 0) replyArray(0);
  else if (asked == 1) pickAny(e, 1);
  else if (<u64>asked >= <u64>size) {
    replyArray(size);
    replyWalk(e);
  } else if (!pickDistinct(e, <u32>asked, size)) replyOutOfMemory();
}

/** Replies `count` random members, which may repeat. */
function pickAny(e: usize, count: i64): void {
  const least = <u64>min<i64>(count, i64.MAX_VALUE / LEAST_BULK) * LEAST_BULK;
  if (least > ROOM_MAX || !replyFits(<usize>least)) {
    replyOutOfMemory();
    return;
  }
  replyArray(count);
  for (let left = count; left > 0 && !replyLost; left--) {
    setRandomMember(Entry.encoding(e), Entry.pointer(e));
    replyBulk(Member.ptr, Member.length);
  }
}

/**
 * Replies `count` different random members, fewer than there are. Selects them or, when they are the majority, those
 * that are left out. Returns false when memory is short.
 */
function pickDistinct(e: usize, count: u32, size: u32): bool {
  const encoding = Entry.encoding(e);
  const ptr = Entry.pointer(e);
  const leaveOut = count > size >> 1;
  const picked = leaveOut ? size - count : count;
  if (!SetResult.begin()) return false;
  while (SetResult.count() < picked) {
    setRandomMember(encoding, ptr);
    if (!SetResult.add(Member.ptr, Member.length)) return false;
  }
  replyArray(count);
  if (leaveOut) {
    let more = setNext(encoding, ptr, 0);
    for (; more && !replyLost; more = setNext(encoding, ptr, Member.at)) {
      if (!SetResult.has(Member.ptr, Member.length)) replyBulk(Member.ptr, Member.length);
    }
  } else SetResult.reply();
  SetResult.drop();
  return true;
}
