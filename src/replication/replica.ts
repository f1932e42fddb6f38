/** The replica's side of replication. Used by `ReplicationCore`. */

import { unreachable } from "../base/assert.ts";
import { latin1 } from "../base/bytes/bytes.ts";
import type { Descent, Lineage } from "../base/redis/lineage.ts";
import { dayMs } from "../base/text/duration.ts";
import { encodeCommand } from "../resp/command.ts";
import type { ReplicationContext } from "./context.ts";
import { DatasetTransfer } from "./dataset-transfer.ts";
import type { FileHistory, ReplicationHistory } from "./events.ts";
import { Handshake, isReplid } from "./handshake.ts";
import type { LazyReplica } from "./lazy-replica.ts";
import { LAZY_CAPABILITY } from "./lazy-rules.ts";
import { CLIENT_WRITE_DELAY_MS, REPLID_LENGTH } from "./limits.ts";
import { MissingData } from "./missing-data.ts";

/** Redis's REPL_STATE_*. The states within the handshake are in `Handshake`. */
export type ReplicaState =
  "none" | "connect" | "connecting" | "handshake" | "transfer" | "connected";

/**
 * This replica's own replicas. They are all disconnected when our replication ID or the contents of our stream change.
 */
export interface SubReplicas {
  dropAll(): void;
  noReplicasSinceMs: number;
}

interface PrimaryAddress {
  readonly host: string;
  readonly port: number;
  /** The ID of the cluster node that is expected at this address. Null outside a cluster. */
  readonly nodeId: string | null;
}

/**
 * The link to our primary: replication.c of Redis 7.0 from "REPLICA_SIDE" on.
 *
 *   connect -> connecting -> handshake -> transfer -> connected
 *      ^___________|____________|___________|____________|   (any failure; retried once a second,
 *                                                              or as `MissingData` says)
 *
 * If `resumable`, we ask to continue from the history that we have: our own if we were a primary, or that of our last
 * primary. Its ID and offset are in `context.history`, because a replica appends exactly the bytes that it has applied.
 * The primary replies `+CONTINUE` or sends its whole data set. Until that is loaded, the old data, history and replicas
 * are kept, so a failed transfer loses nothing.
 */
export class ReplicaSide {
  primary: PrimaryAddress | null = null;
  state: ReplicaState = "none";
  /** True if our data is a prefix of the history in `context.history`, so PSYNC may ask to continue from it. */
  resumable = false;
  /**
   * The replication ID and offset at the end of the append-only file that was loaded at startup. Cleared once
   * replication resumes or the data is replaced. PSYNC sends this ID prefixed with "?", so that a primary that has lost
   * more writes than we have does not overwrite our data. Redis and Valkey answer such a request with a full sync.
   */
  filePoint: FileHistory | undefined;
  /**
   * True if a client has written directly to this replica in a site. The next connection to the primary then does a
   * full sync (see `replaceChangedData`). Until then the replica must not be promoted, just like one that is missing
   * data.
   */
  hasClientWrites = false;
  /** The earliest time at which `replaceChangedData` may act. */
  private replacesAtMs = 0;
  /** The offset that the primary had when the link was established. */
  private dueOffset = 0;
  /**
   * The earlier replication IDs and the offset of the last write, as the primary sent them in +FULLRESYNC for the
   * current transfer.
   */
  private incomingDescent: Descent | undefined;
  /** True once this core has been shut down to be replaced by a new one. It never connects again. */
  private hasEnded = false;
  /** When the last byte arrived from the primary, for timeouts and INFO. */
  lastIoMs = 0;
  /** When the link was lost. Null: it is up, or never was. */
  downSinceMs: number | null = null;
  /** Received stream bytes, applied or not (`slave_read_repl_offset`). */
  readOffset = 0;
  /** The data set being received or loaded. Null in all states except `transfer`. */
  transfer: DatasetTransfer | null = null;
  linkId = 0;
  readonly missingData = new MissingData();
  /** The offset up to which our append-only file is on disk, or null if there is no such file. */
  private fsyncedOffset: number | null = null;
  /**
   * Our offsets at the primary's first and last GETACK that are not on disk yet. We acknowledge each sync that reaches
   * this range, because a client may be blocked in WAITAOF.
   */
  private fsyncAwaited: { readonly first: number; readonly last: number } | null = null;
  /** In durable mode, the offset that we report as being on disk, instead of `fsyncedOffset`. */
  private heldOffset: number | null = null;
  private handshake: Handshake | null = null;
  /** Set during a FAILOVER, while we are asking our former replica to take over. Called with whether it accepted. */
  private onTakeover: ((accepted: boolean) => void) | null = null;
  /** True if the primary supports replication offsets. False after a fallback to SYNC. */
  private offsetsKnown = false;
  /** Our primary has closed the connection during a transfer. */
  private wasTransferCut = false;

