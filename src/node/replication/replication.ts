import { unreachable } from "../../base/assert.ts";
import { latin1Text } from "../../base/bytes.ts";
import type { Prng } from "../../base/prng.ts";
import type { ReplyValue } from "../../base/reply.ts";
import type { StreamPoint } from "../../persistence/aof-marks.ts";
import { ReplicationCore } from "../../replication/core.ts";
import type {
  PrimaryChoice,
  ReplicationEffect,
  ReplicationEvent,
  SyncRequest,
} from "../../replication/events.ts";
import type { ReplicaLag } from "../../replication/replica-link.ts";
import { leftOutText } from "../../replication/shortfall.ts";
import type { Client } from "../clients/client.ts";
import type { HostCall } from "../commands/host-call.ts";
import type { ReplicationCounters, ReplicationHooks, SnapshotPurpose } from "../hooks.ts";
import { type HostReply, noReply } from "../host-command.ts";
import type { Node } from "../node.ts";
import type { SnapshotFiles } from "../persistence/files.ts";
import { rdbWithoutData, type SavedHistory, snapshotHeader } from "../persistence/header.ts";
import type { DatasetLoader } from "../persistence/loader.ts";
import type { Snapshots } from "../persistence/snapshots.ts";
import { InstantMetric } from "../stats/stats.ts";
import { replicaGateDirectives, replicationDirectives, replicationOptions } from "./options.ts";
import { ReplicaOutputs } from "./outputs.ts";
import { applyGates, applyRole, roleReply } from "./role.ts";
import { StreamFiles } from "./stream-files.ts";
import { type Connect, Upstream } from "./upstream.ts";

/** Connections and the event loop; `src/io` provides them. */
export interface ReplicationIo {
  readonly connect: Connect;
  /** Runs `action` when this turn's input has been handled. */
  soon(action: () => void): void;
}

export interface ReplicationModules {
  readonly io: ReplicationIo;
  readonly files: SnapshotFiles;
  readonly snapshots: Snapshots;
  readonly loader: DatasetLoader;
  readonly random: Prng;
}

type EffectOf<Kind extends ReplicationEffect["kind"]> = Extract<ReplicationEffect, { kind: Kind }>;

/**
 * Replication of this node: passes events to the core and performs its effects strictly in order.
 *
 * The core does not see the replication stream. On a primary, the engine's journal is copied to the backlog once per
 * turn, and from there to the replicas' sockets. On a replica, the engine executes the primary's bytes, which then go to
 * the backlog.
 */
export class NodeReplication implements ReplicationHooks {
  core: ReplicationCore;
  private readonly outputs: ReplicaOutputs;
  private readonly upstream: Upstream;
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
  /** Ids of the clients that the core knows. */
  private readonly knownClientIds = new Set<number>();
  /** The command that is running: what the core sends to its client is appended to the other replies. */
  private call: HostCall | undefined;
  /** Id of the running snapshot for replicas; 0 if there is none. */
  private snapshotId = 0;
  /** There may be two: one can begin while the file of the last one is still being synced. */
  private readonly otherSnapshots = new Set<SnapshotPurpose>();
  private flushPending = false;
  private ackRequestDue = false;
  private journalEnabled = false;
  private goodReplicas = 0;
  private readonly input = new InstantMetric();
  private readonly output = new InstantMetric();
  private readonly flushNow = (): void => this.flush();

  constructor(
    private readonly node: Node,
    private readonly modules: ReplicationModules,
  ) {
    this.primaryAtStart = node.configuration.get("replicaof") ?? null;
    this.core = this.newCore();
    const dispatch = (event: ReplicationEvent): void => this.handle(event);
    const core = (): ReplicationCore => this.core;
    const { files, loader, io } = modules;
    this.outputs = new ReplicaOutputs(node, {
      core,
      files,
      dispatch,
      onWritable: () => modules.snapshots.resume(),
    });
    this.upstream = new Upstream(node, {
      connect: io.connect,
      core,
      dispatch,
      onExecuted: () => this.flushSoon(),
      files,
      loader,
      snapshots: modules.snapshots,
    });
    this.watchConfiguration();
    applyRole(this.node, this.core);
    this.applyState();
  }

