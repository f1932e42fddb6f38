/** The shell around the cluster core, which connects it to the bus, nodes.conf, the engine and replication. */

import { assert, unreachable } from "../../base/assert.ts";
import { Prng } from "../../base/prng.ts";
import { type BusMessage, isPing } from "../../cluster/bus/message.ts";
import type { ShortPing } from "../../cluster/bus/short-ping.ts";
import { ClusterCore } from "../../cluster/core.ts";
import type { AdminReply, ClusterEffect, LinkId } from "../../cluster/effects.ts";
import { type AdminCommand, type ClusterEvent, isPublication } from "../../cluster/events.ts";
import type { ClusterConfig } from "../../cluster/file/nodes-conf.ts";
import { tickMs } from "../../cluster/limits.ts";
import { isRoutineEffect } from "../../cluster/membership/settled.ts";
import { SETUP_FORMAT, SETUP_MODULE_ID } from "../../cluster/setup/messages.ts";
import { damageOf, isLoss } from "../../persistence/recovery.ts";
import type { Connect } from "../../resp/link.ts";
import type { ShareReply, ShareRequest } from "../../resp/site-instructions.ts";
import type { DataNode } from "../data-node.ts";
import { ConfirmedMark } from "../durable/confirmed-mark.ts";
import { DurableWrites } from "../durable/durable.ts";
import { SlotDeletions } from "../migration/slot-deletions.ts";
import { SlotMigrations } from "../migration/slot-migrations.ts";
import { Observers } from "../observers.ts";
import type { DataFiles } from "../persistence/data-files.ts";
import type { Snapshots } from "../persistence/snapshots.ts";
import { Comparison } from "./comparison.ts";
import { DataAge } from "./data-age.ts";
import { DuringScript } from "./during-script.ts";
import { FileCheck, type FileCheckModules } from "./file-check.ts";
import { ForeignKeys } from "./foreign-keys.ts";
import { clusterDirectives, clusterOptions, durableObstacle } from "./options.ts";
import type { BusEvents, ClusterBus, ClusterStore } from "./ports.ts";
import { ReplicaCount } from "./replica-count.ts";
import { ReplicationReport } from "./replication-report.ts";
import { ClusterRouter } from "./router.ts";
import { SavedConfig } from "./saved-config.ts";
import { eventSharing } from "./shared-events.ts";
import { SiteMember } from "./site-member.ts";
import { SiteSetup } from "./site-setup.ts";
import { publishSlots } from "./slots.ts";
import { StartFiles } from "./start-files.ts";
import { stepDown } from "./step-down.ts";

export interface ClusterModules extends FileCheckModules {
  readonly bus: ClusterBus;
  readonly store: ClusterStore;
  readonly snapshots: Snapshots;
  readonly dataFiles: DataFiles;
  readonly connect: Connect;
  /** Returns the lines of CLUSTER INFO about the secret of the bus. */
  readonly secretInfo?: () => string;
  readonly isStartedByBox?: boolean;
  readonly usableDatabases?: number | undefined;
  readonly startingVoterId?: string | undefined;
  readonly startsAsSoleVoter?: boolean;
  readonly askBox?: (request: ShareRequest) => Promise<ShareReply>;
  /** Ends the process with this exit code. */
  readonly exit: (code: number) => never;
}

/** How many milliseconds early a timer may fire. */
const tickToleranceMs = 5;

const layoutEffects: ReadonlySet<ClusterEffect["kind"]> = new Set([
  "slotsChanged",
  "stateChanged",
  "replicate",
  "deleteSlotKeys",
  "flushData",
]);