  constructor(
    private readonly context: ReplicationContext,
    private readonly subReplicas: SubReplicas,
    readonly lazy: LazyReplica,
  ) {}

  get linkUp(): boolean {
    return this.state === "connected";
  }

  /** True if the link is up and we have reached the offset that the primary had when the link was established. */
  get isCaughtUp(): boolean {
    return this.linkUp && this.context.history.offset >= this.dueOffset;
  }

  /** The replication history that our data belongs to, or undefined if it is not known exactly. */
  get lineage(): (Lineage & { readonly quietFrom: number }) | undefined {
    if (this.missingData.hasGaps || this.hasClientWrites) return undefined;
    if (this.resumable) return this.context.history.lineage;
    const { replid, offset, ancestors } = this.filePoint ?? { replid: "", offset: 0 };
    return ancestors && { replid, offset, ancestors, quietFrom: offset };
  }

  /** The history of the data set that is being received, or null if there is none or the primary has not named it. */
  get incomingHistory(): Lineage | null {
    const history = this.transfer?.history ?? null;
    return history && { ...history, ancestors: this.incomingDescent?.ancestors ?? [] };
  }

  /** Returns the maximum age of our data: the time since the last byte if the link is up, else since it was lost. */
  dataAgeMs(): number {
    if (this.linkUp) return this.context.nowMs - this.lastIoMs;
    return this.context.nowMs - (this.downSinceMs ?? 0);
  }

  // --- role ---

  setPrimary(host: string, port: number, nodeId: string | null = null): void {
    if (this.followsPrimary(host, port) && this.primary?.nodeId === nodeId) return;
    const wasPrimary = this.primary === null;
    this.leaveLink();
    this.wasTransferCut = false;
    this.missingData.endWait();
    this.primary = { host, port, nodeId };
    if (wasPrimary) {
      this.resumable = true;
      this.context.history.restoreFileHistory();
      this.readOffset = this.context.history.offset;
    }
    // Emitted even if we were already a replica of another primary, so that blocked clients are disconnected and the
    // configuration gets the new address.
    this.context.emit({ kind: "roleChanged", role: "replica" });
    if (wasPrimary) {
      this.context.log(
        "notice",
        "Before turning into a replica, using my own master parameters to synthesize a cached " +
          "master: I may be able to synchronize with the new master with just a partial transfer.",
      );
    }
    this.state = "connect";
    this.connectIfKnown();
  }

  /** Drops the link to the primary and reconnects immediately, for example because the durable term has changed. */
  renewLink(): void {
    if (this.state === "none") return;
    this.leaveLink();
    this.missingData.endWait();
    this.connectIfKnown();
  }

  /** Follows one of our replicas, and asks it to take over as the primary (FAILOVER). */
  handOverTo(host: string, port: number, onTakeover: (accepted: boolean) => void): void {
    this.onTakeover = onTakeover;
    this.setPrimary(host, port);
  }

  endHandOver(): void {
    this.onTakeover = null;
  }

  /** Sets the configured primary at the start. The first cron connects to it. */
  startAsReplicaOf(host: string, port: number, nodeId: string | null = null): void {
    this.primary = { host, port, nodeId };
    this.state = "connect";
  }

