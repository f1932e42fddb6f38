/**
 * Connects clients of this node to the nodes that own their keys, including this node. Each client gets a connection of
 * its own to each owner, so no client can hold up another. docs/contributing/forwarding.md describes the design.
 */
import { addressText } from "../../base/net/address.ts";
import type { BareNode } from "../../node/bare-node.ts";
import type { Connect } from "../../resp/link.ts";
import type { ConnectionUser } from "./connection.ts";
import { OwnerRoute } from "./route.ts";
import { type ShardQueries, Shards } from "./shards.ts";
import type { OwnerSocket, Whereabouts } from "./whereabouts.ts";

export class Owners {
  readonly shards: Shards;
  private readonly routes = new Map<string, OwnerRoute>();

  constructor(
    private readonly node: BareNode,
    queries: ShardQueries,
    private readonly connectSocket: Connect<OwnerSocket>,
  ) {
    this.shards = new Shards(node, queries);
  }

  /** The number of open sockets to other nodes. */
  get linkCount(): number {
    return this.routes.values().reduce((sum, { linkCount }) => sum + linkCount, 0);
  }

  /** Begins to connect `user` to a node. Returns false, and calls none of its methods, if that node has failed. */
  connect(id: string, user: ConnectionUser): boolean {
    const route = this.routeTo(id);
    route?.connect(user);
    return route !== undefined;
  }

  /** Ends all connections to nodes that no longer answer on the bus. */
  closeSilent(): void {
    for (const [id, route] of [...this.routes])
      if (this.shards.isSilent(id)) route.close("the node does not answer");
  }

  private routeTo(id: string): OwnerRoute | undefined {
    const { node, shards, routes } = this;
    const whereabouts = this.whereaboutsOf(id);
    if (whereabouts === undefined) return undefined;
    const known = routes.get(id);
    if (known !== undefined && addressOf(known.whereabouts) === addressOf(whereabouts))
      return known;
    const route = new OwnerRoute(node, shards.queries.myId, whereabouts, () => {
      if (routes.get(id) === route) routes.delete(id);
    });
    routes.set(id, route);
    if (known !== undefined) node.system.soon(() => known.close("the node has a new address"));
    return route;
  }

  private whereaboutsOf(id: string): Whereabouts | undefined {
    const { shards } = this;
    if (id === shards.queries.myId) return { kind: "local" };
    const address = shards.addressOf(id);
    if (address === undefined || shards.isSilent(id)) return undefined;
    return {
      kind: "remote",
      address: addressText(address),
      dial: (events) => this.connectSocket(address.host, address.port, events),
    };
  }
}

function addressOf(whereabouts: Whereabouts): string {
  return whereabouts.kind === "local" ? "" : whereabouts.address;
}