/** The cluster side of one node: passes events to the core and performs its effects strictly in order. */
export class ClusterRuntime implements BusEvents {
  readonly core: ClusterCore;
  readonly bus: ClusterBus;
  readonly router: ClusterRouter;
  readonly startFiles: StartFiles;
  readonly slotDeletions: SlotDeletions;
  readonly migrations: SlotMigrations;
  readonly site: SiteMember;
  /** Sends our `notify-keyspace-events` to another node's client port. */
  readonly tellEvents: (id: string) => void;
  /** Shares scripts and `notify-keyspace-events` with the other nodes of the site. Undefined outside a site. */
  readonly setup: SiteSetup | undefined;
  readonly comparison: Comparison;
  readonly fileCheck: FileCheck;
  readonly dataAge: DataAge;
  readonly plainReplicaCount: ReplicaCount;
  durable: DurableWrites | undefined;
  /**
   * Notified when slot ownership or the cluster state has changed in the core, or slots are about to be moved, before
   * the engine and clients see the change.
   */
  readonly layoutChanging = new Observers();
  /** Notified when the state that is saved in nodes.conf has changed. */
  readonly configChanged = new Observers();
  private readonly queue: ClusterEvent[] = [];
  private readonly foreignKeys: ForeignKeys;
  private readonly confirmedMark: ConfirmedMark;
  private readonly duringScript: DuringScript;
  private handling = false;
  private handledKind: ClusterEvent["kind"] = "start";
  private adminReply: AdminReply | undefined;
  private lastTickMs = 0;
  private owesTick = false;
  private readonly saved: SavedConfig;
  private readonly report: ReplicationReport;
  /** The replication ID that our replicas were told last, before this process started; "": none. */
  historyBeforeStart: string;

  constructor(
    readonly node: DataNode,
    config: ClusterConfig | null,
    private readonly modules: ClusterModules,
  ) {
    const { system, clock } = node;
    this.duringScript = new DuringScript(node, () => this.dispatch({ kind: "tick" }));
    this.slotDeletions = new SlotDeletions(node, (slot) => this.core.queries.deletionOf(slot));
    this.migrations = new SlotMigrations(this, modules);
    const seed = Number.parseInt(system.randomHex(8), 16);
    // If nodes.conf records durable mode, keep it on. Losing the `cluster-durable` directive must not make writes
    // asynchronous again.
    if (config?.hardState !== undefined) node.configuration.overwrite("cluster-durable", true);
    const directives = clusterOptions(node.configuration);
    this.historyBeforeStart = config?.sharedHistory ?? "";
    this.core = new ClusterCore(
      { directives, config, nowMs: clock.steadyMs() },
      { prng: new Prng(seed), makeNodeId: () => system.randomHex(40) },
    );
    const { queries } = this.core;
    this.startFiles = new StartFiles(node, config, {
      files: modules.dataFiles,
      isInSite: this.isInSite,
      queries,
      save: (when) =>
        when === "now"
          ? this.saved.save(queries.config(), "durable")
          : this.saved.saveLater(queries.config()),
    });
    const dispatch = (event: ClusterEvent): void => this.dispatch(event);
    this.bus = modules.bus;
    this.site = new SiteMember(node, this.core, {
      dispatch,
      isStartedByBox: this.isInSite,
      usableDatabases: modules.usableDatabases,
      startingVoterId: modules.startingVoterId,
      startsAsSoleVoter: modules.startsAsSoleVoter === true,
      isRestored: () => this.startFiles.isRestored,
      stepDown: (occasion, done) => stepDown(this, modules.connect, occasion, done),
    });
    this.tellEvents = eventSharing(node, this.core.queries, modules.connect);
    this.setup = this.isInSite ? this.openSetup() : undefined;
    this.router = new ClusterRouter(node, this.core, dispatch, modules.bus, this.isInSite);
    this.report = new ReplicationReport(
      node,
      this.core,
      dispatch,
      modules.connect,
      () => this.comparison.core.isOutvoted,
    );
    this.saved = new SavedConfig(
      { ...modules, log: node.log, startFiles: this.startFiles },
      config,
    );
    this.foreignKeys = new ForeignKeys(this, this.saved, this.isInSite);
    this.confirmedMark = new ConfirmedMark(node, {
      state: () => (this.isInSite ? this.core.durable : null),
      saved: this.saved,
      saveSoon: () => this.saved.saveLater(queries.config()),
    });
    const filesMs = modules.dataFiles.modifiedMs(
      node.configuration.get("appendonly") ? "aof" : "rdb",
    );
    this.dataAge = new DataAge(config?.currentMs, filesMs, (currentMs) => {
      this.saved.currentMs = currentMs;
      this.saved.saveLater(queries.config());
    });
    this.plainReplicaCount = new ReplicaCount(node, queries);
    this.configChanged.add(() => this.plainReplicaCount.onConfigChanged());
    this.fileCheck = new FileCheck(node, modules);
    this.comparison = new Comparison(node, {
      queries,
      snapshots: modules.snapshots,
      saved: this.saved,
    });
  }

