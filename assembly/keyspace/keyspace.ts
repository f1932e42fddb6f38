/**
 * Operations on keys for all commands: look up, write, expire, delete. All writes to the keyspace go through this file.
 */

import { ClientFlag, Encoding, JournalTarget, Notify, Stat, ValueType } from "../abi";
import { ClientState } from "../base/client";
import { client, clientFlags, commandId, gates, isReplica, now, Settings } from "../base/frame";
import { Stats } from "../base/stats";
import { Command } from "../command-ids";
import { keySlot } from "../protocol/crc16";
import { replyWrongType } from "../protocol/reply";
import { Gate, MaxMemoryPolicy, Setting } from "../settings";
import { signalReady } from "./blocking";
import { Database, find, insertSearched, removeFound, replaceFound } from "./database";
import { Entry, freeEntry, freeValue, newEntry, rebuildEntry, withExpiry } from "./entry";
import { isHeld } from "./expiry-hold";
import { isImportMode, isImportSource } from "./import-mode";
import { Journal, journalTargets, setJournalTargets } from "./journal";
import { notify } from "./notify";
import { beforeAddition, beforeChange, beforeRemoval } from "./watch";
import { noteReplicaHash, noteReplicaKey } from "./writable-replica-keys";

/** Returns the database that the current client has selected. */
export function currentDatabase(): Database {
  return Database.at(ClientState.at(client).database);
}

/** Returns the slot of a key. For the first key of the current command, `slot` has it already. */
export function slotOf(key: usize, length: u32): u32 {
  return keySlot(key, <i32>length);
}

export function isExpired(e: usize): bool {
  return Entry.expires(e) && Entry.expireAt(e) < now;
}

/** Returns the current value for access clocks (24 bits): seconds for LRU; minutes and a counter of 5 for LFU. */
export function freshClock(): u32 {
  if (lfuPolicy()) return ((<u32>(now / 60000) & 0xffff) << 8) | 5;
  return <u32>(now / 1000) & 0xffffff;
}

export function lfuPolicy(): bool {
  const policy = <u32>Settings.value(Setting.MaxMemoryPolicy);
  return policy == MaxMemoryPolicy.AllKeysLfu || policy == MaxMemoryPolicy.VolatileLfu;
}

function lrmPolicy(): bool {
  const policy = <u32>Settings.value(Setting.MaxMemoryPolicy);
  return policy == MaxMemoryPolicy.AllKeysLrm || policy == MaxMemoryPolicy.VolatileLrm;
}

/** Returns whether the policy uses the access clock (MAXMEMORY_FLAG_NO_SHARED_INTEGERS). */
export function policyUsesClock(): bool {
  const policy = <u32>Settings.value(Setting.MaxMemoryPolicy);
  return (
    lfuPolicy() ||
    lrmPolicy() ||
    policy == MaxMemoryPolicy.AllKeysLru ||
    policy == MaxMemoryPolicy.VolatileLru
  );
}

let lruSeconds: u32 = 0;
let lfuOn: bool = false;
/** Whether the policy is "least recently modified", under which only writes update an entry's access clock. */
let lrmOn: bool = false;

/** Caches the clock value that lookups store in entries. This runs once each time the host calls the engine. */
export function refreshClock(): void {
  lruSeconds = <u32>(now / 1000) & 0xffffff;
  lfuOn = lfuPolicy();
  lrmOn = lrmPolicy();
}

class Access {
  /** Returns the key's entry for a read, or 0, and counts a hit or a miss. */
  @inline static findCounted(database: Database, slot: u32, key: usize, length: u32): usize {
    const e = find(database, slot, key, length);
    if (e == 0 || (Entry.expires(e) && expireNow(database, slot, e, false))) {
      Stats.add(Stat.KeyspaceMisses, 1);
      return 0;
    }
    Stats.add(Stat.KeyspaceHits, 1);
    return e;
  }

  /** Updates the entry's access clock. */
  @inline static stamp(e: usize): void {
    if (!lrmOn) Entry.setClock(e, lfuOn ? lfuTouched(Entry.clock(e)) : lruSeconds);
  }
}

let lfuRandom: u32 = 0x9e3779b9;

/** Returns the counter (0 to 255), reduced for the minutes since its last update (lfu-decay-time). */
export function lfuDecayed(clock: u32): u32 {
  const minutes = <u32>(now / 60000) & 0xffff;
  const last = clock >> 8;
  const passed = (minutes - last) & 0xffff;
  const period = <u32>Settings.value(Setting.LfuDecayTime);
  const periods: u32 = period == 0 ? 0 : passed / period;
  const counter = clock & 0xff;
  return periods >= counter ? 0 : counter - periods;
}

