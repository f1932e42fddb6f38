/**
 * The part of a node that applies the instructions of the box that manages it in a site: the voters, time, memory limit
 * and shared configuration. While the box is silent, its last instructions stay in force.
 */

import { Gate, Setting } from "../../../assembly/settings.ts";
import {
  keeperTextBytesMax,
  siteHandOverTimeouts,
  siteHealthMsMax,
  siteLinkSilenceMsMax,
  siteTimeWaitMsMax,
  upNodeTimeoutMs,
} from "../../base/limits.ts";
import {
  asynchronousDirectives,
  choosesAsynchronous,
} from "../../base/redis/asynchronous-settings.ts";
import { printable } from "../../base/text/printable.ts";
import type { BusMessage } from "../../cluster/bus/message.ts";
import type { ClusterCore } from "../../cluster/core.ts";
import type { ClusterEvent } from "../../cluster/events.ts";
import { usualCause } from "../../health/cause.ts";
import { type BackupStatus, type Health, healthFrom } from "../../health/site.ts";
import type { NodePorts } from "../../resp/node-ports.ts";
import {
  hasAbsences,
  type SiteFacts,
  type SiteInstructions,
  type WriteRefusal,
} from "../../resp/site-instructions.ts";
import type { DataNode } from "../data-node.ts";
import type { BoxHeartbeat } from "./box-heartbeat.ts";
import { clusterOptions } from "./options.ts";
import { SiteConfig } from "./site-config.ts";
import { SiteTime } from "./site-time.ts";
import { WriteHold } from "./write-hold.ts";

interface SiteModules {
  readonly dispatch: (event: ClusterEvent) => void;
  readonly isStartedByBox: boolean;
  /** See `BOX_VOTER_VARIABLE`. */
  readonly startingVoterId: string | undefined;
  /** See `BOX_SOLE_VOTER_VARIABLE`. */
  readonly startsAsSoleVoter: boolean;
  /**
   * If this node has more databases than the rest of the site: how many of them clients may use at first. See
   * `BOX_DATABASES_VARIABLE`.
   */
  readonly usableDatabases: number | undefined;
  readonly isRestored: () => boolean;
  /** Asks a replica to take over from this primary. Returns false if none can. */
  readonly stepDown: (occasion: string, done: () => void) => boolean;
}

export class SiteMember {
  readonly config: SiteConfig;
  readonly time: SiteTime;
  /**
   * The ports of the site's nodes, by node ID. An entry is kept even while that node's box is silent, until the cluster
   * forgets the node.
   */
  readonly nodePorts = new Map<string, NodePorts>();
  boxCount = 1;
  /**
   * The heartbeat with our box. Undefined outside a site, and if the operating system has refused the shared page; the
   * box then keeps polling this node instead.
   */
  heartbeat: BoxHeartbeat | undefined;
  private instructions: SiteInstructions | undefined;
  private readonly hold: WriteHold;
  private toldMs = 0;
  /** When the box last confirmed its instructions, either by sending them or by a heartbeat. */
  private confirmedMs = 0;
  private state: "ok" | "fail" = "fail";
  /**
   * True until the box has compared the machine's clock with those of other boxes. The clock may be wrong, so meanwhile
   * no key expires or is served.
   */
  private awaitsTime = false;
  /**
   * When the cluster state became ok. It is tracked only while we wait for the box to check the clock, to limit that
   * wait.
   */
  private okSinceMs: number | undefined;
  /**
   * When this primary should hand its slots to a replica because it cannot write its files. Undefined while the disk
   * works.
   */
  private handOverMs: number | undefined;

  constructor(
    private readonly node: DataNode,
    private readonly core: ClusterCore,
    private readonly modules: SiteModules,
  ) {
    this.config = new SiteConfig(node);
    this.time = new SiteTime(node, modules.isRestored);
    this.hold = new WriteHold(node.pauses);
    if (!modules.isStartedByBox) return;
    // Register this check before the listener that turns durable mode on, because no client can turn it off again.
    node.configuration.onChange(["cluster-durable"], () =>
      node.configuration.get("cluster-durable") &&
      core.durable === null &&
      !this.instructions?.isDurable
        ? "in a site, use 'atoll durable' to turn durable mode on"
        : undefined,
    );
  }

