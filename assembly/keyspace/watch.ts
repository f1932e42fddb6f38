/**
 * Hooks that run before a key changes, for WATCH, snapshots, MIGRATE and client tracking. If none of these has
 * registered an `Interest` in the slot, a write costs only one extra load and one branch. WATCH is handled in the
 * engine because it must already see writes that follow in the same input buffer. Snapshots register their callbacks
 * with `onSnapshotWrite`. For all other purposes the host reads the key events after the call.
 */
import { ClientFlag, Interest, Stat } from "../abi";
import { copyBytes, Search } from "../base/bytes";
import { ClientState } from "../base/client";
import { client, now, setClient } from "../base/frame";
import { alloc, free } from "../base/memory";
import { Stats } from "../base/stats";
import { dictPeek } from "../structures/dict/dict";
import { Dict } from "../structures/dict/layout";
import { dictNext } from "../structures/dict/walk";
import {
  Database,
  databaseAt,
  databaseExists,
  find,
  releaseSlotLater,
  SLOT_COUNT,
} from "./database";
import { Entry } from "./entry";
import { MovingKeys } from "./moving-keys";
import { isSaved } from "./snapshot-progress";
import { invalidateKey } from "./tracking";
import {
  linkSearched,
  searchWatched,
  unlinkWatched,
  WATCHED_HEADER,
  WatchedKey,
} from "./watched-keys";

/** Saves an entry that the running snapshot has not saved yet. Set by the snapshot. */
let saveHook: (database: Database, e: usize) => void = ignoreChange;
/** As `saveHook`, for an entry that will be removed. Returns true when the snapshot takes the entry over. */
let keepHook: (database: Database, e: usize) => bool = ignoreRemoval;

function ignoreChange(_database: Database, _e: usize): void {}

function ignoreRemoval(_database: Database, _e: usize): bool {
  return false;
}

export function onSnapshotWrite(
  save: (database: Database, e: usize) => void,
  keep: (database: Database, e: usize) => bool,
): void {
  saveHook = save;
  keepHook = keep;
}

/** Must be called before an entry changes in place. */
export function beforeChange(database: Database, slot: u32, e: usize): void {
  const interest = database.table(slot).interest;
  if (interest == 0) return;
  if ((interest & Interest.Snapshot) != 0 && !isSaved(database, slot, e)) saveHook(database, e);
  if ((interest & Interest.Watch) != 0) {
    touchWatched(database.factsOf(slot).watchers, Entry.keyPtr(e), Entry.keyLength(e), false);
  }
  if ((interest & Interest.Tracking) != 0) invalidateEntry(e, false);
  if ((interest & Interest.Moving) != 0) noteMoving(database, slot, e);
}

function invalidateEntry(e: usize, expired: bool): void {
  invalidateKey(Entry.keyPtr(e), Entry.keyLength(e), expired);
}

function noteMoving(database: Database, slot: u32, e: usize): void {
  MovingKeys.noteChange(database, slot, Entry.keyPtr(e), Entry.keyLength(e));
}

/** Must be called before a new key is added. */
export function beforeAddition(database: Database, slot: u32, key: usize, length: u32): void {
  const interest = database.table(slot).interest;
  if ((interest & Interest.Tracking) != 0) invalidateKey(key, length, false);
  if ((interest & Interest.Watch) == 0) return;
  touchWatched(database.factsOf(slot).watchers, key, length, false);
}

/**
 * Must be called before an entry is removed and freed. `expired` means that it has expired. Returns true when a running
 * snapshot takes the entry over; it frees it after saving it.
 */
export function beforeRemoval(database: Database, slot: u32, e: usize, expired: bool): bool {
  const interest = database.table(slot).interest;
  if (interest == 0) return false;
  if ((interest & Interest.Watch) != 0) {
    touchWatched(database.factsOf(slot).watchers, Entry.keyPtr(e), Entry.keyLength(e), expired);
  }
  if ((interest & Interest.Tracking) != 0) invalidateEntry(e, expired);
  if ((interest & Interest.Moving) != 0) noteMoving(database, slot, e);
  if ((interest & Interest.Snapshot) == 0 || isSaved(database, slot, e)) return false;
  return keepHook(database, e);
}

