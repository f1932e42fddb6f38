/** The DEBUG subcommands that disturb the cluster bus. */
import { error, ok, type ReplyValue } from "../../base/reply.ts";
import type { LinkDescription } from "../../cluster/commands/queries.ts";
import { type HostCall, notAnInteger } from "./host-call.ts";

/** DEBUG DROP-CLUSTER-PACKET-FILTER type: messages of this type are ignored; -1: none. */
export function dropClusterMessages(call: HostCall): ReplyValue {
  const type = call.integer(2);
  if (type === undefined) return notAnInteger;
  call.node.cluster?.dropMessages(type);
  return ok;
}

/** DEBUG CLUSTERLINK KILL to|from|all node-id: closes one or both of the connections with a node. */
export function killClusterLink(call: HostCall): ReplyValue {
  const { cluster } = call.node;
  if (cluster === undefined) {
    return error("ERR Debug option only available for cluster mode enabled setup!");
  }
  const direction = call.word(3);
  if (direction !== "to" && direction !== "from" && direction !== "all") {
    return error(`ERR Unknown direction ${call.text(3)}`);
  }
  const isMeant = (link: LinkDescription): boolean =>
    link.nodeId === call.text(4) && (direction === "all" || link.direction === direction);
  return cluster.killLinks(call.text(4), isMeant) ? ok : error(`ERR Unknown node ${call.text(4)}`);
}
