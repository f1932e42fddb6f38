/**
 * Set commands for single members. Those for whole sets are in `algebra.ts`, those for random members in `random.ts`.
 * Behaviour: Redis 7.0 t_set.c.
 */

import { Encoding, Notify, ValueType } from "../../abi";
import { Arg, argc, closeReplyGap, openReplyGap, replyLost, slot } from "../../base/frame";
import { Command } from "../../command-ids";
import { Database, find } from "../../keyspace/database";
import { Entry, setPointer } from "../../keyspace/entry";
import { Journal } from "../../keyspace/journal";
import {
  addEntry,
  currentDatabase,
  lookupRead,
  lookupWrite,
  rejectType,
  slotOf,
  willChange,
} from "../../keyspace/keyspace";
import { notify } from "../../keyspace/notify";
import { replyArray, replyBulk, replyInt, replyOutOfMemory } from "../../protocol/reply";
import {
  MEMBER_HEADER,
  Member,
  SetValue,
  setCanInsert,
  setEncodingFor,
  setHas,
  setInsertSearched,
  setNew,
  setNext,
} from "../../structures/set-value";
import { DirtyCount } from "../dirty";
import { collectedRecord, collectRecords, releaseCollected } from "../keys/scan-members";
import {
  parseScanCursor,
  parseScanOptions,
  replyScanCursor,
  ScanOptions,
} from "../keys/scan-options";
import { sDiff, sInter, sInterCard, sUnion } from "./algebra";
import { deleteEmptySet, memberCount, removeFoundMember } from "./common";
import { sPop, sRandMember } from "./random";

export function runSet(id: u32): void {
  switch (id) {
    case Command.SAdd:
      return sAdd();
    case Command.SCard:
      return sCard();
    case Command.SDiff:
      return sDiff(false);
    case Command.SDiffStore:
      return sDiff(true);
    case Command.SInter:
    case Command.SMembers:
      return sInter(false);
    case Command.SInterCard:
      return sInterCard();
    case Command.SInterStore:
      return sInter(true);
    case Command.SIsMember:
      return sIsMember();
    case Command.SMIsMember:
      return sMIsMember();
    case Command.SMove:
      return sMove();
    case Command.SPop:
      return sPop();
    case Command.SRandMember:
      return sRandMember();
    case Command.SRem:
      return sRem();
    case Command.SScan:
      return sScan();
    case Command.SUnion:
      return sUnion(false);
    case Command.SUnionStore:
      return sUnion(true);
    default:
      unreachable();
  }
}

/** Adds an empty set under a key that was just searched and not found. */
function addSet(database: Database, slot: u32, key: usize, length: u32, encoding: u32): usize {
  const e = addEntry(database, slot, key, length, ValueType.Set, encoding, -1, 0);
  setPointer(e, encoding, setNew(encoding));
  return e;
}

/** Adds the member that was just searched and not found. */
function insertSearched(e: usize, member: usize, length: u32): void {
  setInsertSearched(Entry.encoding(e), Entry.pointer(e), member, length);
  setPointer(e, SetValue.encoding, SetValue.ptr);
}

function has(e: usize, argument: u32): bool {
  return setHas(Entry.encoding(e), Entry.pointer(e), Arg.ptr(argument), Arg.length(argument));
}

function sAdd(): void {
  const database = currentDatabase();
  const key = Arg.ptr(1);
  const length = Arg.length(1);
  let e = lookupWrite(database, slot, key, length);
  if (rejectType(e, ValueType.Set)) return;
  let added: u32 = 0;
  if (e == 0) {
    e = addSet(database, slot, key, length, setEncodingFor(Arg.ptr(2), Arg.length(2)));
  } else if (Entry.encoding(e) == <u32>Encoding.IntSet) {
    // The set can become a table with any of the members.
    if (!setCanInsert(Encoding.IntSet, Entry.pointer(e), 0)) {
      replyOutOfMemory();
      return;
    }
  }
  for (let i: u32 = 2; i < argc; i++) {
    if (has(e, i)) continue;
    if (added++ == 0) willChange(database, slot, e);
    insertSearched(e, Arg.ptr(i), Arg.length(i));
  }
  if (added > 0) {
    notify(Notify.Set, "sadd", database.index, key, length);
    DirtyCount.add(added);
    Journal.verbatim(database.index);
  }
  replyInt(added);
}

