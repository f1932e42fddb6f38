/**
 * Writes the records of a snapshot, one per key. Most are written in one step. A big value is written over many slices,
 * during which it is called the current value. Its element count is written first, so it must not change until it is
 * complete, and no other record may come between its elements. Records that must be saved in the meantime go to
 * `SnapshotOutput.side`.
 *
 * A command that would change an unsaved big value is delayed if possible (`write-wait.ts`), and that value is saved
 * next. If the key of an unsaved big value is deleted, the snapshot keeps the value and frees it after saving it.
 */
import { alloc, canAllocate, free } from "../base/memory";
import { Database } from "../keyspace/database";
import { freeEntry, valueBytes } from "../keyspace/entry";
import { SnapshotMarks } from "../keyspace/snapshot-marks";
import { LaterValues } from "../rdb/later-values";
import { SaveCursor, StepLimits } from "../rdb/save-cursor";
import { RdbWriter } from "../rdb/writer";
import { RecordForm } from "./form";
import { SnapshotOutput } from "./output";
import { SavedDatabase, SavedDatabases } from "./saved-databases";

/* Kept, 24 bytes: an entry that was deleted before it was saved */
@unmanaged
class Kept {
  bytes: f64;
  next: usize;
  entry: usize;
  position: u32;

  @inline static at(ptr: usize): Kept {
    return changetype<Kept>(ptr);
  }
}

/** The size of a value is estimated from this many elements. */
const SAMPLES: u32 = 4;

const cursorPointer: usize = memory.data(64, 16);

/** The database that was selected last in the file, and the one in the side stream; -1: none yet. */
let selected: i32 = -1;
let sideSelected: i32 = -1;
/** The entry of the current big value, or 0. */
let currentEntry: usize = 0;
/** The `Kept` of the current entry if its key was deleted, or 0. */
let currentKept: usize = 0;
/** The entry whose value a command waits for, or 0. */
let waitedFor: usize = 0;
let waitedForPosition: u32 = 0;
let keptFirst: usize = 0;
let keptLast: usize = 0;

/**
 * Methods that allocate return false when memory is short. Except for `keep`, the caller must then fail the snapshot.
 */
export class SnapshotRecords {
  /** The number of keys that have been saved, including one that is partly saved. */
  static count: u32 = 0;

  static begin(): void {
    SnapshotRecords.count = 0;
    if (!RecordForm.isDigest) LaterValues.forget();
    selected = -1;
    sideSelected = -1;
  }

  /** Frees the entries that only the snapshot still uses. */
  static drop(): void {
    if (currentKept != 0) dropKept(currentKept);
    currentKept = 0;
    currentEntry = 0;
    waitedFor = 0;
    while (keptFirst != 0) {
      const next = Kept.at(keptFirst).next;
      dropKept(keptFirst);
      keptFirst = next;
    }
    keptLast = 0;
  }

  @inline static isCurrent(e: usize): bool {
    return currentEntry == e;
  }

  @inline static pointsTo(e: usize): bool {
    return currentEntry == e || waitedFor == e;
  }

  /** Whether there is a current big value, or one that must be saved before the walk continues. */
  @inline static get pending(): bool {
    return currentEntry != 0 || waitedFor != 0 || keptFirst != 0;
  }

  /** Whether a command waits for a value. */
  @inline static get hasWaitingCommand(): bool {
    return waitedFor != 0;
  }

  /** Must be called before records are written with `add`. */
  static open(aside: bool): void {
    RdbWriter.begin(aside ? SnapshotOutput.side : SnapshotOutput.main);
    RdbWriter.family = RecordForm.family;
  }

  /** Writes the whole record of an entry. */
  static add(saved: SavedDatabase, e: usize): void {
    SnapshotRecords.count++;
    selected = RecordForm.select(saved, selected);
    RecordForm.write(e);
  }

  static close(aside: bool): bool {
    return !RdbWriter.failed && SnapshotOutput.written(aside);
  }

