/** Performs the replication core's effects on the link to our primary. Used by `NodeReplication`. */

import { Frame } from "../../../assembly/abi.ts";
import { unreachable } from "../../base/assert.ts";
import type { Lineage } from "../../base/redis/lineage.ts";
import type { ReplicationCore } from "../../replication/core.ts";
import type { ReplicationEffect, ReplicationEvent } from "../../replication/events.ts";
import { type AsideRank, givesUpWrites, rankOfReplaced } from "../../replication/given-up.ts";
import { encodeCommand } from "../../resp/command.ts";
import type { Connect } from "../../resp/link.ts";
import type { BareNode } from "../bare-node.ts";
import type { Client } from "../clients/client.ts";
import { Observers } from "../observers.ts";
import type { LostWrites } from "../persistence/aof-directory.ts";
import type { AppendOnly } from "../persistence/append-only.ts";
import type { SnapshotFiles } from "../persistence/files.ts";
import type { DatasetLoader } from "../persistence/loader.ts";
import type { Persistence } from "../persistence/persistence.ts";
import type { Snapshots } from "../persistence/snapshots.ts";
import { type LazyReading, type PrimarySocket, PrimaryStream } from "./primary-stream.ts";
import { ReplicaSync } from "./replica-sync.ts";
import { isDataError, withoutData } from "./stream-errors.ts";
import { UnsavedWrites } from "./unsaved-writes.ts";

/** Effects that concern our primary. */
export type UpstreamEffect = Extract<
  ReplicationEffect,
  {
    kind:
      | "connectPrimary"
      | "sendPrimary"
      | "closePrimary"
      | "readPrimary"
      | "rdbBegin"
      | "rdbChunk"
      | "rdbEnd"
      | "rdbAbort"
      | "streamBegin"
      | "streamData"
      | "streamEnd";
  }
>;

interface Link {
  readonly linkId: number;
  readonly socket: PrimarySocket;
  /** Why the connection has closed; undefined while it is open. */
  closeReason: string | undefined;
  /** True once the stream cannot continue. The core is told at the end of the turn. */
  isBroken: boolean;
}

/**
 * Our primary: the connection to it, its RDB file, and its stream. The bytes of a running stream go from the socket to
 * the engine and then to the backlog, without events of the core.
 */
export class Upstream {
  /**
   * The replication offset at the end of the append-only file that was loaded at startup. Reset to 0 once that data is
   * replaced.
   */
  offsetAtStart = 0;
  /** Notified when more of the stream has been executed, as long as none of its commands has failed. */
  readonly executed = new Observers();
  /** Notified when a full synchronization has deleted the old data but failed to load the new data. */
  readonly dataLost = new Observers();
  /**
   * Notified when a replicated transaction was only partly applied, leaving the data in a state that never existed on
   * the primary.
   */
  readonly diverged = new Observers();
  /** Notified just before a full synchronization replaces this node's data files. */
  readonly replacing = new Observers();
  /** Ranks this node's writes after an offset, which it is about to give up. A cluster node sets this. */
  rankAfter: (offset: number) => AsideRank = () => "spare";
  private readonly stream: PrimaryStream;
  private readonly sync: ReplicaSync;
  private readonly unsaved: UnsavedWrites;
  private link: Link | undefined;
  /** The history of the data files up to their last write, as it was when the latest full synchronization began. */
  private written: Lineage | undefined;
  /** The rank of the writes that the last rollback was to give up. If it has failed, the files still hold them. */
  private rollbackRank: AsideRank = "spare";

  constructor(
    private readonly node: BareNode,
    private readonly modules: {
      readonly connect: Connect<PrimarySocket>;
      readonly core: () => ReplicationCore;
      readonly dispatch: (event: ReplicationEvent) => void;
      /** Called when bytes of the stream were executed: they must be sent to our own replicas. */
      readonly onExecuted: () => void;
      readonly files: SnapshotFiles;
      readonly loader: DatasetLoader;
      readonly snapshots: Snapshots;
      readonly persistence: Persistence;
      readonly appendOnly: AppendOnly;
    },
  ) {
    const { dispatch } = modules;
    this.unsaved = new UnsavedWrites(node);
    this.stream = new PrimaryStream(node, {
      onApplied: (bytes) => {
        this.unsaved.check();
        modules.core().appendExecuted(bytes);
        modules.appendOnly.markers.onExecuted(bytes);
        modules.onExecuted();
        if (this.link?.isBroken === false) this.executed.notify();
      },
      onKilled: () => this.endLink("killed by a client"),
      onBroken: () =>
        this.abortStream(
          "it is not the Redis protocol, or there is not enough memory for a command",
        ),
      onError: (text) => this.onError(text),
      onIdle: () => this.endLinkIfClosed(),
    });
    this.sync = new ReplicaSync(node, {
      ...modules,
      isSameHistory: () => modules.core().syncsSameHistory,
      events: {
        onLoaded: (linkId, database, leftOutKeys) => {
          this.stream.database = database;
          dispatch({ kind: "rdbLoaded", linkId, leftOutKeys });
        },
        onFailed: (linkId, reason) => dispatch({ kind: "rdbFailed", linkId, reason }),
        onReplacing: (hadKeys, keys) => this.onReplacing(hadKeys, keys),
        onDataLost: (reason) => {
          this.dataLost.notify();
          dispatch({ kind: "dataLost", reason });
        },
      },
    });
  }

