/** Helpers shared by the Bloom filter commands. Each of these commands takes a single key, as its first argument. */

import { Encoding, ValueType } from "../../abi";
import { Arg, slot } from "../../base/frame";
import { canAllocateAll } from "../../base/memory";
import { Entry, setPointer } from "../../keyspace/entry";
import { fitsMemoryLimits } from "../../keyspace/eviction";
import { isReplayed } from "../../keyspace/import-mode";
import {
  addEntry,
  currentDatabase,
  lookupRead,
  lookupWrite,
  rejectType,
} from "../../keyspace/keyspace";
import { replyError } from "../../protocol/reply";
import { noteModuleType } from "../../rdb/later-values";
import { Filter, isUnfinished, LAYER_BYTES_MAX } from "../../structures/bloom/filter";
import { DirtyCount } from "../dirty";

export const NOT_FOUND = "ERR not found";
/** Less than this may exceed `maxmemory`, as any small write does. */
const CHECKED_BYTES: u64 = 64 << 10;

export function findForRead(): usize {
  return lookupRead(currentDatabase(), slot, Arg.ptr(1), Arg.length(1));
}

export function findForWrite(): usize {
  return lookupWrite(currentDatabase(), slot, Arg.ptr(1), Arg.length(1));
}

/** Returns the filter of an entry (0: none), or null after an error reply. */
export function existingFilter(e: usize): Filter | null {
  if (e == 0) replyError(NOT_FOUND);
  return e == 0 || rejectType(e, ValueType.Bloom) ? null : Filter.at(Entry.pointer(e));
}

/**
 * Replies an error and returns true if the entry's filter still lacks chunks. It would deny items that it has, and a
 * later chunk would overwrite new ones. What a primary or a file has must be stored all the same.
 */
export function rejectUnfinished(e: usize): bool {
  if (!isUnfinished(Filter.at(Entry.pointer(e))) || isReplayed()) return false;
  replyError("ERR the filter is incomplete. Send its last BF.LOADCHUNK, or delete the key");
  return true;
}

/**
 * A short command can ask for gigabytes, so the limits are checked before. What a primary or a file has must be stored.
 */
export function mayTake(bytes: u64): bool {
  if (bytes < CHECKED_BYTES) return true;
  if (bytes > <u64>u32.MAX_VALUE || (!isReplayed() && !fitsMemoryLimits(<f64>bytes))) return false;
  return canAllocateAll(<usize>bytes, min(<u32>bytes, LAYER_BYTES_MAX));
}

/** Creates the key, which was just looked up in vain. Returns its entry. */
export function storeFilter(filter: Filter): usize {
  const database = currentDatabase();
  const key = Arg.ptr(1);
  const e = addEntry(database, slot, key, Arg.length(1), ValueType.Bloom, Encoding.Bloom, -1, 0);
  setPointer(e, Encoding.Bloom, changetype<usize>(filter));
  countChange();
  return e;
}

export function countChange(): void {
  DirtyCount.increment();
  noteModuleType(ValueType.Bloom);
}