  /** Saves an entry before it changes. */
  static addNow(database: Database, e: usize): bool {
    if (e == currentEntry) return finishCurrent();
    const aside = currentEntry != 0;
    const saved = SavedDatabase.at(SavedDatabases.positionOf(database));
    SnapshotRecords.open(aside);
    if (aside) {
      SnapshotRecords.count++;
      sideSelected = RecordForm.select(saved, sideSelected);
      RecordForm.write(e);
    } else SnapshotRecords.add(saved, e);
    if (waitedFor == e) waitedFor = 0;
    SnapshotMarks.markSaved(e);
    return SnapshotRecords.close(aside);
  }

  /** Begins saving a big value. */
  static beginBig(e: usize, position: u32): bool {
    currentEntry = e;
    SnapshotRecords.count++;
    SnapshotRecords.open(false);
    selected = RecordForm.select(SavedDatabase.at(position), selected);
    RecordForm.begin(e, SaveCursor.at(cursorPointer));
    return SnapshotRecords.close(false);
  }

  /**
   * Continues saving the `pending` values, until the buffered output reaches `until` bytes or `elementsMax` elements
   * have been written.
   */
  static continuePending(elementsMax: u32, until: usize): bool {
    if (currentEntry == 0) {
      if (waitedFor != 0) return SnapshotRecords.beginBig(waitedFor, waitedForPosition);
      currentKept = keptFirst;
      const kept = Kept.at(currentKept);
      keptFirst = kept.next;
      if (keptFirst == 0) keptLast = 0;
      return SnapshotRecords.beginBig(kept.entry, kept.position);
    }
    SnapshotRecords.open(false);
    StepLimits.set(elementsMax, SnapshotOutput.main.length + until - SnapshotOutput.waiting);
    const done = RecordForm.continueWriting(currentEntry, SaveCursor.at(cursorPointer));
    return SnapshotRecords.close(false) && (!done || endCurrent());
  }

  /**
   * Must be called before an entry is deleted. Returns true when the snapshot now owns the entry, and false when the
   * entry must be saved first.
   */
  static keep(database: Database, e: usize): bool {
    if (!canAllocate(offsetof<Kept>())) return false;
    const ptr = alloc(offsetof<Kept>());
    const kept = Kept.at(ptr);
    kept.next = 0;
    kept.entry = e;
    kept.position = SavedDatabases.positionOf(database);
    kept.bytes = <f64>valueBytes(e, SAMPLES);
    SnapshotMarks.keptBytes += kept.bytes;
    if (waitedFor == e) waitedFor = 0;
    if (e == currentEntry) currentKept = ptr;
    else {
      if (keptFirst == 0) keptFirst = ptr;
      else Kept.at(keptLast).next = ptr;
      keptLast = ptr;
    }
    return true;
  }

  /**
   * Requests that an entry is saved next, because a command waits for it. Only the first request is stored; commands
   * that wait for another entry try again after this one is saved.
   */
  static requestSaving(database: Database, e: usize): void {
    if (waitedFor != 0) return;
    waitedFor = e;
    waitedForPosition = SavedDatabases.positionOf(database);
  }
}

/** Saves the rest of the current big value at once. */
function finishCurrent(): bool {
  SnapshotRecords.open(false);
  StepLimits.clear();
  const cursor = SaveCursor.at(cursorPointer);
  while (!RecordForm.continueWriting(currentEntry, cursor) && !RdbWriter.failed);
  return SnapshotRecords.close(false) && endCurrent();
}

/** Ends the current big value after it was saved completely. */
function endCurrent(): bool {
  const e = currentEntry;
  currentEntry = 0;
  if (waitedFor == e) waitedFor = 0;
  if (currentKept == 0) SnapshotMarks.markSaved(e);
  else dropKept(currentKept);
  currentKept = 0;
  if (sideSelected >= 0) selected = -1;
  sideSelected = -1;
  return SnapshotOutput.appendSide();
}

function dropKept(ptr: usize): void {
  SnapshotMarks.keptBytes -= Kept.at(ptr).bytes;
  freeEntry(Kept.at(ptr).entry);
  free(ptr);
}
