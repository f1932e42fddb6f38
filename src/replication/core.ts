/** The replication core, the entry point of this folder. The server and the tests call it. */

import { unreachable } from "../base/assert.ts";
import type { Prng } from "../base/prng.ts";
import type { BuiltInModule } from "../base/redis/built-in-modules.ts";
import type { Lineage } from "../base/redis/lineage.ts";
import { integerOf, ReplicationContext } from "./context.ts";
import type {
  FileHistory,
  PrimaryChoice,
  ReplicationEffect,
  ReplicationEvent,
  ReplicationHistory,
  ReplicationOptions,
  TermState,
} from "./events.ts";
import { Failover } from "./failover.ts";
import { StreamHistory } from "./history.ts";
import { infoReplication, type RoleReply, roleReply } from "./info.ts";
import type { LazyGrants } from "./lazy-grants.ts";
import { LazyReplica } from "./lazy-replica.ts";
import type { LazyHost } from "./lazy-rules.ts";
import { CRON_EARLY_MS_MAX, CRON_PERIOD_MS } from "./limits.ts";
import { clientWritesText } from "./missing-data.ts";
import { PrimarySide } from "./primary.ts";
import type { Demands } from "./readers.ts";
import { mayLackLaterCommands, mayLackModule } from "./readers.ts";
import { ReplicaSide } from "./replica.ts";
import { isSalvaging, linkLag, linkName, type ReplicaLag } from "./replica-link.ts";
import { noLog, type StreamLog } from "./stream-log.ts";

export interface ReplicationStart {
  readonly options: ReplicationOptions;
  /** Random numbers for replication IDs and EOF marks. */
  readonly random: Prng;
  /** The time of the first event, in milliseconds. */
  readonly nowMs: number;
  /** The primary from `replicaof` in the configuration file or from the cluster. Null: start as a primary. */
  readonly primary: PrimaryChoice | null;
  /** The history of the data that was loaded at the start (`repl-id` and `repl-offset` of the RDB file). Null: none. */
  readonly restored: ReplicationHistory | null;
  /** Overflow storage for the stream that slow replicas still need, used when it is too large for memory. */
  readonly spill?: StreamSpill;
  readonly streamLog?: StreamLog | undefined;
  /** Returns true if a field of any hash has an expiry time. */
  readonly holdsExpiringFields?: () => boolean;
  /** Returns undefined if all replicas are assumed to store every write. */
  readonly demands?: () => Demands | undefined;
  /**
   * What lazy reading of the stream (`lazy-rules.ts`) needs from the node. If it is omitted, this node always reads the
   * stream immediately.
   */
  readonly lazyHost?: LazyHost | undefined;
}

import { PORT_MAX } from "../base/net/ip.ts";
import { noSpill, type StreamSpill } from "./stream-spill.ts";

type ReplicaofEvent = Extract<ReplicationEvent, { kind: "replicaof" }>;
type SyncEvent = Extract<ReplicationEvent, { kind: "sync" }>;
type FailoverEvent = Extract<ReplicationEvent, { kind: "failover" }>;

/**
 * Redis replication (PSYNC2) as a state machine. It contains both sides, because a node can be a replica and have
 * replicas at the same time.
 *
 * All decisions are made in `handle`. The bytes of the replication stream do not pass through it: they are added by
 * `feed` (a primary's journal) or `appendExecuted` (what a replica has executed of its primary's stream), stored once
 * in the backlog, and fetched for each replica with `pending` and `sent`. So a command costs one copy into the backlog
 * and creates no objects, however many replicas there are. The part of the stream that a replica has not read yet is
 * kept, also while it receives its snapshot: first in memory, then in files (`StreamSpill`). If these have no room, the
 * shell closes a replica whose `pendingBytes` exceed client-output-buffer-limit.
 *
 * Once per turn of the event loop, after feeding the journal and handling events, and whenever a replica's socket can
 * take bytes again, the shell does this for each replica that is `streamReady` and has an empty output queue:
 *
 *   for (view = pending(id); view !== null; view = pending(id)) {
 *     taken = socket.write(view); sent(id, taken); if (taken < view.length) break;
 *   }
 */
