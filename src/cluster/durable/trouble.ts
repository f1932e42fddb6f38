/** Tells an operator why a shard in durable mode confirms no writes. */

import { addressText } from "../../base/net/address.ts";
import { majorityOf } from "../../base/redis/votes.ts";
import { type Cause, usualCause } from "../../health/cause.ts";
import { NodeFlag } from "../bus/message.ts";
import { isReachable } from "../failover/voters.ts";
import type { ClusterNode, ClusterState } from "../state.ts";
import type { DurableCore } from "./core.ts";
import { hasMoreData } from "./rules.ts";
import { canLead, isStarting, type Status } from "./status.ts";

/** Returns the reason why the shard cannot confirm writes, or undefined if this node knows of none. */
export function troubleOf(state: ClusterState): Cause | undefined {
  if (state.durable === null) return undefined;
  const { core, service } = state.durable;
  const { myself } = state;
  const isOrphan = myself.primary !== null && !isReachable(state, myself.primary);
  if (service === "confirming" || (service === "none" && !isOrphan)) return undefined;
  if (state.size > 1) return usualCause("durable-shards", {});
  if (core.memberIds.length === 0 || core.acceptsLoss) return usualCause("durable-joining", {});
  const copies = copiesOf(state, core);
  const needed = majorityOf(core.memberIds.length);
  if (core.isLeader && copies.length >= needed) {
    const holders = core.holders(core.commitOffset + 1);
    const late = copies.filter(({ node }) => node !== myself && !holders.includes(node.id));
    const names = late.map(({ node }) => nameOf(node)).join(" and ") || "this node";
    return usualCause("durable-late", { subject: names, nodes: names });
  }
  const whole = copies.filter(({ status }) => status.position !== null);
  if (copies.some(({ status }) => isStarting(status))) return usualCause("durable-loading", {});
  const best = whole.filter((one) => !whole.some(({ status }) => hasMoreData(status, one.status)));
  const name = best[0] === undefined ? "the node with the best data" : nameOf(best[0].node);
  // The subject of these causes is the node with the best data, which `atoll recover` continues with.
  const facts = { subject: name, node: name };
  if (whole.length < needed) {
    const counts = { count: whole.length, total: core.memberIds.length, needed };
    return usualCause("durable-minority", { ...facts, ...counts });
  }
  if (best.every(({ node }) => node.isReplica && node.is(NodeFlag.noFailover)))
    return usualCause("durable-barred", facts);
  if (!best.some(({ status }) => canLead(status))) return usualCause("durable-unloaded", facts);
  if (isOrphan && best[0]?.status.position?.term === 0)
    return usualCause("durable-unwritten", facts);
  return usualCause("durable-electing", {});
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