  /** Sets the history of the data that was loaded from a file, so that we can ask to continue from there. */
  resumeFrom({ replid, offset }: ReplicationHistory): void {
    this.context.history.adopt(replid, offset);
    this.resumable = true;
    this.readOffset = offset;
  }

  get isReplica(): boolean {
    return this.primary !== null;
  }

  followsPrimary(host: string, port: number): boolean {
    const current = this.primary;
    return current?.port === port && current.host.toLowerCase() === host.toLowerCase();
  }

  /** Makes this node a primary. The history continues under a new ID, which our replicas must learn. */
  unsetPrimary(): void {
    if (this.primary === null) return;
    this.leaveLink();
    const { reason } = this.missingData;
    if (reason !== null)
      this.context.log("warning", `Becoming a master that lacks data: ${reason}`);
    this.missingData.clear();
    if (this.hasClientWrites) this.leaveHistory();
    this.hasClientWrites = false;
    this.primary = null;
    this.state = "none";
    if (this.resumable) this.context.log("notice", "Discarding previously cached master state.");
    const { history } = this.context;
    // Continue from the file's offset. Offsets must never decrease, or a replica with less data would appear to be
    // ahead after the next restart.
    if (this.filePoint?.ancestors !== undefined) this.adoptFile();
    else if (this.filePoint !== undefined && history.offset === 0 && history.backlog === null)
      history.countFrom(this.filePoint);
    this.resumable = false;
    this.filePoint = undefined;
    this.downSinceMs = null;
    history.shift();
    this.context.log(
      "warning",
      `Setting secondary replication ID to ${history.replid2}, valid up to offset: ` +
        `${history.secondOffset}. New replication ID is ${history.replid}`,
    );
    this.subReplicas.dropAll();
    this.subReplicas.noReplicasSinceMs = this.context.nowMs;
    this.context.emit({ kind: "resetJournalDb" });
    this.context.emit({ kind: "roleChanged", role: "primary" });
  }

  /** Adopts the replication history of the loaded append-only file, because we are continuing with that file's data. */
  private adoptFile(): void {
    const { history, options } = this.context;
    const { lineage } = this;
    if (this.resumable || lineage === undefined) return;
    history.adopt(lineage.replid, lineage.offset, lineage);
    history.createBacklog(options);
    this.resumable = true;
    this.filePoint = undefined;
  }

  /**
   * Rules out a partial resync from `filePoint` by dropping its ancestors. Called when the data may no longer match the
   * loaded file exactly.
   */
  doubtFile(): void {
    const { filePoint } = this;
    this.filePoint = filePoint && { replid: filePoint.replid, offset: filePoint.offset };
  }

  end(): void {
    this.hasEnded = true;
    this.leaveLink();
  }

  // --- events of the link ---

  onConnected(linkId: number): void {
    if (linkId !== this.linkId || this.state !== "connecting") return;
    this.lastIoMs = this.context.nowMs;
    this.context.log("notice", "Non blocking connect for SYNC fired the event.");
    this.state = "handshake";
    const send = (parts: readonly string[]): void => this.sendCommand(parts);
    const { streamLog } = this.context;
    const lineage = streamLog.isKept ? this.lineage : undefined;
    const offset = streamLog.reach()?.cutFrom ?? lineage?.offset ?? 0;
    this.handshake = new Handshake(this.context, send, {
      resumable: this.resumable && !this.hasClientWrites,
      filePoint: this.hasClientWrites ? undefined : this.filePoint,
      claim: lineage && { offset, ancestors: lineage.ancestors },
      nodeId: this.primary?.nodeId ?? null,
      handsOver: this.onTakeover !== null,
      sendsVersion: this.wasTransferCut,
      offersLazy: this.lazy.host !== undefined,
    });
  }

