/**
 * The interfaces through which the node uses replication, persistence and the cluster. `src/server/server.ts` connects them
 * before the listeners open.
 */

import type { RedirectKind } from "../../assembly/abi.ts";
import type { ReplyValue } from "../base/reply.ts";
import type { LinkDescription } from "../cluster/commands/queries.ts";
import type { ReplicaLag } from "../replication/replica-link.ts";
import type { Client } from "./clients/client.ts";
import type { DataKind } from "./persistence/data-files.ts";
import type { SnapshotFile } from "./persistence/files.ts";
import type { LoadProgress } from "./persistence/loader.ts";

/** What a snapshot that is not for replicas is taken for. */
export type SnapshotPurpose = "save" | "rewrite" | "migration";

export interface ReplicationHooks {
  readonly isReplica: boolean;
  /** True while this replica's link to its primary is up; has no meaning on a primary. */
  readonly linkUp: boolean;
  /** Why this replica knows that it lacks data of its primary. */
  readonly shortfall: string | undefined;
  /** The replication offset after everything written so far, including what is still in the engine's journal. */
  readonly writtenOffset: number;
  /** The same without the journal. */
  readonly streamOffset: number;
  readonly replicationId: string;
  /** While another snapshot is being taken, replicas that need one wait. */
  blockSnapshots(purpose: SnapshotPurpose, blocked: boolean): void;
  /** Adds everything written so far to the replication stream, and returns the offset after it. */
  updateOffset(): number;
  /** Called when the engine holds journal bytes: they must be taken at the end of this turn. */
  onJournalWaiting(): void;
  /** Receives journal bytes: whole commands and whole transactions. The view is valid only during the call. */
  onJournal(bytes: Uint8Array): void;
  /** Returns the lines of INFO replication after the title. */
  infoLines(): readonly string[];
  /** Counters for INFO stats. */
  readonly counters: ReplicationCounters;
  /** CONFIG RESETSTAT. */
  resetCounters(): void;
  role(): ReplyValue;
  /** Returns the number of replicas that have acknowledged `offset`. */
  countAcknowledged(offset: number): number;
  /** Returns the number of replicas whose append-only files have everything up to `offset` on disk. */
  countFsynced(offset: number): number;
  /**
   * Called when `AppendOnlyHooks.fsyncedOffset` has changed: clients in WAITAOF may wait for it, here or on the
   * primary.
   */
  onFsynced(): void;
  /** Asks the replicas for acknowledgements, as WAIT does. */
  requestAcknowledgements(): void;
  /** DEBUG CHANGE-REPL-ID. */
  changeReplicationId(): void;
  /** Called by every cron call. */
  cron(steadyMs: number): void;
  /** Called when a client has closed that is or was a replica or the link to the primary. */
  onClientClosed(client: Client): void;
  /** Called when a replica's connection has sent all pending bytes. */
  onReplicaDrained(client: Client): void;
  /** Called for an empty line from a replica: it is alive, and loading. */
  onReplicaNewline(client: Client): void;
  /**
   * Sends replicas what their sockets accept now, without waiting for the end of the turn. Called before the process
   * ends (flushSlavesOutputBuffers) or blocks.
   */
  flushReplicas(): void;
  /** Returns how far each replica is behind `offset`. SHUTDOWN waits for those that are. */
  replicaLags(offset: number): readonly ReplicaLag[];
  /** Bytes held by the backlog and by replicas' output. */
  readonly bufferBytes: number;
}

export interface ReplicationCounters {
  readonly fullSyncs: number;
  readonly partialSyncs: number;
  readonly partialSyncErrors: number;
  readonly inputBytes: number;
  readonly outputBytes: number;
  readonly inputPerSecond: number;
  readonly outputPerSecond: number;
}

export interface ClusterHooks {
  /** Returns the error text of a redirect without `-`: `MOVED 1 127.0.0.1:7001`. */
  redirect(slot: number, kind: RedirectKind, client: Client): string;
  /** Number of connections with known nodes, and bytes that the cluster bus holds. */
  readonly linkCount: number;
  readonly linkBytes: number;
  /** Sends a client's PUBLISH (or SPUBLISH, if `sharded`) to the other nodes that may have subscribers. */
  publish(channel: Uint8Array, message: Uint8Array, sharded: boolean): void;
  /** The replication ID that our replicas were told last, before this process started; "": none. */
  readonly historyBeforeStart: string;
  /** Called before the data is loaded. Returns the kind of files that an operator has put there since an orderly stop. */
  inspectFiles(): DataKind | undefined;
  /** Called when they are loaded, before replication begins. */
  onFilesLoaded(): void;
  /** True if the files were restored: no replica is ahead of them, and none continues from them. */
  readonly beginsHistory: boolean;
  /** nodes.conf was old when this process started, and the data may be, too. */
  readonly hadOldFile: boolean;
  /** Called when a synchronization is complete or has failed. At the next tick the link may be down again, as if there had been none. */
  onReplicationChanged(): void;
  /** Called before a replica receives the ID of our replication history. */
  onHistoryShared(replid: string): void;
  /**
   * Called when a replica that has writes that we lost asks for synchronization. Returns true if it should take over
   * instead.
   */
  onReplicaAhead(): boolean;
  /** True while a replica should take over, because this primary has lost writes. */
  readonly isHandingOver: boolean;
  /** Called after FLUSHALL and FLUSHDB. */
  onFlushed(): void;
  /** FUNCTION LOAD: what became of a library from the source of a slot migration. Undefined for other clients. */
  receiveLibrary(client: Client, code: Uint8Array): "added" | "kept" | undefined;
  cron(steadyMs: number): void;
  /** How many milliseconds later than usual the next call of `cron` may come. */
  readonly slackMs: number;
  /**
   * Called when input arrives after `Node.stallDeadlineMs`: this process did nothing for longer than the node timeout.
   */
  onStalled(): void;
  /** Answers other nodes in the middle of a script that runs long, so that they do not replace this one. */
  serveDuringScript(): void;
  /** DEBUG DROP-CLUSTER-PACKET-FILTER: ignores messages of this type from now on; -1: none. */
  dropMessages(type: number): void;
  /** DEBUG CLUSTERLINK KILL. Returns false when the node is unknown. */
  killLinks(nodeId: string, isMeant: (link: LinkDescription) => boolean): boolean;
  /**
   * Lets a replica take over before this node stops. Returns false if there is none; otherwise calls `done` when one has
   * taken over, or has not in time.
   */
  stepDown(done: () => void): boolean;
  /** True if this node is a primary with slots. */
  readonly hasSlots: boolean;
  /** Saves the cluster's file before the process ends. */
  onShutdown(): void;
}

