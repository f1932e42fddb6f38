/**
 * Decides to which shard a node of a site belongs, and which node it supports as the primary of each shard
 * (`shards.ts`). A wrong choice can block an election, but cannot lose a write, because a member never leaves a shard
 * that needs its data.
 */
import { SLOT_COUNT } from "../../base/redis/hash-slot.ts";
import { NodeFlag } from "../bus/message.ts";
import type { ClusterContext } from "../context.ts";
import { believedDeath } from "../failover/death.ts";
import { durableShardsMax } from "../limits.ts";
import { overlaps, slotRanges } from "../slots/slot-bitmap.ts";
import type { ClusterNode, ClusterState } from "../state.ts";
import type { DurableCore } from "./core.ts";
import { bitmapOf } from "./holding.ts";
import type { Durable } from "./state.ts";

/** A primary that steps aside has itself marked as failed, but it still votes, and vouches for its successor. */
export function isDown({ nowMs, options }: ClusterContext, node: ClusterNode | null): boolean {
  if (node === null || node.is(NodeFlag.pfail) || believedDeath(node) !== undefined) return true;
  const { isFailed, failedMs, dataReceivedMs } = node;
  return isFailed && (dataReceivedMs <= failedMs || nowMs - dataReceivedMs > options.nodeTimeoutMs);
}

/** Returns true if this node's copy counts in a shard that has slots, or may be about to get some. */
export function isNeededMember(state: ClusterState, { core, shards }: Durable): boolean {
  return core.memberIds.includes(core.id) && !shards.isVacant(state, core);
}

/** Returns true if this node holds keys whose slots its shard may still be given. */
export function isAwaitingSlots(state: ClusterState, durable: Durable): boolean {
  const { holding, isLeader } = durable.core;
  // A replica that was elected while it was joining leads before it is a member.
  return holding.move?.stage === "awaited" && (isLeader || isNeededMember(state, durable));
}

/** Returns the number of the shard that this node should belong to. */
export function chooseHome(context: ClusterContext, durable: Durable): number {
  const { state, myself } = context;
  const { core, shards } = durable;
  if (isNeededMember(state, durable)) return core.shard;
  const { primary } = myself;
  if (primary !== null) {
    const told = shards.statusOf(primary.id);
    return told ? (told.shard ?? 0) : (shardOfSlots(state, durable, primary) ?? core.shard);
  }
  if (myself.slotCount > 0) {
    if (overlaps(myself.slots, bitmapOf(core.holding.slots))) return core.shard;
    if (shards.outcomeOf(state, core) === "given") return core.shard;
    const shard = shardOfSlots(state, durable, myself);
    const holder = shards.find(shard);
    // These slots have moved to another shard while this node was away, if that shard has a primary.
    const isTaken = holder?.memberIds.length && shards.ownerOf(state, holder) !== undefined;
    return shard === undefined || isTaken ? core.shard : shard;
  }
  if (!seeksShard(context, durable) || core.position === null) return core.shard;
  const isFree = (each: DurableCore | undefined): boolean =>
    each === undefined ||
    (shards.isVacant(state, each) &&
      (each.memberIds.length === 0 || each.hasVoters) &&
      (primaryOf(context, durable, each) ?? myself) === myself);
  if (isFree(core)) return core.shard;
  for (let shard = 0; shard < durableShardsMax; shard++)
    if (isFree(shards.find(shard))) return shard;
  return core.shard;
}

/**
 * Returns the shard of a primary by its slots. The first shards are numbered in the order of their slots, so that all
 * copies of one choose the same number. No slot moves before each of them has a list.
 */
function shardOfSlots(
  state: ClusterState,
  { shards }: Durable,
  primary: ClusterNode,
): number | undefined {
  if (primary.slotCount === 0) return undefined;
  const holder = shards.holderOf(primary.slots);
  if (holder !== undefined || !areAllAssigned(state)) return holder?.shard;
  const firstSlot = ({ slots }: ClusterNode): number => slotRanges(slots)[0]?.[0] ?? SLOT_COUNT;
  const own = firstSlot(primary);
  return state.nodeList.filter((node) => node.slotCount > 0 && firstSlot(node) < own).length;
}

export function areAllAssigned({ nodeList }: ClusterState): boolean {
  return nodeList.reduce((sum, { slotCount }) => sum + slotCount, 0) === SLOT_COUNT;
}

/** Returns true for a primary without slots that is to get some: it has a replica, or a migration has called. */
function seeksShard({ myself, nowMs }: ClusterContext, durable: Durable): boolean {
  const isChosen = myself.replicas.length > 0 || nowMs < durable.calledUntilMs;
  return myself.isPrimary && myself.slotCount === 0 && isChosen && durable.shards.coverAllSlots;
}

/** Returns the node that this node supports as the leader of a shard. It may be this node itself. */
export function primaryOf(
  context: ClusterContext,
  durable: Durable,
  core: DurableCore,
): ClusterNode | undefined {
  const { state, myself } = context;
  const { shards } = durable;
  const owner = shards.ownerOf(state, core);
  if (owner !== undefined || core.holding.slots !== "") return owner;
  const primaries = state.nodeList.filter((node) => node.isPrimary && shards.homeOf(node) === core);
  if (!shards.isVacant(state, core)) return primaries.find(({ id }) => core.memberIds.includes(id));
  // A source that has given its last slots away still has to forget that move.
  const isFinishing = core.isLeader && core.holding.move !== undefined;
  const seekers = primaries.filter((node) =>
    node === myself
      ? isFinishing || seeksShard(context, durable)
      : core.peers.get(node.id)?.wantsToLeave === false && !isDown(context, node),
  );
  const isListed = ({ id }: ClusterNode): boolean => core.memberIds.includes(id);
  return seekers.find(isListed) ?? seekers.toSorted((a, b) => (a.id < b.id ? -1 : 1))[0];
}
