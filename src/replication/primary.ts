/** The primary's side of replication. Used by `ReplicationCore`. */

import { unreachable } from "../base/assert.ts";
import { addressText } from "../base/net/address.ts";
import type { StreamPoint } from "../base/redis/lineage.ts";
import { descentText } from "../base/redis/lineage.ts";
import { encodeCommand } from "../resp/command.ts";
import { planCatchUp } from "./catch-up.ts";
import { integerOf, type ReplicationContext, secondsSince } from "./context.ts";
import { streamMatches, VERIFIED_WORD } from "./end-check.ts";
import type { ReplicationEvent } from "./events.ts";
import { LazyGrants } from "./lazy-grants.ts";
import { LAZY_CAPABILITY } from "./lazy-rules.ts";
import {
  type Demands,
  expiringFieldsText,
  lacksExpiringFields,
  lacksHiddenSamples,
  mayDropWrites,
} from "./readers.ts";
import { applyReplconf } from "./replconf.ts";
import {
  isFiltered,
  isSalvaging,
  linkLagSeconds,
  linkName,
  newTraits,
  type ReplicaLink,
  type ReplicaTraits,
} from "./replica-link.ts";
import { type SnapshotReplicas, SnapshotSync } from "./snapshot-sync.ts";

/** The state of our own replication link, which the primary side needs when this node is a replica too. */
export interface Upstream {
  isReplica(): boolean;
  linkUp(): boolean;
}

type SyncEvent = Extract<ReplicationEvent, { kind: "sync" }>;

const pingBytes = encodeCommand(["PING"]);
const getAckBytes = encodeCommand(["REPLCONF", "GETACK", "*"]);
/**
 * In place of the `*` of GETACK, this asks a replica to sync its append-only file at once. Redis and Valkey
 * ignore that argument. It is one byte long too, which `isInSync` relies on.
 */
export const FSYNC_REQUEST = "f";
const getFsyncBytes = encodeCommand(["REPLCONF", "GETACK", FSYNC_REQUEST]);

/**
 * The replicas attached to this node: replication.c of Redis 7.0 up to "REPLICA_SIDE".
 *
 * A replica sends PSYNC. If the backlog contains what it lacks, the replica is online at once and reads from there.
 * Otherwise it waits for a snapshot (`SnapshotSync`). The backlog keeps the stream from the position of that snapshot
 * on, however long the transfer takes, until the output buffer limit closes the replica.
 */
export class PrimarySide implements SnapshotReplicas {
  readonly links = new Map<number, ReplicaLink>();
  readonly snapshots: SnapshotSync;
  readonly grants: LazyGrants;
  /** The time since which no replica has been connected, for `repl-backlog-ttl`. */
  noReplicasSinceMs = 0;
  pingsPaused = false;
  goodReplicaCount = 0;
  /** `sync_full`, `sync_partial_ok` and `sync_partial_err` of INFO stats. */
  readonly counters = { full: 0, partialOk: 0, partialError: 0 };
  /** The REPLCONF settings of clients that have not become replicas yet, by client ID. */
  private readonly traits = new Map<number, ReplicaTraits>();
  /** The offset after the last REPLCONF GETACK. */
  private ackRequestEnd = -1;

  constructor(
    private readonly context: ReplicationContext,
    private readonly upstream: Upstream,
    private readonly holdsExpiringFields: () => boolean,
    private readonly demands: () => Demands | undefined,
  ) {
    this.snapshots = new SnapshotSync(context, this);
    this.grants = new LazyGrants(context, this.links);
  }

  // --- commands ---