/** Facts for INFO persistence. */
export interface PersistenceFacts {
  readonly loading: boolean;
  readonly saving: boolean;
  /** Value of `Stat.Dirty` when the last snapshot was taken. */
  readonly dirtyAtSave: number;
  readonly lastSaveOk: boolean;
  /** Duration of the last snapshot; -1 if there was none. */
  readonly lastSaveSeconds: number;
  /** Duration of the running snapshot so far; -1 if there is none. */
  readonly currentSaveSeconds: number;
  readonly saves: number;
  readonly loadedKeys: number;
  readonly loadedExpired: number;
  /** Progress of the current load. */
  readonly load?: LoadProgress | undefined;
}

export interface PersistenceHooks {
  /** True while an RDB file or the append-only file is being loaded. */
  readonly isLoading: boolean;
  readonly facts: PersistenceFacts;
  /** Called by every cron call. */
  cron(steadyMs: number): void;
  /** Called when a client waits until the running snapshot has saved a value. */
  prioritizeSnapshot(): void;
  /** Called when FLUSHALL has deleted all data. */
  onFlushed(): void;
  /** Stops the running snapshot because the data set was replaced: its RDB file would bring the old one back. */
  abortSave(): void;
  /** Replaces the RDB file with the one received from the primary. `done` receives the reason if that fails. */
  replaceFile(file: SnapshotFile, done: (failure: string | undefined) => void): void;
  /** Keeps a copy of the data files, which are about to be replaced. `why` is a sentence for the log. */
  keepFiles(why: string): void;
  /** DEBUG RELOAD: writes the RDB file and reads it back before it returns. */
  reload(request: ReloadRequest): ReloadRefusal | undefined;
}

/** Facts about the append-only file for INFO persistence. */
export interface AppendOnlyFacts {
  readonly enabled: boolean;
  readonly rewriting: boolean;
  readonly scheduled: boolean;
  /** Duration of the last and of the running rewrite; -1 if there is none. */
  readonly lastRewriteSeconds: number;
  readonly currentRewriteSeconds: number;
  readonly lastRewriteOk: boolean;
  readonly rewrites: number;
  /** Rewrites that have failed since the last successful one. */
  readonly failures: number;
  readonly lastWriteOk: boolean;
  readonly currentBytes: number;
  /** Bytes at the end of the last rewrite. */
  readonly baseBytes: number;
  readonly bufferBytes: number;
  readonly pendingSyncs: number;
  readonly delayedSyncs: number;
  /** Progress of the load at the start. */
  readonly load: LoadProgress | undefined;
}

export interface AppendOnlyHooks {
  readonly facts: AppendOnlyFacts;
  /** True while something written is not durable yet: the cron must come on time. */
  readonly isDirty: boolean;
  /**
   * Returns the replication offset up to which the append-only file is on disk: `ReplicationHooks.writtenOffset` at the
   * time of the last write that was synced; 0 while the first file is being written. Undefined: append-only files are
   * disabled. Call `ReplicationHooks.onFsynced` when it has changed.
   */
  fsyncedOffset(): number | undefined;
  /** With `appendfsync everysec`, the next cron syncs the file, however recent the last sync is. */
  requestSync(): void;
  cron(steadyMs: number): void;
  /** Receives journal bytes: whole commands and whole transactions. The view is valid only during the call. */
  onJournal(bytes: Uint8Array): void;
  /** Called when the data set is replaced by that of our primary. */
  restart(): void;
  /** DEBUG AOF-FLUSH-SLEEP: the process sleeps this long before each write. */
  writeDelayMs: number;
  /** DEBUG LOADAOF. `done` receives lines for the log if that fails. */
  reload(done: (fault: readonly string[] | undefined) => void): void;
}

/** The options of DEBUG RELOAD. */
export interface ReloadRequest {
  /** Writes the file first. */
  readonly save: boolean;
  /** Deletes all data before the file is read. */
  readonly flush: boolean;
  /** Keys in the file replace existing ones; otherwise an existing key is an error. */
  readonly merge: boolean;
}

export type ReloadRefusal = "save" | "load";
