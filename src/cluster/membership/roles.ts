/** Changes of role: which nodes are primaries, and which primary each replica replicates, for our own node too. */

import { assert } from "../../base/assert.ts";
import { NodeFlag } from "../bus/message.ts";
import { type ClusterContext, noElection } from "../context.ts";
import { noteNextPrimary, setHeldData } from "../failover/held-data.ts";
import { resetManualFailover } from "../failover/manual-failover.ts";
import { setFileFollows } from "../failover/own-file.ts";
import { noteSuccessor } from "../failover/saved-lag.ts";
import { withoutSlots } from "../slots/slot-bitmap.ts";
import type { ClusterNode } from "../state.ts";
import { broadcastPong } from "./gossip.ts";

export function setNodeAsPrimary(context: ClusterContext, node: ClusterNode): void {
  if (node.isPrimary) return;
  noteSuccessor(context, node);
  if (node.primary !== null) {
    context.promotion = { node, replaced: node.primary };
    node.primary.votedFor = "";
    context.state.detachReplica(node);
    // The new primary replaces one that had replicas, so it is eligible as a target of replica migration.
    if (node !== context.myself) node.flags |= NodeFlag.migrateTo;
  }
  node.flags = (node.flags & ~NodeFlag.replica) | NodeFlag.primary;
  context.due.save = true;
  context.due.updateHealth = true;
}

/** Handles a peer's report that it is a replica. `primary` is null when we do not know its primary. */
export function setNodeAsReplica(
  context: ClusterContext,
  node: ClusterNode,
  primary: ClusterNode | null,
): void {
  const { state } = context;
  if (context.replacedPrimary === node) context.replacedPrimary = null;
  if (node.isPrimary) {
    state.unassignAll(node);
    node.flags &= ~(NodeFlag.primary | NodeFlag.migrateTo);
    node.flags |= NodeFlag.replica;
    context.due.save = true;
    context.due.updateHealth = true;
  }
  if (primary !== null && primary !== node && node.primary !== primary) {
    state.attachReplica(primary, node);
    context.due.save = true;
    if (context.electorate.replicasVote) context.due.updateHealth = true;
  }
}

/** Makes this node a replica of another one. If it still owns slots, it gives them up. */
export function setPrimary(context: ClusterContext, primary: ClusterNode): void {
  const { state, myself } = context;
  assert(primary !== myself, "a node does not replicate itself");
  noteNextPrimary(context, primary);
  state.unassignAll(myself);
  if (myself.isPrimary) {
    context.dataCurrentMs = state.state === "ok" ? context.nowMs : 0;
    myself.flags &= ~(NodeFlag.primary | NodeFlag.migrateTo);
    myself.flags |= NodeFlag.replica;
    state.closeAllSlots();
  }
  state.attachReplica(primary, myself);
  // The primary may have raised its epoch since it gave these slots away (see `noteHigherEpoch`).
  state.give(withoutSlots(primary.slots, state.claimsOf(primary)), null);
  context.election = noElection();
  context.replacedPrimary = null;
  context.successor = null;
  context.replicatedAddress = null;
  replicate(context, primary);
  resetManualFailover(context);
  context.due.save = true;
  context.due.updateHealth = true;
  // Announce our new role at once, because a node that does not know it would refuse to vote for us.
  broadcastPong(context, "all");
}

/**
 * Adds a `replicate` effect if our primary's address has changed. There are several ways in which that happens, so
 * every tick calls this. While the new primary's address is unknown, replication from the former one must stop.
 */
export function replicate(context: ClusterContext, primary: ClusterNode): void {
  const known = primary.hasAddress && primary.ip !== "" && primary.port !== 0;
  const { ip, port } = known ? primary : { ip: "", port: 0 };
  const { replicatedAddress } = context;
  if (replicatedAddress !== null && replicatedAddress.ip === ip && replicatedAddress.port === port)
    return;
  context.replicatedAddress = { ip, port };
  context.addLocalEffect({ kind: "replicate", primaryId: primary.id, ip, port });
}

/** Stops replicating and keeps the data. */
export function becomePrimary(context: ClusterContext): void {
  setNodeAsPrimary(context, context.myself);
  context.election = noElection();
  setHeldData(context, "current");
  setFileFollows(context, false);
  context.replicatedAddress = null;
  context.addLocalEffect({ kind: "becomePrimary" });
}
