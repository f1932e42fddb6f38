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

export function remoteStrategies(
  cluster: ClusterRuntime,
  connect: Connect<PrimarySocket>,
): RemoteStrategies {
  const { node, core } = cluster;
  return {
    shareEvents: () => core.queries.dataNodeIds().forEach(cluster.tellEvents),
    openTunnel: (owner, events) => {
      const { Tunnel }: typeof import("./tunnel/tunnel.ts") = require("./tunnel/tunnel.ts");
      return new Tunnel(node, connect, owner, events);
    },
    openSpread: () => {
      const { Spread }: typeof import("./spread/spread.ts") = require("./spread/spread.ts");
      return new Spread(node, core.queries, connect, (letters) =>
        cluster.setup?.onEventsSet(letters),
      );
    },
  };
}

export function gathering(cluster: ClusterRuntime, connect: Connect): (question: Question) => void {
  let gather: Gather | undefined;
  return (question) => {
    if (gather === undefined) {
      const { Gather }: typeof import("./gather/gather.ts") = require("./gather/gather.ts");
      gather = new Gather(cluster.node, cluster.core.queries, connect);
      watchFailovers(cluster, () => gather?.onFailover());
    }
    gather.ask(question);
  };
}