  onClosed(linkId: number, reason: string): void {
    if (linkId !== this.linkId) return;
    switch (this.state) {
      case "none":
      case "connect":
        return;
      case "connecting":
        this.context.log("warning", `Error condition on socket for SYNC: ${reason}`);
        this.state = "connect";
        return;
      case "handshake":
        this.context.log("warning", this.handshake?.silenceText() ?? reason);
        this.state = "connect";
        return;
      case "transfer":
        if (this.transfer?.loading) {
          this.transfer.linkLost = true;
          return;
        }
        this.context.log("warning", `I/O error trying to sync with MASTER: ${reason}`);
        this.wasTransferCut = true;
        this.abortTransfer();
        this.state = "connect";
        this.reconnectAfterFailure();
        return;
      case "connected":
        this.loseStream();
        this.reconnect();
        return;
      default:
        unreachable(this.state);
    }
  }

  onData(linkId: number, bytes: Uint8Array): void {
    let rest = bytes;
    this.noteInput(linkId);
    while (rest.length > 0 && linkId === this.linkId) {
      switch (this.state) {
        case "none":
        case "connect":
        case "connecting":
          return;
        case "handshake":
          rest = this.onHandshakeBytes(rest);
          break;
        case "transfer":
          if (this.transfer?.push(rest) === false) this.failLink();
          return;
        case "connected":
          this.readOffset += rest.length;
          this.context.emit({ kind: "streamData", linkId, bytes: rest.slice() });
          return;
        default:
          unreachable(this.state);
      }
    }
  }

  onRdbLoaded(linkId: number, leftOutKeys: number): void {
    const { transfer } = this;
    if (linkId !== this.linkId || !transfer?.loading) return;
    const { history, options } = this.context;
    this.transfer = null;
    this.subReplicas.dropAll();
    this.offsetsKnown = transfer.history !== null;
    if (transfer.history !== null)
      history.adopt(transfer.history.replid, transfer.history.offset, this.incomingDescent);
    else history.adopt(this.context.random.hex(REPLID_LENGTH), 0);
    history.createBacklog(options);
    this.resumable = this.offsetsKnown;
    this.hasClientWrites = false;
    this.filePoint = undefined;
    // The append-only file still holds the old data, so nothing of the new data counts as synced.
    if (this.fsyncedOffset !== null) this.fsyncedOffset = -1;
    this.fsyncAwaited = null;
    this.context.log("notice", "MASTER <-> REPLICA sync: Finished with success");
    this.missingData.onLoaded(leftOutKeys);
    if (leftOutKeys > 0) this.logMissingData(0);
    this.dueOffset = 0;
    this.beginStream(false);
    if (transfer.linkLost) {
      this.loseStream();
      this.reconnect();
      return;
    }
    this.sendAck();
    transfer.resumeReading();
    for (const part of transfer.held) {
      this.readOffset += part.length;
      this.context.emit({ kind: "streamData", linkId, bytes: part });
    }
  }

  onRdbFailed(linkId: number, reason: string): void {
    if (linkId !== this.linkId || this.state !== "transfer") return;
    this.context.log("warning", `Failed trying to load the MASTER synchronization DB: ${reason}`);
    this.transfer = null;
    this.failLink();
    this.backOff(`the data of the master could not be loaded: ${reason}`);
  }

  onDataLost(reason: string): void {
    this.leaveHistory();
    if (!this.isReplica) return;
    this.missingData.note(reason);
    this.logMissingData(0);
  }

  /**
   * Takes a new replication ID because our data no longer matches the old history. If we were promoted now, other
   * replicas must not resynchronize partially from us.
   */
  private leaveHistory(): void {
    this.resumable = false;
    this.doubtFile();
    this.context.history.renew();
  }

  private backOff(reason: string): void {
    this.logMissingData(this.missingData.fail(reason, this.context.nowMs));
  }

  private logMissingData(waitMs: number, reason = this.missingData.reason): void {
    const next = waitMs > 0 ? `. Next attempt in ${waitMs / 1000} seconds` : "";
    const text = `This replica lacks data and will not take over: ${reason}${next}`;
    this.context.log("warning", text);
  }

