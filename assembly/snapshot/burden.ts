/**
 * Limits the memory that a snapshot holds on a full node: output that its reader has not taken, and deleted values that
 * it has yet to save. Writes add to both, so they wait while it is too much. `src/node/persistence/snapshots.ts` limits
 * that wait.
 */
import { PAGE_SIZE, targetPages, usedPages } from "../base/pages";
import { SnapshotMarks } from "../keyspace/snapshot-marks";
import { SnapshotOutput } from "./output";

/** A snapshot needs up to this much even without writes. */
const ORDINARY_BYTES: f64 = 2 * 1024 * 1024;

let hasHeldWrite: bool = false;

/** Returns whether 7/8 of the budget are in use, and the snapshot holds more than a 32nd. */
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

/** Returns whether a write was held since the last call. The reason may have passed by the time that the host asks. */
export function snapshotTakeHeldWrite(): bool {
  const result = hasHeldWrite;
  hasHeldWrite = false;
  return result;
}