/** Updates Redis's logarithmic counter. The higher it is, the less likely an access increments it (lfu-log-factor). */
function lfuTouched(clock: u32): u32 {
  let counter = lfuDecayed(clock);
  if (counter < 255) {
    lfuRandom = lfuRandom * 1664525 + 1013904223;
    const base = counter > 5 ? counter - 5 : 0;
    const odds = 1.0 / (<f64>base * Settings.value(Setting.LfuLogFactor) + 1.0);
    if (<f64>(lfuRandom >> 8) / 16777216.0 < odds) counter++;
  }
  return ((<u32>(now / 60000) & 0xffff) << 8) | counter;
}

/**
 * Returns the key's entry for a command that only reads, or 0. Counts a hit or a miss, and updates the access clock.
 */
export function lookupRead(database: Database, slot: u32, key: usize, length: u32): usize {
  const e = Access.findCounted(database, slot, key, length);
  if (e == 0) notify(Notify.KeyMiss, "keymiss", database.index, key, length);
  else if (touches()) Access.stamp(e);
  return e;
}

/** Returns whether the command updates access clocks. CLIENT NO-TOUCH prevents that, except for TOUCH. */
function touches(): bool {
  return (clientFlags & ClientFlag.NoTouch) == 0 || commandId == <u32>Command.Touch;
}

/**
 * As `lookupRead`, but does not update the access clock. For commands that do not read the value (EXISTS, TYPE, TTL).
 */
export function lookupNoTouch(database: Database, slot: u32, key: usize, length: u32): usize {
  const e = lookupNoNotify(database, slot, key, length);
  if (e == 0) notify(Notify.KeyMiss, "keymiss", database.index, key, length);
  return e;
}

/** As `lookupNoTouch`, but a miss causes no notification (OBJECT). */
export function lookupNoNotify(database: Database, slot: u32, key: usize, length: u32): usize {
  return Access.findCounted(database, slot, key, length);
}

/** As `lookupNoTouch`, but counts neither hits nor misses. */
export function lookupNoStats(database: Database, slot: u32, key: usize, length: u32): usize {
  const e = find(database, slot, key, length);
  if (e == 0 || (Entry.expires(e) && expireNow(database, slot, e, false))) return 0;
  return e;
}

/** Returns the key's entry for a command that will write, or 0. Deletes an expired entry. */
export function lookupWrite(database: Database, slot: u32, key: usize, length: u32): usize {
  const e = find(database, slot, key, length);
  if (e == 0 || (Entry.expires(e) && expireNow(database, slot, e, true))) return 0;
  if ((clientFlags & ClientFlag.NoTouch) == 0) Access.stamp(e);
  return e;
}

/** As `lookupWrite`, but does not update the access clock. */
export function lookupWriteNoTouch(database: Database, slot: u32, key: usize, length: u32): usize {
  const e = find(database, slot, key, length);
  return e == 0 || (Entry.expires(e) && expireNow(database, slot, e, true)) ? 0 : e;
}

/**
 * Returns whether the entry that was just found has expired and counts as missing. A primary deletes it and journals
 * the deletion. A replica only hides it and waits for the DEL of its primary; it deletes it for writes of its own
 * clients (`replica-read-only no`). Commands of the primary see the entry as it is.
 */
function expireNow(database: Database, slot: u32, e: usize, forWrite: bool): bool {
  if (Entry.expireAt(e) >= now) return false;
  if ((clientFlags & ClientFlag.Internal) != 0 || isImportSource()) return false;
  if (!forWrite && (isImportMode() || isHeld(Entry.expireAt(e)))) return true;
  if (isReplica) {
    if ((clientFlags & ClientFlag.Primary) != 0) return false;
    if (!forWrite) return true;
  }
  // A write must delete the entry, or it would add the key a second time. This also holds during a pause, which can
  // begin inside a transaction. Writes have reserved space in the journal before. For a read, the deletion can wait.
  if (!forWrite && (isPaused() || !Journal.reserve(Entry.keyLength(e)))) return true;
  deleteExpired(database, slot, e);
  return true;
}

/** Journals that a key has expired. The caller has reserved the space. */
export function journalExpired(database: Database, key: usize, length: u32): void {
  // An expiry must reach both the replicas and the file, even if the running script has called `redis.set_repl`.
  const targets = journalTargets;
  setJournalTargets(JournalTarget.All);
  const isOn = Journal.begin(database.index, 2);
  setJournalTargets(targets);
  if (!isOn) return;
  Journal.word(Settings.isOn(Setting.LazyExpire) ? "UNLINK" : "DEL");
  Journal.bytes(key, length);
}

/** Returns whether clients are paused. During a pause only clients that are exempt from it may change data. */
export function isPaused(): bool {
  return (gates & (Gate.PauseWrites | Gate.PauseAll)) != 0;
}

