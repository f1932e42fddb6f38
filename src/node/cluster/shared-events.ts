/** An application sets `notify-keyspace-events` once. With one shard, the nodes that may become its primary need the value, too. */

import type { ClusterQueries } from "../../cluster/commands/queries.ts";
import { shortEventClasses } from "../../config/keyspace-events.ts";
import type { Connect } from "../../resp/link.ts";
import type { BareNode } from "../bare-node.ts";
import { callPeer } from "../migration/peer.ts";

const directive = "notify-keyspace-events";

/** Returns the function that sends this node's value to another node. Each has one call at a time, so the last value wins. */
export function eventSharing(
  node: BareNode,
  queries: ClusterQueries,
  connect: Connect,
): (id: string) => void {
  const busy = new Set<string>();
  // The text of CONFIG GET would lose the class `n` beside `A`.
  const current = (): string => shortEventClasses(node.configuration.get(directive));
  const tell = (id: string): void => {
    const other = queries.node(id);
    if (other === null || other.host === "" || id === queries.myId || busy.has(id)) return;
    const value = current();
    busy.add(id);
    callPeer(node, connect, other, ["CONFIG", "SET", directive, value], ({ type, text }) => {
      busy.delete(id);
      if (current() !== value) tell(id);
      else if (type === "error")
        node.log.warning(
          `Cannot pass ${directive} on to ${other.host}:${other.port}: ${text}. Set it there, or a failover can lose it`,
        );
    });
  };
  return tell;
}
