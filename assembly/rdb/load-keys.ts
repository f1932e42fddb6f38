/**
 * Reads the keys of the RDB file that `load.ts` is loading. They are stored directly in the databases, which the host
 * has emptied before.
 */

import { LoadMode, LoadStatus } from "../abi";
import { copyBytes } from "../base/bytes";
import { isReplica, Settings } from "../base/frame";
import { alloc, canAllocate, free, usableSize } from "../base/memory";
import { isMemoryTight, targetPages, usedPages } from "../base/pages";
import { adoptAside, asideDatabase, createAside, dropAside } from "../keyspace/aside";
import {
  countDatabases,
  Database,
  databaseAt,
  databaseExists,
  find,
  insertSearched,
  removeFound,
} from "../keyspace/database";
import { valueBytes as bytesOfValue, freeEntry } from "../keyspace/entry";
import { isHeld } from "../keyspace/expiry-hold";
import { freeSomeGarbage } from "../keyspace/flush";
import { isImportMode } from "../keyspace/import-mode";
import { Journal } from "../keyspace/journal";
import { journalExpired } from "../keyspace/keyspace";
import { SlotDirectory } from "../keyspace/slot-directory";
import { beforeAddition, beforeRemoval } from "../keyspace/watch";
import { keySlot } from "../protocol/crc16";
import { Setting } from "../settings";
import { RdbType } from "./format";
import { ImportingSlots } from "./importing-slots";
import { LeftOut } from "./left-out";
import { LoadFault, refuseType } from "./load-report";
import { loadedEntry, readStringEntry, restoredClock } from "./read-entry";
import { beginValue, continueValue, dropLoading, loadedEmpty, valueTypeOf } from "./read-value";
import { Loading } from "./read-value-state";
import { RdbReader, RdbString } from "./reader";
import { fillInSources, SeriesSources } from "./series-sources";
import { canSkip } from "./skip";

export let loadNow: i64 = 0;
/** `LoadMode` */
let mode: u32 = 0;
/** An index and not an address, because an empty database may be freed between two parts of the file. */
let selected: u32 = 0;
let keys: u32 = 0;
let expiredKeys: u32 = 0;
let valueBytes: f64 = 0;

/** Attributes of the next key, from the records before it. */
export class NextKey {
  static expireAt: i64 = -1;
  static hasExpiry: bool = false;
  static idle: i64 = -1;
  static frequency: i32 = -1;
}

export function beginKeys(nowMs: i64, loadMode: u32): void {
  loadNow = nowMs;
  mode = loadMode;
  selected = 0;
  keys = 0;
  expiredKeys = 0;
  valueBytes = 0;
  SeriesSources.areMissing = false;
  forgetKeyFacts();
}

/** Called after the last key. A check or a merge must not change the keys that were there before. */
export function endKeys(): bool {
  if (!SeriesSources.areMissing || (mode & (LoadMode.Check | LoadMode.Merge)) != 0) return true;
  for (let index: u32 = 0; index < <u32>countDatabases(); index++) {
    let loaded: usize = 0;
    if ((mode & LoadMode.Aside) != 0) loaded = asideDatabase(index);
    else if (databaseExists(index)) loaded = changetype<usize>(databaseAt(index));
    if (loaded != 0 && !fillInSources(changetype<Database>(loaded))) return false;
  }
  return true;
}

export function noteExpiry(at: i64): bool {
  NextKey.expireAt = at;
  NextKey.hasExpiry = true;
  return true;
}

function forgetKeyFacts(): void {
  NextKey.expireAt = -1;
  NextKey.hasExpiry = false;
  NextKey.idle = -1;
  NextKey.frequency = -1;
}

export function selectDatabase(index: u64): bool {
  if (index >= <u64>countDatabases()) {
    LoadFault.detail = index;
    return RdbReader.refuse(LoadStatus.NoDatabase);
  }
  selected = <u32>index;
  return true;
}

function selectedDatabase(): Database {
  if ((mode & LoadMode.Aside) == 0) return databaseAt(selected);
  const known = asideDatabase(selected);
  return changetype<Database>(known != 0 ? known : createAside(selected));
}

/**
 * Frees deleted data while memory is tight. Returns false if the load must fail, because it keeps the old data and both
 * together nearly fill the budget.
 */
export function makeRoomToLoad(): bool {
  while (isMemoryTight && freeSomeGarbage());
  if ((mode & (LoadMode.Check | LoadMode.Aside)) == 0) return true;
  return usedPages() <= targetPages - (targetPages >> 4);
}

/** Reads a key of this type: a string with its value, any other type with the beginning of its value. */
export function readKey(type: u32): bool {
  if (valueTypeOf(type) < 0 && !(canSkip(type) && Settings.isOn(Setting.RdbLoadUnknown))) {
    return refuseType(type);
  }
  if (!RdbReader.string(0)) return false;
  const key = RdbString.ptr;
  const length = RdbString.length;
  const owned = RdbString.owned;
  let done: bool;
  if (type == RdbType.String) {
    const e = readStringEntry(key, length, expiryToStore(), clockToStore(), true);
    done = e != 0 && putEntry(key, length, e);
  } else {
    done = keepKey(key, length) && beginValue(type);
    if (!done) dropKey();
  }
  if (!done) LoadFault.note(type, key, length);
  free(owned);
  return done;
}

