import { Frame, Stat } from "../../../assembly/abi.ts";
import { unreachable } from "../../base/assert.ts";
import type { Prng } from "../../base/prng.ts";
import type { StreamPoint } from "../../base/redis/lineage.ts";
import type { ReplyValue } from "../../base/redis/reply.ts";
import type { FilePoint } from "../../persistence/recovery.ts";
import type { QuietLineage } from "../../persistence/stream-index.ts";
import { ReplicationCore } from "../../replication/core.ts";
import type {
  PrimaryChoice,
  ReplicationEffect,
  ReplicationEvent,
  SyncRequest,
} from "../../replication/events.ts";
import type { ReplicaLag } from "../../replication/replica-link.ts";
import { clientWritesText, leftOutText } from "../../replication/shortfall.ts";
import { encodeCommand } from "../../resp/command.ts";
import type { Connect } from "../../resp/link.ts";
import type { BareNode } from "../bare-node.ts";
import type { ReplicationStream } from "../journal/journal.ts";
import { Observers } from "../observers.ts";
import type { AppendOnly } from "../persistence/append-only.ts";
import type { SnapshotFiles } from "../persistence/files.ts";
import type { SavedHistory } from "../persistence/header.ts";
import type { DatasetLoader } from "../persistence/loader.ts";
import type { Persistence } from "../persistence/persistence.ts";
import type { Snapshots } from "../persistence/snapshots.ts";
import { Downstream } from "./downstream.ts";
import { LazyLink } from "./lazy-link.ts";
import { replicaGateDirectives, replicationDirectives, replicationOptions } from "./options.ts";
import { ReplicaOutputs } from "./outputs.ts";
import type { PrimarySocket } from "./primary-stream.ts";
import { Restart } from "./restart.ts";
import { applyGates, applyRole, roleReply } from "./role.ts";
import { StreamFiles } from "./stream-files.ts";
import { Upstream } from "./upstream.ts";

/** What a snapshot that is not for replicas is taken for. */
type SnapshotPurpose = "save" | "rewrite" | "migration";

/** These events come every second, or with each durable write. If they lead only to acknowledgements, the role, the links and the gates are unchanged. */
const routineEvents: ReadonlySet<ReplicationEvent["kind"]> = new Set([
  "tick",
  "replconf",
  "fsynced",
  "held",
]);

const isAcknowledgement = ({ kind }: ReplicationEffect): boolean =>
  kind === "acknowledged" || kind === "memberSynced" || kind === "sendPrimary";

export interface ReplicationModules {
  readonly connect: Connect<PrimarySocket>;
  readonly persistence: Persistence;
  readonly appendOnly: AppendOnly;
  readonly files: SnapshotFiles;
  readonly snapshots: Snapshots;
  readonly loader: DatasetLoader;
  readonly random: Prng;
}

/**
 * Replication of this node: passes events to the core and performs its effects strictly in order.
 *
 * The core does not see the replication stream. On a primary, the engine's journal is copied to the backlog once per
 * turn, and from there to the replicas' sockets. On a replica, the engine executes the primary's bytes, which then go to
 * the backlog.
 */
export class NodeReplication implements ReplicationStream {
  /** A synchronization is complete or has failed. At the next tick the link may be down again, as if there had been none. */
  readonly synchronized = new Observers();
  /** A replica has acknowledged an offset. */
  readonly acknowledged = new Observers();
  /** An effect of the core is about to be performed. */
  readonly performing = new Observers<ReplicationEffect>();
  /** The data is loaded, and the first link is about to be opened. */
  readonly beginning = new Observers();
  core: ReplicationCore;
  /** As the core says. Every write reads it. */
  isReplica = false;
  readonly restart: Restart;
  readonly lazyLink: LazyLink;
  private readonly outputs: ReplicaOutputs;
  readonly upstream: Upstream;
  readonly downstream: Downstream;
  /** True once the data set has been loaded at the start: from then on there may be links. */
  private dataLoaded = false;
  /**
   * False if the loaded data does not match the history in the RDB file: expired keys were left out, and the stream
   * with their deletions ended when the role changed.
   */
  private dataMatchesHistory = true;
  /** There was no file at the start. */
  private startedEmpty = false;
  /** The primary that was chosen before `begin`. */
  private primaryAtStart: PrimaryChoice | null;
  /** There may be two: one can begin while the file of the last one is still being synced. */
  private readonly otherSnapshots = new Set<SnapshotPurpose>();
  private flushPending = false;
  private ackRequestDue = false;
  /** The PING of `unsentOffset`. It is "owed" while pings are paused. */
  private ping: "none" | "unsent" | "owed" = "none";
  private goodReplicas = 0;
  private readonly checkWaits = (): void =>
    this.node.clients.waits.check(this.node.clock.steadyMs());
  private readonly flushNow = (): void => this.flushReplicas();