export class ReplicationCore {
  readonly history: Readonly<Pick<StreamHistory, "replid" | "offset">>;
  readonly lazy: Readonly<Pick<LazyReplica, "isLazy" | "wasGranted">>;
  readonly grants: Pick<LazyGrants, "hasGrants" | "wake" | "noteWork" | "takeSignals">;
  private readonly context: ReplicationContext;
  private readonly primarySide: PrimarySide;
  private readonly replicaSide: ReplicaSide;
  private readonly failover: Failover;
  /** When the once-a-second work is next due. It starts at 0, so that a replica connects on the first tick. */
  nextCronMs = 0;
  private cronLoops = 0;
  private lastTickMs = 0;

  constructor(start: ReplicationStart) {
    const oldestReader = (): number => this.primarySide.oldestReader();
    const history = new StreamHistory(start.random, oldestReader, start.spill ?? noSpill);
    this.context = new ReplicationContext(
      start.options,
      history,
      start.random,
      start.streamLog ?? noLog,
    );
    this.history = history;
    this.context.nowMs = start.nowMs;
    const upstream = {
      isReplica: () => this.replicaSide.isReplica,
      linkUp: () => this.replicaSide.linkUp,
    };
    this.primarySide = new PrimarySide(
      this.context,
      upstream,
      start.holdsExpiringFields ?? (() => false),
      start.demands ?? (() => undefined),
    );
    this.primarySide.noReplicasSinceMs = start.nowMs;
    this.grants = this.primarySide.grants;
    const lazy = new LazyReplica(this.context, start.lazyHost);
    this.lazy = lazy;
    this.replicaSide = new ReplicaSide(this.context, this.primarySide, lazy);
    this.failover = new Failover(this.context, this.primarySide, this.replicaSide);
    const { primary, restored } = start;
    if (primary !== null)
      this.replicaSide.startAsReplicaOf(primary.host, primary.port, primary.nodeId);
    if (restored !== null) this.endLoading(restored);
  }

  /** Returns the names of the replicas that may not know the stream commands of Redis 8.8. */
  olderReplicas(): string[] {
    return [...this.primarySide.links.values()].filter(mayLackLaterCommands).map(linkName);
  }

  /** Returns the client IDs of the replicas that follow our own stream, and can compare their data with ours. */
  comparingReplicas(): number[] {
    if (this.isReplica) return [];
    return [...this.primarySide.links.values()]
      .filter((link) => link.traits.capaComparison && link.state === "online" && !link.streamOnAck)
      .map(({ clientId }) => clientId);
  }

  /** Returns the names of the replicas that have not announced the module. */
  replicasWithout(module: BuiltInModule): string[] {
    return [...this.primarySide.links.values()]
      .filter((link) => mayLackModule(link, module))
      .map(linkName);
  }

  /** Returns the names of the replicas that receive this snapshot and have not announced their version. */
  unknownReaders(snapshotId: number): string[] {
    return this.primarySide.snapshots.unknownReaders(snapshotId);
  }

  /**
   * Must be called before the RDB file is loaded at startup. While loading, a primary skips expired keys and writes
   * their deletions to the stream, because replicas that resume from the file's offset still have those keys.
   */
  beginLoading(): void {
    const { history, options } = this.context;
    if (!this.isReplica) history.createBacklog(options);
  }

  /**
   * Must be called after the data has been loaded at startup. `restored` is the replication ID and offset from the RDB
   * file, or null if replication cannot resume from it. `reached` is the point at which the append-only file ends. A
   * restarted primary continues the history under a new ID, and a restarted replica asks its primary for a partial
   * synchronization.
   */
  endLoading(restored: ReplicationHistory | null, reached?: FileHistory): void {
    const { history, options } = this.context;
    if (this.isReplica) {
      if (restored !== null) this.replicaSide.resumeFrom(restored);
      else if (reached?.ancestors !== undefined) this.replicaSide.filePoint = reached;
    } else if (restored !== null) {
      history.continueFrom(restored.replid, restored.offset);
      history.createBacklog(options);
    } else {
      history.freeBacklog();
      if (reached !== undefined) history.countFrom(reached);
      if (reached?.ancestors === undefined) return;
      history.continueFrom(reached.replid, reached.offset, reached.ancestors);
      history.createBacklog(options);
    }
  }

