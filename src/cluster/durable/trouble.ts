/** Tells an operator why a shard in durable mode confirms no writes. */

import { addressText } from "../../base/net/address.ts";
import { majorityOf } from "../../base/redis/votes.ts";
import { NodeFlag } from "../bus/message.ts";
import { isReachable } from "../failover/voters.ts";
import type { ClusterNode, ClusterState } from "../state.ts";
import type { DurableCore } from "./core.ts";
import { hasMoreData } from "./rules.ts";
import { canLead, isStarting, type Status } from "./status.ts";

/** Returns the reason why the shard cannot confirm writes, or "" if this node knows of none. */
export function troubleOf(state: ClusterState): string {
  if (state.durable === null) return "";
  const { core, service } = state.durable;
  const { myself } = state;
  const isOrphan = myself.primary !== null && !isReachable(state, myself.primary);
  if (service === "confirming" || (service === "none" && !isOrphan)) return "";
  if (state.size > 1) return "the cluster has several shards but durable mode supports only one";
  if (core.memberIds.length === 0 || core.acceptsLoss)
    return "the primary waits for two replicas to join in durable mode";
  const copies = copiesOf(state, core);
  const needed = majorityOf(core.memberIds.length);
  if (core.isLeader && copies.length >= needed) {
    const holders = core.holders(core.commitOffset + 1);
    const late = copies.filter(({ node }) => node !== myself && !holders.includes(node.id));
    const names = late.map(({ node }) => nameOf(node)).join(" and ") || "this node";
    return `the last writes are not on enough disks; check the disk and the replication of ${names}`;
  }
  const whole = copies.filter(({ status }) => status.position !== null);
  if (copies.some(({ status }) => isStarting(status)))
    return "a node of the shard has not loaded its data yet";
  const best = whole.filter((one) => !whole.some(({ status }) => hasMoreData(status, one.status)));
  const name = best[0] === undefined ? "the node with the best data" : nameOf(best[0].node);
  // Keep the words "LOSE-DATA on". `atoll recover` parses the address after them to find the best copy, also in replies
  // from earlier releases.
  if (whole.length < needed)
    return (
      `${whole.length} of ${core.memberIds.length} nodes are up with their data, and ${needed} are needed. If the others are ` +
      `lost for good, atoll recover (CLUSTER FAILOVER LOSE-DATA on ${name}) continues with two new nodes, and may lose confirmed writes`
    );
  if (best.every(({ node }) => node.isReplica && node.is(NodeFlag.noFailover)))
    return `${name} has the last writes, but cluster-replica-no-failover keeps it from taking over; send it CLUSTER FAILOVER FORCE`;
  if (!best.some(({ status }) => canLead(status)))
    return `${name} has the newest data in its files, but has not loaded it; restart it, or wait for the other nodes`;
  if (isOrphan && best[0]?.status.position?.term === 0)
    return `the primary has failed before its first durable write; if no replica takes over, send CLUSTER FAILOVER FORCE to ${name}`;
  return "the nodes are electing the one with the latest writes as their leader";
}

/** Returns the address of a reachable member that has writes which this node may lack, if there is one. */
export function betterCopy(state: ClusterState, core: DurableCore): string | undefined {
  const own = core.status;
  const better = copiesOf(state, core).find(({ status }) =>
    own.position === null ? Boolean(status.position?.term) : hasMoreData(status, own),
  );
  return better && nameOf(better.node);
}

/** Returns the reachable members with their statuses. */
function copiesOf(state: ClusterState, core: DurableCore): { node: ClusterNode; status: Status }[] {
  return state.nodeList.flatMap((node) => {
    const status = node === state.myself ? core.status : core.peers.get(node.id);
    const counts = status && core.memberIds.includes(node.id) && isReachable(state, node);
    return counts ? { node, status } : [];
  });
}

function nameOf({ ip, port }: ClusterNode): string {
  return addressText(ip, port);
}