  /** Returns true when the client has sent REPLCONF GETACK, to which we reply with our own ACK. */
  onReplconf(clientId: number, args: readonly string[]): boolean {
    const link = this.links.get(clientId);
    const traits = link?.traits ?? this.traits.get(clientId) ?? newTraits();
    if (link === undefined) this.traits.set(clientId, traits);
    const outcome = applyReplconf(traits, args);
    switch (outcome.kind) {
      case "ok":
        this.context.send(
          clientId,
          args.includes(LAZY_CAPABILITY) ? `+OK ${LAZY_CAPABILITY}\r\n` : "+OK\r\n",
        );
        break;
      case "error":
        this.context.send(clientId, `-${outcome.text}\r\n`);
        break;
      case "ack":
        if (link === undefined) break;
        if (outcome.fsyncedOffset !== null) {
          link.fsyncedOffset = Math.max(link.fsyncedOffset, outcome.fsyncedOffset);
          if (traits.member !== undefined)
            this.context.emit({
              kind: "memberSynced",
              ...traits.member,
              offset: link.fsyncedOffset,
            });
        }
        if (outcome.offset === null) break;
        this.grants.noteTicket(clientId, outcome.lazyTicket);
        this.onAck(link, outcome.offset);
        break;
      case "getack":
        return true;
      default:
        unreachable(outcome);
    }
    return false;
  }

  /**
   * Handles SYNC and PSYNC in the same order as Redis's syncCommand: errors first, then partial, then full
   * synchronization.
   */
  onSync(event: SyncEvent): void {
    const { clientId, request } = event;
    const refuse = (text: string): void => this.context.send(clientId, `-${text}\r\n`);
    const link = this.newLink(event);
    if (this.upstream.isReplica() && !this.upstream.linkUp() && !isSalvaging(link)) {
      refuse("NOMASTERLINK Can't SYNC while not connected with my master");
      return;
    }
    if (event.pendingOutput) {
      refuse("ERR SYNC and PSYNC are invalid with pending output");
      return;
    }
    if (!this.isOfOurTerm(link)) {
      refuse(
        "NOMASTERLINK This node is not the durable mode's leader for the replica's election term",
      );
      return;
    }
    if (isFiltered(link.traits.filter) && !link.traits.capaEof) {
      refuse("ERR Filtered replica requires EOF capability");
      return;
    }
    this.context.log("notice", `Replica ${linkName(link)} asks for synchronization`);
    if (request !== null) {
      const offset = integerOf(request.offset);
      if (offset === null) {
        const wrong = "asks for synchronization but with a wrong offset";
        this.context.log("warning", `Replica ${linkName(link)} ${wrong}`);
        refuse("ERR value is not an integer or out of range");
        return;
      }
      if (this.tryPartial(link, request.replid, offset)) return;
      if (!request.replid.startsWith("?")) this.counters.partialError += 1;
    }
    // Refuse a replica that does not support expiring hash fields. It would delete its own data and then fail to load
    // ours.
    if (lacksExpiringFields(link) && this.holdsExpiringFields()) {
      this.context.log("warning", expiringFieldsText(link));
      // The NOMASTERLINK code makes the replica retry PSYNC later instead of falling back to SYNC.
      refuse(`NOMASTERLINK ${expiringFieldsText(link)}`);
      return;
    }
    this.counters.full += 1;
    this.attach(link);
    if (!isSalvaging(link)) this.ensureBacklog();
    this.snapshots.onArrival(link);
  }

  /**
   * Asks every replica for its offset, through the stream. A node that is a replica itself cannot add to its stream.
   */
  requestAcks(wantsFsync = false): void {
    if (this.upstream.isReplica() || this.links.size === 0) return;
    const { history } = this.context;
    this.grants.wake();
    history.append(wantsFsync ? getFsyncBytes : getAckBytes);
    this.ackRequestEnd = history.offset;
  }

  /**
   * Returns true if the replica has acknowledged the whole stream. A trailing GETACK is ignored, because a replica
   * answers it with the offset before that command.
   */
  isInSync(link: ReplicaLink): boolean {
    const { offset } = this.context.history;
    const end = offset === this.ackRequestEnd ? offset - getAckBytes.length : offset;
    return link.state === "online" && link.ackOffset >= end;
  }

  // --- the stream, fetched by the shell ---

  /** Returns the position from which the stream must be kept. */
  oldestReader(): number {
    let oldest = Number.POSITIVE_INFINITY;
    for (const link of this.links.values())
      oldest = Math.min(oldest, link.reader?.until ?? link.position);
    return oldest;
  }

