/** Sorted sets and their keys: opens sets, stores changed and new ones, deletes empty ones. */
import { Encoding, Notify, ValueType } from "../../abi";
import { Arg, journalOn, Settings, slot } from "../../base/frame";
import { signalReady } from "../../keyspace/blocking";
import { Database, find } from "../../keyspace/database";
import { Entry, setPointer } from "../../keyspace/entry";
import { Journal } from "../../keyspace/journal";
import {
  addEntry,
  currentDatabase,
  deleteFound,
  lookupRead,
  lookupWrite,
  rebuildFound,
  rejectType,
  slotOf,
} from "../../keyspace/keyspace";
import { notify } from "../../keyspace/notify";
import { writeDouble } from "../../protocol/double";
import { Setting } from "../../settings";
import { CurrentSortedSet, SortedSetWalk } from "../../structures/sorted-set/sorted-set";
import { DirtyCount } from "../dirty";
import { ResultJournal } from "../keys/result-journal";

/** Opens the entry's set. Returns false after an error reply, when it holds another type. */
export function openEntry(e: usize): bool {
  if (rejectType(e, ValueType.SortedSet)) return false;
  CurrentSortedSet.open(Entry.encoding(e), Entry.pointer(e));
  return true;
}

/** Results of `openKey`. */
export enum Opened {
  /** The key does not exist. */
  Missing = 0,
  Set = 1,
  /** The key holds another type; an error was replied. */
  Wrong = 2,
}

/** The entry that `openKey` has found. */
export let opened: usize = 0;

/** Opens the set under the command's first key, which is at `argument`. */
export function openKey(argument: u32, write: bool): Opened {
  const database = currentDatabase();
  const key = Arg.ptr(argument);
  const length = Arg.length(argument);
  opened = write
    ? lookupWrite(database, slot, key, length)
    : lookupRead(database, slot, key, length);
  if (opened == 0) return Opened.Missing;
  return openEntry(opened) ? Opened.Set : Opened.Wrong;
}

/**
 * Adds a member to the open set, with the configured limits for small sets. `CurrentSortedSet.find` must have searched
 * for it just before and not found it.
 */
export function addMember(member: usize, length: u32, score: f64): bool {
  return CurrentSortedSet.add(
    member,
    length,
    score,
    Settings.value(Setting.ZsetMaxListpackEntries),
    Settings.value(Setting.ZsetMaxListpackValue),
  );
}

/** Stores the open set, which is new, under a key that was just looked up and not found. */
export function addKey(database: Database, slot: u32, key: usize, length: u32): void {
  const e = addEntry(
    database,
    slot,
    key,
    length,
    ValueType.SortedSet,
    CurrentSortedSet.encoding,
    -1,
    0,
  );
  setPointer(e, CurrentSortedSet.encoding, CurrentSortedSet.ptr);
  signalReady(database.index, ValueType.SortedSet, key, length);
}

/** Updates the entry after its set was changed. Returns true when the set is empty; the key is deleted then. */
export function closeEntry(database: Database, slot: u32, e: usize): bool {
  setPointer(e, CurrentSortedSet.encoding, CurrentSortedSet.ptr);
  if (CurrentSortedSet.count() != 0) return false;
  const found = find(database, slot, Entry.keyPtr(e), Entry.keyLength(e));
  deleteFound(database, slot, found);
  return true;
}

/**
 * Stores the open set, which is new, under the key at `argument`. Returns true when this has replaced an existing
 * value.
 */
export function storeSet(argument: u32, event: string): bool {
  const database = currentDatabase();
  const key = Arg.ptr(argument);
  const length = Arg.length(argument);
  const keySlot = slotOf(key, length);
  const e = lookupWrite(database, keySlot, key, length);
  if (e == 0) addKey(database, keySlot, key, length);
  else {
    const target = rebuildFound(
      database,
      keySlot,
      e,
      ValueType.SortedSet,
      Encoding.SkipList,
      -1,
      0,
      0,
    );
    // Redis 7.0 unblocks no clients when the key existed before, whatever its type was (dbOverwrite).
    setPointer(target, CurrentSortedSet.encoding, CurrentSortedSet.ptr);
  }
  notify(Notify.SortedSet, event, database.index, key, length);
  return e != 0;
}

/** Deletes the key at `argument`, because the result to store is empty. Returns false when it does not exist. */
export function deleteTarget(argument: u32): bool {
  const database = currentDatabase();
  const key = Arg.ptr(argument);
  const length = Arg.length(argument);
  const keySlot = slotOf(key, length);
  const e = lookupWrite(database, keySlot, key, length);
  if (e == 0) return false;
  deleteFound(database, keySlot, e);
  notify(Notify.Generic, "del", database.index, key, length);
  return true;
}

/** Completes a command that has removed members of the first key's set. Deletes the key when the set is empty. */
export function finishRemoval(e: usize, deleted: u32, event: string): void {
  const database = currentDatabase();
  const isEmpty = closeEntry(database, slot, e);
  notify(Notify.SortedSet, event, database.index, Arg.ptr(1), Arg.length(1));
  if (isEmpty) notify(Notify.Generic, "del", database.index, Arg.ptr(1), Arg.length(1));
  DirtyCount.add(deleted);
  Journal.verbatim(database.index);
}

const scoreText: usize = memory.data(64, 16);

/** Journals the open set, which `storeSet` has stored, after `ResultJournal.reserve`. */
export function journalStoredSet(argument: u32, replaced: bool): void {
  if (!journalOn) return;
  if (replaced) ResultJournal.deletion(argument);
  const count = CurrentSortedSet.count();
  SortedSetWalk.start(0, false);
  for (let i: u32 = 0; SortedSetWalk.step(); i++) {
    ResultJournal.beforeElement("ZADD", argument, i, count, 2);
    Journal.bytes(scoreText, <u32>writeDouble(scoreText, SortedSetWalk.score, false));
    Journal.bytes(SortedSetWalk.member, SortedSetWalk.length);
  }
}