  /**
   * Called when the data set has been loaded at the start. `restored` is the replication history from the RDB file;
   * `hasFile` is false if there was neither that file nor an append-only file; `reached` is how far the latter goes.
   */
  begin(restored: SavedHistory | null, hasFile = true, reached?: StreamPoint): void {
    this.dataLoaded = true;
    this.startedEmpty = !hasFile;
    this.node.takeJournal();
    if (this.node.cluster?.beginsHistory && !this.isReplica) {
      this.core.endLoading(null, { replid: "", offset: 0 });
    } else this.core.endLoading(this.dataMatchesHistory ? restored : null, reached);
    this.upstream.database = restored?.database ?? 0;
    this.upstream.offsetAtStart = reached?.offset ?? 0;
    const { leftOutKeys } = this.modules.loader;
    if (this.isReplica && leftOutKeys > 0) {
      this.handle({ kind: "dataLost", reason: leftOutText(leftOutKeys) });
    }
    this.applyState();
    this.handle({ kind: "tick" });
  }

  /** Creates the core for the current role, in its loading state. */
  private newCore(): ReplicationCore {
    const { node } = this;
    const core = new ReplicationCore({
      options: replicationOptions(node.configuration),
      random: this.modules.random,
      nowMs: node.modules.clock.steadyMs(),
      primary: this.primaryAtStart,
      restored: null,
      spill: new StreamFiles(this.modules.files, node.log),
    });
    core.beginLoading();
    return core;
  }

  // For the cluster and for persistence.

  /** Starts to follow this primary. Does nothing if the node already does. */
  startReplicating(primary: PrimaryChoice): void {
    if (this.dataLoaded) this.handle({ kind: "setPrimary", ...primary });
    else this.setPrimaryAtStart(primary);
  }

  becomePrimary(): void {
    if (this.dataLoaded) this.handle({ kind: "unsetPrimary" });
    else this.setPrimaryAtStart(null);
  }

  pausePings(paused: boolean): void {
    this.handle({ kind: "pingsPaused", paused });
  }

  /**
   * `Clock.steadyMs` of the last data from the primary, or of the moment when its link closed; 0 if
   * there was none, and on a primary.
   */
  get lastContactMs(): number {
    if (!this.core.isReplica) return 0;
    const nowMs = this.node.modules.clock.steadyMs();
    return Math.max(0, nowMs - this.core.dataAgeMs(nowMs));
  }

  get loading(): boolean {
    return this.node.persistence.isLoading;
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
    this.node.takeJournal();
    const history = this.core.historyToSave();
    return history === null ? null : { ...history, database: this.streamDatabase };
  }

  /** The database that the stream to our replicas has selected. */
  private get streamDatabase(): number {
    return this.core.isReplica
      ? this.upstream.database
      : Math.max(0, this.node.engine.journalDatabase);
  }

  /** Changes the role while the data set is still being loaded. */
  private setPrimaryAtStart(primary: PrimaryChoice | null): void {
    this.node.takeJournal();
    if (this.core.offset > 0) this.dataMatchesHistory = false;
    this.primaryAtStart = primary;
    this.core = this.newCore();
    applyRole(this.node, this.core);
    this.applyState();
  }

  // Hooks.

  get isReplica(): boolean {
    return this.core.isReplica;
  }

  get linkUp(): boolean {
    return this.core.linkUp;
  }

  get shortfall(): string | undefined {
    return this.core.shortfall;
  }

  get replicationId(): string {
    return this.core.replid;
  }

  /** Adds everything written so far to the replication stream, and returns the offset after it. */
  updateOffset(): number {
    this.node.takeJournal();
    return this.core.offset;
  }

  get streamOffset(): number {
    return this.core.offset;
  }

  get writtenOffset(): number {
    // On a replica the journal is only for its append-only file.
    const waiting = this.core.isReplica ? 0 : this.node.engine.journalLength;
    return this.core.offset + waiting;
  }

  replicaLags(offset: number): readonly ReplicaLag[] {
    return this.core.replicaLags(offset, this.node.modules.clock.steadyMs());
  }

  get bufferBytes(): number {
    return this.core.streamMemoryBytes + this.outputs.heldBytes;
  }

  get counters(): ReplicationCounters {
    const { full, partialOk, partialError } = this.core.counters;
    return {
      fullSyncs: full,
      partialSyncs: partialOk,
      partialSyncErrors: partialError,
      inputBytes: this.upstream.receivedBytes,
      outputBytes: this.outputs.sentBytes,
      inputPerSecond: this.input.perSecond,
      outputPerSecond: this.output.perSecond,
    };
  }

  resetCounters(): void {
    this.core.resetCounters();
    this.upstream.receivedBytes = 0;
    this.outputs.sentBytes = 0;
    this.input.reset();
    this.output.reset();
  }

