/**
 * Passes `notify-keyspace-events` on to other nodes with CONFIG SET. An application sets it only once, so in a
 * single-shard cluster every node that may become the primary needs the value too.
 */

import type { ClusterQueries } from "../../cluster/commands/queries.ts";
import { shortEventClasses } from "../../config/keyspace-events.ts";
import type { Connect } from "../../resp/link.ts";
import type { BareNode } from "../bare-node.ts";
import { callPeer } from "../migration/peer.ts";

const directive = "notify-keyspace-events";

/**
 * Returns a function that sends this node's `notify-keyspace-events` to another node. Only one call per node is in
 * flight at a time, so the latest value is applied last.
 */
export function eventSharing(
  node: BareNode,
  queries: ClusterQueries,
  connect: Connect,
): (id: string) => void {
  const busy = new Set<string>();
  // Do not format the value as CONFIG GET does, because that omits the event class `n` when `A` is set.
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
          `Cannot pass ${directive} on to ${other.host}:${other.port}: ${text}. ` +
            "Set it on that node, or the setting may be lost in a failover",
        );
    });
  };
  return tell;
}