  /**
   * Makes a replica report in PSYNC how far its append-only file reaches, even if it cannot resume from there (see
   * `ReplicaSide.filePoint`). Called after `endLoading` on nodes of a site.
   */
  vouchForFile(reached: ReplicationHistory | undefined): void {
    if (!this.isReplica || !reached?.replid) return;
    this.replicaSide.filePoint ??= { replid: reached.replid, offset: reached.offset };
  }

  handle(event: ReplicationEvent, nowMs: number): ReplicationEffect[] {
    this.context.nowMs = nowMs;
    this.dispatch(event);
    return this.context.takeEffects();
  }

  // --- the stream: direct calls, no effects ---

  /**
   * Appends a primary's own journal, in whole commands. Ignored on a replica, whose stream is its primary's. Without a
   * backlog it only counts the bytes, because WAITAOF needs the offset.
   */
  feed(bytes: Uint8Array): void {
    if (!this.replicaSide.isReplica) this.context.history.append(bytes);
  }

  /**
   * Appends the bytes of the primary's stream that this replica has executed: whole commands, and a MULTI only together
   * with its EXEC. They are passed on unchanged to our own replicas.
   */
  appendExecuted(bytes: Uint8Array): void {
    if (this.replicaSide.linkUp) this.context.history.append(bytes);
  }

  /** Appends a PING to a primary's stream. Returns false if the offset must not change now. */
  ping(): boolean {
    return this.primarySide.ping();
  }

  /** Replaces the event `primaryData` when the link is up and the shell passes the bytes to the engine directly. */
  streamReceived(byteCount: number, nowMs: number): void {
    this.context.nowMs = nowMs;
    this.replicaSide.noteInput(this.replicaSide.linkId);
    this.replicaSide.readOffset += byteCount;
  }

  /** Reports that this many received bytes were a wake signal, which counts in no replication offset. */
  streamSkipped(byteCount: number): void {
    this.replicaSide.readOffset -= byteCount;
  }

  /**
   * Returns the next stream bytes for a replica, without copying them. Null: there is nothing to send, or the replica
   * is not ready for the stream.
   */
  pending(clientId: number): Uint8Array | null {
    return this.primarySide.pending(clientId);
  }

  /** Makes the next tick run the once-a-second work, and restarts the one-second interval from there. */
  makeCronDue(): void {
    this.nextCronMs = 0;
  }

  /** Returns true if the socket of this replica has taken the whole stream. */
  isAllSentTo(clientId: number): boolean {
    return this.primarySide.links.get(clientId)?.position === this.context.history.offset;
  }

  /** Reports how many bytes of `pending` the replica's socket has taken. */
  sent(clientId: number, byteCount: number): void {
    this.primarySide.sent(clientId, byteCount);
  }

  /**
   * Returns the byte count to check against client-output-buffer-limit: this replica's unsent stream in memory if
   * spilling to files has failed to keep it within bounds, otherwise 0.
   */
  pendingBytes(clientId: number): number {
    return this.primarySide.pendingBytes(clientId);
  }

  // --- state ---

  get isReplica(): boolean {
    return this.replicaSide.isReplica;
  }

  /** `master_link_status`; false on a primary. */
  get linkUp(): boolean {
    return this.replicaSide.linkUp;
  }

  /**
   * True if the link is up and this replica has reached the offset that the primary had when the link was established.
   */
  get isCaughtUp(): boolean {
    return this.replicaSide.isCaughtUp;
  }

