/**
 * Moves the expiry times of keys and hash fields along with a step of a site's clock. Each change is journaled as an
 * ordinary PEXPIREAT or HPEXPIREAT, so replicas and files of any release follow it without a clock of their own.
 *
 * The work is divided into calls only so that the host can empty the journal. Nothing else may run between them,
 * because a time that is written meanwhile could not be told from one that has yet to be moved.
 */

import { Stat } from "../abi";
import { Bucket, WIDTH } from "../base/bucket";
import { publishFrame, Streams } from "../base/frame";
import { canAllocate } from "../base/memory";
import { Stats } from "../base/stats";
import { ExpiringTable, NEVER } from "../structures/hash/expiring-fields";
import { CurrentHash, HashText } from "../structures/hash/fields";
import { lpBytes, lpSeek } from "../structures/listpack";
import {
  countDatabases,
  Database,
  databaseAt,
  find,
  nextExisting,
  noteFieldExpiry,
  SLOT_COUNT,
} from "./database";
import { Entry, setPointer } from "./entry";
import { HiddenSlots } from "./hidden-slots";
import { Journal } from "./journal";
import { setExpiry, willChange } from "./keyspace";
import { nextOccupied } from "./walk";

/** A call ends when the journal has this many bytes. */
const JOURNAL_BYTES_MAX: usize = 64 << 10;
/** A field of a listpack with expiry times consists of its name, its value and its time. */
const ELEMENTS_PER_FIELD: u32 = 3;

/** The times from `fromMs` up to but excluding `untilMs` move by `stepMs`. */
let fromMs: i64 = 0;
let untilMs: i64 = 0;
let stepMs: i64 = 0;
let movedCount: u32 = 0;
let failedCount: u32 = 0;

/** Where the next call continues: a cell of a bucket, and the `walkAt` within a large hash, or 0. */
let databaseIndex: u32 = 0;
let slot: u32 = 0;
let cell: u32 = 0;
let fieldWalkAt: u64 = 0;
/** The earliest expiry time among the fields of that hash that are done. */
let earliestField: i64 = NEVER;

export function shiftBegin(from: f64, until: f64, step: f64): void {
  fromMs = <i64>from;
  untilMs = <i64>until;
  stepMs = <i64>step;
  movedCount = 0;
  failedCount = 0;
  databaseIndex = nextExisting(0);
  slot = 0;
  cell = 0;
  fieldWalkAt = 0;
  earliestField = NEVER;
}

/** Returns true while work is left. The host must then empty the journal, and call again. */
export function shiftNext(): bool {
  while (databaseIndex < countDatabases() && shiftDatabase(databaseAt(databaseIndex))) {
    databaseIndex = nextExisting(databaseIndex + 1);
    slot = 0;
  }
  publishFrame();
  return databaseIndex < countDatabases();
}

export function shiftedCount(): u32 {
  return movedCount;
}

/** Returns how many times have stayed as they were because memory was exhausted. */
export function unshiftedCount(): u32 {
  return failedCount;
}

function isJournalFull(): bool {
  return Streams.journal.length >= JOURNAL_BYTES_MAX;
}

function moves(expireAt: i64): bool {
  return expireAt >= fromMs && expireAt < untilMs;
}

/** Returns true when the database is done. */
function shiftDatabase(database: Database): bool {
  for (slot = nextOccupied(database, slot); slot < SLOT_COUNT;) {
    // The node that sends the keys of a hidden slot also sends their new times.
    if (!HiddenSlots.has(slot) && !shiftSlot(database)) return false;
    slot = nextOccupied(database, slot + 1);
    cell = 0;
  }
  return true;
}

