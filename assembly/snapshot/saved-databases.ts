/**
 * The databases of a snapshot: those that had keys at its start. They are identified by address, because SWAPDB
 * changes their numbers.
 */
import { Interest } from "../abi";
import { alloc, free } from "../base/memory";
import {
  countDatabases,
  Database,
  databaseAt,
  databaseExists,
  existingCount,
  releaseLater,
  SLOT_COUNT,
} from "../keyspace/database";
import { Entry } from "../keyspace/entry";
import { nextOccupied, SlotWalk } from "../keyspace/walk";
import { Opcode } from "../rdb/format";
import { RdbWriter } from "../rdb/writer";

/* SavedDatabase, 20 bytes: a database that had keys at the start */
@unmanaged
export class SavedDatabase {
  database: usize;
  index: u32;
  keys: u32;
  expires: u32;
  /** 1 after the sizes of the database were written. */
  announced: u32;

  @inline static at(position: u32): SavedDatabase {
    return changetype<SavedDatabase>(list + <usize>position * SAVED_BYTES);
  }
}
const SAVED_BYTES: usize = 20;
if (offsetof<SavedDatabase>() != SAVED_BYTES) ERROR("SavedDatabase must be 20 bytes");

let list: usize = 0;
let listCount: u32 = 0;

export class SavedDatabases {
  @inline static get count(): u32 {
    return listCount;
  }

  /** Returns how many keys the databases had at the start. */
  static keys(): f64 {
    let sum: f64 = 0;
    for (let each: u32 = 0; each < listCount; each++) sum += SavedDatabase.at(each).keys;
    return sum;
  }

  /** Returns how many bytes `begin` allocates. */
  static bytes(): usize {
    return <usize>existingCount * SAVED_BYTES;
  }

  /**
   * Lists all databases that have keys, and marks the slots to be saved with `Interest.Snapshot`. `slots` is the
   * address of a bitmap of those slots, or 0 for all slots.
   */
  static begin(slots: usize): void {
    list = alloc(SavedDatabases.bytes());
    listCount = 0;
    for (let index: u32 = 0; index < countDatabases(); index++) {
      if (!databaseExists(index)) continue;
      const database = databaseAt(index);
      if (database.keys > 0) add(database, slots);
    }
  }

  /** Removes the marks of the slots and frees the list. */
  static end(): void {
    for (let each: u32 = 0; each < listCount; each++) {
      const ptr = SavedDatabase.at(each).database;
      if (ptr != 0) SavedDatabases.forget(changetype<Database>(ptr));
    }
    free(list);
    list = 0;
    listCount = 0;
  }

  /** Removes the marks of the database's slots, and allows it to be freed. */
  static forget(database: Database): void {
    for (
      let slot = database.nextAllocated(0);
      slot < SLOT_COUNT;
      slot = database.nextAllocated(slot + 1)
    ) {
      database.table(slot).interest &= ~(<u32>Interest.Snapshot);
    }
    SavedDatabase.at(database.savedPosition).database = 0;
    database.savedPosition = -1;
    releaseLater(database);
  }

  static positionOf(database: Database): u32 {
    if (database.savedPosition < 0) unreachable();
    return database.savedPosition;
  }

  /** Removes the marks that earlier, incomplete snapshots have left on entries. */
  static clearMarks(): void {
    for (let each: u32 = 0; each < listCount; each++) {
      const database = changetype<Database>(SavedDatabase.at(each).database);
      let slot = nextOccupied(database, 0);
      while (slot < SLOT_COUNT) {
        SlotWalk.start(database.table(slot));
        for (let e = SlotWalk.next(); e != 0; e = SlotWalk.next()) Entry.setMark(e, 0);
        slot = nextOccupied(database, slot + 1);
      }
    }
  }
}

function add(database: Database, slots: usize): void {
  const saved = SavedDatabase.at(listCount);
  database.savedPosition = listCount;
  listCount++;
  saved.database = changetype<usize>(database);
  saved.index = database.index;
  saved.keys = database.keys;
  saved.expires = database.expires;
  saved.announced = 0;
  let slot = nextOccupied(database, 0);
  while (slot < SLOT_COUNT) {
    const isSaved = slots == 0 || (load<u8>(slots + (slot >> 3)) & (1 << (slot & 7))) != 0;
    if (isSaved) database.table(slot).interest |= Interest.Snapshot;
    slot = nextOccupied(database, slot + 1);
  }
}

/**
 * Writes the number of the database if it is not the selected one, and the first time also its sizes, which help the
 * reader to allocate its tables. Returns the number.
 */
export function writeSelect(saved: SavedDatabase, before: i32): i32 {
  if (before == <i32>saved.index) return before;
  RdbWriter.byte(Opcode.SelectDb);
  RdbWriter.length(saved.index);
  if (saved.announced == 0) {
    saved.announced = 1;
    RdbWriter.byte(Opcode.ResizeDb);
    RdbWriter.length(saved.keys);
    RdbWriter.length(saved.expires);
  }
  return <i32>saved.index;
}