  /**
   * The replication history that the data belongs to, with the offset after which the stream changed no data
   * (`quietFrom`). Undefined if the history is not known exactly.
   */
  get lineage(): (Lineage & { readonly quietFrom: number }) | undefined {
    return this.isReplica ? this.replicaSide.lineage : this.context.history.lineage;
  }

  /**
   * The event that tells a replacement core to request a full synchronization. It carries over this core's retry
   * backoff and term.
   */
  get copyNeed(): ReplicationEvent {
    const { failures, retryAtMs } = this.replicaSide.missingData;
    return { kind: "copyNeeded", failures, retryAtMs, termState: this.context.termState };
  }

  /**
   * On a restarted replica, the offset at which its append-only file ends, until it resynchronizes. See
   * `ReplicationFacts`.
   */
  get fileOffset(): number | undefined {
    return this.replicaSide.filePoint?.offset;
  }

  /**
   * True during a full synchronization whose data has our current replication ID, and so is a later state of our own
   * data.
   */
  get syncsSameHistory(): boolean {
    return this.replicaSide.transfer?.history?.replid === this.context.history.replid;
  }

  /**
   * The replication ID and offset of the data set being received. Null if they are unknown or no transfer is running.
   */
  get incomingHistory(): Lineage | null {
    return this.replicaSide.incomingHistory;
  }

  /**
   * The reason why this replica is known to be missing some of its primary's data (see `missing-data.ts`), or
   * undefined.
   */
  get missingData(): string | undefined {
    return (
      this.replicaSide.missingData.reason ?? (this.hasClientWrites ? clientWritesText : undefined)
    );
  }

  /** True if a client has written directly to this replica. See `ReplicaSide.hasClientWrites`. */
  get hasClientWrites(): boolean {
    return this.replicaSide.hasClientWrites;
  }

  noteClientWrite(): void {
    this.replicaSide.noteClientWrite();
  }

  /**
   * Returns true if this primary restarted from a file that ends before a replica's `position` in the same history.
   * That history may have continued under the ID `lastReplid`.
   */
  isBehind(replid: string, position: number, lastReplid: string): boolean {
    return !this.isReplica && this.context.history.isBehind(replid, position, lastReplid);
  }

  /** Returns how many bytes this node is behind that position, or undefined if `isBehind` does not apply. */
  bytesBehind(replid: string, position: number, lastReplid: string): number | undefined {
    return this.isBehind(replid, position, lastReplid) ? position - this.offset : undefined;
  }

  /**
   * Returns true if the client's replication history is unknown to us but descends from `lastReplid`. That means that
   * `lastReplid`, which we recorded as the latest ID, has been superseded.
   */
  isOvertaken(clientId: number, replid: string, lastReplid: string): boolean {
    const { lineage } = this.context.history;
    const isOurs = [lineage, ...lineage.ancestors].some((each) => each.replid === replid);
    const ancestors = this.primarySide.ancestorsOf(clientId);
    return !this.isReplica && !isOurs && ancestors.some((each) => each.replid === lastReplid);
  }

  get primaryAddress(): { readonly host: string; readonly port: number } | null {
    return this.replicaSide.primary;
  }

  get primary(): PrimaryChoice | null {
    const { primary } = this.replicaSide;
    if (primary === null) return null;
    const { host, port, nodeId } = primary;
    return nodeId === null ? { host, port } : { host, port, nodeId };
  }

  get replid(): string {
    return this.context.history.replid;
  }

  /** `master_repl_offset`; on a replica, the offset that it has processed. At least 0. */
  get offset(): number {
    return this.context.history.offset;
  }

  /** The number of attached replicas in any state. */
  get replicaCount(): number {
    return this.primarySide.links.size;
  }

  /** Returns true if this client only salvages our data, and does not learn our replication history. */
  isSalvaging(clientId: number): boolean {
    const link = this.primarySide.links.get(clientId);
    return link !== undefined && isSalvaging(link);
  }

