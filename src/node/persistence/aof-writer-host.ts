/** Builds the `AofWriterHost` that `AppendOnly` passes to each new writer. */

import type { Commons } from "../commons.ts";
import { bufferShareBytes } from "../stats/buffer-share.ts";
import type { AofWriterHost, Loss } from "./aof-writer.ts";
import type { Snapshots } from "./snapshots.ts";

/** Callbacks through which an `AofWriter` notifies its owner. */
export interface AofWriterEvents {
  onSynced(offset: number): void;
  /** Called when writing begins to fail, and when it works again. */
  onFault(): void;
  onLost(): void;
  onDelayed(): void;
  beforeSync(): void;
  onFree(): void;
}

function lossText(cause: Loss, reason: string): string {
  switch (cause) {
    case "sync":
      return (
        `Error syncing the AOF file: ${reason}. It may lack writes, so it will be rewritten. ` +
        "Until then, writes are refused."
      );
    case "overflow":
      return (
        "The AOF file cannot be written, and the buffer of pending writes is full. " +
        "Free some disk space: the file will then be rewritten."
      );
    case "rewrite":
      return `The AOF file lacks the latest writes: ${reason}. Writes are refused until it has been rewritten.`;
  }
}

/** Connects an `AofWriter` with the node's configuration, log and statistics. */
export function writerHost(
  node: Commons,
  snapshots: Snapshots,
  events: AofWriterEvents,
): AofWriterHost {
  const { configuration, log, clock } = node;
  return {
    get policy() {
      return configuration.get("cluster-durable") ? "durable" : configuration.get("appendfsync");
    },
    get maySync() {
      if (configuration.get("cluster-durable")) return true;
      return !(snapshots.running && configuration.get("no-appendfsync-on-rewrite"));
    },
    get shareBytes() {
      return bufferShareBytes(node.diagnostics);
    },
    monotonicMs: () => clock.monotonicMs(),
    takeOffset: () => {
      node.journal.take();
      events.beforeSync();
      return node.journal.stream.writtenOffset;
    },
    onWritten: (bytes, tookMs, isSyncing) => {
      const { diskWrites, latencyMonitor } = node.diagnostics;
      diskWrites.add("aof", bytes);
      if (latencyMonitor.thresholdMs === 0) return;
      const alone = snapshots.running ? "aof-write-active-child" : "aof-write-alone";
      latencyMonitor.add(isSyncing ? "aof-write-pending-fsync" : alone, tookMs);
      latencyMonitor.add("aof-write", tookMs);
    },
    onSynced: (offset, waitedMs) => {
      const isAlways = configuration.get("appendfsync") === "always";
      if (isAlways) node.diagnostics.latencyMonitor.add("aof-fsync-always", waitedMs);
      node.diagnostics.diskWrites.noteAofSync();
      events.onSynced(offset);
    },
    onFailure: (reason) => {
      log.warning(`Error writing to the AOF file: ${reason}`);
      events.onFault();
    },
    onRecovered: () => {
      log.warning("AOF write error looks solved, Redis can write again.");
      events.onFault();
    },
    onLost: (cause, reason) => {
      log.warning(lossText(cause, reason));
      events.onLost();
    },
    onFree: events.onFree,
    onDelayed: () => {
      events.onDelayed();
      log.notice(
        "Asynchronous AOF fsync is taking too long (disk is busy?). " +
          "Writing the AOF buffer without waiting for fsync to complete, this may slow down Redis.",
      );
    },
  };
}
