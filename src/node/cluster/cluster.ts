import { RedirectKind } from "../../../assembly/abi.ts";
import { Gate, Setting } from "../../../assembly/settings.ts";
import { assert, unreachable } from "../../base/assert.ts";
import { SLOT_COUNT } from "../../base/hash-slot.ts";
import { isNodeId } from "../../base/identifiers.ts";
import { Prng } from "../../base/prng.ts";
import type { BusMessage } from "../../cluster/bus/message.ts";
import type { LinkDescription } from "../../cluster/commands/queries.ts";
import { ClusterCore } from "../../cluster/core.ts";
import type { AdminReply, ClusterEffect, LinkId, SaveNeed } from "../../cluster/effects.ts";
import {
  type AdminCommand,
  areSameFacts,
  type ClusterEvent,
  type ReplicationFacts,
} from "../../cluster/events.ts";
import type { ClusterConfig } from "../../cluster/file/nodes-conf.ts";
import { tickMs } from "../../cluster/limits.ts";
import type { Client } from "../clients/client.ts";
import type { DataNode } from "../data-node.ts";
import type { Router } from "../execution/parts.ts";
import { callPeer, lacksSubcommand } from "../migration/peer.ts";
import { SlotDeletions } from "../migration/slot-deletions.ts";
import { SlotMigrations } from "../migration/slot-migrations.ts";
import type { Connect } from "../migration/target.ts";
import type { DataFiles, DataKind } from "../persistence/data-files.ts";
import type { Snapshots } from "../persistence/snapshots.ts";
import { DuringScript } from "./during-script.ts";
import { clusterDirectives, clusterOptions, stallMs } from "./options.ts";
import { originOf } from "./origin.ts";
import type { BusEvents, ClusterBus, ClusterStore, LinkBuffers } from "./ports.ts";
import { publishSlots, redirectBlocked } from "./slots.ts";
import { StartFiles } from "./start-files.ts";
import { stepDown } from "./step-down.ts";

export interface ClusterModules {
  readonly bus: ClusterBus;
  readonly store: ClusterStore;
  readonly snapshots: Snapshots;
  readonly dataFiles: DataFiles;
  readonly connect: Connect;
  /** Ends the process with this exit code. */
  readonly exit: (code: number) => never;
}

/** How many milliseconds early a timer may fire. */
const tickToleranceMs = 5;
/** When a replica asks again for the ID of its shard, after its primary did not reply. */
const shardIdRetryMs = 5000;
/** How often a replica checks its offset while writes are paused for its failover. */
const catchUpPollMs = 2;

/** The cluster side of one node: passes events to the core and performs its effects strictly in order. */
export class ClusterRuntime implements Router, BusEvents {
  readonly core: ClusterCore;
  readonly slotDeletions: SlotDeletions;
  readonly migrations: SlotMigrations;
  private readonly queue: ClusterEvent[] = [];
  private readonly duringScript: DuringScript;
  private handling = false;
  private handledKind: ClusterEvent["kind"] = "start";
  private lastFacts: ReplicationFacts = {
    offset: -1,
    lastContactMs: -1,
    linkUp: false,
    loading: false,
  };
  private reportsSoon = false;
  /** True if we have asked since the link to our primary came up. */
  private hasAskedShardId = false;
  private adminReply: AdminReply | undefined;
  private lastTickMs = 0;
  /** The configuration to write to nodes.conf at the next tick. */
  private unsavedConfig: ClusterConfig | undefined;
  private lastSaveFailed = false;
  private copiedSlots: NonNullable<ClusterConfig["copiedSlots"]>;
  private readonly busPort: number;
  private readonly startFiles: StartFiles;
  /** The replication ID that our replicas were told last, before this process started; "": none. */
  historyBeforeStart: string;
  stallDeadlineMs = Number.POSITIVE_INFINITY;

