/** Ensures before a write that there is enough memory, so that the command need not check each small allocation. */

import { ClientFlag } from "../abi";
import { ClientState } from "../base/client";
import { Arg, argc, client, clientFlags, Settings } from "../base/frame";
import { canAllocateAll } from "../base/memory";
import { isMemoryTight, memoryLeft, memoryMax } from "../base/pages";
import { closeLargestClient } from "../base/pending-input";
import { Command, CommandFlag } from "../command-ids";
import { CommandRow } from "../command-table";
import { clearMissedRun, recoverBeforeWrite, recoverFor, STEP_WORK } from "../defrag/pace";
import { freeForAllocation } from "../keyspace/eviction";
import { isRecreating } from "../keyspace/import-mode";
import { Journal } from "../keyspace/journal";
import { SlotDirectory } from "../keyspace/slot-directory";
import { largestTable } from "../keyspace/slot-table";
import { Setting } from "../settings";

const MEMORY_MAX: u64 = 0xf0000000;
/** An allowance for rebuilding an entry, and for moving an inline string to an allocation of its own. */
const ENTRY_BYTES: u64 = 16384;
/** Strings of at least this length have their own allocation, which is not copied when the entry changes. */
const LONG_VALUE: u32 = 32768;
/**
 * The extra copies of a write that a replica holds while applying it: in its input, its journal and its file buffer.
 */
const REPLICA_COPIES: f64 = 3;
/** Writes below this size always fit in the headroom of a replica's memory budget, so they are not checked. */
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
 * Returns whether there is room for everything that a write may allocate without checking. That is a copy, an entry and
 * a bucket for each argument, a block of slots for each key, and one table resize. Also reserves journal space for the
 * arguments, and for a DEL of each key in case it has expired.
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
  // Each argument was counted twice above. A long value needs to count only once: it never appears in a DEL, and is not
  // copied when its entry is rebuilt.
  if (isLongValue && row.firstKey == row.lastKey) bytes -= longest;
  if (bytes > MEMORY_MAX) return false;
  // Ask for twice the size, because the journal may need as much as the data.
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

/** Like `freeForAllocation`, but first moves objects if that is enough. Call this right after the failed check. */
export function makeRoom(tries: u32, bytes: usize): bool {
  return clearMissedRun() || freeForAllocation(tries, bytes);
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
    if (makeRoom(tries, argumentBytes())) continue;
    // A replica must apply its primary's writes, so as a last resort it disconnects the client that uses most memory.
    if ((clientFlags & ClientFlag.Primary) == 0 || !closeLargestClient(ClientState.at(client))) {
      return hasEnoughMemory(row);
    }
  }
  return true;
}

/**
 * Returns false if a write or transaction of this size would push a replica over its memory budget, judging by this
 * node's free memory. A replica cannot reject a write, so the primary must. With an eviction policy, a limited number
 * of keys is evicted first, unless the write exceeds an eighth of the memory.
 */
export function replicasHaveRoom(row: CommandRow, bytes: usize): bool {
  if (bytes < LARGE_WRITE || !Settings.isOn(Setting.SharesBudget)) return true;
  if ((row.flags & CommandFlag.DenyOom) == 0 || isRecreating()) return true;
  const needed = min(<f64>bytes * REPLICA_COPIES, <f64>MEMORY_MAX);
  recoverFor(<usize>needed);
  for (let tries: u32 = 0; memoryLeft() < needed; tries++) {
    if (<f64>bytes > memoryMax() / 8 || !freeForAllocation(tries, <usize>needed)) return false;
    // Small keys free no pages until their slabs are packed.
    recoverFor(<usize>needed);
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
  // The command is parsed again after each step. Adding `argc` to the step keeps that parsing from dominating the time.
  while (recoverBeforeWrite(STEP_WORK + argc)) {
    if ((clientFlags & ClientFlag.Internal) == 0) return true;
  }
  return false;
}
