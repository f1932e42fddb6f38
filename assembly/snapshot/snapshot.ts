/**
 * A snapshot without fork: it saves the whole data set in its state at `snapshotBegin`, in slices between event loop
 * iterations (turns). The result is an RDB file, the commands that create the data set, or a digest (`form.ts`).
 *
 * At the start, every slot that has keys is marked. `snapshotNext` walks through these slots key by key, and through
 * big values element by element (`records.ts`). `snapshot-marks.ts` records what is saved. An entry that is not saved
 * yet is saved before it changes (`saveBeforeChange`), so the file always has the state at the start. Nothing is
 * copied in advance.
 *
 * Databases are identified by address. SWAPDB moves them and FLUSHALL detaches them, but `keepFlushedDatabases` keeps a
 * detached one until the end. Entries that are saved out of order may need another SELECTDB; an RDB file may contain
 * any number of them.
 *
 * The bytes wait until the host takes them (`output.ts`). The walk needs no free memory for them, and a write waits
 * if there is none for a copy of its keys (`burden.ts`). Only a write that cannot wait makes the snapshot fail for lack
 * of memory. The snapshot then frees what it holds, and the command continues.
 */

import { Family, Frame, Interest, SnapshotForm, ValueType } from "../abi";
import { publishFrame, Settings, setFrame, setNow, setOwnGate } from "../base/frame";
import { canBorrow } from "../base/memory";
import { TimeSlice } from "../base/time-slices";
import { DigestForm } from "../digest/digest";
import { Digest } from "../digest/hash";
import { Database, SLOT_COUNT } from "../keyspace/database";
import { Entry } from "../keyspace/entry";
import { keepFlushedDatabases, onDatabaseFreedEarly } from "../keyspace/flush";
import { SnapshotMarks } from "../keyspace/snapshot-marks";
import { isBig } from "../keyspace/snapshot-progress";
import { stringLength } from "../keyspace/string-value";
import { SCAN_MAX, SlotWalk, scanBucket, scanNext } from "../keyspace/walk";
import { onSnapshotWrite } from "../keyspace/watch";
import { Opcode } from "../rdb/format";
import { StepLimits } from "../rdb/save-cursor";
import { RdbWriter } from "../rdb/writer";
import { Gate, Setting } from "../settings";
import { Dict } from "../structures/dict/layout";
import { TreeCursor } from "../structures/id-tree/id-tree";
import { leavesRoomForCommand, retryCopies } from "./burden";
import { RecordForm } from "./form";
import { SnapshotOutput } from "./output";
import { SnapshotRecords } from "./records";
import { SavedDatabase, SavedDatabases } from "./saved-databases";

/**
 * Converts a slice's budget in bytes to a limit on elements, so that a slice that produces little output still ends.
 */
const BYTES_PER_ELEMENT: u32 = 8;
/**
 * A step may overrun the slice's budget by this multiple in order to finish the keys that it has collected. Stopping
 * earlier would mean collecting them again.
 */
const ROW_BUDGETS: usize = 3;
/** A slot whose table has at most this many buckets is saved in one step, in bucket order rather than hash order. */
const SMALL_TABLE: u32 = 64;
/**
 * The number of distinct marks that fit in an entry's four bits. An aborted snapshot can leave its mark behind, so all
 * entries must be cleared once this many have done so.
 */
const MARKS: u32 = 15;

let running: bool = false;
let failed: bool = false;
/** Set once the whole snapshot, including any trailer, has been written to the output. */
let finished: bool = false;
/** The current database, and the next slot to look at. */
let position: u32 = 0;
let nextSlot: u32 = 0;
/** How many elements the slice may still process. */
let elementsLeft: u32 = 0;
/** The amount of buffered output, in bytes, at which a step stops even though it has collected further keys. */
let rowEnd: usize = 0;
/** The number of snapshots since the last complete one that have left marks on entries. */
let leftMarks: u32 = 0;
let coversAllSlots: bool = false;

const cells: usize = memory.data(SCAN_MAX * 4, 16);

/**
 * Starts a snapshot. The `headerLength` bytes at `header` are the start of the file: signature, auxiliary fields,
 * functions. `slots` selects the slots to save: 0 for all, or the address of one bit for each. Returns 0 when a
 * snapshot is running or memory is short.
 */
export function snapshotBegin(
  header: usize,
  headerLength: u32,
  nowMs: f64,
  form: SnapshotForm,
  slots: usize,
  family: Family,
): i32 {
  if (running) return 0;
  if (!canBorrow(SavedDatabases.bytes())) return 0;
  setNow(<i64>nowMs);
  SavedDatabases.begin(slots);
  coversAllSlots = slots == 0;
  running = true;
  failed = false;
  finished = false;
  position = 0;
  nextSlot = 0;
  if (leftMarks == MARKS) {
    SavedDatabases.clearMarks();
    leftMarks = 0;
  }
  SnapshotMarks.mark = leftMarks + 1;
  SnapshotMarks.marked = false;
  SnapshotMarks.database = 0;
  RecordForm.current = form;
  RecordForm.family = family;
  SnapshotRecords.begin();
  SnapshotOutput.begin();
  RdbWriter.begin(SnapshotOutput.main);
  RdbWriter.mayUseSpare = true;
  if (RecordForm.isDigest) DigestForm.begin(header);
  else RdbWriter.bytes(header, headerLength);
  RdbWriter.mayUseSpare = false;
  // Without its beginning, the file would not be valid.
  if (RdbWriter.failed) fail();
  keepFlushedDatabases(true);
  onSnapshotWrite(saveBeforeChange, keepBeforeRemoval);
  onDatabaseFreedEarly(databaseFreedEarly);
  setOwnGate(Gate.Saving, true);
  snapshotShowOutput();
  return 1;
}