  /**
   * Starts the core, which passes the loaded configuration to engine and disk. Must be called once, before the first
   * client.
   */
  start(): void {
    const { node } = this;
    node.configuration.onChange(clusterDirectives, () => {
      this.site.configure();
      return undefined;
    });
    node.execution.routeWith(this.router);
    node.persistence.fileLoaded.add((aux) => this.migrations.primaryMoves.onFileLoaded(aux));
    node.appendOnly.start.judge = (log) => this.startFiles.judge(log);
    node.appendOnly.start.stoppedBytes = () => this.startFiles.stoppedBytes;
    node.replication.upstream.replacing.add(() => this.startFiles.onSynchronizing(true));
    node.replication.upstream.rankAfter = (offset) => this.confirmedMark.rankAfter(offset);
    node.replication.synchronized.add(() => {
      if (node.replication.linkUp) {
        this.startFiles.onSynchronizing(false);
        this.confirmedMark.onSynchronized();
      }
      this.report.send();
    });
    this.dispatch({ kind: "start" });
    if (this.core.durable !== null) this.openDurable().apply();
    node.configuration.onChange(["cluster-durable"], () => this.turnDurable());
    this.site.start();
  }

  /** CONFIG SET cluster-durable. Returns the reason if it is refused. */
  private turnDurable(): string | undefined {
    const { configuration, persistence } = this.node;
    const isWanted = configuration.get("cluster-durable");
    if (this.durable !== undefined) {
      configuration.overwrite("cluster-durable", true);
      if (isWanted) return undefined;
      return this.isInSite
        ? "in a site, use 'atoll durable --off' to turn durable mode off"
        : "the durable mode cannot be turned off";
    }
    if (!isWanted) return undefined;
    if (persistence.isLoading) return "the data is being loaded";
    if (this.migrations.isBusy) return "slots are being migrated";
    const obstacle = durableObstacle(configuration, this.core.queries.config());
    if (obstacle !== undefined) return obstacle;
    this.site.configure();
    this.openDurable().begin();
    return undefined;
  }

  private tickDataAge(): void {
    const { clock, replication } = this.node;
    const { state, isPrimary, isLagging } = this.core.queries;
    const nowMs = clock.nowMs();
    const contactMs = isPrimary ? nowMs : clock.wallMs(replication.lastContactMs);
    const isCurrent = state === "ok" && (isPrimary || (replication.linkUp && !isLagging));
    this.dataAge.tick(nowMs, isCurrent ? contactMs : undefined);
  }

  private openSetup(): SiteSetup {
    const { node } = this;
    const { queries } = this.core;
    return new SiteSetup(node, {
      config: this.site.config,
      queries,
      send: (targetId, payload) =>
        this.dispatch({
          kind: "sendModule",
          targetId,
          moduleId: SETUP_MODULE_ID,
          type: SETUP_FORMAT,
          payload,
        }),
    });
  }

  private openDurable(): DurableWrites {
    const { core } = this;
    this.durable = new DurableWrites(this.node, {
      state: () => core.durable,
      trouble: () => core.queries.durableTrouble,
      memberIds: () => core.queries.durableMemberIds,
      step: () => this.report.send(),
      isSettled: () => core.isSettled,
      isRefused: (nodeId) => this.site.isRefused(nodeId),
    });
    return this.durable;
  }

  private closeDurable(): void {
    const { durable } = this;
    this.durable = undefined;
    this.confirmedMark.clear();
    // The lists may have been all that held these deletions back. They resume once the slots' owners agree.
    this.slotDeletions.cancel();
    this.migrations.leftovers.deleteSoon();
    this.node.configuration.overwrite("cluster-durable", false);
    durable?.end();
  }

  /** Called when the data files are loaded, before replication begins. */
  onFilesLoaded(): void {
    this.startFiles.onLoaded();
    if (!this.startFiles.isRestored) return;
    this.historyBeforeStart = "";
    this.dispatch({ kind: "dataRestored" });
  }

