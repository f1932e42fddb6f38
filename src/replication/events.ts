/**
 * The events and effects of the replication core.
 *
 * The shell performs effects strictly in order, before it executes another command. A snapshot effect means the data as
 * it is now, and the offset sent to the replica is the current one. Before each call of `handle()` the shell feeds all
 * journal bytes that exist (whole commands, never the middle of a MULTI/EXEC), so that offsets and data match.
 *
 * Byte arrays in effects are valid until the effect is performed; copy them to keep them. `clientId` is the shell's
 * number of a client connection, which does not change when the client becomes a replica. `linkId` is the core's number
 * of one attempt to connect to the primary. Events with an old linkId are ignored, so late socket callbacks do no harm.
 */

import type { StreamPoint } from "../base/redis/lineage.ts";

/** The directives that the core uses. The redis.conf of Redis 7.0 explains each. */
export interface ReplicationOptions {
  /** `cluster-enabled`: REPLICAOF is refused. */
  readonly clusterEnabled: boolean;
  /** `port`, announced to the primary unless announcePort is set. */
  readonly port: number;
  /** `replica-announce-ip`; null: none. */
  readonly announceIp: string | null;
  /** `replica-announce-port`; 0: none. */
  readonly announcePort: number;
  /** `masteruser`. */
  readonly primaryUser: string | null;
  /** `masterauth`. */
  readonly primaryAuth: string | null;
  /** `repl-timeout`. */
  readonly timeoutMs: number;
  /** `repl-ping-replica-period`, whole seconds, at least 1. */
  readonly pingPeriodSeconds: number;
  /** `repl-backlog-size`. */
  readonly backlogBytes: number;
  /** How many bytes of the stream may be kept in memory for slow replicas. The rest is spilled to files. */
  readonly streamMemoryBytes: number;
  /** `repl-backlog-ttl`; 0: never freed. */
  readonly backlogTtlMs: number;
  /** `repl-diskless-sync`. With `no`, a snapshot never waits for more replicas. */
  readonly disklessSync: boolean;
  /** `repl-diskless-sync-delay`. */
  readonly disklessSyncDelayMs: number;
  /** `repl-diskless-sync-max-replicas`; 0: no limit. */
  readonly disklessSyncMaxReplicas: number;
  /** `min-replicas-to-write`; 0: off. */
  readonly minReplicasToWrite: number;
  /** `min-replicas-max-lag`; 0: off. */
  readonly minReplicasMaxLagMs: number;
  /** `replica-priority`, shown by INFO. */
  readonly replicaPriority: number;
  /** `replica-read-only`, shown by INFO. */
  readonly replicaReadOnly: boolean;
  /** `replica-announced`, shown by INFO. */
  readonly replicaAnnounced: boolean;
  /** `file-family`: the snapshot format for tools that fetch an RDB file. */
  readonly fileFamily: SnapshotFamily;
}

/** Whether a snapshot uses the formats of Redis or Valkey, where the two differ. */
export type SnapshotFamily = "redis" | "valkey";

/** A replication history: its ID, and how many bytes of its stream the data contains. */
export interface ReplicationHistory {
  /** `repl-id` of an RDB, 40 hexadecimal digits. */
  readonly replid: string;
  /** `repl-offset` of an RDB, bytes. */
  readonly offset: number;
}

/**
 * The replication ID and offset at which an append-only file ends. It is exact enough for a partial resync only if
 * `ancestors` (the earlier replication IDs) is set.
 */
export interface FileHistory extends ReplicationHistory {
  readonly ancestors?: readonly StreamPoint[];
}

/** The content that a replica requested for its snapshot (`REPLCONF rdb-filter-only`). */
export interface SnapshotFilter {
  readonly withData: boolean;
  readonly withFunctions: boolean;
}

/** The address of a primary. `nodeId`: the cluster node that must respond there. */
export interface PrimaryChoice {
  readonly host: string;
  readonly port: number;
  readonly nodeId?: string;
}

/** The election state of durable mode, in which each replication link belongs to one leader's term. */
export interface TermState {
  /** This node's cluster ID. */
  readonly nodeId: string;
  /** The term that this node leads or follows. 0 means that there is none, and no data may be replicated. */
  readonly term: number;
  readonly isLeader: boolean;
  /** True while durable writes cannot be confirmed, so they are delayed or refused. */
  readonly isStalled: boolean;
}