/**
 * Continues the snapshot until about `budget` bytes are buffered, or a corresponding number of elements is processed.
 * Points `Frame.OutputPtr` at the first piece of buffered output. Returns 1 if more will follow, 0 if this piece
 * completes the file, and -1 if the snapshot has failed.
 */
export function snapshotNext(budget: u32): i32 {
  if (!running) return -1;
  return produce(budget, <usize>max<u32>(budget, 1));
}

/**
 * Like `snapshotNext`, but produces `budget` more bytes however many are already buffered. The host uses this while a
 * command is waiting for a value to be saved.
 */
export function snapshotNextUrgent(budget: u32): i32 {
  if (!running) return -1;
  return produce(budget, SnapshotOutput.waiting + <usize>max<u32>(budget, 1));
}

function produce(budget: u32, until: usize): i32 {
  elementsLeft = max<u32>(budget / BYTES_PER_ELEMENT, 1);
  rowEnd = until + <usize>budget * ROW_BUDGETS;
  Digest.hashedBytes = 0;
  retryCopies();
  RdbWriter.mayUseSpare = true;
  while (!failed && !finished && elementsLeft > 0 && spentBytes() < until) {
    if (!step(until)) break;
  }
  RdbWriter.mayUseSpare = false;
  snapshotShowOutput();
  if (failed) return -1;
  return finished ? 0 : 1;
}

/** Returns the bytes that count against the budget. */
function spentBytes(): usize {
  return SnapshotOutput.waiting + Digest.hashedBytes;
}

/** Returns false when the host must take the waiting bytes before the snapshot can continue. */
function step(until: usize): bool {
  if (SnapshotOutput.hasBlocks && SnapshotOutput.usesSpare) return false;
  if (SnapshotRecords.pending) {
    StepLimits.elementsLeft = elementsLeft;
    const done = SnapshotRecords.continuePending(elementsLeft, until);
    elementsLeft = StepLimits.elementsLeft - 1;
    if (!done) fail();
  } else if (position < SavedDatabases.count) advance();
  else if (SnapshotOutput.hasBlocks) return false;
  else finish();
  return true;
}

// The walk.

/** Saves the next keys of the current slot, or moves to the next slot or database. */
function advance(): void {
  const saved = SavedDatabase.at(position);
  const database = changetype<Database>(saved.database);
  for (; nextSlot < SLOT_COUNT; nextSlot = database.nextAllocated(nextSlot + 1)) {
    const table = database.table(nextSlot);
    if ((table.interest & Interest.Snapshot) == 0) continue;
    if (table.bucketCount != 0) {
      saveKeys(saved, database);
      return;
    }
    table.interest &= ~(<u32>Interest.Snapshot);
  }
  position++;
  nextSlot = 0;
}

function saveKeys(saved: SavedDatabase, database: Database): void {
  const table = database.table(nextSlot);
  if (SnapshotMarks.slot != nextSlot || SnapshotMarks.database != changetype<usize>(database)) {
    SnapshotMarks.database = changetype<usize>(database);
    SnapshotMarks.slot = nextSlot;
    SnapshotMarks.hash = 0;
  }
  let count: u32 = 0;
  let next: u32 = 0;
  if (SnapshotMarks.hash == 0 && table.walkCount <= SMALL_TABLE) {
    SlotWalk.start(table);
    for (let e = SlotWalk.next(); e != 0; e = SlotWalk.next()) {
      store<usize>(cells + ((<usize>count) << 2), e);
      count++;
    }
  } else {
    count = scanBucket(table, SnapshotMarks.hash, cells);
    next = scanNext;
  }
  elementsLeft -= min<u32>(elementsLeft, count + 1);
  for (let i: u32 = 0; i < count; i++) {
    const e = load<usize>(cells + ((<usize>i) << 2));
    if (Entry.mark(e) == SnapshotMarks.mark || !isBig(e)) continue;
    if (!SnapshotRecords.beginBig(e, position)) fail();
    return;
  }
  SnapshotRecords.open(false);
  for (let i: u32 = 0; i < count && !RdbWriter.failed; i++) {
    const e = load<usize>(cells + ((<usize>i) << 2));
    const mark = Entry.mark(e);
    if (mark != 0) Entry.setMark(e, 0);
    if (mark == SnapshotMarks.mark) continue;
    SnapshotRecords.add(saved, e);
    if (spentBytes() < rowEnd || i + 1 == count) continue;
    markSaved(i + 1);
    if (!SnapshotRecords.close(false)) fail();
    return;
  }
  if (!SnapshotRecords.close(false)) {
    fail();
    return;
  }
  SnapshotMarks.hash = next;
  if (next != 0) return;
  table.interest &= ~(<u32>Interest.Snapshot);
  nextSlot++;
}

