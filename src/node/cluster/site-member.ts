/** A node of a site: it follows the orders of its box, and keeps the last ones while the box is silent. */

import { Gate, Setting } from "../../../assembly/settings.ts";
import {
  keeperTextBytesMax,
  siteHandOverTimeouts,
  siteHealthMsMax,
  siteLinkSilenceMsMax,
  siteTimeWaitMsMax,
} from "../../base/limits.ts";
import { printable } from "../../base/text/printable.ts";
import type { ClusterCore } from "../../cluster/core.ts";
import type { ClusterEvent } from "../../cluster/events.ts";
import type { BackupStanding, Health } from "../../resp/keeper-info.ts";
import type { NodePorts } from "../../resp/node-ports.ts";
import type { Refusal, SiteFacts, SiteOrders } from "../../resp/site-orders.ts";
import type { DataNode } from "../data-node.ts";
import type { BoxHeartbeat } from "./box-heartbeat.ts";
import { clusterOptions } from "./options.ts";
import { SiteConfig } from "./site-config.ts";

interface SiteModules {
  readonly dispatch: (event: ClusterEvent) => void;
  readonly isStartedByBox: boolean;
  /** See `BOX_DATABASES_VARIABLE`. */
  readonly usableDatabases: number | undefined;
  /** Returns false if no replica can take over. */
  readonly stepDown: (occasion: string, done: () => void) => boolean;
}

export class SiteMember {
  readonly config: SiteConfig;
  /** By node ID. An entry stays while its box is silent, until the cluster forgets the node. */
  readonly nodePorts = new Map<string, NodePorts>();
  boxCount = 1;
  /** Undefined outside a site, and if the system has refused the shared page. The box then keeps polling. */
  heartbeat: BoxHeartbeat | undefined;
  private orders: SiteOrders | undefined;
  private toldMs = 0;
  /** When the orders were last known to be right, because they were new or the box sent a heartbeat. */
  private confirmedMs = 0;
  private loggedErrorMs = 0;
  private state: "ok" | "fail" = "fail";
  /** The machine's clock may be wrong. Until the box has compared it, no key expires, and none is served. */
  private awaitsTime = false;
  /** Since when the cluster is ok, while the time is awaited. */
  private okSinceMs: number | undefined;
  /** When to give the slots away for a failing disk. Undefined while that works. */
  private handOverMs: number | undefined;

  constructor(
    private readonly node: DataNode,
    private readonly core: ClusterCore,
    private readonly modules: SiteModules,
  ) {
    this.config = new SiteConfig(node);
    if (!modules.isStartedByBox) return;
    // This must come before the listener that turns the mode on, which cannot be undone.
    node.configuration.onChange(["cluster-durable"], () =>
      node.configuration.get("cluster-durable") && core.durable === null && !this.orders?.isDurable
        ? "in a site, atoll durable sets it"
        : undefined,
    );
  }

  /** Called before the data is loaded. */
  start(): void {
    if (!this.modules.isStartedByBox) return;
    this.setAwaitsTime(true);
    this.withholdDatabases();
    const { configuration } = this.node;
    configuration.onChange(["cluster-secret-tls"], () =>
      configuration.get("cluster-secret-tls") === "yes" && this.orders?.isEncrypted
        ? undefined
        : "in a site, the boxes set it",
    );
  }

  tell(orders: SiteOrders): void {
    const { node, orders: before } = this;
    const { voterIds, isUnfit, bootMs } = orders;
    this.orders = orders;
    this.toldMs = node.clock.steadyMs();
    this.confirmedMs = this.toldMs;
    this.notePorts(orders);
    if (before?.isUnfit !== isUnfit || String(before.voterIds) !== String(voterIds)) {
      this.modules.dispatch({ kind: "site", voterIds: voterIds ?? null, isUnfit });
    }
    if (orders.isEncrypted && node.configuration.get("cluster-secret-tls") !== "yes")
      node.configuration.set(["cluster-secret-tls", "yes"]);
    // That fails while data is being loaded. The box repeats its orders.
    if (orders.isDurable && !node.configuration.get("cluster-durable"))
      node.configuration.set(["cluster-durable", "yes"]);
    // This comes before the time, without which the node serves no key.
    if (orders.share !== undefined) this.config.follow(orders.share);
    this.withholdDatabases(orders.databases);
    if (before?.ip !== orders.ip) this.configure();
    this.shareMemory();
    if (bootMs === undefined) return;
    const errorMs = node.clock.follow(bootMs);
    if (errorMs === undefined) return;
    if (errorMs !== this.loggedErrorMs) node.log.warning(clockText(errorMs));
    this.loggedErrorMs = errorMs;
    if (this.awaitsTime) this.setAwaitsTime(false);
  }

  useHeartbeat(heartbeat: BoxHeartbeat): void {
    this.heartbeat = heartbeat;
    heartbeat.confirmed.add((atMs) => {
      this.confirmedMs = Math.max(this.confirmedMs, atMs);
      this.shareMemory();
    });
  }

  /** The ceiling follows the data, so it is renewed with each heartbeat although the orders are the same. */
  private shareMemory(): void {
    const { node, orders } = this;
    if (orders === undefined || node.gates.has(Gate.Loading)) return;
    node.diagnostics.memoryWatch.share(orders, !this.core.queries.isPrimary);
  }

