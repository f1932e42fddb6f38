/** What a replica does to keep its data while it is not certain that the data of its primary fits into memory. */

import type { BareNode } from "../bare-node.ts";
import type { SnapshotFile, SnapshotFiles } from "../persistence/files.ts";
import { snapshotHeader } from "../persistence/header.ts";
import type { Snapshots } from "../persistence/snapshots.ts";

/** Tables, partly filled pages and clients need at most so much beside keys and values. */
const overheadShare = 0.35;
const overheadBytesPerKey = 32;

/** Returns the bytes that a data set may need at most, from those of its keys and values. */
export function bytesAtMost(valueBytes: number, keys: number): number {
  return valueBytes * (1 + overheadShare) + keys * overheadBytesPerKey;
}

/** Only memory that the old data has is certain to be there: the system may refuse more, whatever its limits say. */
export function isMuchMore({ engine }: BareNode, valueBytes: number): boolean {
  return valueBytes > engine.usedMemory * (1 + overheadShare);
}

/**
 * Writes the data set to a file without a name. `done` receives it, or the reason of a failure. `snapshots.abort` ends
 * the work; the caller then discards the file that is returned.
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