  /** Returns a replica's address, or null if the client has not announced a listening port, as with a backup tool. */
  replicaAddress(clientId: number): string | null {
    const link = this.primarySide.links.get(clientId);
    return link === undefined || link.traits.listeningPort === 0 ? null : linkName(link);
  }

  /** Returns what `replicaAddress` would return if this client began to synchronize now. */
  announcedAddress(clientId: number, peerIp: string): string | null {
    return this.primarySide.announcedAddress(clientId, peerIp);
  }

  get goodReplicaCount(): number {
    return this.primarySide.goodReplicaCount;
  }

  get counters(): {
    readonly full: number;
    readonly partialOk: number;
    readonly partialError: number;
  } {
    return this.primarySide.counters;
  }

  resetCounters(): void {
    Object.assign(this.primarySide.counters, { full: 0, partialOk: 0, partialError: 0 });
  }

  /** True when there is a backlog, so a primary's journal must be fed. */
  get hasBacklog(): boolean {
    return this.context.history.backlog !== null;
  }

  /** Memory of the stream in bytes: the backlog and what is kept for slow replicas. */
  get streamMemoryBytes(): number {
    return this.context.history.backlog?.allocatedBytes ?? 0;
  }

  /** Returns how many online replicas have acknowledged this offset. */
  acknowledgedReplicas(offset: number): number {
    return this.primarySide.acknowledgedReplicas(offset);
  }

  /** Does the same for WAIT, without the replicas that may have skipped writes. */
  storingReplicas(offset: number): number {
    return this.primarySide.storingLinks().filter(({ ackOffset }) => ackOffset >= offset).length;
  }

  /** Returns how far each replica is behind this offset, for SHUTDOWN. */
  replicaLags(offset: number, nowMs: number): ReplicaLag[] {
    return [...this.primarySide.links.values()].map((link) => linkLag(link, offset, nowMs));
  }

  /** Returns how many online replicas have everything up to this offset in an append-only file on disk, for WAITAOF. */
  fsyncedReplicas(offset: number): number {
    return this.primarySide.fsyncedReplicas(offset);
  }

  /**
   * On a replica: returns the maximum age of its data (cluster-replica-validity-factor). Very large if the link was
   * never up.
   */
  dataAgeMs(nowMs: number): number {
    this.context.nowMs = nowMs;
    return this.replicaSide.dataAgeMs();
  }

  /**
   * Returns the history to write into an RDB file made now (rdbPopulateSaveInfo). Null when no node could continue from
   * it: on a primary without a backlog, or a replica without a history or without some of its keys.
   */
  historyToSave(): ReplicationHistory | null {
    const { history } = this.context;
    if (this.hasClientWrites) return null;
    const { resumable, missingData } = this.replicaSide;
    const valid = this.isReplica ? resumable && !missingData.hasGaps : history.backlog !== null;
    return valid ? { replid: history.replid, offset: history.offset } : null;
  }

  infoReplication(nowMs: number): string {
    this.context.nowMs = nowMs;
    return infoReplication(this.context, this.primarySide, this.replicaSide, this.failover.state);
  }

  role(): RoleReply {
    return roleReply(this.context, this.primarySide, this.replicaSide);
  }

  // --- details ---