function sRem(): void {
  const database = currentDatabase();
  const key = Arg.ptr(1);
  const length = Arg.length(1);
  const e = lookupWrite(database, slot, key, length);
  if (rejectType(e, ValueType.Set)) return;
  let removed: u32 = 0;
  let left = e == 0 ? 0 : memberCount(e);
  for (let i: u32 = 2; i < argc && left > 0; i++) {
    if (!has(e, i)) continue;
    if (removed++ == 0) willChange(database, slot, e);
    removeFoundMember(e);
    left--;
  }
  if (removed > 0) {
    notify(Notify.Set, "srem", database.index, key, length);
    if (left == 0) deleteEmptySet(database, slot, key, length);
    DirtyCount.add(removed);
    Journal.verbatim(database.index);
  }
  replyInt(removed);
}

function sMove(): void {
  const database = currentDatabase();
  const key = Arg.ptr(1);
  const length = Arg.length(1);
  const target = Arg.ptr(2);
  const targetLength = Arg.length(2);
  const targetSlot = slotOf(target, targetLength);
  const from = lookupWrite(database, slot, key, length);
  let to = lookupWrite(database, targetSlot, target, targetLength);
  if (from == 0) {
    replyInt(0);
    return;
  }
  if (rejectType(from, ValueType.Set) || rejectType(to, ValueType.Set)) return;
  const found = has(from, 3);
  if (from == to || !found) {
    replyInt(found ? 1 : 0);
    return;
  }
  const member = Arg.ptr(3);
  const memberLength = Arg.length(3);
  if (to != 0 && !setCanInsert(Entry.encoding(to), Entry.pointer(to), memberLength)) {
    replyOutOfMemory();
    return;
  }
  willChange(database, slot, from);
  removeFoundMember(from);
  notify(Notify.Set, "srem", database.index, key, length);
  if (memberCount(from) == 0) deleteEmptySet(database, slot, key, length);
  if (to == 0) {
    find(database, targetSlot, target, targetLength);
    const encoding = setEncodingFor(member, memberLength);
    to = addSet(database, targetSlot, target, targetLength, encoding);
  }
  DirtyCount.increment();
  if (!has(to, 3)) {
    willChange(database, targetSlot, to);
    insertSearched(to, member, memberLength);
    DirtyCount.increment();
    notify(Notify.Set, "sadd", database.index, target, targetLength);
  }
  Journal.verbatim(database.index);
  replyInt(1);
}

// Commands that only read.

function sCard(): void {
  const e = lookupRead(currentDatabase(), slot, Arg.ptr(1), Arg.length(1));
  if (!rejectType(e, ValueType.Set)) replyInt(e == 0 ? 0 : memberCount(e));
}

function sIsMember(): void {
  const e = lookupRead(currentDatabase(), slot, Arg.ptr(1), Arg.length(1));
  if (!rejectType(e, ValueType.Set)) replyInt(e != 0 && has(e, 2) ? 1 : 0);
}

function sMIsMember(): void {
  const e = lookupRead(currentDatabase(), slot, Arg.ptr(1), Arg.length(1));
  if (rejectType(e, ValueType.Set)) return;
  replyArray(argc - 2);
  for (let i: u32 = 2; i < argc; i++) replyInt(e != 0 && has(e, i) ? 1 : 0);
}

function sScan(): void {
  if (!parseScanCursor(2)) return;
  const e = lookupRead(currentDatabase(), slot, Arg.ptr(1), Arg.length(1));
  if (e == 0) {
    replyScanCursor(0);
    replyArray(0);
    return;
  }
  if (rejectType(e, ValueType.Set) || !parseScanOptions(3, false)) return;
  const set = Entry.pointer(e);
  let count: u32 = 0;
  const encoding = Entry.encoding(e);
  if (encoding != <u32>Encoding.HashTable) {
    // All members at once, whatever COUNT is.
    replyScanCursor(0);
    const gap = openReplyGap();
    let more = setNext(encoding, set, 0);
    for (; more && !replyLost; more = setNext(encoding, set, Member.at)) {
      if (!ScanOptions.matches(Member.ptr, Member.length)) continue;
      replyBulk(Member.ptr, Member.length);
      count++;
    }
    closeReplyGap(gap, count);
    return;
  }
  const collected = collectRecords(set);
  const gap = openReplyGap();
  for (let i: u32 = 0; i < collected; i++) {
    const record = collectedRecord(i);
    const member = record + MEMBER_HEADER;
    if (!ScanOptions.matches(member, load<u32>(record))) continue;
    replyBulk(member, load<u32>(record));
    count++;
  }
  closeReplyGap(gap, count);
  releaseCollected();
}
