/**
 * Serves `cluster-sentinel-port`, on which a node uses the Redis Sentinel protocol to tell a site's clients where to
 * connect. No actual sentinel is involved.
 *
 * While the box has no address to give, the port is closed, like that of a sentinel that is down. Only a refused
 * connection makes every library ask the next box: Predis fails on nil, Ruby's client on an error, and Lettuce if the
 * connection ends after the greeting.
 */
import type { Origin } from "../cluster/commands/queries.ts";
import { reportedVersion } from "../config/reported-version.ts";
import type { ClientHost } from "../io/net/client-host.ts";
import { Listener } from "../io/net/listener.ts";
import type { ClusterRuntime } from "../node/cluster/cluster.ts";
import { originOf } from "../node/cluster/origin.ts";
import type { Node } from "../node/node.ts";
import type { SiteView } from "../proxy/discovery/answers.ts";
import { discoveryCommands } from "../proxy/discovery/commands.ts";
import { Directory } from "../proxy/discovery/directory.ts";
import { DiscoverySession } from "../proxy/discovery/session.ts";
import { SwitchWatch } from "../proxy/discovery/switch-watch.ts";
import { nodeClients, type OtherConnections } from "./node-clients.ts";
import type { ServerProcess } from "./server-process.ts";

/** The pause between attempts to listen, if another program has taken the port while it was closed. */
const listenRetryMs = 3000;

interface Visitor {
  readonly session: DiscoverySession;
  readonly origin: Origin;
  lastInputMs: number;
  readonly watch: SwitchWatch;
}

export class SentinelPort {
  readonly listener: Listener<Visitor>;
  private readonly visitors = new Set<Visitor>();
  private readonly commands = discoveryCommands();
  private readonly directory: Directory;
  private state: "listening" | "suspended" | "closed" = "closed";
  private nextListenMs = 0;
  private isUpdateDue = false;

  constructor(
    private readonly node: Node,
    private readonly cluster: ClusterRuntime,
    server: ServerProcess,
    others: OtherConnections,
  ) {
    this.directory = new Directory(cluster.core.queries, cluster.site.nodePorts);
    this.listener = new Listener(this.host(others), server.listenerModules, {
      TCP: "cluster-sentinel-port",
    });
    node.cron.add(this);
    node.configuration.onChange(["bind"], () =>
      this.state !== "listening" || this.listener.reopenTcp()
        ? undefined
        : "Failed to bind to specified addresses.",
    );
    cluster.layoutChanging.add(() => this.updateSoon());
    cluster.configChanged.add(() => this.updateSoon());
  }

  /** Returns false if the port cannot be bound. Clients are admitted as soon as the box has an address to give. */
  open(): boolean {
    if (!this.listener.openPorts()) return false;
    this.stopListening("suspended");
    return true;
  }

  /** Closes the port for good. If this node has just handed over its role, the subscribers are told first. */
  close(): void {
    if (this.state === "listening") this.update();
    this.stopListening("closed");
  }

  get slackMs(): number {
    return this.state === "suspended" ? 0 : Number.POSITIVE_INFINITY;
  }

  cron(nowMs: number): void {
    this.update();
    const timeoutMs = this.node.configuration.get("timeout") * 1000;
    for (const { session, lastInputMs } of this.visitors) {
      session.link.noteLasting?.();
      const isIdle = timeoutMs > 0 && nowMs - lastInputMs > timeoutMs;
      if (isIdle && session.subscriptionCount === 0) session.link.destroy();
    }
  }

  get clientCount(): number {
    return this.visitors.size;
  }

  private host(others: OtherConnections): ClientHost<Visitor> {
    const { node, visitors } = this;
    const { clientCount, stats } = nodeClients(node, others);
    return {
      clientCount,
      stats,
      busLinkCount: others.busLinkCount,
      // Protected mode guards the data, which this port cannot reach.
      isOpenToAll: () => false,
      open: (link) => {
        const origin = originOf({ link }, node.configuration);
        const session = new DiscoverySession(link, this.listener.acceptedCount, this.commands, () =>
          this.view(origin),
        );
        const watch = new SwitchWatch(this.directory.primary(origin));
        const visitor = { session, origin, lastInputMs: node.clock.steadyMs(), watch };
        visitors.add(visitor);
        return visitor;
      },
      input: {
        receive: (visitor, chunk) => {
          visitor.lastInputMs = node.clock.steadyMs();
          visitor.session.receive(chunk);
        },
      },
      onClosed: (visitor) => visitors.delete(visitor),
    };
  }

  private view(origin: Origin): SiteView | undefined {
    const { configuration, clock } = this.node;
    const { queries } = this.cluster.core;
    this.directory.update(clock.steadyMs());
    const primary = this.directory.primary(origin);
    if (primary === undefined) {
      this.updateSoon();
      return undefined;
    }
    return {
      name: configuration.get("cluster-sentinel-name"),
      ownId: queries.myId,
      version: reportedVersion(configuration),
      boxCount: this.cluster.site.boxCount,
      epoch: queries.currentEpoch,
      nodeTimeoutMs: configuration.get("cluster-node-timeout"),
      primary,
      otherSentinels: this.directory.otherSentinels(origin),
    };
  }

  /** Waits until the cluster's change has reached the engine, so that a new primary is ready for its clients. */
  private updateSoon(): void {
    if (this.isUpdateDue) return;
    this.isUpdateDue = true;
    this.node.system.soon(() => {
      this.isUpdateDue = false;
      this.update();
    });
  }

  private update(): void {
    const nowMs = this.node.clock.steadyMs();
    this.directory.update(nowMs);
    if (this.directory.hasAnswer) {
      if (this.state === "suspended" && nowMs >= this.nextListenMs) this.listen(nowMs);
      this.publishChanges(nowMs);
    } else if (this.state === "listening") {
      this.node.log.notice("The Sentinel port is closed until this box reaches the majority again");
      this.stopListening("suspended");
    }
  }

  private listen(nowMs: number): void {
    if (this.listener.reopenTcp()) {
      this.state = "listening";
      this.node.log.notice("The Sentinel port is open, because this box knows the primary");
    } else this.nextListenMs = nowMs + listenRetryMs;
  }

  private stopListening(state: "suspended" | "closed"): void {
    this.state = state;
    this.listener.close();
    // Subscribers must move to a box that can tell them of a switch. Idle connections stay, because Predis never
    // returns to a sentinel whose connection has broken, and an outage of the network suspends all boxes at once.
    for (const { session } of this.visitors)
      if (state === "closed" || session.subscriptionCount > 0) session.end();
  }

  private publishChanges(nowMs: number): void {
    const name = this.node.configuration.get("cluster-sentinel-name");
    for (const [origin, visitors] of Map.groupBy(this.visitors, (each) => each.origin)) {
      const primary = this.directory.primary(origin);
      if (primary === undefined) continue;
      for (const { watch, session } of visitors) {
        // A client that has asked for the address, and subscribes just after it has changed, must not miss the event.
        if (session.subscriptionCount === 0) continue;
        const former = watch.check(primary, nowMs, session.switchDelayMs);
        if (former !== undefined) session.publishSwitch(name, former, primary);
      }
    }
  }
}
