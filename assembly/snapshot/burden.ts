/**
 * Limits the memory that a snapshot holds on a nearly full node: output that has not been consumed, and deleted values
 * that are still to be saved. Writes increase both, so they are delayed while the snapshot holds too much.
 * `src/node/persistence/snapshots.ts` limits the length of that delay.
 */
import { PAGE_SIZE, targetPages, usedPages } from "../base/pages";
import { SnapshotMarks } from "../keyspace/snapshot-marks";
import { SnapshotOutput } from "./output";

/** A snapshot needs up to this much even without writes. */
const ORDINARY_BYTES: f64 = 2 * 1024 * 1024;

let hasHeldWrite: bool = false;

/** Returns whether over 7/8 of the memory budget is in use, and the snapshot holds over 1/32 of the budget. */
export function snapshotHoldsTooMuch(): bool {
  if (usedPages() <= targetPages - (targetPages >> 3)) return false;
  const held = <f64>SnapshotOutput.bytes + SnapshotMarks.keptBytes;
  return held > max(<f64>(targetPages >> 5) * <f64>PAGE_SIZE, ORDINARY_BYTES);
}

export function waitsForMemory(): bool {
  if (!snapshotHoldsTooMuch()) return false;
  hasHeldWrite = true;
  return true;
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