  /**
   * On a node that a box has started, restricts the service until the box has sent its instructions. Called before the
   * data is loaded.
   */
  start(): void {
    if (!this.modules.isStartedByBox) return;
    this.setAwaitsTime(true);
    this.withholdDatabases();
    const { startingVoterId, startsAsSoleVoter: isSoleVoter } = this.modules;
    // The site's rules for leases and elections protect writes, so they must not wait for the box, which may have died.
    const voterIds = startingVoterId === undefined ? null : [startingVoterId];
    this.modules.dispatch({ kind: "site", voterIds, isUnfit: false, isSoleVoter });
    const { configuration } = this.node;
    configuration.onChange(["cluster-secret-tls"], () =>
      configuration.get("cluster-secret-tls") === "yes"
        ? undefined
        : "in a site, the boxes set it automatically, and it cannot be changed by hand",
    );
  }

  tell(instructions: SiteInstructions): void {
    const { node, instructions: before } = this;
    const { voterIds, keepsVoters, isUnfit, isSoleVoter, isAlone, bootMs } = instructions;
    this.instructions = instructions;
    this.toldMs = node.clock.steadyMs();
    this.confirmedMs = this.toldMs;
    this.notePorts(instructions);
    const hasOtherVoters =
      String(before?.voterIds) !== String(voterIds) ||
      before?.keepsVoters !== keepsVoters ||
      before?.isSoleVoter !== isSoleVoter;
    if (before?.isUnfit !== isUnfit || before.isAlone !== isAlone || hasOtherVoters) {
      this.modules.dispatch({
        kind: "site",
        voterIds: voterIds ?? null,
        keepsVoters,
        isUnfit,
        isSoleVoter,
        isAlone,
      });
    }
    if (hasAbsences(instructions) || hasAbsences(before)) this.reportAbsences(instructions, before);
    this.followMode(instructions);
    // Apply the shared configuration before setting the site's time below, because the node starts to serve keys once
    // it has the time.
    if (instructions.share !== undefined) this.config.follow(instructions.share);
    this.withholdDatabases(instructions.databases);
    if (before?.ip !== instructions.ip) this.configure();
    this.shareMemory();
    this.checkHold(this.toldMs);
    if (bootMs !== undefined && this.time.tell(bootMs) && this.awaitsTime)
      this.setAwaitsTime(false);
  }

  /** The mode cannot change while data is being loaded. That is tried again when the box repeats its instructions. */
  private followMode({ primariesKeepMode, durablePlan: plan, ...told }: SiteInstructions): void {
    const { node, core, modules } = this;
    const keepsMode = primariesKeepMode && core.queries.isPrimary && core.queries.ownSlotCount > 0;
    const isDurable = keepsMode ? undefined : told.isDurable;
    if (isDurable && core.durable === null) node.configuration.set(["cluster-durable", "yes"]);
    if (core.durable === null) return;
    if (isDurable === false && !node.persistence.isLoading) {
      modules.dispatch({ kind: "durableEnded" });
    } else if (plan !== undefined && JSON.stringify(plan) !== JSON.stringify(core.durable.plan)) {
      modules.dispatch({ kind: "durablePlan", plan });
    }
  }

  private reportAbsences(
    instructions: SiteInstructions,
    before: SiteInstructions | undefined,
  ): void {
    const { configuration, log } = this.node;
    // An operator may also choose a timeout with CONFIG SET, of which the box knows nothing.
    const isDefault = configuration.get("cluster-node-timeout") === upNodeTimeoutMs;
    const silentNodeIds = isDefault ? (instructions.silentNodeIds ?? []) : [];
    if (silentNodeIds.length > 0 && String(silentNodeIds) !== String(before?.silentNodeIds))
      log.notice(`These nodes are on a box that is silent: ${silentNodeIds}`);
    this.modules.dispatch({ kind: "absences", deaths: instructions.deaths ?? [], silentNodeIds });
  }

  useHeartbeat(heartbeat: BoxHeartbeat): void {
    this.heartbeat = heartbeat;
    heartbeat.confirmed.add((atMs) => {
      this.confirmedMs = Math.max(this.confirmedMs, atMs);
      this.shareMemory();
    });
  }

  /**
   * Recomputes this node's share of the machine's memory. The limit depends on the size of the data, so it is updated
   * on every heartbeat even if the instructions are unchanged.
   */
  private shareMemory(): void {
    const { node, instructions } = this;
    if (instructions === undefined || node.gates.has(Gate.Loading)) return;
    const { holdBytes } = instructions;
    const limitBytes =
      holdBytes !== undefined && this.hold.hasRunOut ? holdBytes : instructions.limitBytes;
    node.diagnostics.memoryWatch.share(
      { ...instructions, limitBytes },
      !this.core.queries.isPrimary,
    );
  }

