/**
 * Emptying databases. A flushed database is replaced by an empty one at once. The old one is freed immediately, or
 * lazily, in slices between event loop iterations. It is kept while a running snapshot still reads it.
 */

import { Stat } from "../abi";
import { canAllocate, usedMemory } from "../base/memory";
import { Stats } from "../base/stats";
import { signalDatabase } from "./blocking";
import {
  countDatabases,
  Database,
  databaseAt,
  databaseExists,
  existingCount,
  freeDatabase,
  nextExisting,
  releaseUnused,
  replaceDatabase,
} from "./database";
import { freeGarbage, hasGarbage } from "./lazy-free";
import { SnapshotMarks } from "./snapshot-marks";
import { invalidateDatabase } from "./tracking";
import { freeEntries } from "./walk";
import { exchangeBytes, exchangeWatchers, touchDatabase } from "./watch";
import { forgetReplicaKeys } from "./writable-replica-keys";

/**
 * Limits how many flushed databases may wait to be freed lazily. If more databases than this exist, their number is the
 * limit. Beyond it, a flushed database is freed immediately, unless the running snapshot still reads it.
 */
const GARBAGE_MAX: u32 = 64;
let firstGarbage: usize = 0;
let garbageCount: u32 = 0;
let keepsFlushed: bool = false;
/** The part of `SnapshotMarks.keptBytes` that is in flushed databases. */
let keptBytes: f64 = 0;

/** Called for a database that is freed although the snapshot still needs it. */
let freedEarlyHook: (database: Database) => void = ignoreFreed;

function ignoreFreed(_database: Database): void {}

export function onDatabaseFreedEarly(hook: (database: Database) => void): void {
  freedEarlyHook = hook;
}

/** While this is on, flushed databases are kept for the snapshot. */
export function keepFlushedDatabases(on: bool): void {
  keepsFlushed = on;
  SnapshotMarks.keptBytes -= keptBytes;
  keptBytes = 0;
}

/** Counts a database as memory of the snapshot instead of as data. Its size is estimated from its share of the keys. */
function countAsKept(database: Database): void {
  let keys: f64 = 0;
  for (let index = nextExisting(0); index < countDatabases(); index = nextExisting(index + 1)) {
    keys += <f64>databaseAt(index).keys;
  }
  const dataBytes = max(<f64>usedMemory() - SnapshotMarks.keptBytes, 0);
  const bytes = floor((dataBytes * <f64>database.keys) / keys);
  keptBytes += bytes;
  SnapshotMarks.keptBytes += bytes;
}

/** Empties the database with that index; -1: all databases. */
export function flush(index: i32, lazily: i32): void {
  invalidateDatabase(index);
  if (index >= 0) flushOne(<u32>index, lazily != 0);
  else {
    forgetReplicaKeys();
    for (let each: u32 = 0; each < countDatabases(); each++) flushOne(each, lazily != 0);
  }
  releaseUnused();
}

function flushOne(index: u32, lazily: bool): void {
  if (!databaseExists(index)) return;
  const database = databaseAt(index);
  if (database.keys == 0) return;
  touchDatabase(index, -1);
  signalDatabase(index, true, -1);
  if (!canAllocate(exchangeBytes(database))) {
    // There is no memory for a second database, so empty the database in place.
    if (keepsFlushed) freedEarlyHook(database);
    freeEntries(database, u32.MAX_VALUE);
    return;
  }
  if (keepsFlushed && database.savedPosition >= 0) countAsKept(database);
  const fresh = replaceDatabase(database);
  exchangeWatchers(database, fresh);
  retire(database, lazily);
}

/** Frees a database that is not in use any more, or keeps it for the running snapshot. */
export function retire(database: Database, lazily: bool): void {
  const mayWait = lazily && garbageCount < max(GARBAGE_MAX, existingCount);
  if (!mayWait && database.savedPosition < 0) {
    freeEntries(database, u32.MAX_VALUE);
    freeDatabase(database);
    return;
  }
  Stats.add(Stat.LazyfreePending, database.keys);
  database.nextFlushed = firstGarbage;
  firstGarbage = changetype<usize>(database);
  garbageCount++;
}

/** Frees about `budget` keys or elements of large values. Returns how many keys and values still wait to be freed. */
export function lazyFree(budget: u32): u32 {
  const elements = freeGarbage(budget);
  if (elements > 0) return <u32>Stats.get(Stat.LazyfreePending);
  if (keepsFlushed || garbageCount == 0) return 0;
  let left = budget;
  while (firstGarbage != 0) {
    const database = changetype<Database>(firstGarbage);
    const freed = freeEntries(database, left);
    Stats.add(Stat.LazyfreePending, -(<f64>freed));
    Stats.add(Stat.LazyfreedKeys, freed);
    if (database.keys > 0) break;
    left -= min(left, freed);
    firstGarbage = database.nextFlushed;
    freeDatabase(database);
    garbageCount--;
  }
  return <u32>Stats.get(Stat.LazyfreePending);
}

/** Frees some garbage because memory is short. Returns false when there was none. */
export function freeSomeGarbage(): bool {
  if (!canFreeGarbage()) return false;
  lazyFree(4096);
  return true;
}

export function canFreeGarbage(): bool {
  return hasGarbage() || (garbageCount != 0 && !keepsFlushed);
}
