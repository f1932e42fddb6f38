/** The DEBUG subcommands that disturb the cluster bus. */
import { error, ok, type ReplyValue } from "../../base/redis/reply.ts";
import { type HostCall, notAnInteger } from "./host-call.ts";

/** DEBUG DROP-CLUSTER-PACKET-FILTER type: messages of this type are ignored; -1: none. */
export function dropClusterMessages(call: HostCall): ReplyValue {
  const type = call.integer(2);
  if (type === undefined) return notAnInteger;
  call.node.cluster?.core.dropMessages(type);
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
  const { queries } = cluster.core;
  const nodeId = call.text(4);
  if (queries.node(nodeId) === null) return error(`ERR Unknown node ${nodeId}`);
  for (const link of queries.links()) {
    if (link.nodeId !== nodeId || (direction !== "all" && link.direction !== direction)) continue;
    cluster.bus.closeLink(link.linkId);
    cluster.onLinkClosed(link.linkId, "DEBUG CLUSTERLINK KILL");
  }
  return ok;
}
