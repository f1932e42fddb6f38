/**
 * Helpers with which `ReplicaSync` estimates whether the primary's data set will fit into memory, and saves the
 * replica's old data in case it does not.
 */

import type { BareNode } from "../bare-node.ts";
import type { SnapshotFile, SnapshotFiles } from "../persistence/files.ts";
import { snapshotHeader } from "../persistence/header.ts";
import type { Snapshots } from "../persistence/snapshots.ts";

/**
 * Upper estimate of the memory overhead for tables, partly filled pages and clients: a fraction of the size of keys and
 * values, plus a fixed amount per key.
 */
const overheadShare = 0.35;
const overheadBytesPerKey = 32;

/**
 * Returns an upper estimate of a data set's total memory, given the size of its keys and values and the number of keys.
 */
export function bytesAtMost(valueBytes: number, keys: number): number {
  return valueBytes * (1 + overheadShare) + keys * overheadBytesPerKey;
}

/**
 * Returns true if the new data needs much more memory than the old data uses. Only memory that is already in use is
 * guaranteed: the operating system may refuse more, regardless of its stated limits.
 */
export function isMuchMore({ engine }: BareNode, valueBytes: number): boolean {
  return valueBytes > engine.usedMemory * (1 + overheadShare);
}

/**
 * Starts writing the data set to an unnamed temporary file, and returns that file. `done` is called at the end, with
 * the reason if it failed. To cancel, call `snapshots.abort` and discard the file.
 */
export function copyOldData(
  node: BareNode,
  { files, snapshots }: { readonly files: SnapshotFiles; readonly snapshots: Snapshots },
  done: (failure: string | undefined) => void,
): SnapshotFile | undefined {
  const file = files.createUnnamed("sync");
  const header = snapshotHeader({
    nowMs: node.clock.nowMs(),
    usedMemory: node.engine.usedMemory,
    history: null,
    functions: node.libraries.records,
  });
  const failLater = (reason: string): void => node.system.soon(() => done(reason));
  if (typeof file === "string") {
    failLater(file);
    return undefined;
  }
  const isStarted = snapshots.start(header, {
    ready: true,
    write: (bytes) => file.write(bytes),
    end: () => done(undefined),
    failed: failLater,
  });
  if (!isStarted) failLater("out of memory");
  return file;
}
