/** Builds the result set that a command returns or stores, and writes whole sets to the reply. */
import { Encoding, Notify, ValueType } from "../../abi";
import { replyLost, Settings } from "../../base/frame";
import { canAllocate } from "../../base/memory";
import { Database } from "../../keyspace/database";
import { Entry, setPointer } from "../../keyspace/entry";
import { Journal } from "../../keyspace/journal";
import { addEntry, lookupWrite, rebuildFound } from "../../keyspace/keyspace";
import { notify } from "../../keyspace/notify";
import { replyBulk, replyInt, replySet } from "../../protocol/reply";
import { Setting } from "../../settings";
import {
  Member,
  SetValue,
  setCanInsert,
  setCount,
  setFreeSome,
  setHas,
  setInsertSearched,
  setNew,
  setNext,
  setRemoveFound,
} from "../../structures/set-value";
import { DirtyCount } from "../dirty";
import { dropTarget } from "../keys/target";

/** The set that is being built. There is only one at a time. It begins as an array of integers, as in Redis. */
export class SetResult {
  static encoding: u32 = 0;
  static ptr: usize = 0;

  /** Begins an empty set. Returns false when memory is short. */
  static begin(): bool {
    if (!canAllocate(64)) return false;
    SetResult.encoding = Encoding.IntSet;
    SetResult.ptr = setNew(Encoding.IntSet);
    return true;
  }

  static count(): u32 {
    return setCount(SetResult.encoding, SetResult.ptr);
  }

  static has(member: usize, length: u32): bool {
    return setHas(SetResult.encoding, SetResult.ptr, member, length);
  }

  /** Adds the member if it is new. Returns false when memory is short; the set is freed then. */
  static add(member: usize, length: u32): bool {
    if (SetResult.has(member, length)) return true;
    if (!setCanInsert(SetResult.encoding, SetResult.ptr, length)) {
      SetResult.drop();
      return false;
    }
    setInsertSearched(SetResult.encoding, SetResult.ptr, member, length);
    SetResult.encoding = SetValue.encoding;
    SetResult.ptr = SetValue.ptr;
    return true;
  }

  static remove(member: usize, length: u32): void {
    if (!SetResult.has(member, length)) return;
    SetResult.ptr = setRemoveFound(SetResult.encoding, SetResult.ptr);
  }

  /** Replies the members without the header. */
  static reply(): void {
    replyEach(SetResult.encoding, SetResult.ptr);
  }

  /** Returns the set, which then belongs to the caller. */
  static take(): usize {
    const ptr = SetResult.ptr;
    SetResult.ptr = 0;
    return ptr;
  }

  static drop(): void {
    setFreeSome(SetResult.encoding, SetResult.take(), u32.MAX_VALUE);
  }

  /** Replies the set and frees it. */
  static answer(): void {
    replySet(SetResult.count());
    SetResult.reply();
    SetResult.drop();
  }

  /**
   * Stores the set under a key and replies its size. Replaces an existing value. When the set is empty, deletes the
   * key.
   */
  static store(database: Database, slot: u32, key: usize, length: u32, event: string): void {
    const count = SetResult.count();
    if (count == 0) {
      SetResult.drop();
      dropTarget(database, slot, key, length);
      replyInt(0);
      return;
    }
    let e = lookupWrite(database, slot, key, length);
    const encoding = SetResult.encoding;
    if (e == 0) e = addEntry(database, slot, key, length, ValueType.Set, encoding, -1, 0);
    else e = rebuildFound(database, slot, e, ValueType.Set, encoding, -1, 0, 0);
    setPointer(e, encoding, SetResult.take());
    notify(Notify.Set, event, database.index, key, length);
    DirtyCount.increment();
    Journal.verbatim(database.index);
    replyInt(count);
  }
}

function replyEach(encoding: u32, ptr: usize): void {
  let more = setNext(encoding, ptr, 0);
  for (; more && !replyLost; more = setNext(encoding, ptr, Member.at)) {
    replyBulk(Member.ptr, Member.length);
  }
}

/** Replies all members of an entry's set without the header. */
export function replyWalk(e: usize): void {
  replyEach(Entry.encoding(e), Entry.pointer(e));
}

/**
 * Replies an entry's set as Redis replies the union of one set: in ascending order when all members are integers and
 * there are few enough for an array of integers.
 */
export function replyMembers(e: usize): void {
  const encoding = Entry.encoding(e);
  const ptr = Entry.pointer(e);
  const count = setCount(encoding, ptr);
  if (
    encoding != <u32>Encoding.IntSet &&
    <f64>count <= Settings.value(Setting.SetMaxIntsetEntries)
  ) {
    let added = SetResult.begin();
    let more = setNext(encoding, ptr, 0);
    for (; more && added; more = setNext(encoding, ptr, Member.at)) {
      added = SetResult.add(Member.ptr, Member.length);
      if (added && SetResult.encoding != <u32>Encoding.IntSet) break;
    }
    if (added && SetResult.encoding == <u32>Encoding.IntSet) {
      SetResult.answer();
      return;
    }
    if (added) SetResult.drop();
  }
  replySet(count);
  replyWalk(e);
}