  /** The database that the stream has selected. */
  get database(): number {
    return this.stream.database;
  }

  set database(database: number) {
    this.stream.database = database;
  }

  isStreamClient(client: Client): boolean {
    return this.stream.isStreamClient(client);
  }

  get canReadLazily(): boolean {
    return this.link?.socket.readLazily !== undefined;
  }

  readLazily(reading: LazyReading | undefined): void {
    this.stream.readLazily(reading);
  }

  /**
   * Excludes the stream command being executed, which is `length` bytes long, from the replication offset and the
   * backlog.
   */
  skipCurrent(length: number): void {
    this.stream.skipCurrent(length);
    this.modules.core().streamSkipped(length);
  }

  /** Called before a rollback. Returns the writes that it gives up, which are those after `lostFrom` if that is set. */
  beginRollback(lostFrom: number | undefined): LostWrites | undefined {
    if (lostFrom === undefined) return undefined;
    this.rollbackRank = this.rankAfter(lostFrom);
    return { from: lostFrom, rank: this.rollbackRank };
  }

  onPromoted(): void {
    this.sync.onPromoted();
  }

  /**
   * False if a command in the stream has failed or may have failed. The data then does not match the replication
   * offset.
   */
  get isSound(): boolean {
    const { link, stream } = this;
    return link?.isBroken !== true && !(stream.hasUnreported && stream.unreportedErrors.length > 0);
  }

  /** Advances the replication offset over the commands executed so far, unless one of them has failed. */
  reportExecuted(): void {
    if (this.isSound) this.stream.reportExecuted();
  }

  /**
   * Handles REPLCONF GETACK in the stream. As in Redis, the reply contains the offset before this command. No reply is
   * sent if an earlier command has failed, because WAIT must not count this replica.
   */
  acknowledge(): void {
    if (!this.stream.unreportedErrors.every((text) => this.mayBeMeant(text))) return;
    this.stream.reportExecuted();
    if (this.link?.isBroken === false) {
      this.modules.dispatch({ kind: "ackRequested", linkId: this.link.linkId });
    }
  }

  /** Sends the primary a command that gets no reply. Does nothing unless its stream is running. */
  send(words: readonly string[]): void {
    if (this.stream.active) this.link?.socket.write(encodeCommand(words));
  }

  perform(effect: UpstreamEffect): void {
    const { stream, sync } = this;
    const isOurs = this.link?.linkId === effect.linkId;
    switch (effect.kind) {
      case "connectPrimary":
        this.connect(effect.linkId, effect.host, effect.port);
        return;
      case "sendPrimary":
        if (isOurs) this.link?.socket.write(effect.bytes);
        return;
      case "closePrimary":
        if (isOurs) this.dropLink();
        return;
      case "readPrimary":
        if (!isOurs) return;
        if (effect.on) this.link?.socket.resumeReading();
        else this.link?.socket.pauseReading();
        return;
      case "rdbBegin":
        this.noteWritten();
        sync.begin(effect.linkId, effect.length);
        return;
      case "rdbChunk":
        sync.chunk(effect.bytes);
        return;
      case "rdbEnd":
        sync.end();
        return;
      case "rdbAbort":
        sync.abort();
        return;
      case "streamBegin":
        this.rollbackRank = "spare";
        this.modules.appendOnly.markers.hasNewHistory = true;
        // The link may have been lost while the RDB file was loaded. The core handles that next.
        if (!isOurs || this.link === undefined || stream.begin(this.link.socket)) return;
        this.abortStream("there is not enough memory for the client that executes it", true);
        return;
      case "streamData":
        this.stream.execute(effect.bytes, true);
        return;
      case "streamEnd":
        stream.end();
        return;
      default:
        unreachable(effect);
    }
  }

  private connect(linkId: number, host: string, port: number): void {
    this.dropLink();
    const socket = this.modules.connect(host, port, {
      onOpen: () => this.modules.dispatch({ kind: "primaryConnected", linkId }),
      onData: (bytes) => this.onData(linkId, bytes),
      onClose: (reason) => this.onClose(linkId, reason),
    });
    this.link = { linkId, socket, closeReason: undefined, isBroken: false };
  }

  private dropLink(): void {
    this.link?.socket.close();
    this.link = undefined;
  }