  private dispatch(event: ReplicationEvent): void {
    const primary = this.primarySide;
    const replica = this.replicaSide;
    switch (event.kind) {
      case "tick":
        this.onTick();
        return;
      case "configure":
        this.onConfigure(event.changes);
        return;
      case "replconf":
        if (primary.onReplconf(event.clientId, event.args)) replica.sendAck();
        this.failover.check();
        return;
      case "sync":
        this.onSync(event);
        return;
      case "replicaof":
        this.onReplicaof(event);
        return;
      case "failover":
        this.onFailover(event);
        return;
      case "requestAcks":
        primary.requestAcks(event.wantsFsync);
        return;
      case "seriesRepaired":
        primary.onSeriesRepaired();
        return;
      case "clientClosed":
        primary.onClosed(event.clientId);
        this.failover.check();
        return;
      case "replicaNewline":
        primary.onNewline(event.clientId);
        return;
      case "replicaStalled":
        primary.onStalled(event.clientId, event.stalled);
        return;
      case "spoolSent":
        primary.snapshots.onSpoolSent(event.clientId);
        return;
      case "snapshotStreamed":
        primary.snapshots.onStreamed(event.snapshotId);
        return;
      case "snapshotSpooled":
        primary.snapshots.onSpooled(event.snapshotId, event.length);
        return;
      case "snapshotFailed":
        primary.snapshots.onFailed(event.snapshotId, event.reason);
        return;
      case "snapshotsBlocked":
        primary.snapshots.setBlocked(event.blocked);
        return;
      case "pingsPaused":
        primary.pingsPaused = event.paused;
        return;
      case "setPrimary":
        replica.setPrimary(event.host, event.port, event.nodeId);
        return;
      case "unsetPrimary":
        replica.unsetPrimary();
        return;
      case "changeReplid":
        this.context.history.renew();
        replica.doubtFile();
        return;
      case "copyNeeded":
        replica.doubtFile();
        replica.missingData.failures = event.failures;
        replica.missingData.retryAtMs = event.retryAtMs;
        // Carry over the term as well, so that only a real change of term cancels the retry delay.
        this.context.termState = event.termState;
        return;
      case "end":
        replica.end();
        primary.dropAll();
        return;
      case "dataLost":
        replica.onDataLost(event.reason);
        return;
      case "primaryConnected":
        replica.onConnected(event.linkId);
        return;
      case "primaryClosed":
        replica.onClosed(event.linkId, event.reason);
        return;
      case "writesMissed":
        replica.onWritesMissed(event.silenceMs);
        return;
      case "primaryData":
        replica.onData(event.linkId, event.bytes);
        return;
      case "rdbLoaded":
        replica.onRdbLoaded(event.linkId, event.leftOutKeys ?? 0);
        return;
      case "rdbFailed":
        replica.onRdbFailed(event.linkId, event.reason);
        return;
      case "ackRequested":
        replica.onAckRequested(event.linkId);
        return;
      case "lazyGranted":
        replica.lazy.onGrant(event.tickets);
        return;
      case "lazyEnded":
        replica.lazy.withdraw();
        replica.sendAck();
        return;
      case "fsynced":
        replica.onFsynced(event.offset);
        return;
      case "termState":
        this.onTermState(event.termState);
        return;
      case "held":
        replica.onHeld(event.offset);
        return;
      case "streamBroken":
        replica.onStreamBroken(event.linkId, event.reason, event.resumable);
        return;
      default:
        unreachable(event);
    }
  }

  /** Same order as in replicationCron: first our own link, then our replicas. */
  private onTick(): void {
    const { nowMs } = this.context;
    this.failover.check();
    // Clients are paused during a failover, so retry a failed connection on every tick instead of once a second.
    if (this.failover.active) this.replicaSide.cron();
    const earlyMs = nowMs - this.lastTickMs > CRON_PERIOD_MS / 2 ? CRON_EARLY_MS_MAX : 0;
    this.lastTickMs = nowMs;
    if (nowMs < this.nextCronMs - earlyMs) return;
    // Schedule from the time at which this run was due, so that late ticks do not reduce the cron's frequency.
    const dueMs = Math.min(this.nextCronMs, nowMs) + CRON_PERIOD_MS;
    this.nextCronMs = dueMs > nowMs ? dueMs : nowMs + CRON_PERIOD_MS;
    this.replicaSide.cron();
    this.primarySide.cron(this.cronLoops);
    this.cronLoops += 1;
  }

  private onTermState(termState: TermState | null): void {
    const before = this.context.termState;
    this.context.termState = termState;
    // A leader's durable position covers all of its data, so writes that were loaded without a checksum must not be
    // rolled back later.
    if (termState?.isLeader) this.context.streamLog.acceptUnverified();
    if (before?.term === termState?.term) return;
    this.primarySide.dropAll();
    this.replicaSide.renewLink();
  }