  constructor(
    readonly node: DataNode,
    config: ClusterConfig | null,
    private readonly modules: ClusterModules,
  ) {
    const { system, clock } = node;
    this.duringScript = new DuringScript(node, () => this.dispatch({ kind: "tick" }));
    this.slotDeletions = new SlotDeletions(node);
    this.migrations = new SlotMigrations(this, modules);
    const seed = Number.parseInt(system.randomHex(8), 16);
    const directives = clusterOptions(node.configuration);
    this.busPort = directives.busPort;
    this.historyBeforeStart = config?.sharedHistory ?? "";
    this.copiedSlots = config?.copiedSlots ?? [];
    this.startFiles = new StartFiles(node, modules.dataFiles, config);
    this.core = new ClusterCore(
      { directives, config, nowMs: clock.steadyMs() },
      { prng: new Prng(seed), makeNodeId: () => system.randomHex(40) },
    );
  }

  /**
   * Starts the core, which passes the loaded configuration to engine and disk. Must be called once, before the first
   * client.
   */
  start(): void {
    const { node } = this;
    node.engine.setSetting(Setting.ClusterEnabled, 1);
    this.applyAllowReads();
    node.configuration.onChange(clusterDirectives, () => {
      this.applyAllowReads();
      // The bus keeps the port it was opened on, even if `port` changes.
      const { busPort } = this;
      this.dispatch({
        kind: "configured",
        options: { ...clusterOptions(node.configuration), busPort },
      });
      return undefined;
    });
    node.execution.routeWith(this);
    node.replication.synchronized.add(() => this.onReplicationChanged());
    this.dispatch({ kind: "start" });
  }

  private applyAllowReads(): void {
    const { engine, configuration } = this.node;
    const allowed = configuration.get("cluster-allow-reads-when-down");
    engine.setSetting(Setting.ClusterAllowReadsWhenDown, allowed ? 1 : 0);
  }

  inspectFiles(): DataKind | undefined {
    return this.startFiles.inspect();
  }

  onFilesLoaded(): void {
    const { startFiles, core } = this;
    const hadRecord = startFiles.records.stoppedWith !== undefined;
    startFiles.onLoaded(core.queries);
    if (startFiles.isRestored) {
      this.historyBeforeStart = "";
      this.dispatch({ kind: "dataRestored" });
    } else if (hadRecord) {
      // This can wait: no replica gets ahead of the files before the next save, that of `historyShared`.
      this.unsavedConfig = core.queries.config();
    }
  }

  get beginsHistory(): boolean {
    return this.startFiles.beginsHistory;
  }

  /** Called after the data set was loaded from disk: reports which slots contain keys. */
  onDataLoaded(): void {
    const slotsWithKeys: number[] = [];
    const { engine } = this.node;
    const { copies, leftovers } = this.migrations;
    copies.add(this.copiedSlots);
    // The loop would take a tenth of an empty node's start.
    const hasKeys = !engine.isEmpty;
    for (let slot = 0; hasKeys && slot < SLOT_COUNT; slot++) {
      if (engine.countKeysInSlot(slot) > 0 && !copies.has(slot)) slotsWithKeys.push(slot);
    }
    this.dispatch({ kind: "dataLoaded", slotsWithKeys });
    if (this.core.queries.hasOpenSlots || this.copiedSlots.length > 0) leftovers.deleteSoon();
  }

  // Events.

  /** Passes an event to the core. An event that occurs while effects are performed is queued. */
  dispatch(event: ClusterEvent): void {
    this.queue.push(event);
    if (this.handling) return;
    // Writes that an effect releases must run after the engine has the new slot table.
    this.node.execution.asTurn(() => {
      this.handling = true;
      try {
        for (let next = this.queue.shift(); next !== undefined; next = this.queue.shift()) {
          this.handle(next);
        }
      } finally {
        this.handling = false;
      }
    });
  }

  private handle(event: ClusterEvent): void {
    const { clock } = this.node;
    const nowMs = clock.steadyMs();
    this.core.wallOffsetMs = clock.wallOffsetMs;
    this.handledKind = event.kind;
    this.perform(this.duringScript.takeHeld());
    if (event.kind === "tick" || event.kind === "messages" || event.kind === "admin") {
      this.reportReplication(nowMs);
    }
    this.perform(this.core.handle(event, nowMs));
    if (this.core.queries.isCatchingUp) this.reportSoon();
  }

