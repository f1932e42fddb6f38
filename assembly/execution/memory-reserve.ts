/** Ensures before a write that there is enough memory, so that the command need not check each small allocation. */

import { ClientFlag } from "../abi";
import { ClientState } from "../base/client";
import { Arg, argc, client, clientFlags, Settings } from "../base/frame";
import { canAllocateAll } from "../base/memory";
import { isMemoryTight, memoryLeft, memoryMax } from "../base/pages";
import { closeLargestClient } from "../base/pending-input";
import { Command, CommandFlag } from "../command-ids";
import { CommandRow } from "../command-table";
import { recoverBeforeWrite, recoverFor, STEP_WORK } from "../defrag/pace";
import { freeForAllocation } from "../keyspace/eviction";
import { isRecreating } from "../keyspace/import-mode";
import { Journal } from "../keyspace/journal";
import { SlotDirectory } from "../keyspace/slot-directory";
import { largestTable } from "../keyspace/slot-table";
import { Setting } from "../settings";

const MEMORY_MAX: u64 = 0xf0000000;
/** For an entry that is rewritten, and a small string that becomes a raw one. */
const ENTRY_BYTES: u64 = 16384;
/** Strings of at least this length have their own allocation, which is not copied when the entry changes. */
const LONG_VALUE: u32 = 32768;
/** A replica holds a write this many more times until it has applied it: as input, in its journal, and for its file. */
const REPLICA_COPIES: f64 = 3;
/** Smaller writes always fit into the room that the budget keeps free. */
const LARGE_WRITE: usize = 1 << 20;

/** Commands that only remove data. They must work when there is no memory left. */
function onlyRemoves(id: u32): bool {
  return (
    id == Command.Del ||
    id == Command.Unlink ||
    id == Command.GetDel ||
    id == Command.DelEx ||
    id == Command.DelIfEq ||
    id == Command.HDel ||
    id == Command.HGetDel ||
    id == Command.SRem ||
    id == Command.SPop ||
    id == Command.JsonDel ||
    id == Command.JsonForget ||
    id == Command.FlushDb ||
    id == Command.FlushAll
  );
}

/** Commands that store a long value without a copy, when it was received in its own allocation. */
function keepsValue(id: u32): bool {
  return (
    id == Command.Set ||
    id == Command.SetEx ||
    id == Command.PSetEx ||
    id == Command.SetNx ||
    id == Command.GetSet
  );
}

/**
 * Checks the memory that a write may need without asking for it. For each argument: the argument itself, an entry and a
 * bucket. For each key: a block of slots. Once: a larger table. In the journal: the arguments, and a DEL for each key
 * that has expired.
 */
function hasEnoughMemory(row: CommandRow): bool {
  let bytes: u64 = (<u64>argc) << 7;
  let longest: u32 = 0;
  for (let i: u32 = 1; i < argc; i++) {
    const length = Arg.length(i);
    bytes += (<u64>length) << 1;
    if (length > longest) longest = length;
  }
  const isLongValue = longest > LONG_VALUE && Arg.length(1) <= LONG_VALUE;
  // The value is in the journal once, since it needs no DEL, and it is not copied when its entry is rewritten.
  if (isLongValue && row.firstKey == row.lastKey) bytes -= longest;
  if (bytes > MEMORY_MAX) return false;
  // The journal may need as much again.
  if (isMemoryTight || bytes > LONG_VALUE) recoverFor(<usize>min(bytes << 1, MEMORY_MAX));
  if (!Journal.reserve(<usize>bytes)) return false;
  if (isLongValue && keepsValue(row.id) && ClientState.at(client).ownedArguments != 0) {
    bytes -= longest;
    longest = 0;
  }
  const table = largestTable << 1;
  // One more key is for a destination that an option names, as in SORT ... STORE.
  const keys = row.lastKey > 0 ? <u32>row.lastKey + 1 : argc;
  bytes += <u64>table + ENTRY_BYTES + SlotDirectory.bytesFor(keys);
  longest = max(max(longest, <u32>table), <u32>ENTRY_BYTES);
  if (bytes <= MEMORY_MAX && canAllocateAll(<usize>bytes, longest)) return true;
  return onlyRemoves(row.id);
}

function argumentBytes(): usize {
  let bytes: usize = 0;
  for (let i: u32 = 1; i < argc; i++) bytes += Arg.length(i);
  return bytes;
}

/**
 * Ensures that the write has enough memory. If necessary, frees garbage at once and evicts keys. Returns false when
 * memory is still short.
 */
export function reserveMemory(row: CommandRow): bool {
  // The commands of a transaction were checked together, when they were queued.
  const mustCheck =
    Settings.isOn(Setting.SharesBudget) && (clientFlags & ClientFlag.Executing) == 0;
  if (mustCheck && !replicasHaveRoom(row, argumentBytes())) return false;
  for (let tries: u32 = 0; !hasEnoughMemory(row); tries++) {
    if (freeForAllocation(tries, argumentBytes())) continue;
    // Data that our primary has stored must be stored here too, so another client may lose its connection for it.
    if ((clientFlags & ClientFlag.Primary) == 0 || !closeLargestClient(ClientState.at(client))) {
      return hasEnoughMemory(row);
    }
  }
  return true;
}

/**
 * Returns false if a write or a transaction of this size would take a replica beyond its budget. A replica cannot refuse
 * it, so the primary must. A cache evicts a limited number of keys for it, unless it is far too large.
 */
export function replicasHaveRoom(row: CommandRow, bytes: usize): bool {
  if (bytes < LARGE_WRITE || !Settings.isOn(Setting.SharesBudget)) return true;
  if ((row.flags & CommandFlag.DenyOom) == 0 || isRecreating()) return true;
  const needed = min(<f64>bytes * REPLICA_COPIES, <f64>MEMORY_MAX);
  recoverFor(<usize>needed);
  for (let tries: u32 = 0; memoryLeft() < needed; tries++) {
    if (<f64>bytes > memoryMax() / 8 || !freeForAllocation(tries, <usize>needed)) return false;
  }
  return true;
}

/**
 * Lets a command that may write recover memory first, while memory is tight. Returns true if other clients should run
 * before the command is tried again.
 */
export function yieldsForRecovery(row: CommandRow): bool {
  const mayWrite = (row.flags & (CommandFlag.Write | CommandFlag.MayReplicate)) != 0;
  if (!mayWrite && row.id != Command.Exec) return false;
  // A command is parsed again after each step, which must not take longer than the step.
  while (recoverBeforeWrite(STEP_WORK + argc)) {
    if ((clientFlags & ClientFlag.Internal) == 0) return true;
  }
  return false;
}