  constructor(
    private readonly node: BareNode,
    private readonly modules: ReplicationModules,
  ) {
    this.primaryAtStart = node.configuration.get("replicaof") ?? null;
    this.lazyLink = new LazyLink(node, this);
    node.execution.runReplconfWith((client) => this.lazyLink.runReplconf(client));
    this.core = this.newCore();
    const dispatch = (event: ReplicationEvent): void => this.handle(event);
    const core = (): ReplicationCore => this.core;
    const { files } = modules;
    this.outputs = new ReplicaOutputs(node, {
      core,
      files,
      dispatch,
      onWritable: () => modules.snapshots.resume(),
    });
    this.downstream = new Downstream(node, this.outputs, {
      ...modules,
      dispatch,
      onDrained: () => this.flushSoon(),
      olderReplicas: () => this.core.olderReplicas(),
      replicasWithout: (module) => this.core.replicasWithout(module),
      unknownReaders: (snapshotId) => this.core.unknownReaders(snapshotId),
      streamDatabase: () => this.streamDatabase,
    });
    this.upstream = new Upstream(node, {
      ...modules,
      core,
      dispatch,
      onExecuted: () => this.flushSoon(),
    });
    this.restart = new Restart(node, { ...modules, replaceCore: () => this.replaceCore() });
    node.journal.streamTo(this);
    this.watchConfiguration();
    applyRole(this.node, this.core);
    this.applyState();
  }

  /**
   * Called when the data set has been loaded at the start. `restored` is the replication history from the RDB file;
   * `hasFile` is false if there was neither that file nor an append-only file; `reached` is how far the latter goes.
   * `beginsHistory` is true if the files were restored: no replica is ahead of them, and none continues from them.
   */
  begin(
    restored: SavedHistory | null,
    hasFile = true,
    reached?: FilePoint,
    beginsHistory = false,
  ): void {
    this.dataLoaded = true;
    this.startedEmpty = !hasFile;
    this.node.journal.take();
    if (beginsHistory && !this.isReplica) {
      this.core.endLoading(null, { replid: "", offset: 0 });
    } else this.core.endLoading(this.dataMatchesHistory ? restored : null, reached);
    if (this.modules.appendOnly.marks.hasLoadedClientWrites) this.core.noteClientWrite();
    const copyNeed = this.restart.end();
    if (copyNeed !== undefined) this.handle(copyNeed);
    this.upstream.database = restored?.database ?? this.modules.appendOnly.marks.database;
    this.upstream.offsetAtStart = reached?.offset ?? 0;
    const { leftOutKeys } = this.modules.loader;
    if (this.isReplica && leftOutKeys > 0) {
      this.handle({ kind: "dataLost", reason: leftOutText(leftOutKeys) });
    }
    this.applyState();
    this.beginning.notify();
    this.handle({ kind: "tick" });
  }

  /** Returns to the state before `begin`, and returns the core that has ended. */
  private replaceCore(): ReplicationCore {
    const { core } = this;
    this.handle({ kind: "end" });
    this.dataLoaded = false;
    this.setPrimaryAtStart(core.primary);
    return core;
  }

  /** Creates the core for the current role, in its loading state. */
  private newCore(): ReplicationCore {
    const { node } = this;
    const core = new ReplicationCore({
      options: replicationOptions(node),
      random: this.modules.random,
      nowMs: node.clock.steadyMs(),
      primary: this.primaryAtStart,
      restored: null,
      spill: new StreamFiles(this.modules.files, node.log),
      streamLog: this.modules.appendOnly.stream,
      holdsExpiringFields: () => node.engine.snapshot.holdsExpiringFields,
      lazyHost: this.lazyLink.newHost(),
    });
    core.beginLoading();
    this.isReplica = core.isReplica;
    return core;
  }

  // For the cluster and for persistence.

  /** Starts to follow this primary. Does nothing if the node already does. With a node ID, the node at the address must have it. */
  startReplicating(primary: PrimaryChoice): void {
    if (this.dataLoaded) this.handle({ kind: "setPrimary", ...primary });
    else this.setPrimaryAtStart(primary);
  }