  /**
   * Called when the primary has closed the connection. Everything that it sent before is executed first, as Redis reads
   * a socket up to its end. So a replica keeps as much data as possible when its primary dies.
   */
  private onClose(linkId: number, reason: string): void {
    const { link } = this;
    if (link?.linkId !== linkId) return;
    link.closeReason = reason;
    if (!this.stream.hasWaitingInput) this.endLinkIfClosed();
  }

  private endLinkIfClosed(): void {
    const reason = this.link?.closeReason;
    if (reason !== undefined) this.endLink(reason);
  }

  /** Ends the link, for any reason. */
  private endLink(reason: string): void {
    const { link } = this;
    // If the stream is broken, `abortStream` reports that. Reporting an ordinary disconnect here would let the core
    // resume after the failed command.
    if (link === undefined || link.isBroken) return;
    this.stream.reportExecuted();
    this.dropLink();
    this.modules.dispatch({ kind: "primaryClosed", linkId: link.linkId, reason });
  }

  /**
   * Handles a failed command of the stream. It succeeded on the primary, so the data sets differ now, and a full resync
   * is needed.
   */
  private onError(text: string): void {
    const { log, configuration } = this.node;
    const { stats } = this.node.diagnostics;
    stats.unexpectedErrors++;
    log.warning(
      `== CRITICAL == This replica is sending an error to its master: '${log.userData(text)}' ` +
        `at or before the command '${this.stream.lastCommand}'`,
    );
    const isInExec = this.node.engine.frameWord(Frame.InsideExec) !== 0;
    if (isInExec || this.stream.lastCommand === "exec") this.diverged.notify();
    const behavior = configuration.get("propagation-error-behavior");
    if (behavior !== "ignore" && configuration.get("replica-read-only")) {
      throw new Error(`This replica panicked: 'propagation-error-behavior ${behavior}' is set`);
    }
    if (!this.mayBeMeant(text))
      this.abortStream(`one of its commands failed: ${withoutData(text)}`);
  }

  /**
   * Returns true if the error may be the expected result of client writes to a writable replica. This does not apply in
   * a cluster, where such writes are redirected.
   */
  private mayBeMeant(errorText: string): boolean {
    const { configuration } = this.node;
    const hasOwnWrites =
      !configuration.get("replica-read-only") && !configuration.get("cluster-enabled");
    return hasOwnWrites && isDataError(errorText);
  }

  private noteWritten(): void {
    const { core, loader, appendOnly } = this.modules;
    // After a failed load the core has no history, but the files are still those from before that attempt.
    if (loader.hasLostData) return;
    const { lineage } = core();
    const offset = appendOnly.stream.reach()?.quietFrom;
    this.written = lineage && { ...lineage, offset: offset ?? lineage.quietFrom };
  }

  /**
   * Preserves our data files if the incoming data may lack some of their writes. In a site, the histories tell. Other
   * replicas keep their files if the incoming data seems to be older, or is empty. Returns false if they must stay.
   */
  private onReplacing(hadKeys: boolean, keys: number): boolean {
    const core = this.modules.core();
    this.replacing.notify();
    const incoming = core.incomingHistory;
    const isOther = incoming !== null && incoming.replid !== core.replid;
    const goesBack = isOther && incoming.offset < Math.max(core.offset, this.offsetAtStart);
    this.offsetAtStart = 0;
    if (!hadKeys) return true;
    const { persistence } = this.modules;
    if (persistence.setsAside) {
      const rank =
        rankOfReplaced(this.written, incoming ?? undefined, this.rankAfter) ?? this.rollbackRank;
      if (core.hasClientWrites || givesUpWrites(this.written, incoming ?? undefined))
        persistence.keepFiles("The new data may lack writes that this node has", rank);
    } else if (goesBack || keys === 0) {
      persistence.keepFiles("The new data may be older than that of this node, or empty");
    }
    return persistence.mayReplaceFiles();
  }

  /** Ends the stream, which cannot continue. `resumable` means that everything received so far was applied. */
  abortStream(reason: string, resumable = false): void {
    const { link } = this;
    if (link === undefined || link.isBroken) return;
    link.isBroken = true;
    const { linkId } = link;
    // Deferred, because the stream's client or the replication core is in the middle of a call.
    this.node.execution.onTurnEnd(() => {
      this.modules.dispatch({ kind: "streamBroken", linkId, reason, resumable });
    });
  }

  private onData(linkId: number, bytes: Uint8Array): void {
    this.node.diagnostics.stats.replicationInputBytes += bytes.length;
    if (!this.stream.active) {
      this.modules.dispatch({ kind: "primaryData", linkId, bytes });
      return;
    }
    this.modules.core().streamReceived(bytes.length, this.node.clock.steadyMs());
    this.stream.execute(bytes);
  }
}
