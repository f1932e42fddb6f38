/**
 * Config epochs order the claims on slots: the claim with the greater epoch wins. New ones come from elections. Without
 * an election, only operators' commands, the repair of a collision and the defence of our slots create one.
 * Source: Redis Cluster Specification, "Configuration epoch" and "configEpoch conflicts resolution".
 */
import type { ClusterContext } from "../context.ts";
import { mayBeOutdated } from "../failover/health.ts";
import { broadcastPong } from "../membership/gossip.ts";
import type { ClusterNode } from "../state.ts";
import { leapEpoch } from "./leap.ts";
import { overlaps } from "./slot-bitmap.ts";

/**
 * Returns the next epoch, capped at the largest safe integer. No cluster counts that far, but a broken or hostile
 * member may announce it, and what we save and send must remain readable.
 */
export function nextEpoch(epoch: number): number {
  return Math.min(epoch + 1, Number.MAX_SAFE_INTEGER);
}

/**
 * Takes a new epoch unless ours is already the greatest. Returns true if it did. An epoch that another primary also has
 * does not count as the greatest. (In Redis it does, and the old primary may undo a TAKEOVER under it.)
 */
export function bumpEpochWithoutConsensus(context: ClusterContext): boolean {
  const { state, myself } = context;
  const { configEpoch } = myself;
  const rivals = [...state.nodes.values()].filter((node) => node !== myself && node.isPrimary);
  const isOurs = rivals.every((node) => node.configEpoch !== configEpoch);
  if (configEpoch !== 0 && configEpoch === state.maxEpoch && isOurs) return false;
  const epoch = nextEpoch(state.maxEpoch);
  context.log("warning", `New configEpoch set to ${epoch}`);
  adoptEpoch(context, epoch);
  return true;
}

/**
 * Takes an epoch that no lost node can have reached, so that none of them takes our slots when it returns. A replica
 * announces its primary's config epoch, so its own has an effect only when it is promoted.
 */
export function outrankLostNodes(context: ClusterContext): void {
  const { state, myself, nowMs } = context;
  const { configEpoch } = myself.primary ?? myself;
  const epoch = leapEpoch(configEpoch, state.maxEpoch, context.wallMs(nowMs));
  context.log(
    "warning",
    `New configEpoch set to ${epoch}, so that this node keeps its slots if lost nodes return`,
  );
  adoptEpoch(context, epoch);
}

/**
 * Raises our config epoch to two above the highest known one. Another node (`who` describes it for the log) may have
 * taken our slots under the next epoch, and failed before telling anyone. Our higher epoch keeps it from getting the
 * slots with stale data when it returns.
 */
export function outbidUnheardClaim(context: ClusterContext, who: string): void {
  const epoch = nextEpoch(nextEpoch(context.state.maxEpoch));
  context.log(
    "warning",
    `${who} has failed. configEpoch set to ${epoch}, so that this node keeps its slots when that node returns`,
  );
  adoptEpoch(context, epoch);
}

/**
 * Raises our epoch when the primary that we replaced returns and claims our slots under an epoch that is not smaller
 * than ours. It had raised its own before it was cut off, and no other node received that. We have the writes made
 * since, so we keep the slots. (In Redis the old primary takes the slots back and those writes are lost.) We do not do
 * so when we were cut off ourselves: the other nodes may have followed the old primary for a long time.
 */
export function defendSlots(
  context: ClusterContext,
  claimant: ClusterNode,
  configEpoch: number,
  claimed: Uint8Array,
): void {
  const { state, myself } = context;
  if (claimant !== context.replacedPrimary || !myself.isPrimary || state.state !== "ok") return;
  if (configEpoch < myself.configEpoch || !overlaps(claimed, myself.slots)) return;
  const epoch = nextEpoch(state.maxEpoch);
  if (epoch === myself.configEpoch) return;
  context.log(
    "warning",
    `Node ${claimant.id}, which this node replaced, claims its slots with epoch ${configEpoch}. ` +
      `configEpoch set to ${epoch}`,
  );
  adoptEpoch(context, epoch);
}

/**
 * Sets our epoch and notifies all nodes at once. An epoch that no other node knows could be given to another node by an
 * election.
 */
function adoptEpoch(context: ClusterContext, epoch: number): void {
  const { state, myself } = context;
  state.currentEpoch = epoch;
  myself.configEpoch = epoch;
  context.due.save = true;
  broadcastPong(context, "all");
}

/**
 * Resolves a collision: of two primaries with the same epoch, the one with the smaller ID takes a new epoch. However
 * many primaries collide, all of them have different epochs in the end.
 */
export function resolveEpochCollision(context: ClusterContext, sender: ClusterNode): void {
  const { state, myself } = context;
  if (sender.configEpoch !== myself.configEpoch) return;
  if (!sender.isPrimary || !myself.isPrimary || sender.id <= myself.id) return;
  // Keep our epoch while our view may be outdated. With a greater one, we would take back slots that have moved to
  // other owners meanwhile.
  if (mayBeOutdated(context)) return;
  const epoch = nextEpoch(state.currentEpoch);
  if (epoch === myself.configEpoch) return;
  context.log(
    "verbose",
    `WARNING: configEpoch collision with node ${sender.id}. configEpoch set to ${epoch}`,
  );
  adoptEpoch(context, epoch);
}