  becomePrimary(): void {
    const { appendOnly } = this.modules;
    // The file must have the end of the stream before our own follows.
    appendOnly.marks.settle(appendOnly.writer);
    if (this.dataLoaded) this.handle({ kind: "unsetPrimary" });
    else this.setPrimaryAtStart(null);
  }

  /** During a manual failover writes are paused, and the offset that the replica must reach must not change. */
  pausePings(paused: boolean): void {
    this.handle({ kind: "pingsPaused", paused });
    if (!paused && this.ping === "owed") this.unsentOffset();
  }

  /**
   * On a primary: returns an offset that no replica has been sent yet, so whoever acknowledges it does so after this moment.
   * If no write waits to be sent, a PING makes that offset. All callers of a turn share it.
   */
  unsentOffset(): number {
    const { history } = this.core;
    const untaken = this.node.engine.journal.wholeLength;
    if (untaken > 0) return history.offset + untaken;
    if (this.ping !== "unsent") this.ping = this.core.ping() ? "unsent" : "owed";
    this.onJournalWaiting();
    return this.ping === "owed" ? history.offset + 1 : history.offset;
  }

  /**
   * `Clock.steadyMs` of the last data from the primary, or of the moment when its link closed; 0 if
   * there was none, and on a primary.
   */
  get lastContactMs(): number {
    if (!this.isReplica) return 0;
    const nowMs = this.node.clock.steadyMs();
    return Math.max(0, nowMs - this.core.dataAgeMs(nowMs));
  }

  /** Tells the core whether the engine is busy with a snapshot for another purpose. */
  blockSnapshots(purpose: SnapshotPurpose, blocked: boolean): void {
    if (blocked) this.otherSnapshots.add(purpose);
    else this.otherSnapshots.delete(purpose);
    this.handle({ kind: "snapshotsBlocked", blocked: this.otherSnapshots.size > 0 });
  }

  /**
   * Returns the replication history to store with the current data in an RDB file; null if no replication could
   * continue from it.
   */
  historyToSave(): SavedHistory | null {
    this.node.journal.take();
    const history = this.core.historyToSave();
    return history === null ? null : { ...history, database: this.streamDatabase };
  }

  /** The database that the stream to our replicas has selected. */
  get streamDatabase(): number {
    return this.isReplica ? this.upstream.database : Math.max(0, this.node.engine.journal.database);
  }

  /** Changes the role while the data set is still being loaded. */
  private setPrimaryAtStart(primary: PrimaryChoice | null): void {
    this.node.journal.take();
    if (this.core.history.offset > 0) this.dataMatchesHistory = false;
    this.primaryAtStart = primary;
    this.core = this.newCore();
    applyRole(this.node, this.core);
    this.applyState();
  }

  // State.

  /** True while this replica's link to its primary is up; false on a primary. */
  get linkUp(): boolean {
    return this.core.linkUp;
  }

  /** Why this replica knows that it lacks data of its primary. */
  get shortfall(): string | undefined {
    return this.core.shortfall;
  }

  get replicationId(): string {
    return this.core.history.replid;
  }

  /** Adds everything written so far to the replication stream, and returns the offset after it. */
  updateOffset(): number {
    this.node.journal.take();
    return this.core.history.offset;
  }

  get streamOffset(): number {
    return this.core.history.offset;
  }

  get lineage(): QuietLineage | undefined {
    return this.dataLoaded && this.upstream.isSound ? this.core.lineage : undefined;
  }

  get writtenOffset(): number {
    // On a replica the journal is only for its append-only file.
    const waiting = this.isReplica ? 0 : this.node.engine.memory.frame[Frame.JournalLength]!;
    return this.core.history.offset + waiting;
  }

  /** Returns how far each replica is behind `offset`. */
  replicaLags(offset: number): readonly ReplicaLag[] {
    return this.core.replicaLags(offset, this.node.clock.steadyMs());
  }

  /** Bytes held by the backlog and by replicas' output. */
  get bufferBytes(): number {
    return this.core.streamMemoryBytes + this.outputs.heldBytes;
  }

  onJournalWaiting(): void {
    if (this.flushPending) return;
    this.flushPending = true;
    this.node.system.soon(this.flushNow);
  }

  get hasClientWrites(): boolean {
    return this.core.hasClientWrites;
  }

  /** Called before the append-only file gets a client's write. Replicas outside of a site may differ, as in Redis. */
  onClientWrite(): void {
    const { marks, writer, stream } = this.modules.appendOnly;
    if (!this.isReplica || !stream.isKept || this.hasClientWrites) return;
    this.core.noteClientWrite();
    marks.markClientWrites(writer);
    this.node.log.warning(`This replica no longer counts as a copy: ${clientWritesText}.`);
  }