  /** Writes are paused until this replica has everything, so it does not wait for the next tick to notice that. */
  private reportSoon(): void {
    if (this.reportsSoon) return;
    this.reportsSoon = true;
    this.node.system.after(catchUpPollMs, () => {
      this.reportsSoon = false;
      this.onReplicationChanged();
    });
  }

  private onReplicationChanged(): void {
    this.dispatch({ kind: "replication", facts: this.readFacts() });
  }

  private readFacts(): ReplicationFacts {
    const { replication, persistence } = this.node;
    const offset = replication.updateOffset();
    const { lastContactMs, linkUp, shortfall } = replication;
    return { offset, lastContactMs, linkUp, loading: persistence.isLoading, shortfall };
  }

  private reportReplication(nowMs: number): void {
    const facts = this.readFacts();
    if (facts.linkUp && !this.hasAskedShardId) this.learnShardId();
    this.hasAskedShardId = facts.linkUp;
    if (areSameFacts(facts, this.lastFacts)) return;
    this.lastFacts = facts;
    this.perform(this.core.handle({ kind: "replication", facts: this.lastFacts }, nowMs));
  }

  /** Asks our primary for the ID of our shard. Redis 7.0 has none, and its node ID is used. */
  private learnShardId(): void {
    const { queries } = this.core;
    const { primaryId } = queries;
    const primary = primaryId === null ? null : queries.node(primaryId);
    if (primaryId === null || primary === null) return;
    callPeer(this.node, this.modules.connect, primary, ["CLUSTER", "MYSHARDID"], (reply) => {
      if (queries.primaryId !== primaryId) return;
      const { text } = reply;
      if (isNodeId(text)) this.dispatch({ kind: "shardId", shardId: text });
      else if (lacksSubcommand(reply)) {
        this.dispatch({ kind: "shardId", shardId: primaryId });
      } else this.node.system.after(shardIdRetryMs, () => this.learnShardId());
    });
  }

  /** Runs a CLUSTER subcommand that changes state. */
  admin(command: AdminCommand): AdminReply {
    assert(!this.handling, "an admin command comes from a client, not from an effect");
    this.adminReply = undefined;
    this.dispatch({ kind: "admin", requestId: 1, command });
    const reply: AdminReply | undefined = this.adminReply;
    assert(reply !== undefined, `the core did not answer ${command.kind}`);
    return reply;
  }

  onLinkOpened(linkId: LinkId, localIp: string, remoteIp: string): void {
    this.dispatch({ kind: "linkOpened", linkId, localIp, remoteIp });
  }

  onInboundOpened(linkId: LinkId, localIp: string, remoteIp: string): void {
    this.dispatch({ kind: "inboundOpened", linkId, localIp, remoteIp });
  }

  onLinkClosed(linkId: LinkId, reason: string): void {
    // The next tick connects again. Until then a peer that has failed is not suspected.
    this.node.system.cancelSlack();
    this.dispatch({ kind: "linkClosed", linkId, reason });
  }

  onMessages(linkId: LinkId, messages: readonly BusMessage[]): void {
    if (this.duringScript.isActive) {
      // No ticks come, but a node that receives messages would learn that it was replaced.
      const nowMs = this.node.clock.monotonicMs();
      if (nowMs <= this.stallDeadlineMs) this.stallDeadlineMs = nowMs + stallMs(this.node);
    }
    const admitted = this.migrations.admit(this.duringScript.admit(messages));
    this.dispatch({ kind: "messages", linkId, messages: admitted });
  }

  onBadMessage(linkId: LinkId, reason: string): void {
    this.node.log.debug(`Ignored a message on cluster link ${linkId}: ${reason}`);
  }

  onSendBufferExceeded(linkId: LinkId, bytes: number): void {
    this.dispatch({ kind: "sendBufferExceeded", linkId, bytes });
  }

  sendBufferLimit(): number {
    return this.node.configuration.get("cluster-link-sendbuf-limit");
  }

  // Effects.

  private perform(effects: readonly ClusterEffect[]): void {
    for (const effect of effects) {
      if (effect.kind !== "send") this.node.system.cancelSlack();
      if (!this.duringScript.holds(effect)) this.performOne(effect);
    }
  }