/** The arguments of PSYNC. */
export interface SyncRequest {
  readonly replid: string;
  readonly offset: string;
  /**
   * Set for `PSYNC ... FAILOVER`, with which our primary asks to swap roles. Holds that client's CLIENT LIST line, for
   * the log.
   */
  readonly failoverBy?: string;
}

/** The options of FAILOVER. Options that were not given are null. */
export interface FailoverRequest {
  readonly target: { readonly host: string; readonly port: number } | null;
  readonly timeoutMs: number | null;
  readonly force: boolean;
}

export type ReplicationEvent =
  /** Sent at least every 100 ms. Everything periodic is done here, once a second. */
  | { readonly kind: "tick" }
  /** CONFIG SET has changed some options. */
  | { readonly kind: "configure"; readonly changes: Partial<ReplicationOptions> }

  // --- commands of clients (arguments as received, in Latin-1) ---
  /** REPLCONF from any client except our primary. `args` does not include the command's name. */
  | { readonly kind: "replconf"; readonly clientId: number; readonly args: readonly string[] }
  /**
   * PSYNC (whose number of arguments was checked), or SYNC if `request` is null. `peerIp` is the socket's remote
   * address. `pendingOutput`: replies to earlier commands are not sent yet.
   */
  | {
      readonly kind: "sync";
      readonly clientId: number;
      readonly peerIp: string;
      readonly pendingOutput: boolean;
      readonly request: SyncRequest | null;
    }
  /** REPLICAOF or SLAVEOF. `clientInfo` is the client's line in CLIENT LIST, for the log. */
  | {
      readonly kind: "replicaof";
      readonly clientId: number;
      readonly host: string;
      readonly port: string;
      readonly clientInfo: string;
    }
  /** A FAILOVER command whose syntax has already been checked. `request` is null for FAILOVER ABORT. */
  | {
      readonly kind: "failover";
      readonly clientId: number;
      readonly request: FailoverRequest | null;
    }
  /** A client waits in WAIT, so every replica is asked for its offset. Once per turn is enough. */
  | { readonly kind: "requestAcks"; readonly wantsFsync?: boolean }
  /**
   * A command has made hidden samples of a time series visible again. Replicas that do not keep such samples need a
   * full sync.
   */
  | { readonly kind: "seriesRepaired" }
  /** A client connection was closed. Clients unknown to the core may be reported too. */
  | { readonly kind: "clientClosed"; readonly clientId: number }

  // --- replicas ---
  /** An empty line from a replica, which it sends while it loads. */
  | { readonly kind: "replicaNewline"; readonly clientId: number }
  /**
   * During a snapshot transfer, a replica's socket has stopped accepting bytes (`stalled`), or has started to accept
   * them again.
   */
  | { readonly kind: "replicaStalled"; readonly clientId: number; readonly stalled: boolean }
  /** The replica's socket has taken all bytes of the spooled RDB file. */
  | { readonly kind: "spoolSent"; readonly clientId: number }
  /** Streamed snapshot: the complete RDB file is in the output queue of every participating replica. */
  | { readonly kind: "snapshotStreamed"; readonly snapshotId: number }
  /** Spooled snapshot: the RDB file is ready and has `length` bytes. */
  | { readonly kind: "snapshotSpooled"; readonly snapshotId: number; readonly length: number }
  | { readonly kind: "snapshotFailed"; readonly snapshotId: number; readonly reason: string }
  /**
   * Reports whether another snapshot, such as a BGSAVE, currently prevents the engine from starting one for replicas.
   */
  | { readonly kind: "snapshotsBlocked"; readonly blocked: boolean }
  /** Cluster manual failover: while clients are paused, no PING may change the offset. */
  | { readonly kind: "pingsPaused"; readonly paused: boolean }

  // --- decisions of the node (cluster core, configuration) ---
  /** Become a replica of this address. Ignored if that is already the primary. */
  | ({ readonly kind: "setPrimary" } & PrimaryChoice)
  /** Become a primary. Ignored if the node is one. */
  | { readonly kind: "unsetPrimary" }
  /**
   * This replica must request a full sync instead of resuming from its files. The fields carry over the retry backoff
   * and term from the previous core.
   */
  | {
      readonly kind: "copyNeeded";
      readonly failures: number;
      readonly retryAtMs: number;
      readonly termState: TermState | null;
    }
  /** Shut down this core and close all of its links permanently. */
  | { readonly kind: "end" }
  /** DEBUG CHANGE-REPL-ID: creates a new replication ID and clears the second one. */
  | { readonly kind: "changeReplid" }
  /**
   * This replica's data no longer matches its replication ID and offset, because it was deleted or only partly loaded.
   */
  | { readonly kind: "dataLost"; readonly reason: string }

  /**
   * Our append-only file is synced up to this offset, which is null if there is no such file. Sent whenever the offset
   * changes.
   */
  | { readonly kind: "fsynced"; readonly offset: number | null }

  /** Sets the term and role of durable mode. With null, replication works without terms, as in Redis. */
  | { readonly kind: "termState"; readonly termState: TermState | null }
  /**
   * In durable mode, the offset that this replica may acknowledge as being on disk. It is used instead of `fsynced`.
   */
  | { readonly kind: "held"; readonly offset: number }
  // --- the link to our primary ---
  | { readonly kind: "primaryConnected"; readonly linkId: number }
  /** The connection failed or was closed. `reason` is a text as from strerror. */
  | { readonly kind: "primaryClosed"; readonly linkId: number; readonly reason: string }
  /**
   * The cluster bus shows that the primary has writes that have not reached us. The link is treated as broken if it has
   * been silent for longer than `silenceMs`.
   */
  | { readonly kind: "writesMissed"; readonly silenceMs: number }
  /** Bytes from the primary. Once `linkUp` is true, `streamReceived` may be used instead. */
  | { readonly kind: "primaryData"; readonly linkId: number; readonly bytes: Uint8Array }
  /** Sent after `rdbEnd`, when the new data set is loaded and in use, perhaps without some keys. */
  | { readonly kind: "rdbLoaded"; readonly linkId: number; readonly leftOutKeys?: number }
  /**
   * May be sent at any time after `rdbBegin`: the RDB file cannot be used. The old data set is kept, unless `dataLost`
   * was sent.
   */
  | { readonly kind: "rdbFailed"; readonly linkId: number; readonly reason: string }
  /**
   * The stream contains `REPLCONF GETACK *`. Sent after `appendExecuted` for the bytes before the command and before
   * `appendExecuted` for the command itself, because Redis replies with the offset before it.
   */
  | { readonly kind: "ackRequested"; readonly linkId: number }
  /**
   * The primary has allowed the replicas with these request IDs (`tickets`) to read the stream lazily. See
   * `lazy-rules.ts`.
   */
  | { readonly kind: "lazyGranted"; readonly tickets: string }
  /** This replica must stop reading the stream lazily, because `mayBeLazy` no longer holds. */
  | { readonly kind: "lazyEnded" }
  /** The primary's stream is not valid RESP or could not be executed. */
  | {
      readonly kind: "streamBroken";
      readonly linkId: number;
      readonly reason: string;
      /** Everything before the error was applied. */
      readonly resumable: boolean;
    };