/** Deletes the entry that was just found because it has expired, and journals the deletion. */
export function deleteExpired(database: Database, slot: u32, e: usize): void {
  const key = Entry.keyPtr(e);
  const length = Entry.keyLength(e);
  journalExpired(database, key, length);
  Stats.add(Stat.ExpiredKeys, 1);
  Stats.add(Stat.Dirty, 1);
  const kept = beforeRemoval(database, slot, e, true);
  signalDeletedStream(database, e);
  notify(Notify.Expired, "expired", database.index, key, length);
  removeFound(database, slot);
  if (!kept) freeEntry(e);
}

/** Must be called before the entry that was just found changes in place. */
export function willChange(database: Database, slot: u32, e: usize): void {
  if (database.table(slot).interest != 0) beforeChange(database, slot, e);
  if (lrmOn) Entry.setClock(e, lruSeconds);
}

/** Adds an entry for a key that was just looked up and not found. The caller then writes the value. */
export function addEntry(
  database: Database,
  slot: u32,
  key: usize,
  length: u32,
  type: u32,
  encoding: u32,
  expireAt: i64,
  inlineLength: u32,
): usize {
  if (database.table(slot).interest != 0) beforeAddition(database, slot, key, length);
  const clock = lfuOn ? freshClock() : lruSeconds;
  const e = newEntry(key, length, type, encoding, expireAt, inlineLength, clock);
  insertSearched(database, slot, e);
  if (expireAt >= 0 && isReplica) noteReplicaKey(database, key, length);
  notify(Notify.New, "new", database.index, key, length);
  return e;
}

/** Inserts an existing entry (RENAME, MOVE, COPY, RESTORE). The last `find` must have been a miss for its key. */
export function insertEntry(database: Database, slot: u32, e: usize): void {
  const key = Entry.keyPtr(e);
  const length = Entry.keyLength(e);
  if (database.table(slot).interest != 0) beforeAddition(database, slot, key, length);
  insertSearched(database, slot, e);
  if (isReplica && Entry.expires(e)) noteReplicaKey(database, key, length);
  if (isReplica && Entry.hasExpiringFields(e)) noteReplicaHash(database, key, length);
  signalReady(database.index, Entry.type(e), key, length);
  notify(Notify.New, "new", database.index, key, length);
}

/**
 * Rebuilds the entry that was just found, and returns its new address. The caller then writes the value. Keeps the
 * first `keepInline` bytes of an inline value. Keeps a raw string when the new encoding is raw too. Frees any other
 * value that lies outside the entry.
 */
export function rebuildFound(
  database: Database,
  slot: u32,
  e: usize,
  type: u32,
  encoding: u32,
  expireAt: i64,
  inlineLength: u32,
  keepInline: u32,
): usize {
  willChange(database, slot, e);
  signalDeletedStream(database, e);
  if (encoding != Encoding.Raw || Entry.encoding(e) != Encoding.Raw) freeValue(e);
  const target = rebuildEntry(e, type, encoding, expireAt, inlineLength, keepInline);
  replaceFound(database, slot, target);
  if (expireAt >= 0 && isReplica) noteFound(database, target);
  return target;
}

function noteFound(database: Database, e: usize): void {
  noteReplicaKey(database, Entry.keyPtr(e), Entry.keyLength(e));
}

/** Sets the expiry time of the entry that was just found; below 0: removes it. */
export function setExpiry(database: Database, slot: u32, e: usize, expireAt: i64): void {
  willChange(database, slot, e);
  const target = withExpiry(e, expireAt);
  replaceFound(database, slot, target);
  if (expireAt >= 0 && isReplica) noteFound(database, target);
}

/** Unblocks clients that read the stream as members of a group, because it is deleted. */
function signalDeletedStream(database: Database, e: usize): void {
  if (Entry.type(e) != ValueType.Stream) return;
  signalReady(database.index, ValueType.Stream, Entry.keyPtr(e), Entry.keyLength(e));
}

/** Deletes the entry that was just found. */
export function deleteFound(database: Database, slot: u32, e: usize): void {
  const kept = database.table(slot).interest != 0 && beforeRemoval(database, slot, e, false);
  signalDeletedStream(database, e);
  removeFound(database, slot);
  if (!kept) freeEntry(e);
}

/** Removes the entry that was just found from the table without freeing it (RENAME, MOVE). */
export function detachFound(database: Database, slot: u32, e: usize): void {
  willChange(database, slot, e);
  signalDeletedStream(database, e);
  removeFound(database, slot);
  Entry.setMark(e, 0);
}

export function expiryOf(e: usize): i64 {
  return Entry.expires(e) ? Entry.expireAt(e) : -1;
}

/** Replies WRONGTYPE and returns true when the entry (0: none) holds another type. */
export function rejectType(e: usize, type: ValueType): bool {
  if (e == 0 || Entry.type(e) == <u32>type) return false;
  replyWrongType();
  return true;
}

export function isString(e: usize): bool {
  return Entry.type(e) == ValueType.String;
}