  onJournalWaiting(): void {
    if (this.flushPending) return;
    this.flushPending = true;
    this.modules.io.soon(this.flushNow);
  }

  onJournal(bytes: Uint8Array): void {
    this.core.feed(bytes);
    if (this.journalEnabled) this.flushSoon();
  }

  infoLines(): readonly string[] {
    this.node.takeJournal();
    const nowMs = this.node.modules.clock.steadyMs();
    return this.core.infoReplication(nowMs).trimEnd().split("\r\n").slice(1);
  }

  role(): ReplyValue {
    this.node.takeJournal();
    return roleReply(this.core.role());
  }

  countAcknowledged(offset: number): number {
    return this.core.acknowledgedReplicas(offset);
  }

  countFsynced(offset: number): number {
    return this.core.fsyncedReplicas(offset);
  }

  onFsynced(): void {
    const { node } = this;
    node.waits.check(node.modules.clock.steadyMs());
    if (this.isReplica) {
      this.handle({ kind: "fsynced", offset: node.appendOnly.fsyncedOffset() ?? null });
    }
  }

  requestAcknowledgements(): void {
    this.ackRequestDue = true;
    this.flushSoon();
  }

  changeReplicationId(): void {
    this.handle({ kind: "changeReplid" });
  }

  cron(nowMs: number): void {
    if (!this.dataLoaded) return;
    this.input.sample(this.upstream.receivedBytes, nowMs);
    this.output.sample(this.outputs.sentBytes, nowMs);
    if (this.outputs.count > 0) this.outputs.check();
    this.handle({ kind: "tick" });
    // Sends acknowledgement requests that a pause held back.
    if (this.ackRequestDue) this.flushSoon();
  }

  onClientClosed(client: Client): void {
    if (!this.knownClientIds.delete(client.id)) return;
    this.outputs.forget(client);
    this.handle({ kind: "clientClosed", clientId: client.id });
    this.modules.snapshots.resume();
  }

  onReplicaDrained(client: Client): void {
    this.outputs.onDrained(client);
    this.flushSoon();
  }

  onReplicaNewline(client: Client): void {
    this.handle({ kind: "replicaNewline", clientId: client.id });
  }

  flushReplicas(): void {
    this.flush();
  }

  // Commands.

  /** Returns true if the client is the link to our primary. */
  isFromPrimary(client: Client): boolean {
    return this.upstream.isStreamClient(client);
  }

  /** Handles REPLCONF GETACK in the primary's stream. */
  acknowledge(): void {
    this.upstream.acknowledge();
  }

  /**
   * Returns true if we have restarted without the last writes of our history, and this replica has them.
   * `lastReplid` is the ID that replicas were told last before the restart.
   */
  isBehind({ replid, offset }: SyncRequest, lastReplid: string): boolean {
    const position = Number(offset) - 1;
    if (!this.startedEmpty) return this.core.isBehind(replid, position, lastReplid);
    return position > 0 && !replid.startsWith("?") && this.node.engine.isEmpty;
  }

  /** Passes a client's command to the core, which sends the reply. */
  onCall(call: HostCall, event: ReplicationEvent): HostReply {
    this.knownClientIds.add(call.client.id);
    this.call = call;
    this.handle(event);
    this.call = undefined;
    return noReply;
  }

  // The core.

  private handle(event: ReplicationEvent): void {
    this.node.takeJournal();
    const { linkUp, shortfall } = this.core;
    const effects = this.core.handle(event, this.node.modules.clock.steadyMs());
    this.node.execution.asTurn(() => {
      for (const effect of effects) this.perform(effect);
      this.applyState();
      const isChanged = (!linkUp && this.core.linkUp) || shortfall !== this.core.shortfall;
      if (isChanged) this.node.cluster?.onReplicationChanged();
    });
    if (this.outputs.hasStreaming) this.flushSoon();
  }

