/** Access to data types for SORT: their elements, hash fields, and the list for STORE. */

import { Encoding, ValueType } from "../../abi";
import { journalOn } from "../../base/frame";
import { canAllocate, free } from "../../base/memory";
import { reportsAtLeast } from "../../base/reported-version";
import { signalReady } from "../../keyspace/blocking";
import { Database } from "../../keyspace/database";
import { Entry, setPointer } from "../../keyspace/entry";
import { findField } from "../../keyspace/field-expiry";
import { Journal } from "../../keyspace/journal";
import { addEntry, lookupWrite, rebuildFound } from "../../keyspace/keyspace";
import { StringView } from "../../keyspace/string-value";
import { writeInt64 } from "../../protocol/number";
import { Redis } from "../../settings";
import { CurrentHash, HashText } from "../../structures/hash/fields";
import { packList, viewList } from "../../structures/list/packed";
import { readHere, seek, step } from "../../structures/list/place";
import { newQuicklist, pushTail, quicklistWithFill } from "../../structures/list/quicklist";
import { listCount, listFreeSome } from "../../structures/list/value";
import { LpElement } from "../../structures/listpack-element";
import { Member, setNext } from "../../structures/set-value";
import { CurrentSortedSet, SortedSetWalk } from "../../structures/sorted-set/sorted-set";
import { bigOfPack, sortedSetCount } from "../../structures/sorted-set/value";
import { ResultJournal } from "../keys/result-journal";
import { Rows } from "./rows";

const integerText: usize = memory.data(32, 16);

/** Converts a small sorted set to a large one, because Redis's SORT does so. Returns false when memory is short. */
export function prepare(e: usize): bool {
  if (Entry.type(e) != ValueType.SortedSet || Entry.encoding(e) != Encoding.Listpack) return true;
  const small = Entry.pointer(e);
  const big = bigOfPack(small);
  if (big == 0) return false;
  free(small);
  setPointer(e, Encoding.SkipList, big);
  return true;
}

/** Adds `count` elements to `Rows`, beginning with number `first`. With `backwards`, counts from the end. */
export function collect(e: usize, first: u32, count: u32, backwards: bool): void {
  const encoding = Entry.encoding(e);
  const ptr = Entry.pointer(e);
  switch (Entry.type(e)) {
    case ValueType.List:
      return collectList(viewList(encoding, ptr), first, count, backwards);
    case ValueType.Set:
      return collectSet(encoding, ptr, count);
    case ValueType.SortedSet:
      CurrentSortedSet.open(encoding, ptr);
      SortedSetWalk.start(backwards ? sortedSetCount(encoding, ptr) - 1 - first : first, backwards);
      for (let left = count; left > 0 && SortedSetWalk.step(); left--)
        Rows.add(SortedSetWalk.member, SortedSetWalk.length);
      return;
    default:
      unreachable();
  }
}

function collectList(ptr: usize, first: u32, count: u32, backwards: bool): void {
  seek(ptr, backwards ? listCount(Encoding.Quicklist, ptr) - 1 - first : first);
  for (let left = count; left > 0; left--) {
    readHere();
    if (LpElement.isInteger) Rows.add(integerText, <u32>writeInt64(integerText, LpElement.value));
    else Rows.add(LpElement.ptr, LpElement.length);
    if (!step(backwards)) return;
  }
}

function collectSet(encoding: u32, ptr: usize, count: u32): void {
  Member.at = 0;
  for (let left = count; left > 0 && setNext(encoding, ptr, Member.at); left--) {
    Rows.add(Member.ptr, Member.length);
  }
}

/** Sets `StringView` to the value of a hash field. Returns false when the field does not exist. */
export function readField(
  database: Database,
  slot: u32,
  e: usize,
  field: usize,
  length: u32,
): bool {
  CurrentHash.open(Entry.encoding(e), Entry.pointer(e));
  if (!findField(database, slot, e, field, length, false)) return false;
  CurrentHash.readValue(CurrentHash.found);
  StringView.ptr = HashText.ptr;
  StringView.length = HashText.length;
  return true;
}

/** Additional memory that adding an element may need, for a node that is moved or created. */
const NODE_BYTES: usize = 16384;

/** The list that STORE creates. */
export class StoredList {
  static failed: bool = false;
  static count: u32 = 0;
  /** Total length of the elements. */
  static bytes: u64 = 0;
  private static list: usize = 0;

  static begin(): void {
    StoredList.failed = false;
    StoredList.count = 0;
    StoredList.bytes = 0;
    // Redis 7.0 uses the default size of nodes here, whatever is configured.
    StoredList.list = reportsAtLeast(Redis.V7_4) ? newQuicklist() : quicklistWithFill(-2);
  }

  static add(ptr: usize, length: u32): void {
    if (StoredList.failed || !canAllocate(((<usize>length) << 1) + NODE_BYTES)) {
      StoredList.failed = true;
      return;
    }
    pushTail(StoredList.list, ptr, length);
    StoredList.count++;
    StoredList.bytes += length;
  }

  /** Journals the stored list of the entry, whose key is argument `keyAt`, after `ResultJournal.reserve`. */
  static journal(e: usize, keyAt: u32): void {
    if (!journalOn) return;
    ResultJournal.deletion(keyAt);
    seek(viewList(Entry.encoding(e), Entry.pointer(e)), 0);
    for (let i: u32 = 0; i == 0 || step(false); i++) {
      ResultJournal.beforeElement("RPUSH", keyAt, i, StoredList.count, 1);
      readHere();
      if (LpElement.isInteger) Journal.int(LpElement.value);
      else Journal.bytes(LpElement.ptr, LpElement.length);
    }
  }

  static discard(): void {
    while (listFreeSome(Encoding.Quicklist, StoredList.list, 1024) == 1024) {}
  }

  /** Stores the list under the key and replaces an existing value. Returns the entry, which then owns the list. */
  static put(database: Database, slot: u32, key: usize, length: u32): usize {
    const type = ValueType.List;
    const encoding = Encoding.Quicklist;
    let e = lookupWrite(database, slot, key, length);
    // Redis 7.0 unblocks no clients when the key existed before (dbOverwrite), unless it held a stream.
    if (e == 0) signalReady(database.index, type, key, length);
    if (e == 0) e = addEntry(database, slot, key, length, type, encoding, -1, 0);
    else e = rebuildFound(database, slot, e, type, encoding, -1, 0, 0);
    const lp = packList(StoredList.list);
    if (lp != 0) setPointer(e, Encoding.Listpack, lp);
    else setPointer(e, encoding, StoredList.list);
    return e;
  }
}