  pending(clientId: number): Uint8Array | null {
    const link = this.links.get(clientId);
    const backlog = this.context.history.backlog;
    if (link === undefined || backlog === null) return null;
    if (link.state !== "online" || link.streamOnAck) return null;
    if (link.reader !== undefined && link.position < link.reader.until) {
      const bytes = link.reader.read(link.position);
      if (bytes !== "lost") return bytes === "later" ? null : bytes;
    }
    // The file reader has finished or failed. If it failed, the cron will drop the replica, because its position is not
    // in the backlog.
    if (link.reader !== undefined) closeReader(link);
    if (link.position === backlog.end) return null;
    return backlog.canServe(link.position) ? backlog.view(link.position) : null;
  }

  sent(clientId: number, count: number): void {
    const link = this.links.get(clientId);
    if (link !== undefined) link.position += count;
  }

  /**
   * Returns the byte count to check against the output buffer limit: this replica's unsent stream in memory if spilling
   * to files has failed to keep it within bounds, otherwise 0.
   */
  pendingBytes(clientId: number): number {
    const { backlog } = this.context.history;
    const link = this.links.get(clientId);
    if (backlog === null || link === undefined) return 0;
    const bytes = backlog.end - Math.max(link.position, backlog.memoryStart);
    return bytes > backlog.memoryBytesMax ? bytes : 0;
  }

  acknowledgedReplicas(offset: number): number {
    let count = 0;
    for (const link of this.links.values()) {
      if (link.state === "online" && link.ackOffset >= offset) count += 1;
    }
    return count;
  }

  fsyncedReplicas(offset: number): number {
    return this.storingLinks().filter(({ fsyncedOffset }) => fsyncedOffset >= offset).length;
  }

  /** Returns the online replicas that are known to store all that they acknowledge. */
  storingLinks(): ReplicaLink[] {
    return [...this.links.values()].filter(
      (link) => link.state === "online" && !this.mayDropWrites(link),
    );
  }

  mayDropWrites(link: ReplicaLink): boolean {
    const demands = this.demands();
    return demands !== undefined && mayDropWrites(link, demands);
  }

  // --- attaching and detaching replicas ---

  /**
   * Puts a replica online when its output contains the complete RDB file. The stream starts now or with its first ACK.
   */
  putOnline(link: ReplicaLink, streamOnAck: boolean): void {
    const name = linkName(link);
    link.snapshotId = 0;
    link.stalledSinceMs = null;
    if (link.traits.rdbOnly) {
      this.context.log(
        "notice",
        `RDB transfer completed, rdb only replica (${name}) should be disconnected asap`,
      );
      this.drop(link, true);
      return;
    }
    link.state = "online";
    link.ackTimeMs = this.context.nowMs;
    link.streamOnAck = streamOnAck;
    this.refreshGoodReplicas();
    this.context.log("notice", `Synchronization with replica ${name} succeeded`);
    if (!streamOnAck) this.context.emit({ kind: "streamReady", clientId: link.clientId });
  }

  /** Deletes the replica and closes its connection. */
  drop(link: ReplicaLink, afterOutput = false): void {
    this.context.emit({ kind: "close", clientId: link.clientId, afterOutput });
    this.removeLink(link);
  }

  /**
   * Disconnects all replicas, because our replication ID or the contents of our stream have changed. They will ask to
   * synchronize again.
   */
  dropAll(): void {
    for (const link of [...this.links.values()]) this.drop(link);
  }

  /**
   * Called when hidden time series samples have been restored. Disconnects replicas that free such samples, because the
   * stream cannot bring them back. `tryPartial` forces a full sync when they reconnect.
   */
  onSeriesRepaired(): void {
    const { history } = this.context;
    history.repairOffset = history.offset;
    for (const link of [...this.links.values()]) {
      if (lacksHiddenSamples(link) && link.state !== "waitSnapshotStart") this.drop(link);
    }
  }

  onClosed(clientId: number): void {
    this.traits.delete(clientId);
    const link = this.links.get(clientId);
    if (link !== undefined) this.removeLink(link);
  }

  onNewline(clientId: number): void {
    const link = this.links.get(clientId);
    if (link !== undefined) link.ackTimeMs = this.context.nowMs;
  }