  private perform(effect: ReplicationEffect): void {
    const { node, outputs } = this;
    switch (effect.kind) {
      case "log":
        node.log[effect.level](effect.text);
        return;
      case "send":
        this.send(effect.clientId, effect.bytes);
        return;
      case "close":
        this.close(effect.clientId, effect.afterOutput);
        return;
      case "replicaAttached":
        this.attach(effect.clientId);
        return;
      case "streamReady":
        outputs.beginStream(effect.clientId);
        return;
      case "acknowledged":
        this.onAcknowledged();
        return;
      case "goodReplicas":
        this.goodReplicas = effect.count;
        return;
      case "failoverPause":
        if (effect.on) node.pauses.begin("failover", "write", Number.MAX_SAFE_INTEGER);
        else node.pauses.end("failover");
        node.applyPauses();
        return;
      case "startSnapshot":
        this.startSnapshot(effect);
        return;
      case "abortSnapshot":
        if (this.snapshotId === effect.snapshotId) this.modules.snapshots.abort();
        outputs.releaseSpool(effect.snapshotId);
        return;
      case "sendSpool":
        outputs.sendSpool(effect.clientId, effect.snapshotId);
        return;
      case "releaseSpool":
        outputs.releaseSpool(effect.snapshotId);
        return;
      case "resetJournalDb":
        node.engine.journalForgetDatabase();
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

  private onAcknowledged(): void {
    const { node } = this;
    const { clock, system } = node.modules;
    node.waits.check(clock.steadyMs());
    // In a later turn, because it may end the process.
    if (node.shutdown?.isWaiting) system.soon(() => node.shutdown?.tick(clock.steadyMs()));
  }

  /** Sets the journal and the gates as the core's state requires. */
  private applyState(): void {
    const journal = !this.core.isReplica && this.core.hasBacklog;
    if (journal !== this.journalEnabled) {
      this.journalEnabled = journal;
      this.node.setJournalReader("replicas", journal);
    }
    applyGates(this.node, this.core, this.goodReplicas);
  }

  private watchConfiguration(): void {
    const { configuration } = this.node;
    configuration.onChange(replicationDirectives, () => {
      this.handle({ kind: "configure", changes: replicationOptions(configuration) });
      return undefined;
    });
    configuration.onChange(replicaGateDirectives, () => {
      this.applyState();
      return undefined;
    });
  }

  // Clients and replicas.

  private send(clientId: number, bytes: Uint8Array): void {
    const client = this.node.clients.get(clientId);
    if (client === undefined) return;
    if (client.kind === "replica") {
      this.outputs.send(client, bytes);
    } else if (client === this.call?.client) {
      if (bytes[0] === 0x2d) {
        this.node.stats.countError(errorCode(bytes));
        this.call.countFailure();
      }
      this.node.engine.reply(bytes);
    } else {
      client.link.send(bytes, 0, bytes.length);
    }
  }

  private attach(clientId: number): void {
    const client = this.node.clients.get(clientId);
    if (client !== undefined) this.outputs.attach(client);
  }

  private close(clientId: number, afterOutput: boolean): void {
    const client = this.node.clients.get(clientId);
    if (client === undefined) return;
    this.outputs.forget(client);
    if (afterOutput) client.link.closeAfterSending();
    else this.node.drop(client);
  }

  private startSnapshot(effect: EffectOf<"startSnapshot">): void {
    const { node, outputs } = this;
    const { snapshotId, history } = effect;
    const sink =
      effect.form === "streamed"
        ? outputs.streamSink(snapshotId, effect.clientIds)
        : outputs.spoolSink(snapshotId);
    const header = snapshotHeader({
      nowMs: node.modules.clock.nowMs(),
      usedMemory: node.engine.usedMemory,
      history: { ...history, database: this.streamDatabase },
      functions: effect.filter.withFunctions ? this.modules.loader.functions : new Uint8Array(),
    });
    let reason = "a snapshot is being taken already";
    if (typeof sink === "string") reason = sink;
    else if (!effect.filter.withData) {
      node.modules.system.soon(() => {
        const fault = sink.write(rdbWithoutData(header));
        if (fault === undefined) sink.end();
        else sink.failed(fault);
      });
      return;
    } else if (this.modules.snapshots.start(header, sink)) {
      this.snapshotId = snapshotId;
      return;
    }
    this.handle({ kind: "snapshotFailed", snapshotId, reason });
  }

  private flushSoon(): void {
    if (this.outputs.hasStreaming || this.ackRequestDue) this.onJournalWaiting();
  }

  /** Runs at the end of a turn: the journal goes to the backlog, and from there to the replicas. */
  private flush(): void {
    this.node.takeJournal();
    this.flushPending = false;
    // REPLCONF GETACK is part of the stream, which must not grow while writes are paused.
    if (this.ackRequestDue && !this.node.isPausing) {
      this.ackRequestDue = false;
      this.core.handle({ kind: "requestAcks" }, this.node.modules.clock.steadyMs());
    }
    this.outputs.flush();
  }
}

function errorCode(bytes: Uint8Array): string {
  return latin1Text(bytes.subarray(1)).split(" ", 1)[0] ?? "ERR";
}
