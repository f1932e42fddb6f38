/**
 * Tracks whose data set a replica holds. Replication offsets can be compared only within one history. A replica that
 * changes its primary keeps its old data and its old offset until the first synchronization with the new primary is
 * complete. Until then its offset counts as 0, and if its data belongs to another shard, it must not be elected. (Redis
 * may elect it, because its larger offset from another shard beats the replicas that have the right data.) The same
 * applies to a replica that was away while its primary got more slots, and to one that could not load or follow the
 * data of its primary.
 *
 * A new primary may fail before any replica has synchronized with it. The replicas then compare how much they have of
 * the history that they shared with it before it took over.
 */

import type { ClusterContext, NewSlots } from "../context.ts";
import type { HeldData } from "../file/nodes-conf.ts";
import type { ClusterNode } from "../state.ts";
import { setFileFollows } from "./own-file.ts";

/**
 * Records how our data relates to that of our next primary. Must be called before this node is attached to that
 * primary.
 */
export function noteNextPrimary(context: ClusterContext, next: ClusterNode): void {
  const { state, myself } = context;
  const last = myself.primary ?? myself;
  if (last === next) return;
  context.newSlots = undefined;
  const heldOffset = state.heldData === "older" ? context.commonOffset : context.facts.offset;
  // We count one byte less, so that a replica that has synchronized with the new primary wins a tie.
  context.commonOffset = Math.max(0, Math.min(heldOffset, next.offsetAsReplica - 1));
  setFileFollows(context, false);
  setHeldData(
    context,
    state.heldData !== "foreign" && hasTakenOver(context, next, last) ? "older" : "foreign",
  );
}

/** Returns true when `next` was a replica of `last` and has taken over. */
function hasTakenOver(
  { promotion, successor }: ClusterContext,
  next: ClusterNode,
  last: ClusterNode,
): boolean {
  if (successor === next) return true;
  return next.primary === last || (promotion?.node === next && promotion.replaced === last);
}

/**
 * Called when our primary has gained slots. Their keys have arrived there before, so we have them if we have reached
 * `claimOffset`, the offset in its claim. Otherwise we may lack all keys of those slots, not just the last writes, and
 * must not be elected. An open link proves nothing, because it may be stalled. A claim that another node has passed on
 * has no offset, so we then wait for the primary's next message.
 *
 * In a site, slots move only when all working replicas have the keys, so any recent contact is proof enough. Until the
 * first synchronization, any contact was with our former primary.
 */
export function noteNewSlots(context: ClusterContext, claimOffset: number | undefined): void {
  const { state, facts, options, nowMs } = context;
  const isCurrent = state.heldData === "current";
  const isRecent = nowMs - facts.lastContactMs <= options.nodeTimeoutMs;
  const hasReached = claimOffset !== undefined && facts.offset >= claimOffset;
  if (isCurrent && isRecent && context.site !== null) return;
  if (isCurrent && hasReached && (isRecent || facts.linkUp)) return;
  const isFollowing = facts.linkUp && (isCurrent || context.newSlots !== undefined);
  context.newSlots = isFollowing ? { atMs: nowMs, offset: claimOffset } : undefined;
  setHeldData(context, "foreign");
}

/** Marks the data as current once the link to the primary is up, and nothing is missing. */
export function noteSynchronized(context: ClusterContext): void {
  const { myself, facts, newSlots } = context;
  if (!myself.isReplica) return;
  if (facts.missingData !== undefined) {
    context.newSlots = undefined;
    setHeldData(context, "foreign");
  } else if (newSlots !== undefined) awaitNewSlots(context, newSlots);
  else if (facts.linkUp) setHeldData(context, "current");
}

/** The wait also ends with the link, whose last bytes may have been enough. The next link is a proof of its own. */
function awaitNewSlots(context: ClusterContext, newSlots: NewSlots): void {
  const { facts, myself } = context;
  const { primary } = myself;
  if (primary !== null && primary.dataReceivedMs > newSlots.atMs)
    newSlots.offset ??= primary.replicationOffset;
  const hasKeys = newSlots.offset !== undefined && facts.offset >= newSlots.offset;
  if (hasKeys) setHeldData(context, "current");
  if (hasKeys || !facts.linkUp) context.newSlots = undefined;
}

/**
 * Marks a replica's loaded data as foreign if none of its keys are in its primary's slots. After a diskless
 * synchronization, a replica may crash before its next save, and restart with the data file of its former shard.
 */
export function noteLoadedSlots(context: ClusterContext, slotsWithKeys: readonly number[]): void {
  const { state, myself } = context;
  if (!myself.isReplica || slotsWithKeys.length === 0) return;
  if (slotsWithKeys.some((slot) => state.owners[slot] === myself.primary)) return;
  setHeldData(context, "foreign");
}

export function setHeldData(context: ClusterContext, heldData: HeldData): void {
  if (context.state.heldData === heldData) return;
  context.state.heldData = heldData;
  context.due.save = true;
}

/** Returns true if this replica does not have its shard's data, either from a synchronization or from a file. */
export function lacksData(context: ClusterContext): boolean {
  const { state, facts } = context;
  if (state.heldData === "foreign") return true;
  return facts.offset === 0 && facts.lastContactMs === 0 && !context.standsWithFile;
}