  private checkHold(nowMs: number): void {
    const { hold, node, instructions } = this;
    const { hasRunOut } = hold;
    const holdBytes = this.core.queries.isPrimary ? instructions?.holdBytes : undefined;
    hold.check(node.engine.usedMemory, holdBytes, nowMs);
    if (hold.hasRunOut !== hasRunOut) this.shareMemory();
  }

  /** Returns true for the node of a box whose release is too old. */
  isRefused(nodeId: string): boolean {
    return this.instructions?.refusedNodeIds?.includes(nodeId) === true;
  }

  /** Returns the messages that do not come from such a node. */
  admit(messages: readonly BusMessage[]): readonly BusMessage[] {
    if (this.instructions?.refusedNodeIds === undefined) return messages;
    return messages.filter(({ sender }) => !this.isRefused(sender));
  }

  /** See `SiteInstructions`. */
  get isSoleVoter(): boolean {
    return this.instructions?.isSoleVoter === true;
  }

  /** See `ShardInstructions`. */
  get emptyLimitBytes(): number | undefined {
    return this.instructions?.emptyLimitBytes;
  }

  private get isBoxSilent(): boolean {
    return this.node.clock.steadyMs() - this.confirmedMs > siteHealthMsMax;
  }

  private notePorts({ nodePorts = [], boxCount = this.boxCount }: SiteInstructions): void {
    this.boxCount = boxCount;
    for (const ports of nodePorts) this.nodePorts.set(ports.id, ports);
    for (const id of this.nodePorts.keys()) {
      if (this.core.queries.node(id) === null) this.nodePorts.delete(id);
    }
  }

  /**
   * Keeps clients from using databases that not all nodes of the site have, because a write to a database that a
   * replica lacks would break its replication. Databases that already contain keys stay usable.
   */
  private withholdDatabases(ofSite = 1): void {
    const { configuration, engine } = this.node;
    const count = configuration.get("cluster-databases");
    const common = Math.max(ofSite, this.modules.usableDatabases ?? count);
    let usable = count;
    while (usable > common && engine.keyCount(usable - 1) === 0) usable--;
    engine.setSetting(Setting.WithheldDatabases, count - usable);
  }

  /** Passes the directives to the core. The bus keeps the port it was opened on, even if `port` changes. */
  configure(): void {
    const options = clusterOptions(this.node.configuration);
    const { busPort } = this.core.queries;
    const announceIp = options.announceIp || (this.instructions?.ip ?? "");
    this.modules.dispatch({ kind: "configured", options: { ...options, busPort, announceIp } });
  }

  onStateChanged(state: "ok" | "fail"): void {
    this.state = state;
    this.node.gates.set(Gate.ClusterDown, state === "fail" || this.awaitsTime);
  }

  cron(nowMs: number): void {
    this.heartbeat?.beat();
    if (this.awaitsTime) this.limitWaitForTime(nowMs);
    this.time.cron();
    if (this.instructions !== undefined || this.core.durable !== null) this.leaveBadDisk(nowMs);
    if (this.instructions === undefined) return;
    this.checkHold(nowMs);
    // Tell replication that our primary's writes are not arriving. A link that was broken by a network outage or an
    // address change would otherwise stay open until `repl-timeout`.
    if (this.core.queries.missesWrites) this.node.replication.onWritesMissed(siteLinkSilenceMsMax);
  }

  /**
   * Hands the slots to a replica if this primary cannot write its files. Normally the keeper does that, but the same
   * disk fault may have stopped this box's process. The node hands over only once per disk failure; otherwise two nodes
   * with full disks would pass the slots back and forth.
   */
  private leaveBadDisk(nowMs: number): void {
    const { gates, configuration, clock } = this.node;
    const { queries } = this.core;
    const waitMs = siteHandOverTimeouts * configuration.get("cluster-node-timeout");
    const isFailing = gates.has(Gate.DiskError | Gate.AofError);
    this.handOverMs = isFailing ? (this.handOverMs ?? nowMs + waitMs) : undefined;
    if (this.handOverMs === undefined || nowMs < this.handOverMs || !queries.isPrimary) return;
    if (queries.siteFacts.currentIds.length === 0) return;
    const done = (): void => {
      if (queries.isPrimary) this.handOverMs = clock.steadyMs() + waitMs;
    };
    this.handOverMs = Number.POSITIVE_INFINITY;
    if (!this.modules.stepDown("now that this master cannot write its files", done)) done();
  }