/** Must be called before a change that WATCH ignores. A running snapshot saves the old value first. */
export function beforeQuietWrite(database: Database, slot: u32, e: usize): void {
  const interest = database.table(slot).interest;
  if ((interest & Interest.Moving) != 0) noteMoving(database, slot, e);
  if ((interest & Interest.Snapshot) != 0 && !isSaved(database, slot, e)) saveHook(database, e);
}

/** As `beforeQuietWrite`, for an existing key. */
export function beforeQuietWriteTo(database: Database, slot: u32, key: usize, length: u32): void {
  if ((database.table(slot).interest & (Interest.Snapshot | Interest.Moving)) == 0) return;
  beforeQuietWrite(database, slot, find(database, slot, key, length));
}

function touchWatched(watchers: usize, key: usize, length: u32, removal: bool): void {
  for (let ptr = dictPeek(watchers, key, length); ptr != 0; ptr = WatchedKey.at(ptr).keyNext) {
    const watched = WatchedKey.at(ptr);
    if (removal && watched.expired != 0) {
      watched.expired = 0;
      continue;
    }
    markDirty(watched.client);
  }
}

/**
 * Makes the client's next EXEC fail. For the current client, the cached `clientFlags` are reloaded rather than updated,
 * because they may stem from a freed client that had the same address.
 */
function markDirty(ptr: usize): void {
  ClientState.at(ptr).flags |= ClientFlag.DirtyCas;
  if (ptr == client) setClient(ptr);
}

function hasExpired(e: usize): bool {
  return Entry.expires(e) && Entry.expireAt(e) < now;
}

function isOwnRecord(ptr: usize, key: usize, length: u32): bool {
  const known = WatchedKey.at(ptr);
  if (known.client != client || known.database != ClientState.at(client).database) return false;
  return Search.matches(known.key, known.keyLength, key, length);
}

/** Adds a key to those that the current client watches. */
export function watchKey(slot: u32, key: usize, length: u32): void {
  const state = ClientState.at(client);
  const database = databaseAt(state.database);
  const first = searchWatched(database, slot, key, length);
  // If the client already watches the key, the record is in both the client's list and the key's. Walking the two
  // together lets the search stop at the end of the shorter list.
  let own = state.watched;
  let ofKey = first;
  while (own != 0 && ofKey != 0) {
    if (isOwnRecord(own, key, length) || WatchedKey.at(ofKey).client == client) return;
    own = WatchedKey.at(own).clientNext;
    ofKey = WatchedKey.at(ofKey).keyNext;
  }
  const e = find(database, slot, key, length);
  const ptr = alloc(<usize>length + WATCHED_HEADER);
  const watched = WatchedKey.at(ptr);
  watched.client = client;
  watched.database = state.database;
  watched.slot = slot;
  watched.expired = e != 0 && hasExpired(e) ? 1 : 0;
  watched.keyLength = length;
  copyBytes(watched.key, key, length);
  linkSearched(database, ptr, first);
  if (state.watchCount == 0) Stats.add(Stat.WatchingClients, 1);
  watched.clientNext = state.watched;
  state.watched = ptr;
  state.watchCount++;
}

export function unwatchAll(ptr: usize): void {
  const state = ClientState.at(ptr);
  let node = state.watched;
  if (node != 0) Stats.add(Stat.WatchingClients, -1);
  while (node != 0) {
    const watched = WatchedKey.at(node);
    const next = watched.clientNext;
    unlinkWatched(databaseAt(watched.database), watched);
    free(node);
    node = next;
  }
  state.watched = 0;
  state.watchCount = 0;
}

/**
 * Returns whether a watched key has expired since WATCH. EXEC must then fail too, even if the key is not deleted yet.
 */
export function watchedExpired(ptr: usize): bool {
  let node = ClientState.at(ptr).watched;
  while (node != 0) {
    const watched = WatchedKey.at(node);
    if (watched.expired == 0) {
      const database = databaseAt(watched.database);
      const e = find(database, watched.slot, watched.key, watched.keyLength);
      if (e != 0 && hasExpired(e)) return true;
    }
    node = watched.clientNext;
  }
  return false;
}

function isAnyWatched(): bool {
  return Stats.get(Stat.WatchingClients) != 0;
}

