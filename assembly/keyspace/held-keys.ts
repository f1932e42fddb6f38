/** Begins and ends the hold of `expiry-hold.ts`, counts its keys, and deletes some when memory is needed. */
import { isReplica } from "../base/frame";
import { Stats } from "../base/stats";
import { hashNextExpiry } from "../structures/hash/value";
import {
  countDatabases,
  Database,
  databaseAt,
  databaseExists,
  find,
  nextExisting,
  noteFieldExpiry,
  SLOT_COUNT,
} from "./database";
import { Entry } from "./entry";
import { ExpiryHold, isHeld } from "./expiry-hold";
import { ExpiryWalks } from "./expiry-walk";
import { HiddenSlots } from "./hidden-slots";
import { isImportMode } from "./import-mode";
import { Journal } from "./journal";
import { deleteExpired, isExpired } from "./keyspace";
import { nextOccupied, SCAN_MAX, SlotWalk, scanBucket, scanNext } from "./walk";

/** Where `deleteHeldKey` continues. It passes over the keys once for each hold. */
let nextDatabase: u32 = 0;
let nextSlot: u32 = 0;
let nextHash: u32 = 0;
const cells: usize = memory.data(SCAN_MAX * 4, 16);

export function setHoldFirm(isFirm: i32): void {
  ExpiryHold.isFirm = isFirm != 0;
}

/** Holds what has expired between these times. Two zeros end the hold. */
export function holdExpired(fromMs: f64, untilMs: f64): void {
  ExpiryHold.fromMs = <i64>fromMs;
  ExpiryHold.untilMs = <i64>untilMs;
  nextDatabase = 0;
  nextSlot = 0;
  nextHash = 0;
  // The bounds of active expiry leave out what was held, so it must look at each slot again.
  ExpiryWalks.keys.stop();
  ExpiryWalks.fields.stop();
  for (let index = nextExisting(0); index < countDatabases(); index = nextExisting(index + 1))
    makeSlotsDue(databaseAt(index));
  Stats.dueBy(0);
}

function makeSlotsDue(database: Database): void {
  let slot = nextOccupied(database, 0);
  for (; slot < SLOT_COUNT; slot = nextOccupied(database, slot + 1)) {
    const facts = database.factsOf(slot);
    if (facts.expires != 0) facts.nextExpiry = 0;
    if (facts.fieldExpiry != 0) noteFieldExpiry(database, slot, 0);
  }
}

/** Returns how many keys are held, or have fields that are. It examines every key. */
export function countHeldKeys(): u32 {
  let count: u32 = 0;
  for (let index = nextExisting(0); index < countDatabases(); index = nextExisting(index + 1)) {
    const database = databaseAt(index);
    let slot = nextOccupied(database, 0);
    for (; slot < SLOT_COUNT; slot = nextOccupied(database, slot + 1)) {
      SlotWalk.start(database.table(slot));
      for (let e = SlotWalk.next(); e != 0; e = SlotWalk.next()) if (hasHeldPart(e)) count++;
    }
  }
  return count;
}

function hasHeldPart(e: usize): bool {
  if (Entry.expires(e) && isHeld(Entry.expireAt(e))) return true;
  if (!Entry.hasExpiringFields(e)) return false;
  // Held fields may follow an earlier one that has yet to be deleted.
  return hashNextExpiry(Entry.encoding(e), Entry.pointer(e)) < ExpiryHold.untilMs;
}

/**
 * Deletes one held key, and returns false if there is none. The usual cause of a hold is a machine that was switched
 * off, so keys that have most likely expired must not make it evict live keys, or refuse writes for long.
 */
export function deleteHeldKey(hasEvictionPolicy: bool): bool {
  if (ExpiryHold.isFirm && !hasEvictionPolicy) return false;
  if (ExpiryHold.untilMs == 0 || isReplica || isImportMode()) return false;
  for (; nextDatabase < countDatabases(); nextDatabase++) {
    if (databaseExists(nextDatabase)) {
      const database = databaseAt(nextDatabase);
      const e = nextExpired(database);
      if (e != 0) {
        if (!Journal.reserve(Entry.keyLength(e))) return false;
        find(database, nextSlot, Entry.keyPtr(e), Entry.keyLength(e));
        deleteExpired(database, nextSlot, e);
        return true;
      }
    }
    nextSlot = 0;
    nextHash = 0;
  }
  return false;
}

/** Ends the hold once `deleteHeldKey` has deleted all its keys, so that active expiry frees the held fields, too. */
export function releaseHeldFields(): void {
  if (ExpiryHold.untilMs != 0 && nextDatabase >= countDatabases()) holdExpired(0, 0);
}

/** Advances to the next bucket that has an expired key, and returns that key. Returns 0 at the end of the database. */
function nextExpired(database: Database): usize {
  while (nextSlot < SLOT_COUNT) {
    const mayHaveAny = database.factsOf(nextSlot).expires != 0 && !HiddenSlots.has(nextSlot);
    const count = mayHaveAny ? scanBucket(database.table(nextSlot), nextHash, cells) : 0;
    for (let i: u32 = 0; i < count; i++) {
      const e = load<usize>(cells + ((<usize>i) << 2));
      if (isExpired(e)) return e;
    }
    nextHash = mayHaveAny ? scanNext : 0;
    if (nextHash == 0) nextSlot = nextOccupied(database, nextSlot + 1);
  }
  return 0;
}