function shiftSlot(database: Database): bool {
  const table = database.table(slot);
  for (; cell < table.walkCount * WIDTH; cell++) {
    const bucket = table.bucketAt(cell / WIDTH);
    const place = cell % WIDTH;
    if ((Bucket.taken(bucket) & (1 << place)) == 0) continue;
    if (isJournalFull()) return false;
    const e = load<usize>(bucket + 16 + ((<usize>place) << 2));
    if (Entry.hasExpiringFields(e) && !shiftFields(database, e)) return false;
    if (Entry.expires(e) && moves(Entry.expireAt(e))) shiftKey(database, e);
  }
  return true;
}

/** Counts one expiry time, and returns whether there is memory to change it. */
function beginChange(journalBytes: usize, valueBytes: usize): bool {
  if (!Journal.reserve(journalBytes) || !canAllocate(valueBytes)) {
    failedCount++;
    return false;
  }
  movedCount++;
  Stats.add(Stat.Dirty, 1);
  return true;
}

function shiftKey(database: Database, e: usize): void {
  if (!beginChange(Entry.keyLength(e), 0)) return;
  const expireAt = Entry.expireAt(e) + stepMs;
  find(database, slot, Entry.keyPtr(e), Entry.keyLength(e));
  // The entry stays in its place, because it already has room for a time.
  setExpiry(database, slot, e, expireAt);
  if (!Journal.begin(database.index, 3)) return;
  Journal.word("PEXPIREAT");
  Journal.bytes(Entry.keyPtr(e), Entry.keyLength(e));
  Journal.int(expireAt);
}

/** Returns true when the hash is done. */
function shiftFields(database: Database, e: usize): bool {
  willChange(database, slot, e);
  CurrentHash.open(Entry.encoding(e), Entry.pointer(e));
  if (CurrentHash.isPacked()) {
    shiftPackedFields(database, e);
    return true;
  }
  CurrentHash.walkAt = fieldWalkAt;
  for (let place = CurrentHash.next(0); place != 0; place = CurrentHash.next(0)) {
    fieldWalkAt = CurrentHash.walkAt;
    const expireAt = shiftField(database, e, place);
    if (expireAt != 0) earliestField = min(earliestField, expireAt);
    if (isJournalFull()) return false;
  }
  // The former bound would make the hash look as if it had expired fields.
  ExpiringTable.at(CurrentHash.ptr).next = earliestField;
  earliestField = NEVER;
  fieldWalkAt = 0;
  return true;
}

/**
 * A listpack is sorted by expiry time. The walk runs against the direction of the step, so that a field only moves
 * among those that are done.
 */
function shiftPackedFields(database: Database, e: usize): void {
  const count = CurrentHash.count();
  for (let done: u32 = 0; done < count; done++) {
    const index = stepMs > 0 ? count - 1 - done : done;
    shiftField(database, e, lpSeek(CurrentHash.ptr, index * ELEMENTS_PER_FIELD));
  }
}

/** Returns the expiry time that the field has afterwards, or 0 if it has none. */
function shiftField(database: Database, e: usize, place: usize): i64 {
  const before = CurrentHash.expiry(place);
  if (before == 0 || !moves(before)) return before;
  CurrentHash.readField(place);
  const valueBytes = CurrentHash.isPacked() ? lpBytes(CurrentHash.ptr) << 1 : 0;
  if (!beginChange(<usize>HashText.length + Entry.keyLength(e), valueBytes)) return before;
  const expireAt = before + stepMs;
  if (Journal.begin(database.index, 6)) {
    Journal.word("HPEXPIREAT");
    Journal.bytes(Entry.keyPtr(e), Entry.keyLength(e));
    Journal.int(expireAt);
    Journal.word("FIELDS");
    Journal.int(1);
    Journal.bytes(HashText.ptr, HashText.length);
  }
  if (CurrentHash.isPacked()) CurrentHash.found = place;
  else CurrentHash.find(HashText.ptr, HashText.length);
  CurrentHash.expireFound(expireAt);
  setPointer(e, CurrentHash.encoding, CurrentHash.ptr);
  noteFieldExpiry(database, slot, expireAt);
  return expireAt;
}