  onAckRequested(linkId: number): void {
    if (linkId !== this.linkId) return;
    this.lazy.withdraw();
    this.sendAck();
    const { offset } = this.context.history;
    const first = Math.min(this.fsyncAwaited?.first ?? offset, offset);
    this.fsyncAwaited = (this.fsyncedOffset ?? offset) < offset ? { first, last: offset } : null;
  }

  onFsynced(offset: number | null): void {
    this.fsyncedOffset = offset;
    if (offset === null || this.fsyncAwaited === null || offset < this.fsyncAwaited.first) return;
    if (offset >= this.fsyncAwaited.last) this.fsyncAwaited = null;
    this.sendAck();
  }

  onHeld(offset: number): void {
    this.heldOffset = offset;
    this.sendAck();
  }

  /** Unless `resumable`, our data may differ from the primary's history, so a full synchronization is needed. */
  onStreamBroken(linkId: number, reason: string, resumable: boolean): void {
    if (linkId !== this.linkId || this.state !== "connected") return;
    // Strip the text after the colon. It is the failed command's error, which has already been logged.
    const cause = reason.replace(/: .*/s, "");
    this.context.log("warning", `Cannot continue the replication stream of the MASTER: ${cause}`);
    if (!resumable) this.leaveHistory();
    this.loseStream();
    this.context.emit({ kind: "closePrimary", linkId });
    const lost = "the master's replication stream could not be applied";
    this.logMissingData(this.missingData.fail(`${lost}: ${reason}`, this.context.nowMs), lost);
  }

  /** Records when input last arrived, because any byte shows that the primary is alive. */
  noteInput(linkId: number): void {
    if (linkId === this.linkId) this.lastIoMs = this.context.nowMs;
  }

  sendAck(): void {
    if (this.state !== "connected" || !this.offsetsKnown) return;
    const fsyncedOffset = this.context.termState === null ? this.fsyncedOffset : this.heldOffset;
    const synced =
      fsyncedOffset === null || fsyncedOffset < 0 ? [] : ["FACK", String(fsyncedOffset)];
    const { ticket } = this.lazy;
    const lazy = ticket === undefined ? [] : [LAZY_CAPABILITY, ticket];
    this.sendCommand(["REPLCONF", "ACK", String(this.context.history.offset), ...synced, ...lazy]);
  }

  // --- once a second ---

  cron(): void {
    if (this.primary === null) return;
    const { nowMs, options } = this.context;
    if (nowMs - this.lastIoMs > options.timeoutMs) this.onTimeout();
    this.replaceChangedData();
    this.connectIfKnown();
    this.lazy.cron();
    this.sendAck();
    if (this.transfer?.rdbStarted && !this.transfer.linkLost) this.send(latin1("\n"));
  }

  noteClientWrite(): void {
    this.hasClientWrites = this.isReplica;
    this.replacesAtMs = Math.max(this.replacesAtMs, this.context.nowMs + CLIENT_WRITE_DELAY_MS);
  }

  /**
   * Reconnects for a full sync if a client has written to this replica. This happens at most once a day, so that a
   * client that keeps writing does not wear out the disk.
   */
  private replaceChangedData(): void {
    const { nowMs } = this.context;
    if (!this.hasClientWrites || !this.linkUp || nowMs < this.replacesAtMs) return;
    this.replacesAtMs = nowMs + dayMs;
    this.renewLink();
  }

  /**
   * Called when the primary is known to be up and to have writes for us. A link that has been silent for longer than
   * `silenceMs` must then be broken, and is timed out.
   */
  onWritesMissed(silenceMs: number): void {
    const isSilent = this.context.nowMs - this.lastIoMs > silenceMs;
    if (isSilent && (this.state === "connecting" || this.state === "connected")) this.onTimeout();
  }

  private onTimeout(): void {
    switch (this.state) {
      case "none":
      case "connect":
        return;
      case "connecting":
      case "handshake":
        this.context.log("warning", "Timeout connecting to the MASTER...");
        this.failLink();
        this.reconnectAfterFailure();
        return;
      case "transfer":
        if (this.transfer?.loading) return;
        this.context.log(
          "warning",
          "Timeout receiving bulk data from MASTER... If the problem persists try to set the " +
            "'repl-timeout' parameter in redis.conf to a larger value.",
        );
        this.failLink();
        this.reconnectAfterFailure();
        return;
      case "connected":
        this.context.log("warning", "MASTER timeout: no data nor PING received...");
        this.context.emit({ kind: "closePrimary", linkId: this.linkId });
        this.loseStream();
        this.reconnect();
        return;
      default:
        unreachable(this.state);
    }
  }