  /**
   * Stops waiting for the box's clock check once the cluster has been ok for `siteTimeWaitMsMax`. The nodes may have a
   * majority while the box processes do not, and the site must then serve with unchecked clocks.
   */
  private limitWaitForTime(nowMs: number): void {
    this.okSinceMs = this.state === "ok" ? (this.okSinceMs ?? nowMs) : undefined;
    if (nowMs - (this.okSinceMs ?? nowMs) < siteTimeWaitMsMax) return;
    this.node.log.warning(
      "The box has not compared its clock with the other boxes in time. " +
        "This node starts serving with the unchecked clock, so keys may expire at the wrong time.",
    );
    this.time.useOwnClock();
    this.setAwaitsTime(false);
  }

  private setAwaitsTime(awaitsTime: boolean): void {
    const { engine, configuration, cron } = this.node;
    this.awaitsTime = awaitsTime;
    cron.awaitsTime = awaitsTime;
    cron.watchClock();
    // In import mode the engine keeps expired keys, including those that it loads from a file.
    engine.setSetting(Setting.ImportMode, Number(awaitsTime || configuration.get("import-mode")));
    this.onStateChanged(this.state);
  }

  /** Returns this node's status within its site, or undefined if no box manages the node. */
  describe(): (SiteFacts & { readonly health: Health; readonly doBoxesVote: boolean }) | undefined {
    if (this.instructions === undefined && !this.modules.isStartedByBox) return undefined;
    const { configuration } = this.node;
    const isGuarded = configuration.get("min-replicas-max-lag") > 0;
    const replicasMin = isGuarded ? configuration.get("min-replicas-to-write") : 0;
    const doBoxesVote = this.instructions?.voterIds !== undefined;
    const { isLimitedByMemory } = this.node.diagnostics.memoryWatch;
    return {
      ...this.core.queries.siteFacts,
      limitingBoxes: isLimitedByMemory
        ? this.instructions?.limitingBoxes?.map((name) => printable(name))
        : undefined,
      replicasMin,
      isAsynchronous: this.prefersAsynchronous,
      configVersion: this.config.version,
      oddSettings: this.config.oddSettings,
      refusal: this.refusal,
      health: this.health,
      doBoxesVote,
    };
  }

  /** A node cannot tell whether a default value was chosen, so only its box looks for `appendfsync everysec`. */
  private get prefersAsynchronous(): boolean {
    return asynchronousDirectives.some((name) => {
      const value = this.node.configuration.text(name);
      return value !== "everysec" && choosesAsynchronous(name, value);
    });
  }

  /**
   * The backup status that the box last reported, with the backup's age brought up to date. While the box is silent,
   * "ok" becomes "failing", because we cannot know whether backups are still being made.
   */
  get backup(): BackupStatus | undefined {
    const told = this.instructions?.backup;
    if (told === undefined) return undefined;
    const sinceMs = this.node.clock.steadyMs() - this.toldMs;
    const ageSeconds =
      told.ageSeconds === undefined ? undefined : told.ageSeconds + Math.floor(sinceMs / 1000);
    if (this.isBoxSilent && told.state === "ok")
      return { ...told, ageSeconds, state: "failing", note: "the box of this node is silent" };
    return {
      ...told,
      ageSeconds,
      note: shown(told.note),
      failure: told.failure && shown(told.failure),
    };
  }

  /**
   * The site's health as the box last reported it. If the box has fallen silent, that is a risk of its own, because
   * the report may be outdated. A silent box cannot report an outage either, so the node reports those that it sees.
   */
  private get health(): Health {
    const told = this.instructions?.health;
    if (told !== undefined && (told.level === "down" || !this.isBoxSilent))
      return { ...told, reason: shown(told.reason) };
    if (told !== undefined && this.core.queries.seesOutage)
      return healthFrom("down", [usualCause("boxes-absent", {})]);
    const causes = [usualCause("own-box-silent", {}), ...(told?.causes ?? [])];
    return { ...healthFrom("at-risk", causes), notes: told?.notes };
  }

  get refusal(): WriteRefusal | undefined {
    const { gates, pauses, diagnostics, clients } = this.node;
    if (gates.has(Gate.DiskError | Gate.AofError)) return "disk";
    const isReplica = !this.core.queries.isPrimary;
    if (diagnostics.memoryWatch.isFull(clients.memory.bytes, isReplica)) return "memory";
    if (gates.has(Gate.NoReplicas)) return "replicas";
    if (this.awaitsTime) return "time";
    if (pauses.has("client")) return "pause";
    return this.core.queries.hasLostMajority ? "majority" : undefined;
  }
}

function shown(text: string): string {
  return printable(text.slice(0, 2 * keeperTextBytesMax));
}