  private pollClientWrites(): void {
    const { counters } = this.node.engine;
    if (counters.takeStat(Stat.ClientWroteToReplica) === 0) return;
    this.onClientWrite();
  }

  onJournal(bytes: Uint8Array): void {
    this.pollClientWrites();
    if (!this.isReplica) this.core.feed(bytes);
    else if (this.modules.appendOnly.stream.isKept) this.upstream.reportExecuted();
    if (this.node.journal.feedsReplicas && !this.flushPending) this.flushSoon();
  }

  /** Returns INFO replication after the title. */
  infoText(): string {
    this.node.journal.take();
    const text = this.core.infoReplication(this.node.clock.steadyMs());
    return text.slice(text.indexOf("\n") + 1);
  }

  role(): ReplyValue {
    this.node.journal.take();
    return roleReply(this.core.role());
  }

  countAcknowledged(offset: number): number {
    return this.core.acknowledgedReplicas(offset);
  }

  /** Returns the number of replicas whose append-only files have everything up to `offset` on disk. */
  countFsynced(offset: number): number {
    return this.core.fsyncedReplicas(offset);
  }

  onFsynced(): void {
    // A sync may come in the middle of a write to a socket, where no client must continue.
    this.node.system.soon(this.checkWaits);
    if (this.isReplica) {
      this.handle({ kind: "fsynced", offset: this.modules.appendOnly.fsyncedOffset() ?? null });
    }
  }

  /** Adds a command that changes no data to the stream, after all writes so far. The append-only file does not get it. */
  sendToReplicas(words: readonly string[]): void {
    this.node.journal.take();
    if (!this.isReplica) this.core.grants.wake();
    this.core.feed(encodeCommand(words));
    this.flushSoon();
  }

  /** Sends all writes so far. Returns true if every replica's socket has taken them, so that `sendUncounted` may follow. */
  flushWholeStream(): boolean {
    const { core, outputs, node } = this;
    node.journal.take();
    // A published message may tell of a write, so it waits for the file as a reply does.
    node.journal.barrier.pass();
    if (!core.isAllSent) outputs.flush(core);
    return core.isAllSent && outputs.heldBytes === 0;
  }

  /** Sends the replicas a command that neither offset nor backlog gets. They must expect it: see `stream-publisher.ts`. */
  sendUncounted(command: Uint8Array): void {
    for (const client of this.outputs.streaming) this.outputs.send(client, command);
  }

  requestAcknowledgements(): void {
    this.ackRequestDue = true;
    this.flushSoon();
  }

  changeReplicationId(): void {
    this.handle({ kind: "changeReplid" });
  }

  /** Pings and acknowledgements go once a second, and some settings leave them little margin. */
  get slackMs(): number {
    if (!this.isReplica && this.outputs.count === 0) return Number.POSITIVE_INFINITY;
    const { clock, cron } = this.node;
    return Math.max(this.core.nextCronMs + 1 - clock.steadyMs() - cron.intervalMs, 0);
  }

  cron(nowMs: number): void {
    if (!this.dataLoaded) return;
    const { stats } = this.node.diagnostics;
    stats.replicationInput.sample(stats.replicationInputBytes, nowMs);
    stats.replicationOutput.sample(stats.replicationOutputBytes, nowMs);
    if (this.outputs.count > 0) this.outputs.check();
    this.downstream.warnOfLaterCommands();
    this.downstream.warnOfModules();
    this.handle({ kind: "tick" });
    // Sends acknowledgement requests that a pause held back.
    if (this.ackRequestDue) this.flushSoon();
  }

  /**
   * Returns true if we have restarted without the last writes of our history, and this replica has them.
   * `lastReplid` is the ID that replicas were told last before the restart. `wasStopped`: our files were complete then.
   */
  isBehind({ replid, offset }: SyncRequest, lastReplid: string, wasStopped = false): boolean {
    const position = Number(offset) - 1;
    const history = replid.replace(/^\?/, "");
    if (history === "") return false;
    if (this.startedEmpty) return position > 0 && this.node.engine.isEmpty;
    // The point of a replica's file may be ahead by mere pings.
    if (history !== replid && wasStopped) return false;
    return this.core.isBehind(history, position, lastReplid);
  }

  vouchForFile(reached: StreamPoint): void {
    this.core.vouchForFile(reached);
  }

  onWritesMissed(silenceMs: number): void {
    this.handle({ kind: "writesMissed", silenceMs });
  }

  // The core.