  private get isBoxSilent(): boolean {
    return this.node.clock.steadyMs() - this.confirmedMs > siteHealthMsMax;
  }

  private notePorts({ nodePorts = [], boxCount = this.boxCount }: SiteOrders): void {
    this.boxCount = boxCount;
    for (const ports of nodePorts) this.nodePorts.set(ports.id, ports);
    for (const id of this.nodePorts.keys()) {
      if (this.core.queries.node(id) === null) this.nodePorts.delete(id);
    }
  }

  /** A write to a database that a replica lacks would stop its replication. Databases that have keys stay usable. */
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
    const announceIp = options.announceIp || (this.orders?.ip ?? "");
    this.modules.dispatch({ kind: "configured", options: { ...options, busPort, announceIp } });
  }

  onStateChanged(state: "ok" | "fail"): void {
    this.state = state;
    this.node.gates.set(Gate.ClusterDown, state === "fail" || this.awaitsTime);
  }

  cron(nowMs: number): void {
    this.heartbeat?.beat();
    if (this.awaitsTime) this.limitWaitForTime(nowMs);
    if (this.orders !== undefined || this.core.durable !== null) this.leaveBadDisk(nowMs);
    if (this.orders === undefined) return;
    // A connection that a cut or a new address has broken would otherwise last for `repl-timeout`.
    if (this.core.queries.missesWrites) this.node.replication.onWritesMissed(siteLinkSilenceMsMax);
  }

  /**
   * The keeper moves a primary that cannot write its files. But the same disk may have stopped this box's process, so the
   * node also does that by itself. It succeeds once for each failure, or two full disks would pass the slots to and fro.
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
    if (!this.modules.stepDown("while this master cannot write its files", done)) done();
  }

  /** The nodes may have a majority although the boxes have none. The site must then serve with the clock that it has. */
  private limitWaitForTime(nowMs: number): void {
    this.okSinceMs = this.state === "ok" ? (this.okSinceMs ?? nowMs) : undefined;
    if (nowMs - (this.okSinceMs ?? nowMs) < siteTimeWaitMsMax) return;
    this.node.log.warning(
      "The box has not compared its clock with others. This node relies on it.",
    );
    this.setAwaitsTime(false);
  }

  private setAwaitsTime(awaitsTime: boolean): void {
    const { engine, configuration, cron } = this.node;
    this.awaitsTime = awaitsTime;
    cron.holdsExpiry = awaitsTime;
    // In this mode the engine keeps expired keys, also those of a file.
    engine.setSetting(Setting.ImportMode, Number(awaitsTime || configuration.get("import-mode")));
    this.onStateChanged(this.state);
  }

  /** Returns undefined for a node that belongs to no box. */
  describe(): (SiteFacts & { readonly health: Health; readonly doBoxesVote: boolean }) | undefined {
    if (this.orders === undefined && !this.modules.isStartedByBox) return undefined;
    const { configuration } = this.node;
    const isGuarded = configuration.get("min-replicas-max-lag") > 0;
    const replicasMin = isGuarded ? configuration.get("min-replicas-to-write") : 0;
    const doBoxesVote = this.orders?.voterIds !== undefined;
    return {
      ...this.core.queries.siteFacts,
      replicasMin,
      configVersion: this.config.version,
      oddSettings: this.config.oddSettings,
      refusal: this.refusal,
      health: this.health,
      doBoxesVote,
    };
  }

  /** The age grows on while the box is silent. Nobody knows then whether the backups go on. */
  get backup(): BackupStanding | undefined {
    const told = this.orders?.backup;
    if (told === undefined) return undefined;
    const sinceMs = this.node.clock.steadyMs() - this.toldMs;
    const ageSeconds =
      told.ageSeconds === undefined ? undefined : told.ageSeconds + Math.floor(sinceMs / 1000);
    if (this.isBoxSilent && told.state === "ok")
      return { ...told, ageSeconds, state: "failing", note: "the box of this node is silent" };
    return { ...told, ageSeconds, note: printable(told.note.slice(0, 2 * keeperTextBytesMax)) };
  }

  /** "Healthy" is a claim about now, so it does not outlast the box that has made it. */
  private get health(): Health {
    const told = this.orders?.health;
    if (told === undefined || (this.isBoxSilent && told.level === "healthy")) {
      return { level: "at-risk", reason: "the box of this node is silent" };
    }
    return { ...told, reason: printable(told.reason.slice(0, 2 * keeperTextBytesMax)) };
  }

  get refusal(): Refusal | undefined {
    const { gates, pauses, diagnostics, clients } = this.node;
    if (gates.has(Gate.DiskError | Gate.AofError)) return "disk";
    const isReplica = !this.core.queries.isPrimary;
    if (diagnostics.memoryWatch.isFull(clients.memory.bytes, isReplica)) return "memory";
    if (gates.has(Gate.NoReplicas)) return "replicas";
    if (this.awaitsTime) return "time";
    if (pauses.has("client")) return "pause";
    return pauses.has("lease") ? "majority" : undefined;
  }
}

function clockText(errorMs: number): string {
  if (errorMs === 0) return "The machine's clock agrees with the site's time again.";
  const distance = `${Math.round(Math.abs(errorMs) / 1000)} s ${errorMs > 0 ? "ahead of" : "behind"}`;
  return `The machine's clock is ${distance} the site's time. This node uses the site's time.`;
}
