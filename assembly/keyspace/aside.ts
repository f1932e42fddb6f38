/**
 * A second set of databases, into which a new data set is loaded while the old one is still being served. Commands
 * cannot see the new data until it replaces the old.
 */
import { alloc, free } from "../base/memory";
import { signalDatabase } from "./blocking";
import {
  countDatabases,
  Database,
  databaseAt,
  markTracked,
  newDatabase,
  putDatabase,
} from "./database";
import { flush, retire } from "./flush";
import { moveWatchers, touchDatabase } from "./watch";

/** An array with the address (u32) of each database, or 0 for a database into which no key has been loaded. */
let databases: usize = 0;

/** Returns the database with that index, or 0 if it was not created yet. */
export function asideDatabase(index: u32): usize {
  return databases == 0 ? 0 : load<usize>(databases + ((<usize>index) << 2));
}

/** Creates the database with that index. The allocation is so small that it needs no `canAllocate` check. */
export function createAside(index: u32): usize {
  const bytes = (<usize>countDatabases()) << 2;
  if (databases == 0) {
    databases = alloc(bytes);
    memory.fill(databases, 0, bytes);
  }
  const made = changetype<usize>(newDatabase(index));
  store<usize>(databases + ((<usize>index) << 2), made);
  return made;
}

/**
 * Replaces the data set by the one that was loaded. The old one is freed as by FLUSHALL, and clients that watch keys or
 * wait for them are treated as by SWAPDB.
 */
export function adoptAside(lazily: i32): void {
  flush(-1, lazily);
  if (databases == 0) return;
  for (let index: u32 = 0; index < countDatabases(); index++) {
    const loaded = asideDatabase(index);
    if (loaded == 0) continue;
    const empty = databaseAt(index);
    putDatabase(index, changetype<Database>(loaded));
    moveWatchers(empty, changetype<Database>(loaded));
    markTracked(changetype<Database>(loaded));
    touchDatabase(index, -1);
    signalDatabase(index, false, -1);
    retire(empty, false);
  }
  free(databases);
  databases = 0;
}

/** Frees what was loaded, in slices. */
export function dropAside(): void {
  if (databases == 0) return;
  for (let index: u32 = 0; index < countDatabases(); index++) {
    const loaded = asideDatabase(index);
    if (loaded != 0) retire(changetype<Database>(loaded), true);
  }
  free(databases);
  databases = 0;
}
