/**
 * Limits the memory that a snapshot holds on a nearly full node: output that has not been consumed, and deleted values
 * that are still to be saved. Writes increase both, so they are delayed while the snapshot holds too much. A write
 * is also delayed until its keys are saved, if there is no memory to copy them.
 * `src/node/persistence/snapshots.ts` limits the length of that delay.
 */
import { Arg, argc } from "../base/frame";
import { canAllocateAll } from "../base/memory";
import { PAGE_SIZE, targetPages, usedPages } from "../base/pages";
import { Entry, valueBytes } from "../keyspace/entry";
import { largestTable } from "../keyspace/slot-table";
import { SnapshotMarks } from "../keyspace/snapshot-marks";
import { SnapshotOutput } from "./output";

/** A snapshot needs up to this much even without writes. */
const ORDINARY_BYTES: f64 = 2 * 1024 * 1024;

/** Memory that must remain for a command when an entry is saved in the middle of it. */
const COMMAND_RESERVE: u64 = 4 << 20;
const RESERVE_MAX: u64 = 1 << 30;
/** The size of a value is estimated from this many elements. */
const SAMPLES: u32 = 4;

let hasHeldWrite: bool = false;
/** Whether the delayed write lacks the memory to copy its keys. */
let lacksRoomForCopies: bool = false;

/** Returns whether writes wait for memory, so that the host must take the output even if its reader is slow. */
export function snapshotHoldsTooMuch(): bool {
  return lacksRoomForCopies || isBurden();
}

/**
 * Returns whether the snapshot occupies the spare region, or holds over 1/32 of the memory budget while over 7/8 of it
 * are in use.
 */
function isBurden(): bool {
  if (SnapshotOutput.usesSpare) return true;
  if (usedPages() <= targetPages - (targetPages >> 3)) return false;
  const held = <f64>SnapshotOutput.bytes + SnapshotMarks.keptBytes;
  return held > max(<f64>(targetPages >> 5) * <f64>PAGE_SIZE, ORDINARY_BYTES);
}

export function waitsForMemory(): bool {
  if (!isBurden()) return false;
  hasHeldWrite = true;
  return true;
}

/** Returns a generous estimate of the memory that the output needs for a copy of an entry. */
export function copyBytesOf(e: usize): u64 {
  return (<u64>valueBytes(e, SAMPLES) + <u64>Entry.keyLength(e)) << 2;
}

/** Returns whether a write must wait until its keys are saved. `copies` is the sum of their `copyBytesOf`. */
export function waitsForCopies(copies: u64): bool {
  // To grow, a stream of the output may have to move.
  const streams = <u64>SnapshotOutput.main.length + <u64>SnapshotOutput.side.length;
  if (leavesRoomForCommand(copies + streams)) return false;
  hasHeldWrite = true;
  lacksRoomForCopies = true;
  return true;
}

/** Must be called when the snapshot advances or ends, so that a write that waits for its keys is tried again. */
export function retryCopies(): void {
  lacksRoomForCopies = false;
}

/** Returns whether there is room for `bytes`, for the command's arguments twice, and for a table to grow. */
export function leavesRoomForCommand(bytes: u64): bool {
  let given: u64 = 0;
  for (let i: u32 = 1; i < argc && given < RESERVE_MAX; i++) given += (<u64>Arg.length(i)) << 1;
  const inOneRun = bytes + min(given, RESERVE_MAX) + ((<u64>largestTable) << 1);
  if (inOneRun >= RESERVE_MAX << 1) return false;
  return canAllocateAll(<usize>(COMMAND_RESERVE + inOneRun), <usize>inOneRun);
}

/**
 * Returns whether a write was delayed since the last call. This is remembered because `snapshotHoldsTooMuch` may
 * already be false again when the host asks.
 */
export function snapshotTakeHeldWrite(): bool {
  const result = hasHeldWrite;
  hasHeldWrite = false;
  return result;
}
