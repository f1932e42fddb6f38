/**
 * Loads the code for forwarding to other nodes on demand. Few servers need it, and static imports would slow down every
 * start.
 */

import type { ClusterRuntime } from "../node/cluster/cluster.ts";
import type { Question } from "../node/execution/parts.ts";
import type { PrimarySocket } from "../node/replication/primary-stream.ts";
import type { Connect } from "../resp/link.ts";
import { watchFailovers } from "./failovers.ts";
import type { RemoteStrategies } from "./front.ts";
import type { Gather } from "./gather/gather.ts";
import type { Owners } from "./owners/owners.ts";

export interface Forwarding extends RemoteStrategies {
  /** Asks all shards for their parts of a query. */
  gather(question: Question): void;
}

export function remoteStrategies(
  cluster: ClusterRuntime,
  connect: Connect<PrimarySocket>,
): Forwarding {
  const { node, core } = cluster;
  let owners: Owners | undefined;
  let gather: Gather | undefined;
  const sharedOwners = (): Owners => {
    const { Owners }: typeof import("./owners/owners.ts") = require("./owners/owners.ts");
    owners ??= new Owners(node, core.queries, connect);
    return owners;
  };
  return {
    shareEvents: () => core.queries.dataNodeIds().forEach(cluster.tellEvents),
    openTunnel: (owner, events) => {
      const { Tunnel }: typeof import("./tunnel/tunnel.ts") = require("./tunnel/tunnel.ts");
      return new Tunnel(node, connect, owner, events);
    },
    openSpread: () => {
      const { Spread }: typeof import("./spread/spread.ts") = require("./spread/spread.ts");
      return new Spread(node, sharedOwners(), (letters) => cluster.setup?.onEventsSet(letters));
    },
    gather: (question) => {
      if (gather === undefined) {
        const { Gather }: typeof import("./gather/gather.ts") = require("./gather/gather.ts");
        gather = new Gather(node, core.queries, sharedOwners());
        watchFailovers(cluster, () => gather?.onFailover());
      }
      gather.ask(question);
    },
  };
}
