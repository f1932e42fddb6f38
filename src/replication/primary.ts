/** The primary's side of replication. Used by `ReplicationCore`. */

import { unreachable } from "../base/assert.ts";
import type { StreamPoint } from "../base/redis/lineage.ts";
import { descentText } from "../base/redis/lineage.ts";
import { encodeCommand } from "../resp/command.ts";
import { planCatchUp } from "./catch-up.ts";
import { integerOf, type ReplicationContext, secondsSince } from "./context.ts";
import { streamMatches, VERIFIED_WORD } from "./end-check.ts";
import type { ReplicationEvent } from "./events.ts";
import { LazyGrants } from "./lazy-grants.ts";
import { LAZY_CAPABILITY } from "./lazy-rules.ts";
import { expiringFieldsText, lacksExpiringFields, lacksHiddenSamples } from "./readers.ts";
import { applyReplconf } from "./replconf.ts";
import {
  isFiltered,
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
  /** Since when there has been no replica, for `repl-backlog-ttl`. */
  noReplicasSinceMs = 0;
  pingsPaused = false;
  goodReplicaCount = 0;
  /** `sync_full`, `sync_partial_ok` and `sync_partial_err` of INFO stats. */
  readonly counters = { full: 0, partialOk: 0, partialError: 0 };
  /** What clients that are not replicas yet have sent by REPLCONF. */
  private readonly traits = new Map<number, ReplicaTraits>();
  /** The offset after the last REPLCONF GETACK. */
  private ackRequestEnd = -1;

  constructor(
    private readonly context: ReplicationContext,
    private readonly upstream: Upstream,
    private readonly holdsExpiringFields: () => boolean,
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

  /** Same order of checks as in syncCommand: errors first, then partial, then full synchronization. */
  onSync(event: SyncEvent): void {
    const { clientId, request } = event;
    const refuse = (text: string): void => this.context.send(clientId, `-${text}\r\n`);
    if (this.upstream.isReplica() && !this.upstream.linkUp()) {
      refuse("NOMASTERLINK Can't SYNC while not connected with my master");
      return;
    }
    if (event.pendingOutput) {
      refuse("ERR SYNC and PSYNC are invalid with pending output");
      return;
    }
    const link = this.newLink(event);
    if (!this.isOfOurTerm(link)) {
      refuse("NOMASTERLINK This node does not lead the term of the durable mode");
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
    // It would delete its data, and then fail to load ours.
    if (lacksExpiringFields(link) && this.holdsExpiringFields()) {
      this.context.log("warning", expiringFieldsText(link));
      // With this code it tries PSYNC again, and not SYNC.
      refuse(`NOMASTERLINK ${expiringFieldsText(link)}`);
      return;
    }
    this.counters.full += 1;
    this.attach(link);
    this.ensureBacklog();
    this.snapshots.onArrival(link);
  }

  /**
   * Asks every replica for its offset, through the stream. A node that is a replica itself cannot add to its stream.
   */
  requestAcks(): void {
    if (this.upstream.isReplica() || this.links.size === 0) return;
    const { history } = this.context;
    this.grants.wake();
    history.append(getAckBytes);
    this.ackRequestEnd = history.offset;
  }

  /**
   * Returns true when the replica has acknowledged everything. It acknowledges GETACK with the offset before that, so a
   * GETACK at the end of the stream does not count.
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
    // After a loss, the cron finds that the backlog lacks the position.
    if (link.reader !== undefined) closeReader(link);
    if (link.position === backlog.end) return null;
    return backlog.canServe(link.position) ? backlog.view(link.position) : null;
  }

  sent(clientId: number, count: number): void {
    const link = this.links.get(clientId);
    if (link !== undefined) link.position += count;
  }

  /**
   * Returns the stream bytes that are in memory for this replica although they should be in a file, for its output
   * buffer limit.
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
    let count = 0;
    for (const link of this.links.values()) {
      if (link.state === "online" && link.fsyncedOffset >= offset) count += 1;
    }
    return count;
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
   * Disconnects all replicas, because our history has a new ID or other bytes. They will ask for synchronization again.
   */
  dropAll(): void {
    for (const link of [...this.links.values()]) this.drop(link);
  }

  /** The stream cannot bring back samples that a replica has freed. `tryPartial` refuses such a replica when it returns. */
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

  /** Returns the earlier histories of a client that has told its lineage, and is not a replica yet. */
  ancestorsOf(clientId: number): readonly StreamPoint[] {
    return this.traits.get(clientId)?.claim?.ancestors ?? [];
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

  /** Only a leader's data may replace that of a replica. A tool may fetch any. */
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
    this.context.history.publish();
    this.context.emit({ kind: "replicaAttached", clientId: link.clientId });
  }

  /**
   * Returns false if the replica needs all data. A PSYNC offset is the number of the next byte, counted from 1; its
   * position is one less.
   */
  private tryPartial(link: ReplicaLink, replid: string, offset: number): boolean {
    const { context } = this;
    const { history } = context;
    const { claim } = link.traits;
    if (lacksHiddenSamples(link) && offset > 0 && offset - 1 <= history.repairOffset) {
      const reason = "a time series was repaired, and the replica keeps no hidden samples";
      context.log("notice", `Replica ${linkName(link)} needs all data: ${reason}`);
      return false;
    }
    if (claim !== undefined) {
      const asked = { replid: replid.replace(/^\?/, ""), offset: offset - 1 };
      const plan = planCatchUp(history.lineage, asked, claim, (from) => this.canServe(from));
      if (plan.kind === "continue") this.continueFrom(link, plan.offset);
      else if (plan.kind === "rewind") context.send(link.clientId, `-REWIND ${plan.offset}\r\n`);
      else context.log("notice", `Replica ${linkName(link)} needs all data: ${plan.reason}`);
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
    // A replica's file may end before its offset.
    return !this.upstream.isReplica() && streamLog.has(position);
  }

  private continueFrom(link: ReplicaLink, position: number): void {
    const { history, streamLog } = this.context;
    const { capaPsync2, capaLineage, unverifiedSum: sum } = link.traits;
    const isVerified = sum && this.canServe(sum.offset) && streamMatches(this.context, sum);
    const isInFile = position < (history.backlog?.start ?? 0);
    // Memory takes over between two commands. Its oldest byte may be in the middle of a ping, which the file lacks.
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
    // Blanks stand for the pings that the file lacks, and count only when a command follows.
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

  /** Creates the backlog if there is none. It has no past, so the history gets a new ID. */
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

  /** Such a replica skips the commands that it does not know, and acknowledges them. */
  private warnIfItLacksData(link: ReplicaLink): void {
    if (link.isWarnedOf || !lacksExpiringFields(link) || !this.holdsExpiringFields()) return;
    link.isWarnedOf = true;
    this.context.log(
      "warning",
      `${expiringFieldsText(link)}. Its data differs until it is synchronized anew`,
    );
  }

  private dropIfTimedOut(link: ReplicaLink): void {
    const { options, nowMs, history } = this.context;
    const name = linkName(link);
    // Infinity: it needs no stream yet.
    if ((link.reader?.until ?? link.position) < (history.backlog?.start ?? 0)) {
      this.context.log("warning", `The part of the stream that replica ${name} needs is lost`);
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
    // The files go on tracking the history.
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