  onStalled(clientId: number, stalled: boolean): void {
    const link = this.links.get(clientId);
    if (link === undefined) return;
    link.stalledSinceMs = stalled ? (link.stalledSinceMs ?? this.context.nowMs) : null;
  }

  /** Appends a PING to the stream. Returns false if the offset must not change now. */
  ping(): boolean {
    if (this.upstream.isReplica() || this.pingsPaused) return false;
    this.context.history.append(pingBytes);
    return true;
  }

  // --- once a second ---

  cron(loop: number): void {
    const { options, nowMs } = this.context;
    const pingDue = loop % Math.max(1, options.pingPeriodSeconds) === 0;
    if (pingDue && this.links.size > 0 && this.ping()) this.grants.grant();
    this.grants.beginSecond();
    this.snapshots.keepAlive();
    for (const link of [...this.links.values()]) this.dropIfTimedOut(link);
    for (const link of this.links.values()) this.warnIfItLacksData(link);
    this.freeIdleBacklog(nowMs);
    this.snapshots.startIfDue();
    this.refreshGoodReplicas();
  }

  refreshGoodReplicas(): void {
    const { options, nowMs } = this.context;
    let count = 0;
    if (options.minReplicasToWrite > 0 && options.minReplicasMaxLagMs > 0) {
      for (const link of this.links.values()) {
        const lagMs = linkLagSeconds(link, nowMs) * 1000;
        if (link.state === "online" && lagMs <= options.minReplicasMaxLagMs) count += 1;
      }
    }
    if (count === this.goodReplicaCount) return;
    this.goodReplicaCount = count;
    this.context.emit({ kind: "goodReplicas", count });
  }

  /**
   * Returns the earlier replication IDs and offsets that a client has sent with `REPLCONF lineage`, before it becomes a
   * replica.
   */
  ancestorsOf(clientId: number): readonly StreamPoint[] {
    return this.traits.get(clientId)?.claim?.ancestors ?? [];
  }

  announcedAddress(clientId: number, peerIp: string): string | null {
    const { announcedIp, listeningPort } = this.traits.get(clientId) ?? newTraits();
    return listeningPort === 0 ? null : addressText(announcedIp || peerIp, listeningPort);
  }

  // --- details ---

  private onAck(link: ReplicaLink, offset: number): void {
    link.ackOffset = Math.max(link.ackOffset, offset);
    link.ackTimeMs = this.context.nowMs;
    if (link.streamOnAck && link.state === "online") {
      link.streamOnAck = false;
      this.context.emit({ kind: "streamReady", clientId: link.clientId });
    }
    this.context.emit({ kind: "acknowledged", clientId: link.clientId, offset: link.ackOffset });
    this.refreshGoodReplicas();
  }

  /**
   * Returns true if this client may synchronize from us. In durable mode, only the current term's leader may replace a
   * replica's data, but tools may fetch data from any node.
   */
  private isOfOurTerm({ traits, beforePsync }: ReplicaLink): boolean {
    const { termState } = this.context;
    const leads = termState?.isLeader === true && !this.upstream.isReplica();
    if (traits.member !== undefined) return leads && traits.member.term === termState.term;
    return termState === null || leads || beforePsync || traits.listeningPort === 0;
  }

  private newLink(event: SyncEvent): ReplicaLink {
    return {
      clientId: event.clientId,
      peerIp: event.peerIp,
      traits: this.traits.get(event.clientId) ?? newTraits(),
      beforePsync: event.request === null,
      arrivedMs: this.context.nowMs,
      state: "waitSnapshotStart",
      snapshotId: 0,
      position: Number.POSITIVE_INFINITY,
      ackOffset: 0,
      fsyncedOffset: -1,
      ackTimeMs: this.context.nowMs,
      streamOnAck: false,
      stalledSinceMs: null,
      isWarnedOf: false,
    };
  }

  private attach(link: ReplicaLink): void {
    this.traits.delete(link.clientId);
    this.links.set(link.clientId, link);
    if (!isSalvaging(link)) this.context.history.publish();
    this.context.emit({ kind: "replicaAttached", clientId: link.clientId });
  }

