/**
 * Serves `cluster-sentinel-port`, on which a node uses the Redis Sentinel protocol to tell a site's clients where to
 * connect. No actual sentinel is involved.
 */
import type { Origin } from "../cluster/commands/queries.ts";
import { reportedVersion } from "../config/reported-version.ts";
import type { ClientHost } from "../io/net/client-host.ts";
import { Listener } from "../io/net/listener.ts";
import type { ClusterRuntime } from "../node/cluster/cluster.ts";
import { originOf } from "../node/cluster/origin.ts";
import type { Node } from "../node/node.ts";
import type { SiteView } from "../proxy/discovery/answers.ts";
import { Directory, type NamedPort } from "../proxy/discovery/directory.ts";
import { DiscoverySession } from "../proxy/discovery/session.ts";
import { SwitchWatch } from "../proxy/discovery/switch-watch.ts";
import { nodeClients, type OtherConnections } from "./node-clients.ts";
import type { ServerProcess } from "./server-process.ts";

interface Visitor {
  readonly session: DiscoverySession;
  readonly origin: Origin;
  lastInputMs: number;
  readonly watch: SwitchWatch;
}

export class SentinelPort {
  readonly listener: Listener<Visitor>;
  private readonly visitors = new Set<Visitor>();
  private readonly directory: Directory;
  /** The last address that clients of each origin were given. It stays while there is no answer. */
  private readonly named = new Map<Origin, NamedPort>();
  private hadMajority = false;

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
    node.cron.add({ cron: (nowMs) => this.cron(nowMs), slackMs: Number.POSITIVE_INFINITY });
    node.configuration.onChange(["bind"], () =>
      this.listener.reopenTcp() ? undefined : "Failed to bind to specified addresses.",
    );
    cluster.layoutChanging.add(() => node.system.soon(() => this.publishChanges()));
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
        const session = new DiscoverySession(link, this.listener.acceptedCount, () =>
          this.view(origin),
        );
        const watch = new SwitchWatch(this.primaryFor(origin) ?? this.named.get(origin));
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

  private view(origin: Origin): SiteView {
    const { configuration } = this.node;
    return {
      name: configuration.get("cluster-sentinel-name"),
      ownId: this.cluster.core.queries.myId,
      version: reportedVersion(configuration),
      boxCount: this.cluster.site.boxCount,
      primary: this.primaryFor(origin),
      isUninformed: this.directory.isUninformed,
      otherSentinels: this.directory.otherSentinels(origin),
    };
  }

  private primaryFor(origin: Origin): NamedPort | undefined {
    const primary = this.directory.primary(origin);
    if (primary !== undefined) this.named.set(origin, primary);
    return primary;
  }

  private publishChanges(): void {
    const name = this.node.configuration.get("cluster-sentinel-name");
    const nowMs = this.node.clock.steadyMs();
    for (const [origin, visitors] of Map.groupBy(this.visitors, (each) => each.origin)) {
      const primary = this.primaryFor(origin);
      for (const { watch, session } of visitors) {
        const change = watch.check(primary, nowMs);
        if (change !== undefined) session.publishSwitch(name, change.from, change.to);
      }
    }
  }

  private cron(nowMs: number): void {
    const hasMajority = this.cluster.core.queries.reachesMajority;
    // This box will not learn of a failover now, so its subscribers must look for another one.
    const isNewlyCutOff = this.hadMajority && !hasMajority;
    this.hadMajority = hasMajority;
    this.publishChanges();
    const timeoutMs = this.node.configuration.get("timeout") * 1000;
    for (const { session, lastInputMs } of this.visitors) {
      session.link.noteLasting?.();
      const isIdle = timeoutMs > 0 && nowMs - lastInputMs > timeoutMs;
      if (session.subscriptionCount > 0 ? isNewlyCutOff : isIdle) session.link.destroy();
    }
  }
}
