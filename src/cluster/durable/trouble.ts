/** Tells an operator why a shard in durable mode confirms no writes. */

import { addressText } from "../../base/net/address.ts";
import { type Cause, usualCause } from "../../health/cause.ts";
import { NodeFlag } from "../bus/message.ts";
import { isReachable } from "../failover/voters.ts";
import type { ClusterNode, ClusterState } from "../state.ts";
import type { DurableCore } from "./core.ts";
import { hasMoreData, rules } from "./rules.ts";
import { canLead, isStarting, type Status } from "./status.ts";

interface Copy {
  readonly node: ClusterNode;
  readonly status: Status;
}

/** Returns the reason why the shard cannot confirm writes, or undefined if this node knows of none. */
export function troubleOf(state: ClusterState): Cause | undefined {
  if (state.durable === null) return undefined;
  const { core, shards, service, plan } = state.durable;
  const { myself } = state;
  const isOrphan = myself.primary !== null && !isReachable(state, myself.primary);
  if (service === "confirming" || (service === "none" && !isOrphan)) return undefined;
  if (state.size > 1 && plan === undefined && !shards.isDivided)
    return usualCause("durable-shards", {});
  if (core.memberIds.length === 0 || core.acceptsLoss)
    return usualCause(plan?.membersMin === 1 ? "durable-electing" : "durable-joining", {});
  const copies = copiesOf(state, core);
  const isMember = ({ node }: Copy): boolean => core.memberIds.includes(node.id);
  const total = core.memberIds.length;
  const needed = rules.overlapOf(total);
  if (core.isLeader && core.hasVoters && copies.filter(isMember).length >= needed) {
    const holders = core.holders(core.commitOffset + 1);
    const late = copies
      .filter(isMember)
      .filter(({ node }) => node !== myself && !holders.includes(node.id));
    const names = late.map(({ node }) => nameOf(node)).join(" and ") || "this node";
    return usualCause("durable-late", { subject: names, nodes: names });
  }
  const whole = copies.filter(({ status }) => status.position !== null);
  if (copies.some(({ status }) => isStarting(status))) return usualCause("durable-loading", {});
  const best = whole.filter((one) => !whole.some(({ status }) => hasMoreData(status, one.status)));
  const name = best[0] === undefined ? "the node with the best data" : nameOf(best[0].node);
  // The subject of these causes is the node with the best data, which `atoll recover` continues with.
  const facts = { subject: name, node: name };
  const count = whole.filter(isMember).length;
  if (count < needed) return usualCause("durable-minority", { ...facts, count, total, needed });
  if (!core.hasVoters) return usualCause("durable-voteless", facts);
  if (best.every(({ node }) => node.isReplica && node.is(NodeFlag.noFailover)))
    return usualCause("durable-barred", facts);
  if (!best.some(({ status }) => canLead(status))) return usualCause("durable-unloaded", facts);
  if (isOrphan && best[0]?.status.position?.term === 0)
    return usualCause("durable-unwritten", facts);
  return usualCause("durable-electing", {});
}

/** Returns the address of a reachable copy that has writes which this node may lack, if there is one. */
export function betterCopy(state: ClusterState, core: DurableCore): string | undefined {
  const own = core.status;
  const better = copiesOf(state, core).find(({ status }) =>
    own.position === null ? Boolean(status.position?.term) : hasMoreData(status, own),
  );
  return better && nameOf(better.node);
}

/** Returns the reachable nodes of the shard. One that is not a member may be all that is left of it. */
function copiesOf(state: ClusterState, core: DurableCore): Copy[] {
  return state.nodeList.flatMap((node) => {
    const status = node === state.myself ? core.status : core.peers.get(node.id);
    const hasRole = node.isReplica || node.slotCount > 0;
    const isOfShard =
      core.memberIds.includes(node.id) || (hasRole && state.durable?.shards.homeOf(node) === core);
    const counts = status && isOfShard && isReachable(state, node);
    return counts ? { node, status } : [];
  });
}

function nameOf({ ip, port }: ClusterNode): string {
  return addressText(ip, port);
}