  handle(event: ReplicationEvent): void {
    this.node.journal.take();
    this.reportRepair();
    // Without an append-only file, a replica has no journal.
    this.pollClientWrites();
    const { linkUp, shortfall } = this.core;
    const { isLazy } = this.core.lazy;
    const effects = this.core.handle(event, this.node.clock.steadyMs());
    this.isReplica = this.core.isReplica;
    const isRoutine =
      routineEvents.has(event.kind) &&
      isLazy === this.core.lazy.isLazy &&
      effects.every(isAcknowledgement);
    this.node.execution.asTurn(() => {
      for (const effect of effects) this.perform(effect);
      if (isRoutine) return;
      this.applyState();
      const isChanged = (!linkUp && this.core.linkUp) || shortfall !== this.core.shortfall;
      if (isChanged) this.synchronized.notify();
    });
    if (isRoutine && event.kind !== "tick") return;
    if (this.outputs.streaming.length > 0) this.onJournalWaiting();
  }

  /** A repair in the files of the start counts too, because replicas may continue from those files. */
  private reportRepair(): void {
    const { counters } = this.node.engine;
    if (!this.dataLoaded || counters.takeStat(Stat.SeriesRepaired) === 0) return;
    this.handle({ kind: "seriesRepaired" });
  }

  private perform(effect: ReplicationEffect): void {
    const { node } = this;
    this.performing.notify(effect);
    switch (effect.kind) {
      case "log":
        node.log[effect.level](effect.text);
        return;
      case "acknowledged":
        node.clients.waits.check(node.clock.steadyMs());
        this.acknowledged.notify();
        return;
      case "memberSynced":
      case "memberLost":
        return;
      case "goodReplicas":
        this.goodReplicas = effect.count;
        return;
      case "failoverPause":
        if (effect.on) node.pauses.begin("failover", "write", Number.MAX_SAFE_INTEGER);
        else node.pauses.end("failover");
        return;
      case "send":
      case "close":
      case "replicaAttached":
      case "streamReady":
      case "startSnapshot":
      case "abortSnapshot":
      case "sendSpool":
      case "releaseSpool":
        this.downstream.perform(effect);
        return;
      case "snapshotNeeded":
        this.modules.persistence.giveWay();
        return;
      case "rewind":
        this.restart.takeBack(effect.offset);
        return;
      case "resetJournalDb":
        node.engine.journal.forgetDatabase();
        return;
      case "roleChanged":
        if (effect.role === "primary") this.upstream.onPromoted();
        applyRole(this.node, this.core);
        return;
      case "connectPrimary":
      case "sendPrimary":
      case "closePrimary":
      case "readPrimary":
      case "rdbBegin":
      case "rdbChunk":
      case "rdbEnd":
      case "rdbAbort":
      case "streamBegin":
      case "streamData":
      case "streamEnd":
        this.upstream.perform(effect);
        return;
      default:
        unreachable(effect);
    }
  }

  /** Sets the journal and the gates as the core's state requires. */
  private applyState(): void {
    this.node.journal.setFeedsReplicas(!this.isReplica && this.core.hasBacklog);
    applyGates(this.node, this.core, this.goodReplicas);
    this.upstream.readLazily(this.core.lazy.isLazy ? this.lazyLink : undefined);
  }

  private watchConfiguration(): void {
    const { configuration } = this.node;
    const configure = (): undefined => {
      this.handle({ kind: "configure", changes: replicationOptions(this.node) });
    };
    configuration.onChange(replicationDirectives, configure);
    this.node.access.secretChanged.add(configure);
    configuration.onChange(replicaGateDirectives, () => {
      this.applyState();
      return undefined;
    });
  }

  private flushSoon(): void {
    if (this.outputs.streaming.length > 0 || this.ackRequestDue) this.onJournalWaiting();
  }

  /** Runs at the end of a turn: the journal goes to the backlog, and from there to the replicas. */
  flushReplicas(): void {
    this.node.journal.take();
    this.reportRepair();
    this.flushPending = false;
    // REPLCONF GETACK is part of the stream, which must not grow while writes are paused.
    // Nor may it overtake the writes of a running script: held output already waits for their offsets.
    const { pauses, engine } = this.node;
    if (this.ackRequestDue && !pauses.isInForce && engine.journal.wholeLength === 0) {
      this.ackRequestDue = false;
      this.core.handle({ kind: "requestAcks" }, this.node.clock.steadyMs());
    }
    if (this.ping === "unsent") this.ping = "none";
    this.outputs.flush(this.core);
  }
}
