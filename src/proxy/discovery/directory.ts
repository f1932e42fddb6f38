/**
 * Decides which address a site's Sentinel port gives to clients. The rules are:
 *
 * 1. The answer is the plain port of the primary that owns slot 0. The cluster elects that primary, so all boxes agree
 *    on it.
 * 2. If that node has no plain port, as on a box of an earlier release, the answer is the node with the lowest ID that
 *    has a plain port and has not failed. Every plain port serves the same data.
 * 3. There is no answer unless this node can reach the majority, the primary and the chosen node, and knows the ports
 *    of all nodes that could take precedence over the chosen one.
 */
import type { ClusterQueries, Endpoint, Origin } from "../../cluster/commands/queries.ts";
import type { NodePorts } from "../../resp/node-ports.ts";

export interface NamedPort extends Endpoint {
  readonly id: string;
  readonly isReached: boolean;
}

export class Directory {
  constructor(
    private readonly cluster: ClusterQueries,
    private readonly ports: ReadonlyMap<string, NodePorts>,
  ) {}

  primary(origin: Origin): NamedPort | undefined {
    const { cluster } = this;
    const ownerId = cluster.ownerOf(0);
    if (cluster.state !== "ok" || !cluster.reachesMajority) return undefined;
    if (ownerId === null || !cluster.reaches(ownerId)) return undefined;
    const working = cluster.dataNodeIds().filter((id) => !cluster.node(id)?.isFailed);
    for (const id of [ownerId, ...working.sort()]) {
      const port = this.ports.get(id)?.plainPort;
      if (port === 0) continue;
      return port !== undefined && cluster.reaches(id) ? this.named(id, port, origin) : undefined;
    }
    return undefined;
  }

  /**
   * True if this box is cut off or has only just started, so that other boxes may know the primary's address although
   * this one cannot.
   */
  get isUninformed(): boolean {
    return !this.cluster.reachesMajority || !this.ports.has(this.cluster.ownerOf(0) ?? "");
  }

  /** Returns the Sentinel ports of the other boxes, including those that are down. */
  otherSentinels(origin: Origin): NamedPort[] {
    return [...this.ports.values()]
      .filter(({ id, sentinelPort }) => sentinelPort !== 0 && id !== this.cluster.myId)
      .flatMap(({ id, sentinelPort }) => this.named(id, sentinelPort, origin) ?? []);
  }

  private named(id: string, port: number, origin: Origin): NamedPort | undefined {
    const { cluster } = this;
    const preferred = cluster.endpointOfNode(id, true, origin)?.host ?? "";
    // Unlike a cluster client, a Sentinel client cannot use an unknown endpoint.
    const host = preferred === "" || preferred === "?" ? cluster.node(id)?.host : preferred;
    return host ? { id, host, port, isReached: cluster.reaches(id) } : undefined;
  }
}