/** Marks the first `end` collected keys as saved, so that they are skipped when an interrupted step is repeated. */
function markSaved(end: u32): void {
  for (let i: u32 = 0; i < end; i++)
    SnapshotMarks.markSaved(load<usize>(cells + ((<usize>i) << 2)));
}

function finish(): void {
  finished = true;
  if (RecordForm.current == SnapshotForm.Commands) return;
  RdbWriter.begin(SnapshotOutput.main);
  if (RecordForm.isDigest) DigestForm.end();
  else {
    RdbWriter.byte(Opcode.Eof);
    if (!RdbWriter.failed) SnapshotOutput.end();
    RdbWriter.u64(Settings.isOn(Setting.RdbChecksum) ? SnapshotOutput.checksum : 0);
  }
  if (RdbWriter.failed) fail();
}

// Changes during the snapshot.

/** Saves an unsaved entry that is about to change. Preserves the global iterators, which the command may be using. */
function saveBeforeChange(database: Database, e: usize): void {
  if (!running || failed) return;
  TimeSlice.addHeavy();
  const at = Dict.at;
  const leaf = TreeCursor.leaf;
  const index = TreeCursor.index;
  if (!SnapshotRecords.addNow(database, e)) fail();
  // The command has already passed its memory check. If saving has used up that memory, fail the snapshot to free it.
  const valueCopy: u32 = Entry.type(e) == ValueType.String ? stringLength(e) : 0;
  if (!failed && !leavesRoomForCommand(valueCopy)) fail();
  Dict.at = at;
  TreeCursor.leaf = leaf;
  TreeCursor.index = index;
}

/**
 * Called before an unsaved entry is deleted. Returns true if the snapshot takes ownership of the entry, and will free
 * it after saving it.
 */
function keepBeforeRemoval(database: Database, e: usize): bool {
  if (!running || failed) return false;
  if ((SnapshotRecords.isCurrent(e) || isBig(e)) && SnapshotRecords.keep(database, e)) return true;
  saveBeforeChange(database, e);
  return false;
}

/**
 * Requests that the big value of an entry is saved next, because a command waits for it. Returns false when no snapshot
 * will save it, so that the value may change now.
 */
export function requestSaving(database: Database, e: usize): bool {
  if (!running || failed) return false;
  SnapshotRecords.requestSaving(database, e);
  return true;
}

export function isSnapshotAlive(): bool {
  return running && !failed;
}

/** Returns 1 when a command waits for a value, otherwise 0. */
export function snapshotHasWaitingClient(): i32 {
  return SnapshotRecords.hasWaitingCommand ? 1 : 0;
}

/**
 * Called when a flushed database is freed although `keepFlushedDatabases` is set (there was no memory).
 * Fails if the snapshot still needs the database.
 */
function databaseFreedEarly(database: Database): void {
  if (database.savedPosition < 0) return;
  if (running && !finished && !failed && <u32>database.savedPosition >= position) fail();
  SavedDatabases.forget(database);
}

/** Returns how many keys the running snapshot has saved, or begun to save. */
export function snapshotSavedKeys(): u32 {
  return running ? SnapshotRecords.count : 0;
}

/** Returns how many keys the running snapshot saves in total. */
export function snapshotTotalKeys(): f64 {
  return running ? SavedDatabases.keys() : 0;
}

/**
 * Points `Frame.OutputPtr` at the first piece of buffered output, and returns its length. The output includes records
 * that were written since `snapshotNext`.
 */
export function snapshotShowOutput(): u32 {
  publishFrame();
  setFrame(Frame.OutputPtr, <u32>SnapshotOutput.base);
  setFrame(Frame.OutputLength, <u32>SnapshotOutput.length);
  return <u32>SnapshotOutput.length;
}

/** Must be called after the host has taken the bytes that `snapshotShowOutput` has shown. */
export function snapshotDropOutput(): void {
  SnapshotOutput.dropFirst();
  publishFrame();
}

/** Ends the snapshot with a failure. Frees its memory at once, because memory is short. */
function fail(): void {
  failed = true;
  SnapshotRecords.drop();
  SnapshotOutput.drop();
}

/** Ends the snapshot, complete or not: removes the remaining marks and releases flushed databases. */
export function snapshotEnd(): void {
  if (!running) return;
  running = false;
  retryCopies();
  SnapshotRecords.drop();
  SnapshotOutput.drop();
  SavedDatabases.end();
  // A complete walk has removed its own marks. It has removed older ones only in the slots that it has covered.
  const isComplete = finished && !failed;
  if (isComplete && coversAllSlots) leftMarks = 0;
  else if (!isComplete && SnapshotMarks.marked) leftMarks++;
  SnapshotMarks.mark = 0;
  SnapshotMarks.database = 0;
  setOwnGate(Gate.Saving, false);
  keepFlushedDatabases(false);
  publishFrame();
}