  // --- handshake ---

  private onHandshakeBytes(bytes: Uint8Array): Uint8Array {
    const nothing = bytes.subarray(bytes.length);
    if (this.handshake === null) return nothing;
    const { outcome, rest } = this.handshake.push(bytes);
    const keepsData = outcome.kind === "continue" || outcome.kind === "rewind";
    // If a client wrote to this replica during the handshake, a partial resync is no longer valid.
    if (keepsData && this.hasClientWrites) {
      this.failLink();
      return nothing;
    }
    if (outcome.kind === "continue" && outcome.isEndVerified)
      this.context.streamLog.acceptUnverified();
    const { unverifiedFrom } = this.context.streamLog;
    if (keepsData && unverifiedFrom !== undefined) {
      const lostFrom = outcome.kind === "rewind" ? outcome.offset : undefined;
      this.dropUnverified(Math.min(lostFrom ?? unverifiedFrom, unverifiedFrom), lostFrom);
      return nothing;
    }
    switch (outcome.kind) {
      case "more":
        return rest;
      case "failed":
        this.failLink();
        return nothing;
      case "refused":
        this.failLink();
        this.onTakeover?.(false);
        return nothing;
      case "fullSync":
        this.onTakeover?.(true);
        this.state = "transfer";
        this.incomingDescent = outcome.descent;
        this.transfer = new DatasetTransfer(this.context, this.linkId, outcome.history);
        return rest;
      case "continue":
        this.onTakeover?.(true);
        this.onContinue(outcome.replid, outcome.descent);
        return rest;
      case "rewind":
        this.failLink();
        this.rewind(outcome.offset);
        return nothing;
    }
  }

  /**
   * Rolls back the writes after this offset, which a power failure may have corrupted. This is safe only after the
   * handshake: the primary has seen how far our data reaches, and has confirmed that it has every write of ours that
   * still matters.
   */
  private dropUnverified(offset: number, lostFrom: number | undefined): void {
    const { context } = this;
    const cutFrom = context.streamLog.reach()?.cutFrom;
    const cause = `The writes that this replica loaded after offset ${offset} were not all verified by a checksum`;
    this.failLink();
    this.subReplicas.dropAll();
    if (cutFrom === undefined || offset < cutFrom) {
      context.log(
        "warning",
        `${cause}, and the append-only file cannot be truncated there: requesting a full sync.`,
      );
      this.leaveHistory();
      return;
    }
    context.log("notice", `${cause}: rolling them back to fetch them from the master again.`);
    this.end();
    context.emit({ kind: "rewind", offset, lostFrom });
  }

  /**
   * Rolls back to this offset, as the primary has requested. If only pings follow the offset, the data need not be
   * reloaded, and only the offset is reset.
   */
  private rewind(offset: number): void {
    const { context, lineage } = this;
    if (lineage === undefined || offset >= lineage.offset) return;
    this.subReplicas.dropAll();
    if (offset < (context.streamLog.reach()?.quietFrom ?? lineage.offset)) {
      context.log(
        "warning",
        `The master does not have this replica's writes after offset ${offset}: rolling them back.`,
      );
      this.end();
      context.emit({ kind: "rewind", offset, lostFrom: offset });
      return;
    }
    if (this.fsyncedOffset !== null) this.fsyncedOffset = Math.min(this.fsyncedOffset, offset);
    if (this.resumable) {
      context.history.adopt(lineage.replid, offset, lineage);
      context.history.createBacklog(context.options);
    } else this.filePoint = { replid: lineage.replid, offset, ancestors: lineage.ancestors };
    this.connectIfKnown();
  }