  /**
   * Tries a partial resynchronization, and returns false if the replica needs a full one. A PSYNC offset is the 1-based
   * number of the next byte, so the backlog position is one less.
   */
  private tryPartial(link: ReplicaLink, replid: string, offset: number): boolean {
    const { context } = this;
    const { history } = context;
    const { claim } = link.traits;
    if (lacksHiddenSamples(link) && offset > 0 && offset - 1 <= history.repairOffset) {
      const reason =
        "hidden samples of a time series were restored, and this replica does not keep hidden samples";
      context.log("notice", `Replica ${linkName(link)} needs a full sync: ${reason}`);
      return false;
    }
    if (claim !== undefined) {
      const asked = { replid: replid.replace(/^\?/, ""), offset: offset - 1 };
      const plan = planCatchUp(history.lineage, asked, claim, (from) => this.canServe(from));
      if (plan.kind === "continue") this.continueFrom(link, plan.offset);
      else if (plan.kind === "rewind") context.send(link.clientId, `-REWIND ${plan.offset}\r\n`);
      else context.log("notice", `Replica ${linkName(link)} needs a full sync: ${plan.reason}`);
      return plan.kind !== "copy";
    }
    const refusal = this.partialRefusal(link, replid, offset);
    if (refusal === null) {
      this.continueFrom(link, offset - 1);
      return true;
    }
    context.log("notice", refusal);
    if (this.isKnown(replid, offset) && offset > history.offset) {
      context.log(
        "warning",
        `Warning: replica ${linkName(link)} tried to PSYNC with an offset that is greater than ` +
          "the master replication offset.",
      );
    }
    return false;
  }

  private canServe(position: number): boolean {
    const { history, streamLog } = this.context;
    const { backlog } = history;
    if (backlog === null) return false;
    if (position >= backlog.start) return backlog.canServe(position);
    // Only a primary serves the stream from its append-only file, because a replica's file may lag behind its offset.
    return !this.upstream.isReplica() && streamLog.has(position);
  }

  private continueFrom(link: ReplicaLink, position: number): void {
    const { history, streamLog } = this.context;
    const { capaPsync2, capaLineage, unverifiedSum: sum } = link.traits;
    const isVerified = sum && this.canServe(sum.offset) && streamMatches(this.context, sum);
    const isInFile = position < (history.backlog?.start ?? 0);
    // Read from the file up to the current offset, so that the switch to the backlog falls between two commands. The
    // backlog's oldest byte could be in the middle of a ping, which the file does not contain.
    if (isInFile) link.reader = streamLog.open(position, history.offset);
    link.position = position;
    link.state = "online";
    this.counters.partialOk += 1;
    this.attach(link);
    const name = capaPsync2 ? ` ${history.replid}` : "";
    const descent = capaLineage ? ` ${descentText(history)}` : "";
    const verdict = isVerified ? ` ${VERIFIED_WORD}` : "";
    this.context.send(link.clientId, `+CONTINUE${name}${descent}${verdict}\r\n`);
    this.context.emit({ kind: "streamReady", clientId: link.clientId });
    const source = isInFile ? "the append only file" : "backlog";
    this.context.log(
      "notice",
      `Partial resynchronization request from ${linkName(link)} accepted. Sending ` +
        `${history.offset - position} bytes of ${source} starting from offset ${position + 1}.`,
    );
    // Pings missing from the file are sent as newlines, which the replica adds to its offset only when a command
    // follows. This PING is that command.
    if (isInFile) this.ping();
    this.refreshGoodReplicas();
  }

  private isKnown(replid: string, offset: number): boolean {
    const { history } = this.context;
    const asked = replid.toLowerCase();
    return (
      asked === history.replid || (asked === history.replid2 && offset <= history.secondOffset)
    );
  }

  private partialRefusal(link: ReplicaLink, replid: string, offset: number): string | null {
    const { history } = this.context;
    if (!this.isKnown(replid, offset)) {
      if (replid.startsWith("?")) return `Full resync requested by replica ${linkName(link)}`;
      if (replid.toLowerCase() === history.replid2) {
        return (
          "Partial resynchronization not accepted: Requested offset for second ID was " +
          `${offset}, but I can reply up to ${history.secondOffset}`
        );
      }
      return (
        "Partial resynchronization not accepted: Replication ID mismatch (Replica asked for " +
        `'${replid}', my replication IDs are '${history.replid}' and '${history.replid2}')`
      );
    }
    if (!this.canServe(offset - 1)) {
      return (
        `Unable to partial resync with replica ${linkName(link)} for lack of backlog ` +
        `(Replica request was: ${offset}).`
      );
    }
    return null;
  }