  /** Called after the data set was loaded from disk: reports which slots contain keys. */
  onDataLoaded(): void {
    const { leftovers, primaryMoves, copies } = this.migrations;
    if (this.core.queries.isPrimary) {
      primaryMoves.takeOver("start");
      this.slotDeletions.finishAll();
    }
    copies.add(this.saved.copiedSlots);
    const hasKeys = !this.node.engine.isEmpty;
    const { slotsWithKeys, lostSlots } = this.foreignKeys.sortLoaded();
    const { worth } = this.startFiles;
    const hasLostData = isLoss(worth.kind);
    this.dispatch({ kind: "dataLoaded", slotsWithKeys, hasLostData, damage: damageOf(worth) });
    const point = this.node.appendOnly.markers.loadedPoint;
    // Restored data that has not been written to since is at offset 0. Report it as offset 1, so that it ranks above an
    // empty node.
    if (this.isInSite && point !== undefined)
      this.node.replication.vouchForFile({ ...point, offset: point.offset || Number(hasKeys) });
    if (this.core.queries.hasOpenSlots || this.saved.copiedSlots.length > 0) leftovers.deleteSoon();
    if (this.core.queries.isPrimary) this.foreignKeys.deleteUnlisted();
    if (lostSlots.length > 0) this.foreignKeys.giveUp(lostSlots);
  }

  // Events.

  /** Passes an event to the core. An event that occurs while effects are performed is queued. */
  dispatch(event: ClusterEvent): void {
    this.router.sendPublished();
    this.queue.push(event);
    if (this.handling) return;
    // Handle the events as one execution turn, so that writes which an effect unblocks run only after the engine has
    // the new slot table.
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
    // No disk sync can complete during a long script, so do not count that time as waiting for the durable copies.
    if (this.core.durable !== null && this.duringScript.isActive)
      this.core.durable.polledMs = nowMs;
    const wasSettled = this.core.isSettled;
    if (this.needsFacts(event)) {
      const facts = this.report.takeChanged();
      if (facts !== undefined)
        this.perform(this.core.handle({ kind: "replication", facts }, nowMs));
    }
    this.perform(this.core.handle(event, nowMs));
    if (this.core.queries.isCatchingUp) this.report.sendSoon();
    if (wasSettled && !this.core.isSettled) this.node.system.hurryCron();
    this.router.updateDeadline();
  }

  private needsFacts(event: ClusterEvent): boolean {
    const { kind } = event;
    if (kind === "shortPing")
      return event.ping.type === "retry" || !this.core.isSettled || !this.report.isFlowing;
    if (this.core.isSettled && isPublication(event)) return false;
    // In durable mode, report the replication facts before every event, because any event may start a term, which needs
    // the current offset.
    if (this.durable !== undefined) return true;
    // A replica may ask to synchronize before the first tick after the load.
    if (kind === "replicaAhead") return true;
    return kind === "tick" || kind === "messages" || kind === "admin" || kind === "absences";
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
    // Run the next tick soon, because it reconnects. A failed peer cannot become suspected until we have tried that.
    this.node.system.hurryCron();
    this.setup?.onLinkClosed(linkId);
    this.dispatch({ kind: "linkClosed", linkId, reason });
  }

  onMessages(linkId: LinkId, messages: readonly BusMessage[]): void {
    if (this.duringScript.isActive) this.router.postponeStall();
    const admitted = this.migrations.admit(this.duringScript.admit(this.site.admit(messages)));
    this.dispatch({ kind: "messages", linkId, messages: admitted });
    if (admitted[0]?.isSettled) this.joinRound(linkId);
    if (this.setup === undefined || !this.core.queries.hasLink(linkId)) return;
    for (const { body, sender } of admitted) if (isPing(body)) this.setup.onPing(linkId, sender);
  }

  onShortPing(linkId: LinkId, ping: ShortPing): void {
    if (this.duringScript.isActive) this.router.postponeStall();
    const ownOffset = this.node.replication.updateOffset();
    this.dispatch({ kind: "shortPing", linkId, ping, ownOffset });
    this.joinRound(linkId);
  }

