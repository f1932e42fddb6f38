/**
 * Decides which address a site's Sentinel port gives to clients. The rules are:
 *
 * 1. The answer is the plain port of the primary that owns slot 0. The cluster elects that primary, so all boxes agree
 *    on it.
 * 2. If that node has no plain port, the answer is the node with the lowest ID that has a plain port and has not
 *    failed. Every plain port serves the same data.
 * 3. Like a Redis Sentinel, a box keeps naming a failed primary until a successor is elected. Libraries would take the
 *    absence of an address for an unknown name.
 * 4. A box that cannot reach the majority has no answer, because it would not learn of an election. After that, and
 *    after its start, it has no answer until it has news of the primary and knows the port to name.
 */
import type { ClusterQueries, Endpoint, Origin } from "../../cluster/commands/queries.ts";
import type { NodePorts } from "../../resp/node-ports.ts";

export interface NamedPort extends Endpoint {
  readonly id: string;
  readonly isDown: boolean;
  /** The time since the last bus message from that node, or 0 if there has been none. */
  readonly silentMs: number;
}

export class Directory {
  private chosen: NodePorts | undefined;
  private nowMs = 0;

  constructor(
    private readonly cluster: ClusterQueries,
    private readonly ports: ReadonlyMap<string, NodePorts>,
  ) {}

  get hasAnswer(): boolean {
    return this.chosen !== undefined;
  }

  /** Applies the rules to the present state of the cluster. */
  update(nowMs: number): void {
    const { cluster } = this;
    const ownerId = cluster.ownerOf(0);
    this.nowMs = nowMs;
    if (!cluster.reachesMajority) this.chosen = undefined;
    else if (ownerId !== null && (this.hasAnswer || this.hasNewsOf(ownerId)))
      this.chosen = this.choose(ownerId) ?? this.chosen;
  }

  /**
   * The primary counts as down only when the cluster has agreed on that. Some libraries believe the first box that they
   * ask, so one bad link must not keep them from a primary that works.
   */
  primary(origin: Origin): NamedPort | undefined {
    if (this.chosen === undefined) return undefined;
    const { id, plainPort } = this.chosen;
    return this.named(id, plainPort, origin, this.cluster.node(id)?.isFailed ?? true);
  }

  /** Returns the Sentinel ports of the other boxes, including those that are down. */
  otherSentinels(origin: Origin): NamedPort[] {
    return [...this.ports.values()]
      .filter(({ id, sentinelPort }) => sentinelPort !== 0 && id !== this.cluster.myId)
      .flatMap(
        ({ id, sentinelPort }) =>
          this.named(id, sentinelPort, origin, !this.cluster.reaches(id)) ?? [],
      );
  }

  private hasNewsOf(ownerId: string): boolean {
    const { cluster } = this;
    // A returning primary keeps the cluster's state at "fail" until the others have had time to tell it of a successor.
    if (ownerId === cluster.myId) return cluster.state === "ok";
    return cluster.reaches(ownerId) || cluster.node(ownerId)?.isFailed === true;
  }

  /** Returns undefined if the ports of a node that could take precedence are unknown. */
  private choose(ownerId: string): NodePorts | undefined {
    const { cluster } = this;
    const working = cluster.dataNodeIds().filter((id) => !cluster.node(id)?.isFailed);
    return [ownerId, ...working.sort()]
      .map((id) => this.ports.get(id))
      .find((ports) => ports?.plainPort !== 0);
  }

  private named(id: string, port: number, origin: Origin, isDown: boolean): NamedPort | undefined {
    const { cluster } = this;
    const node = cluster.node(id);
    const preferred = cluster.endpointOfNode(id, true, origin)?.host ?? "";
    // Unlike a cluster client, a Sentinel client cannot use an unknown endpoint.
    const host = preferred === "" || preferred === "?" ? node?.host : preferred;
    const silentMs = Math.max(0, Math.floor(this.nowMs - (node?.dataReceivedMs || this.nowMs)));
    return host ? { id, host, port, isDown, silentMs } : undefined;
  }
}