  /**
   * Creates the backlog if there is none. A primary also takes a new replication ID, because the new backlog holds none
   * of the earlier stream.
   */
  private ensureBacklog(): void {
    const { history, options } = this.context;
    if (history.backlog !== null) return;
    if (!this.upstream.isReplica()) history.renew();
    history.createBacklog(options);
    this.context.log(
      "notice",
      `Replication backlog created, my new replication IDs are '${history.replid}' and ` +
        `'${history.replid2}'`,
    );
  }

  private removeLink(link: ReplicaLink): void {
    const { clientId } = link;
    this.links.delete(clientId);
    this.grants.noteTicket(clientId, undefined);
    closeReader(link);
    const nodeId = link.traits.member?.nodeId;
    const isSame = ({ traits }: ReplicaLink): boolean => traits.member?.nodeId === nodeId;
    if (nodeId !== undefined && ![...this.links.values()].some(isSame))
      this.context.emit({ kind: "memberLost", nodeId });
    this.context.log("warning", `Connection with replica ${linkName(link)} lost.`);
    if (this.links.size === 0) this.noReplicasSinceMs = this.context.nowMs;
    this.snapshots.onReplicaClosed(link);
    this.context.history.backlog?.shrink();
    this.refreshGoodReplicas();
  }

  /**
   * Warns once about a replica that does not support the expiring hash fields in use. It silently skips the commands
   * that it does not know, yet acknowledges them.
   */
  private warnIfItLacksData(link: ReplicaLink): void {
    if (link.isWarnedOf || !lacksExpiringFields(link) || !this.holdsExpiringFields()) return;
    link.isWarnedOf = true;
    this.context.log(
      "warning",
      `${expiringFieldsText(link)}. Its data will differ from this server's until its next full sync`,
    );
  }

  private dropIfTimedOut(link: ReplicaLink): void {
    const { options, nowMs, history } = this.context;
    const name = linkName(link);
    // A replica that does not need the stream yet has the position Infinity, so it is never dropped here.
    if ((link.reader?.until ?? link.position) < (history.backlog?.start ?? 0)) {
      this.context.log(
        "warning",
        `Disconnecting replica ${name}: the part of the replication stream that it needs is no longer available`,
      );
      this.drop(link);
      return;
    }
    if (link.state === "online" && !link.beforePsync) {
      if (nowMs - link.ackTimeMs <= options.timeoutMs) return;
      this.context.log("warning", `Disconnecting timedout replica (streaming sync): ${name}`);
      this.drop(link);
    } else if (link.state === "waitSnapshotEnd" && link.stalledSinceMs !== null) {
      if (nowMs - link.stalledSinceMs <= options.timeoutMs) return;
      this.context.log("warning", `Disconnecting timedout replica (full sync): ${name}`);
      this.drop(link);
    }
  }

  /**
   * Frees the backlog of a primary that has had no replicas for long. A replica keeps its backlog, because it may be
   * promoted. The new ID prevents a later partial synchronization with a history that is no longer tracked.
   */
  private freeIdleBacklog(nowMs: number): void {
    const { history, options } = this.context;
    // If the append-only files mirror the stream, they keep tracking the history, so the backlog and the replication ID
    // are kept.
    if (this.links.size > 0 || options.backlogTtlMs === 0 || this.context.streamLog.isKept) return;
    if (history.backlog === null || this.upstream.isReplica()) return;
    if (nowMs - this.noReplicasSinceMs <= options.backlogTtlMs) return;
    history.renew();
    history.freeBacklog();
    const seconds = secondsSince(0, options.backlogTtlMs);
    this.context.log(
      "notice",
      `Replication backlog freed after ${seconds} seconds without connected replicas.`,
    );
  }
}

function closeReader(link: ReplicaLink): void {
  link.reader?.close();
  link.reader = undefined;
}