  /**
   * Runs a replica's cron round when the ping of its settled primary arrives, which happens once a second. The replica
   * then wakes up only once, and its acknowledgement reaches the primary while that is still awake.
   */
  private joinRound(linkId: LinkId): void {
    if (!this.isInSite || !this.core.isLinkFromPrimary(linkId)) return;
    const { replication, system } = this.node;
    replication.core.makeCronDue();
    system.wakeCron();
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
      if (!isRoutineEffect(effect) || effect.kind === "deliverModule") this.node.system.hurryCron();
      if (this.duringScript.holds(effect)) continue;
      if (layoutEffects.has(effect.kind)) this.layoutChanging.notify();
      this.performOne(effect);
    }
  }

  private performOne(effect: ClusterEffect): void {
    const { node, bus } = this;
    switch (effect.kind) {
      case "saveConfig":
        this.configChanged.notify();
        // Peers repeat what they send, so their changes are saved only once per tick. During a reshard, thousands of
        // messages would otherwise cause as many writes of the file.
        if (this.handledKind === "messages" && effect.need === "written") {
          this.saved.saveLater(effect.config);
        } else this.saved.save(effect.config, effect.need);
        return;
      case "openLink":
        bus.open(effect.linkId, effect.host, effect.busPort);
        return;
      case "closeLink":
        this.setup?.onLinkClosed(effect.linkId);
        bus.closeLink(effect.linkId);
        return;
      case "send":
        bus.send(effect.linkId, effect.message);
        return;
      case "sendShortPing":
        bus.sendShortPing(effect.linkId, effect.ping);
        return;
      case "slotsChanged":
        publishSlots(node, effect.ranges, this.slotDeletions);
        this.migrations.onSlotsChanged(effect.ranges);
        this.foreignKeys.lost.onSlotsChanged();
        return;
      case "stateChanged":
        this.site.onStateChanged(effect.state);
        if (effect.state !== "ok") return;
        this.startFiles.endDoubt();
        if (this.core.queries.replicaCount > 0) this.recordHistory();
        return;
      case "leaseChanged":
        if (effect.isLacking) node.pauses.begin("lease", "write", Number.MAX_SAFE_INTEGER);
        else node.pauses.end("lease");
        return;
      case "durableChanged":
        if (this.core.durable !== null) this.durable?.apply();
        else this.closeDurable();
        this.migrations.endOutdatedJobs();
        return;
      case "replicate":
        if (this.core.queries.isReturning) this.startFiles.onReplaced();
        this.report.onNewPrimary();
        this.migrations.failAll("This node has become a replica");
        this.migrations.copies.clear();
        this.migrations.primaryMoves.clear();
        // Finish the pending slot deletions first, because they belong to the replication history that ends here.
        this.slotDeletions.finishAll();
        node.replication.startReplicating({
          host: effect.ip,
          port: effect.port,
          nodeId: effect.primaryId,
        });
        return;
      case "becomePrimary":
        // Apply durable mode before the promotion, so that even the first client's replies are held until they are
        // committed.
        this.durable?.apply();
        node.replication.becomePrimary();
        this.recordHistory();
        this.migrations.leftovers.deleteSoon();
        this.migrations.primaryMoves.takeOver("failover");
        this.foreignKeys.deleteUnlisted();
        this.setup?.onPromoted();
        return;
      case "pauseWrites":
        node.replication.pausePings(true);
        node.pauses.begin("failover", "write", Number.MAX_SAFE_INTEGER);
        return;
      case "resumeWrites":
        node.replication.pausePings(false);
        node.pauses.end("failover");
        return;
      case "deleteSlotKeys":
        if (this.foreignKeys.awaitLoad(effect.slots)) return;
        // Redirect blocked clients before deleting the keys, so that readers of a stream learn that it has moved, not
        // that it was deleted.
        this.router.redirectBlocked(new Set(effect.slots));
        if (this.handledKind === "admin") this.slotDeletions.add(effect.slots);
        else this.foreignKeys.giveUp(effect.slots);
        return;
      case "flushData":
        node.engine.flush(-1, false);
        this.confirmedMark.clear();
        // The data no longer matches the replication history: no replica may continue from it.
        node.replication.changeReplicationId();
        node.appendOnly.onEmptied();
        // The keeper lets the box's other nodes grow as soon as it sees this one empty. A rewrite that was running has
        // kept the data until now. Freeing a database only queues its large values, so one call is not enough.
        while (node.engine.lazyFree(2 ** 31 - 1) > 0);
        node.cron.purgeAll();
        return;
      case "deliverPublish":
        this.router.deliver(effect.body);
        return;
      case "deliverModule":
        if (effect.moduleId === SETUP_MODULE_ID && effect.type === SETUP_FORMAT)
          this.setup?.onMessage(effect.senderId, effect.payload);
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

  saveCopiedSlots(ranges: SavedConfig["copiedSlots"]): void {
    if (String(ranges) === String(this.saved.copiedSlots)) return;
    this.saved.copiedSlots = ranges;
    this.saved.save(this.core.queries.config());
  }

  // Methods that other parts of the node call.

  /** Called before a replica receives the ID of our replication history. */
  onHistoryShared(replid: string, replica?: string): void {
    if (this.isInSite) this.node.appendOnly.markHistory();
    const offset = this.isInSite ? this.node.journal.stream.streamOffset : 0;
    this.dispatch({ kind: "historyShared", replid, offset, replica });
  }

  private get isInSite(): boolean {
    return this.modules.isStartedByBox === true;
  }

  /**
   * On a primary of a site, records in nodes.conf each replication ID under which it serves. Then a replica that was
   * down meanwhile does not appear to be ahead just because pings had advanced its offset.
   */
  private recordHistory(): void {
    if (this.isInSite && this.hasSlots) this.onHistoryShared(this.node.replication.replicationId);
  }

  /**
   * Called when a replica that has writes that we lost asks for synchronization. Returns true if it should take over
   * instead.
   */
  onReplicaAhead(leadBytes: number | undefined): boolean {
    this.dispatch({ kind: "replicaAhead", leadBytes });
    const { isHandingOver } = this.core.queries;
    if (isHandingOver) this.startFiles.onHandOver();
    return isHandingOver;
  }

  onReplicaRefused(replica: string): void {
    this.dispatch({ kind: "replicaRefused", replica });
  }

  /**
   * Runs the cluster's periodic work. It sends the core at most ten ticks a second, even if the node's cron runs more
   * often (`hz`).
   */
  cron(nowMs: number): void {
    this.owesTick = nowMs - this.lastTickMs < tickMs - tickToleranceMs;
    if (this.owesTick) return;
    this.lastTickMs = nowMs;
    this.router.watchStall();
    this.dispatch({ kind: "tick" });
    this.migrations.cron(this.report.lastFacts);
    this.site.cron(nowMs);
    this.foreignKeys.lost.cron(nowMs);
    this.confirmedMark.cron(nowMs);
    this.setup?.cron(nowMs);
    const { isPrimary, state } = this.core.queries;
    if (this.durable !== undefined) this.durable.cron(nowMs);
    else if (isPrimary && state === "ok") {
      this.node.appendOnly.stream.acceptUnverified();
      this.node.appendOnly.renewSuspectFiles();
    }
    const { wasTickFull } = this.core;
    if (wasTickFull || this.comparison.core.isRunning) this.comparison.handle({ kind: "tick" });
    this.tickDataAge();
    this.saved.tick();
    if (wasTickFull || this.fileCheck.core.isRunning) this.fileCheck.handle({ kind: "tick" });
    this.router.redirectBlocked();
  }

  get secretInfo(): string {
    return this.modules.secretInfo?.() ?? "";
  }

  /**
   * The function that asks the box to apply ACL SETUSER and ACL DELUSER to the whole site. Undefined if those commands
   * change only this node.
   */
  get shareUsers(): ClusterModules["askBox"] {
    return this.node.configuration.get("cluster-shared-users") ? this.modules.askBox : undefined;
  }

  get slackMs(): number {
    if (this.owesTick) return 0;
    // With a low `hz`, the cron's own interval already uses up part of the time by which the next tick may be late.
    const usedMs = Math.max(this.node.cron.intervalMs - tickMs, 0);
    return Math.max(this.core.tickSlackMs - usedMs, 0);
  }

  stepDown(done: () => void): boolean {
    if (this.site.isSoleVoter) return false;
    return stepDown(this, this.modules.connect, "before this master stops", done);
  }

  /** True if this node is a primary with slots. */
  get hasSlots(): boolean {
    return this.core.queries.claim?.slots.some((bits) => bits !== 0) === true;
  }

  onShutdown(): void {
    this.confirmedMark.cron(this.node.clock.steadyMs());
    this.startFiles.onStopped(!this.node.appendOnly.isCurrent);
    this.dispatch({ kind: "shutdown" });
    this.bus.close();
    this.modules.store.close();
  }
}