  private performOne(effect: ClusterEffect): void {
    const { node, modules } = this;
    switch (effect.kind) {
      case "saveConfig":
        // Peers repeat what they send, so their changes are saved only once per tick. During a reshard, thousands of
        // messages would otherwise cause as many writes of the file.
        if (this.handledKind === "messages" && effect.need === "written") {
          this.unsavedConfig = effect.config;
        } else this.save(effect.config, effect.need);
        return;
      case "openLink":
        modules.bus.open(effect.linkId, effect.host, effect.busPort);
        return;
      case "closeLink":
        modules.bus.closeLink(effect.linkId);
        return;
      case "send":
        modules.bus.send(effect.linkId, effect.message);
        return;
      case "slotsChanged":
        publishSlots(node, effect.ranges, this.slotDeletions);
        this.migrations.onSlotsChanged(effect.ranges);
        return;
      case "stateChanged":
        node.gates.set(Gate.ClusterDown, effect.state === "fail");
        return;
      case "replicate":
        if (this.core.queries.isReturning) this.startFiles.onReplaced();
        // The new link may be up before the next report, which then sees no change.
        this.hasAskedShardId = false;
        this.migrations.failAll("This node has become a replica");
        this.migrations.copies.clear();
        // The remaining deletions belong to the replication history that ends here.
        this.slotDeletions.finishAll();
        node.replication.startReplicating({
          host: effect.ip,
          port: effect.port,
          nodeId: effect.primaryId,
        });
        return;
      case "becomePrimary":
        node.replication.becomePrimary();
        this.migrations.leftovers.deleteSoon();
        return;
      case "pauseWrites":
        node.replication.pausePings(true);
        node.pauses.begin("failover", "write", effect.untilMs);
        return;
      case "resumeWrites":
        node.replication.pausePings(false);
        node.pauses.end("failover");
        return;
      case "deleteSlotKeys":
        // Blocked readers of a stream must learn that it has moved, not that it was deleted.
        this.redirectBlocked(new Set(effect.slots));
        this.slotDeletions.add(effect.slots);
        return;
      case "flushData":
        node.engine.flush(-1, false);
        // The data no longer matches the replication history: no replica may continue from it.
        node.replication.changeReplicationId();
        return;
      case "deliverPublish":
        if (effect.sharded) node.publisher.publishToShard(effect.channel, effect.message);
        else node.publisher.publish(effect.channel, effect.message);
        return;
      case "deliverModule":
        // Atoll has no modules that use the bus.
        return;
      case "reply":
        this.adminReply = effect.reply;
        return;
      case "log":
        node.log[effect.level](effect.text);
        return;
      default:
        unreachable(effect);
    }
  }

  /**
   * Saves nodes.conf. Epochs and votes (`vital`) must be saved before they are sent, so a node that cannot save them
   * exits. Other changes may wait until the disk has space again, because peers repeat them.
   */
  private save(config: ClusterConfig, need: SaveNeed = "written"): void {
    const { log } = this.node;
    const whole = { ...config, copiedSlots: this.copiedSlots, ...this.startFiles.records };
    const failure = this.modules.store.save(whole, need !== "written");
    if (failure === undefined) {
      if (this.lastSaveFailed) log.notice("The cluster configuration can be saved again.");
      this.lastSaveFailed = false;
      this.unsavedConfig = undefined;
      return;
    }
    if (need === "vital") {
      log.warning(`Could not write the cluster configuration: ${failure}`);
      log.warning("Fatal: can't update cluster config file.");
      this.modules.exit(1);
    }
    if (!this.lastSaveFailed) {
      log.warning(`Could not write the cluster configuration, will try again: ${failure}`);
    }
    this.lastSaveFailed = true;
    this.unsavedConfig = config;
  }

  saveCopiedSlots(ranges: typeof this.copiedSlots): void {
    if (String(ranges) === String(this.copiedSlots)) return;
    this.copiedSlots = ranges;
    this.save(this.core.queries.config());
  }

  // Queries from the node.