  private onConfigure(changes: Partial<ReplicationOptions>): void {
    const { context } = this;
    context.options = { ...context.options, ...changes };
    const { backlog } = context.history;
    if (backlog !== null) {
      backlog.memoryBytes = context.options.streamMemoryBytes;
      if (changes.backlogBytes !== undefined) backlog.resize(changes.backlogBytes);
    }
    this.primarySide.refreshGoodReplicas();
  }

  /**
   * Handles SYNC and PSYNC with the first checks of Redis's syncCommand. `PrimarySide` performs the remaining checks.
   */
  private onSync(event: SyncEvent): void {
    const { clientId, request } = event;
    if (this.primarySide.links.has(clientId)) return;
    let refusal: string | null = null;
    if (request?.failoverBy !== undefined)
      refusal = this.takeOver(request.replid, request.failoverBy);
    else if (this.failover.active) refusal = "NOMASTERLINK Can't SYNC while failing over";
    if (refusal === null) this.primarySide.onSync(event);
    else this.context.send(clientId, `-${refusal}\r\n`);
  }

  /** Our primary asks us to take over its role. Returns the error if we cannot. */
  private takeOver(replid: string, client: string): string | null {
    const { context, replicaSide } = this;
    context.log("warning", `Failover request received for replid ${replid}.`);
    if (!replicaSide.isReplica) return "ERR PSYNC FAILOVER can't be sent to a master.";
    if (replid.toLowerCase() !== context.history.replid) {
      return "ERR PSYNC FAILOVER replid must match my replid.";
    }
    if (this.missingData !== undefined) return `ERR This replica lacks data: ${this.missingData}`;
    replicaSide.unsetPrimary();
    context.log("notice", `MASTER MODE enabled (failover request from '${client}')`);
    return null;
  }

  private onFailover({ clientId, request }: FailoverEvent): void {
    let refusal: string | null = null;
    if (request !== null) refusal = this.failover.begin(request);
    else if (this.failover.active) this.failover.abort("Failover manually aborted");
    else refusal = "ERR No failover in progress.";
    this.context.send(clientId, refusal === null ? "+OK\r\n" : `-${refusal}\r\n`);
  }

  /** Handles REPLICAOF, with its checks in the same order as Redis's replicaofCommand. The reply is the last effect. */
  private onReplicaof(event: ReplicaofEvent): void {
    const { clientId, host } = event;
    const user = `'${event.clientInfo}'`;
    const { context, replicaSide } = this;
    if (context.options.clusterEnabled) {
      context.send(clientId, "-ERR REPLICAOF not allowed in cluster mode.\r\n");
      return;
    }
    if (this.failover.active) {
      context.send(clientId, "-ERR REPLICAOF not allowed while failing over.\r\n");
      return;
    }
    if (host.toLowerCase() === "no" && event.port.toLowerCase() === "one") {
      if (replicaSide.isReplica) {
        replicaSide.unsetPrimary();
        context.log("notice", `MASTER MODE enabled (user request from ${user})`);
      }
      context.send(clientId, "+OK\r\n");
      return;
    }
    if (this.primarySide.links.has(clientId)) {
      context.send(clientId, "-ERR Command is not valid when client is a replica.\r\n");
      return;
    }
    const port = integerOf(event.port);
    if (port === null || port < 0 || port > PORT_MAX) {
      context.send(clientId, "-ERR Invalid master port\r\n");
      return;
    }
    if (replicaSide.isReplica && replicaSide.followsPrimary(host, port)) {
      context.log(
        "notice",
        "REPLICAOF would result into synchronization with the master we are already connected " +
          "with. No operation performed.",
      );
      context.send(clientId, "+OK Already connected to specified master\r\n");
      return;
    }
    replicaSide.setPrimary(host, port);
    context.log("notice", `REPLICAOF ${host}:${port} enabled (user request from ${user})`);
    context.send(clientId, "+OK\r\n");
  }
}