/**
 * Marks watched and migrating keys as changed, for FLUSHDB and SWAPDB. A watched key is affected if it exists in this
 * database or in `other`, the database that replaces it (-1 for a flush). Expired keys count as missing.
 */
export function touchDatabase(index: u32, other: i32): void {
  if (!databaseExists(index)) return;
  MovingKeys.noteDatabase(index);
  if (!isAnyWatched()) return;
  const database = databaseAt(index);
  for (
    let slot = database.nextAllocated(0);
    slot < SLOT_COUNT;
    slot = database.nextAllocated(slot + 1)
  ) {
    const watchers = database.factsOf(slot).watchers;
    if (watchers == 0) continue;
    for (let first = dictNext(watchers, 0); first != 0; first = dictNext(watchers, Dict.at)) {
      touchReplacedKey(database, other, first);
    }
  }
}

/** Does the work of `touchDatabase` for the records of one key. */
function touchReplacedKey(database: Database, other: i32, first: usize): void {
  const slot = WatchedKey.at(first).slot;
  const key = WatchedKey.at(first).key;
  const length = WatchedKey.at(first).keyLength;
  const here = find(database, slot, key, length);
  const there = other >= 0 ? find(databaseAt(other), slot, key, length) : 0;
  if (here == 0 && there == 0) return;
  for (let ptr = first; ptr != 0; ptr = WatchedKey.at(ptr).keyNext) {
    const watched = WatchedKey.at(ptr);
    if (watched.expired != 0) {
      if (there == 0) watched.expired = 0;
      if (there == 0 || hasExpired(there)) continue;
    } else if (here == 0 && hasExpired(there)) {
      watched.expired = 1;
      continue;
    }
    markDirty(watched.client);
  }
}

/**
 * Swaps the WATCH and MIGRATE registrations of two databases after SWAPDB or a flush. They refer to a database number,
 * so they must stay with that number when its contents are replaced.
 */
export function exchangeWatchers(a: Database, b: Database): void {
  if (!isAnyWatched() && !MovingKeys.any) return;
  let inA = nextRegistered(a, 0);
  let inB = nextRegistered(b, 0);
  for (let slot = min(inA, inB); slot < SLOT_COUNT; slot = min(inA, inB)) {
    exchangeInSlot(a, b, slot);
    if (slot == inA) inA = nextRegistered(a, slot + 1);
    if (slot == inB) inB = nextRegistered(b, slot + 1);
  }
}

/** Returns the most memory that `exchangeWatchers` needs to give the watchers of this database to another one. */
export function exchangeBytes(database: Database): usize {
  return isAnyWatched() || MovingKeys.any ? database.directoryBytes : 0;
}

/**
 * Moves the WATCH and MIGRATE registrations of an empty database to its replacement. This needs no `canAllocate` check,
 * because a slot is freed for each one that is allocated.
 */
export function moveWatchers(source: Database, target: Database): void {
  source.releaseBlocks();
  let slot = nextRegistered(source, 0);
  for (; slot < SLOT_COUNT; slot = nextRegistered(source, slot + 1)) {
    exchangeInSlot(source, target, slot);
    source.releaseBlocks();
  }
}

const REGISTERED: u32 = <u32>Interest.Watch | Interest.Moving;

/** Returns the first slot from `from` on with watched or migrating keys, or `SLOT_COUNT`. */
function nextRegistered(database: Database, from: u32): u32 {
  let slot = database.nextAllocated(from);
  while (slot < SLOT_COUNT && (database.table(slot).interest & REGISTERED) == 0) {
    slot = database.nextAllocated(slot + 1);
  }
  return slot;
}

function exchangeInSlot(a: Database, b: Database, slot: u32): void {
  a.allocateSlot(slot);
  b.allocateSlot(slot);
  const left = a.allocateFacts(slot);
  const right = b.allocateFacts(slot);
  const watchers = left.watchers;
  left.watchers = right.watchers;
  right.watchers = watchers;
  a.releaseFacts(slot);
  b.releaseFacts(slot);
  const first = a.table(slot);
  const second = b.table(slot);
  const interest = first.interest;
  first.interest = (interest & ~REGISTERED) | (second.interest & REGISTERED);
  second.interest = (second.interest & ~REGISTERED) | (interest & REGISTERED);
  releaseSlotLater(a, slot);
  releaseSlotLater(b, slot);
}