  /**
   * Continues the stream after a partial synchronization. If the history has a new ID, our own replicas must learn it,
   * so they are disconnected.
   */
  private onContinue(replid: string, descent: Descent | undefined): void {
    const { history, options } = this.context;
    this.adoptFile();
    this.context.log("notice", "Successful partial resynchronization with master.");
    if (isReplid(replid) && replid !== history.replid) {
      this.context.log("notice", `Master replication ID changed to ${replid}`);
      history.shift(replid);
      this.subReplicas.dropAll();
    }
    if (descent !== undefined) history.ancestors = descent.ancestors;
    this.dueOffset = descent?.offset ?? 0;
    history.createBacklog(options);
    this.offsetsKnown = true;
    this.beginStream(true);
    this.sendAck();
    this.context.log(
      "notice",
      "MASTER <-> REPLICA sync: Master accepted a Partial Resynchronization.",
    );
  }

  // --- stream ---

  private beginStream(resumed: boolean): void {
    this.state = "connected";
    this.heldOffset = null;
    if (this.handshake?.allowsLazy) this.lazy.begin(this.linkId);
    this.missingData.onLinkUp(this.context.nowMs);
    this.downSinceMs = null;
    this.lastIoMs = this.context.nowMs;
    this.readOffset = this.context.history.offset;
    this.context.emit({ kind: "streamBegin", linkId: this.linkId, resumed });
  }

  /** Ends the stream. Our replicas stay connected, because we may continue where we stopped. */
  private loseStream(): void {
    this.context.log("warning", "Connection with master lost.");
    this.lazy.end();
    if (this.resumable) this.context.log("notice", "Caching the disconnected master state.");
    this.context.emit({ kind: "streamEnd", linkId: this.linkId });
    this.readOffset = this.context.history.offset;
    this.state = "connect";
    this.downSinceMs = this.context.nowMs;
  }

  // --- the connection ---

  /** Connects when the primary's address is known. In a cluster it may be unknown; the host is "" then. */
  private connectIfKnown(): void {
    if (this.state !== "connect" || this.primary?.host === "" || this.hasEnded) return;
    if (this.context.nowMs < this.missingData.retryAtMs) return;
    const { termState } = this.context;
    if (termState?.term === 0 || termState?.isLeader) return;
    this.context.log("notice", `Connecting to MASTER ${this.primaryText()}`);
    this.connect();
  }

  private connect(): void {
    const { primary } = this;
    if (primary === null) return;
    this.linkId += 1;
    this.lastIoMs = this.context.nowMs;
    this.state = "connecting";
    const { host, port } = primary;
    this.context.emit({ kind: "connectPrimary", linkId: this.linkId, host, port });
    this.context.log("notice", "MASTER <-> REPLICA sync started");
  }

  private reconnect(): void {
    this.context.log("notice", `Reconnecting to MASTER ${this.primaryText()}`);
    this.connect();
  }

  private reconnectAfterFailure(): void {
    this.context.log("notice", `Reconnecting to MASTER ${this.primaryText()} after failure`);
    this.connect();
  }

  /** Closes the link. The next cron connects again. */
  private failLink(): void {
    this.abortTransfer();
    this.context.emit({ kind: "closePrimary", linkId: this.linkId });
    this.state = "connect";
  }

  private abortTransfer(): void {
    this.transfer?.abort();
    this.transfer = null;
  }

  /** Ends the link before the role or the primary changes. */
  private leaveLink(): void {
    if (this.state === "none" || this.state === "connect") return;
    if (this.state === "connected") this.loseStream();
    this.failLink();
    // Late socket callbacks of the old link must not affect the next one.
    this.linkId += 1;
  }

  private sendCommand(parts: readonly string[]): void {
    this.send(encodeCommand(parts));
  }

  private send(bytes: Uint8Array): void {
    this.context.emit({ kind: "sendPrimary", linkId: this.linkId, bytes });
  }

  private primaryText(): string {
    const { primary } = this;
    return primary === null ? "" : `${primary.host}:${primary.port}`;
  }
}