  redirect(slot: number, kind: RedirectKind, client: Client): string {
    const { queries } = this.core;
    const origin = originOf(client, this.node.configuration);
    if (kind === RedirectKind.Ask) {
      const { migratingTo } = queries.slot(slot);
      const target =
        migratingTo === null
          ? null
          : queries.endpointOfNode(migratingTo, !client.link.usesTls, origin);
      if (target !== null) return `ASK ${slot} ${target.host}:${target.port}`;
    }
    const owner = queries.endpointOfSlot(slot, !client.link.usesTls, origin);
    if (owner === null) return "CLUSTERDOWN Hash slot not served";
    return `MOVED ${slot} ${owner.host}:${owner.port}`;
  }

  publish(channel: Uint8Array, message: Uint8Array, sharded: boolean): void {
    this.dispatch({ kind: "publish", channel, message, sharded });
  }

  get hadOldFile(): boolean {
    return this.core.queries.hadOldFile;
  }

  /** Called before a replica receives the ID of our replication history. */
  onHistoryShared(replid: string): void {
    this.dispatch({ kind: "historyShared", replid });
  }

  /** Called when a replica that has writes that we lost asks for synchronization. Returns true if it should take over instead. */
  onReplicaAhead(): boolean {
    this.dispatch({ kind: "replicaAhead" });
    if (this.isHandingOver) this.startFiles.onHandOver();
    return this.isHandingOver;
  }

  get isHandingOver(): boolean {
    return this.core.queries.isHandingOver;
  }

  receiveLibrary(client: Client, code: Uint8Array): "added" | "kept" | undefined {
    return this.migrations.importOf(client)?.receiveLibrary(code);
  }

  get linkCount(): number {
    return this.core.queries.connectionCount;
  }

  get linkBytes(): number {
    return this.modules.bus.heldBytes;
  }

  dropMessages(type: number): void {
    this.core.dropMessages(type);
  }

  killLinks(nodeId: string, isMeant: (link: LinkDescription) => boolean): boolean {
    const { queries } = this.core;
    if (queries.node(nodeId) === null) return false;
    for (const { linkId } of queries.links().filter(isMeant)) {
      this.modules.bus.closeLink(linkId);
      this.onLinkClosed(linkId, "DEBUG CLUSTERLINK KILL");
    }
    return true;
  }

  lookUp(name: string, done: (ip: string | undefined) => void): void {
    this.modules.bus.lookUp(name, done);
  }

  buffersOf(linkId: LinkId): LinkBuffers {
    return this.modules.bus.buffersOf(linkId);
  }

  /** Sends the core a tick ten times a second, because the node's cron may run more often (`hz`). */
  cron(nowMs: number): void {
    if (nowMs - this.lastTickMs < tickMs - tickToleranceMs) return;
    this.lastTickMs = nowMs;
    const { node } = this;
    const monotonicMs = node.clock.monotonicMs();
    if (monotonicMs > this.stallDeadlineMs) this.onStalled();
    this.stallDeadlineMs = monotonicMs + stallMs(node);
    this.dispatch({ kind: "tick" });
    this.migrations.cron(this.lastFacts);
    if (this.unsavedConfig !== undefined) this.save(this.unsavedConfig);
    this.modules.store.syncLater();
    this.redirectBlocked();
  }

  private redirectBlocked(lost?: ReadonlySet<number>): void {
    const moved = (slot: number, client: Client) => this.redirect(slot, RedirectKind.Moved, client);
    redirectBlocked(this.node, moved, lost);
  }

  get slackMs(): number {
    return this.core.tickSlackMs;
  }

  serveDuringScript(): void {
    this.modules.bus.serveNow();
  }

  onStalled(): void {
    const { node } = this;
    // The next tick sets a new deadline.
    this.stallDeadlineMs = Number.POSITIVE_INFINITY;
    if (!node.cron.paused) this.dispatch({ kind: "stalled" });
  }

  stepDown(done: () => void): boolean {
    return stepDown(this, this.modules.connect, done);
  }

  /** True if this node is a primary with slots. */
  get hasSlots(): boolean {
    return this.core.queries.claim?.slots.some((bits) => bits !== 0) === true;
  }

  onShutdown(): void {
    this.startFiles.onStopped();
    this.dispatch({ kind: "shutdown" });
    this.modules.bus.close();
    this.modules.store.close();
  }
}