/** An expiry time before 1970 is in the past as well, but an entry cannot store it. */
function expiryToStore(): i64 {
  return NextKey.hasExpiry ? max<i64>(NextKey.expireAt, 0) : -1;
}

function clockToStore(): u32 {
  return restoredClock(NextKey.frequency, NextKey.idle);
}

/** The key of the value that is being read. It is copied, because the buffer moves in the meantime. */
let keptKey: usize = 0;
let keptLength: u32 = 0;

function keepKey(key: usize, length: u32): bool {
  if (!canAllocate(length)) return RdbReader.outOfMemory();
  keptKey = alloc(length);
  keptLength = length;
  copyBytes(keptKey, key, length);
  return true;
}

export function dropKey(): void {
  free(keptKey);
  keptKey = 0;
}

/** Reads one more element of the current value. */
export function readElement(): bool {
  if (!continueValue()) {
    LoadFault.note(Loading.rdbType, keptKey, keptLength);
    return false;
  }
  Loading.left--;
  return true;
}

/** Stores the value whose elements have all been read. */
export function endValue(): bool {
  let stored = true;
  if (loadedEmpty()) {
    // Redis skips keys without elements, which older versions could leave behind.
    if (!canSkip(Loading.rdbType)) LeftOut.noteEmpty(keptKey, keptLength);
    else LeftOut.noteUnknown(Loading.rdbType, keptKey, keptLength);
    dropLoading();
    forgetKeyFacts();
  } else {
    const e = loadedEntry(keptKey, keptLength, expiryToStore(), clockToStore());
    stored = e != 0 && putEntry(keptKey, keptLength, e);
    if (!stored) LoadFault.note(Loading.rdbType, keptKey, keptLength);
  }
  dropKey();
  return stored;
}

/**
 * Stores a complete entry in its database. A primary skips expired keys and sends their deletion to its replicas,
 * which have loaded them. If there is no memory for that, the key is stored and expires later.
 */
function putEntry(key: usize, length: u32, e: usize): bool {
  let stored = true;
  // A stream of commands follows the file.
  const isContinued = isReplica || isImportMode() || (mode & LoadMode.KeepExpired) != 0;
  if (ImportingSlots.any && !isContinued && ImportingSlots.has(keySlot(key, <i32>length))) {
    LeftOut.importing++;
    freeEntry(e);
    forgetKeyFacts();
    return true;
  }
  if ((mode & LoadMode.Check) != 0) {
    measureEntry(e);
    return true;
  }
  const expired = NextKey.hasExpiry && NextKey.expireAt < loadNow && !isHeld(expiryToStore());
  if (expired && !isContinued && Journal.reserve(length)) {
    // When merging, an existing key stays.
    if ((mode & LoadMode.Merge) == 0) journalExpired(selectedDatabase(), key, length);
    freeEntry(e);
    expiredKeys++;
  } else stored = insert(selectedDatabase(), key, length, e);
  if (stored) forgetKeyFacts();
  return stored;
}

/** A large value is freed only later, so `usedMemory` would not show its size. */
function measureEntry(e: usize): void {
  valueBytes += <f64>(usableSize(e) + bytesOfValue(e, 0));
  freeEntry(e);
  keys++;
  forgetKeyFacts();
}

function insert(target: Database, key: usize, length: u32, e: usize): bool {
  const slot = keySlot(key, <i32>length);
  const table = target.table(slot);
  let reason = LoadStatus.More;
  const known = find(target, slot, key, length);
  if (known != 0 && (mode & LoadMode.Merge) == 0) reason = LoadStatus.DuplicateKey;
  else if (!canAllocate(<usize>table.allBuckets * 96 + 128 + SlotDirectory.bytesFor(1)))
    reason = LoadStatus.OutOfMemory;
  if (reason != LoadStatus.More) {
    freeEntry(e);
    return RdbReader.refuse(reason);
  }
  if (known != 0) {
    const kept = beforeRemoval(target, slot, known, false);
    removeFound(target, slot);
    if (!kept) freeEntry(known);
    find(target, slot, key, length);
  } else if (table.interest != 0 && (mode & LoadMode.Aside) == 0) {
    beforeAddition(target, slot, key, length);
  }
  insertSearched(target, slot, e);
  keys++;
  return true;
}

/** After `LoadMode.Aside`: replaces the old data set by the loaded one, or frees that. */
export function loadAdopt(isComplete: i32, lazily: i32): void {
  if (isComplete != 0) adoptAside(lazily);
  else dropAside();
}

export function loadedKeys(): u32 {
  return keys;
}

/** Returns how many keys were skipped because they had expired. */
export function loadedExpiredKeys(): u32 {
  return expiredKeys;
}

/** With `LoadMode.Check`: returns the memory that the keys and values would need. */
export function loadedValueBytes(): f64 {
  return valueBytes;
}