export type LogLevel = "debug" | "verbose" | "notice" | "warning";

export type ReplicationEffect =
  | { readonly kind: "log"; readonly level: LogLevel; readonly text: string }

  // --- to clients and replicas ---
  /** Append bytes to the output queue of a client or replica. */
  | { readonly kind: "send"; readonly clientId: number; readonly bytes: Uint8Array }
  /**
   * Close the connection, at once or, if `afterOutput`, when all queued bytes are sent. The core has already forgotten
   * it.
   */
  | { readonly kind: "close"; readonly clientId: number; readonly afterOutput: boolean }
  /** The connection is a replica's from now on (buffer limits, flag in CLIENT LIST, no replies). */
  | { readonly kind: "replicaAttached"; readonly clientId: number }
  /** From now on, send the stream to this replica with `pending()` and `sent()`, after its output queue. */
  | { readonly kind: "streamReady"; readonly clientId: number }
  /** A replica has acknowledged an offset, so WAIT may end (`storingReplicas`). */
  | { readonly kind: "acknowledged"; readonly clientId: number; readonly offset: number }
  /**
   * In durable mode, `memberSynced` reports that a replica has synced this offset to disk in this term. `memberLost`
   * reports that a replica's last link has closed.
   */
  | {
      readonly kind: "memberSynced";
      readonly nodeId: string;
      readonly term: number;
      readonly offset: number;
    }
  | { readonly kind: "memberLost"; readonly nodeId: string }
  /** For `min-replicas-to-write`: the number of online replicas whose lag is below the limit. Sent when it changes. */
  | { readonly kind: "goodReplicas"; readonly count: number }

  /** FAILOVER has begun or ended: hold all writes meanwhile, and also expiry and eviction. */
  | { readonly kind: "failoverPause"; readonly on: boolean }

  // --- snapshots for replicas ---
  /**
   * Take a snapshot of the data set as it is now, with the aux fields `repl-id`, `repl-offset` and `repl-stream-db`.
   * `streamed`: append the RDB file to the output of each of `clientIds` while it is made. The core has already queued
   * `$EOF:<mark>` and adds the mark at the end. A replica that disconnects meanwhile is skipped. `spooled`: keep the
   * RDB file until `releaseSpool`.
   */
  | {
      readonly kind: "startSnapshot";
      readonly snapshotId: number;
      readonly form: "streamed" | "spooled";
      readonly clientIds: readonly number[];
      readonly filter: SnapshotFilter;
      readonly family: SnapshotFamily;
      readonly history: ReplicationHistory;
    }
  /**
   * Durable writes are stalled until a replica gets a snapshot. Abort the snapshot that is in the way, if it can be
   * repeated later.
   */
  | { readonly kind: "snapshotNeeded" }
  /** Stop this snapshot, which no replica needs any more. No event about it is expected. */
  | { readonly kind: "abortSnapshot"; readonly snapshotId: number }
  /** Send the spooled RDB file after the queued output. The core has already queued `$<length>`. */
  | { readonly kind: "sendSpool"; readonly clientId: number; readonly snapshotId: number }
  | { readonly kind: "releaseSpool"; readonly snapshotId: number }

  // --- the journal and the role ---
  /** The journal must contain SELECT before the next command. */
  | { readonly kind: "resetJournalDb" }
  /**
   * `replica`: unblock blocked clients with -UNBLOCKED, and execute only the primary's stream. `primary`: write the
   * node's own commands to the journal, and expire keys.
   */
  | { readonly kind: "roleChanged"; readonly role: "primary" | "replica" }

  // --- to our primary ---
  | {
      readonly kind: "connectPrimary";
      readonly linkId: number;
      readonly host: string;
      readonly port: number;
    }
  | { readonly kind: "sendPrimary"; readonly linkId: number; readonly bytes: Uint8Array }
  | { readonly kind: "closePrimary"; readonly linkId: number }
  /**
   * Our writes after this offset differ from the primary's. Truncate them from the append-only file, and reload it with
   * a new core. This core will not connect again. `lostFrom` is the offset after which the primary lacks our stream, or
   * undefined if it will send all of it again.
   */
  | { readonly kind: "rewind"; readonly offset: number; readonly lostFrom: number | undefined }
  /** Stop or resume reading from the primary. Bytes that have already arrived may still be reported. */
  | { readonly kind: "readPrimary"; readonly linkId: number; readonly on: boolean }

  // --- a data set from our primary ---
  /**
   * Prepare to receive an RDB file while the old data stays in use. `length` is null if the size is not known in
   * advance.
   */
  | { readonly kind: "rdbBegin"; readonly linkId: number; readonly length: number | null }
  | { readonly kind: "rdbChunk"; readonly linkId: number; readonly bytes: Uint8Array }
  /** The RDB file is complete: replace the old data set by the new one, then report `rdbLoaded`. */
  | { readonly kind: "rdbEnd"; readonly linkId: number }
  /** Delete the partly loaded data set. */
  | { readonly kind: "rdbAbort"; readonly linkId: number }

  // --- the stream from our primary ---
  /**
   * Commands follow. Start with an empty parser, outside of MULTI. `resumed`: keep the selected database; otherwise
   * select `repl-stream-db` of the RDB file.
   */
  | { readonly kind: "streamBegin"; readonly linkId: number; readonly resumed: boolean }
  /**
   * Execute these bytes as commands from the primary, and report what was executed with `appendExecuted()`. The shell
   * may keep the array.
   */
  | { readonly kind: "streamData"; readonly linkId: number; readonly bytes: Uint8Array }
  /** The link is down: discard unparsed bytes and an open MULTI. They will be sent again. */
  | { readonly kind: "streamEnd"; readonly linkId: number };
