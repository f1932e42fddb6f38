/**
 * Makes the cluster's view of the slots follow the member lists, in a site with several durable shards. Config epochs
 * still tell clients where to go, but only the lists decide which shard may serve a slot, or delete its keys.
 */
import { equal } from "../../base/bytes/bytes.ts";
import { isMajority } from "../../base/redis/votes.ts";
import type { ClusterContext } from "../context.ts";
import { broadcastPong } from "../membership/gossip.ts";
import { setPrimary } from "../membership/roles.ts";
import { bumpEpochWithoutConsensus } from "../slots/epochs.ts";
import {
  countSlots,
  hasSlot,
  overlaps,
  slotNumbers,
  unitedSlots,
  withoutSlots,
} from "../slots/slot-bitmap.ts";
import type { ClusterNode, ClusterState } from "../state.ts";
import { bitmapOf, slotsIn } from "./holding.ts";
import { primaryOf } from "./homes.ts";
import { nextHolding } from "./moves.ts";
import type { Durable } from "./state.ts";

/** On a leader: takes the next step of a move of slots, if one is due. Returns true if it has changed the list. */
export function advanceMove({ state }: ClusterContext, durable: Durable): boolean {
  const { core, shards, intent } = durable;
  if (!core.mayChangeHolding) return false;
  const others = shards.others.map((each) => shards.recordOf(state, each));
  const valid = intent?.term === core.hardState.term ? intent : undefined;
  const holding = nextHolding(shards.recordOf(state, core), others, valid);
  if (holding === undefined) return false;
  // An intent serves for one attempt, because the source's writes may resume as soon as that has failed.
  if (holding.move !== undefined && holding.move.stage !== "given") durable.intent = undefined;
  core.changeHolding(holding);
  return true;
}

/** Corrects the owners of slots, and this node's role. `hasCommitted`: it led, and had committed, before this event. */
export function followLists(
  context: ClusterContext,
  durable: Durable,
  hasCommitted: boolean,
): void {
  const { state, myself } = context;
  const { core, shards } = durable;
  const before = myself.slots;
  for (const target of shards.all) {
    const { move } = target.holding;
    if (move === undefined || shards.outcomeOf(state, target) !== "given") continue;
    // This lets the target's replica be elected, even if its primary has died before it had any slot.
    const owner = primaryOf(context, durable, target);
    if (owner !== undefined) assign(context, bitmapOf(move.slots), owner);
  }
  const held = heldSlots(state, durable);
  if (core.isLeader) assign(context, held, myself);
  if (myself.slotCount > 0 && !equal(myself.slots, held) && shards.coverAllSlots)
    assign(context, withoutSlots(myself.slots, held), null);
  if (myself.slots !== before) announceSlots(context, durable, before, hasCommitted);
  if (!myself.isPrimary || myself.slotCount > 0 || !core.position?.term) return;
  const primary = primaryOf(context, durable, core);
  if (primary === myself) return;
  // This node had no slots to lose to its successor, which is how a replaced primary usually learns of it.
  if (shards.isVacant(state, core)) core.onEmptied();
  else if (primary?.slotCount) setPrimary(context, primary);
}

/** Returns the slots of this node's home, including those that it has been given but has not listed yet. */
function heldSlots(state: ClusterState, { core, shards }: Durable): Uint8Array {
  const { slots, move } = core.holding;
  const isGiven = move !== undefined && shards.outcomeOf(state, core) === "given";
  return isGiven ? unitedSlots(bitmapOf(slots), bitmapOf(move.slots)) : bitmapOf(slots);
}

function assign(
  { state, due }: ClusterContext,
  slots: Uint8Array,
  owner: ClusterNode | null,
): void {
  if (owner !== null && equal(slots, owner.slots)) return;
  const changed = owner === null ? slots : withoutSlots(slots, owner.slots);
  if (countSlots(changed) === 0) return;
  state.give(changed, owner);
  due.save = due.updateHealth = true;
}

function announceSlots(
  context: ClusterContext,
  durable: Durable,
  before: Uint8Array,
  hasCommitted: boolean,
): void {
  const { slots } = context.myself;
  const lost = slotNumbers(withoutSlots(before, slots));
  if (lost.length > 0) {
    // Replies that wait for the first commit of a term may have read slots that had already left.
    durable.hasStaleReplies ||= !hasCommitted;
    context.addLocalEffect({ kind: "durableChanged" });
    context.addLocalEffect({ kind: "deleteSlotKeys", slots: lost });
  }
  const hasGained = countSlots(withoutSlots(slots, before)) > 0;
  if (!hasGained || !bumpEpochWithoutConsensus(context)) broadcastPong(context, "all");
}

/**
 * Returns the slots that a claim may take in this node's view, given those that its epoch wins. A copy gives its
 * shard's slots only to another copy, and then all of them. Otherwise an outdated claim could make it delete their
 * keys.
 */
export function admitClaim(
  { state, myself }: ClusterContext,
  claimant: ClusterNode,
  won: Uint8Array,
): Uint8Array {
  const { durable } = state;
  if (!durable?.shards.isDivided) return won;
  const { slots } = myself.primary ?? myself;
  if (isFellowCopy(state, claimant)) return overlaps(won, slots) ? unitedSlots(won, slots) : won;
  const hasLostData = durable.core.position !== null && durable.core.status.position === null;
  const isCopy = !hasLostData && (myself.isReplica || myself.slotCount > 0);
  return isCopy ? withoutSlots(won, heldSlots(state, durable)) : won;
}

/**
 * Returns true if this node knows of slots that are between two shards. It must then stay in the mode, as their copy or
 * as a voter. If the source's members or half of its voters have left before they knew, the slots will never be given.
 */
export function hasOpenMove(state: ClusterState, { shards }: Durable): boolean {
  const hasLeft = (id: string): boolean => state.find(id)?.lacksStatus === true;
  return shards.all.some((target) => {
    const outcome = shards.outcomeOf(state, target);
    if (outcome === undefined || outcome === "refused" || shards.isAbandoned(state, target))
      return false;
    const { memberIds = [], voterIds = [] } = shards.find(target.holding.move?.peer) ?? {};
    return !memberIds.every(hasLeft) && isMajority(voterIds, (id) => !hasLeft(id));
  });
}

export function isFellowCopy({ durable }: ClusterState, node: ClusterNode): boolean {
  return durable?.shards.isDivided === true && durable.shards.homeOf(node) === durable.core;
}

/**
 * Says whether this node may delete the keys of a slot that it does not serve. A deletion is a write, and only a leader
 * knows that no list gives the slot to its shard.
 */
export function deletionOf(state: ClusterState, slot: number): "now" | "later" | "never" {
  const { durable } = state;
  if (!durable?.shards.isDivided) return "now";
  const { core, shards } = durable;
  if (state.owners[slot] === state.myself) return "never";
  if (shards.isVacant(state, core)) return "now";
  const { slots, move } = core.holding;
  const isAwaited = move?.stage === "awaited" && hasSlot(bitmapOf(move.slots), slot);
  return core.mayChangeHolding && !isAwaited && !hasSlot(bitmapOf(slots), slot) ? "now" : "later";
}

/**
 * Returns the term that this node leads, if its shard is ready to give or take slots. A new shard first needs its
 * replicas as members, so that the keys do not end up on fewer disks.
 */
export function termForMove({ durable, myself }: ClusterState): number | undefined {
  if (durable === null || !durable.shards.coverAllSlots) return undefined;
  const { core, plan } = durable;
  const isIdle = core.mayChangeHolding && core.holding.move === undefined && core.commitOffset >= 0;
  const hasCopies =
    core.memberIds.length >= (plan?.membersMin ?? 1) &&
    myself.replicas.every(({ id, isFailed }) => isFailed || core.memberIds.includes(id));
  return isIdle && hasCopies ? core.hardState.term : undefined;
}

/**
 * Handles CLUSTER ADDSLOTS, with which the keeper gives out the slots of a shard that an operator has abandoned.
 * Returns the reason if that is refused.
 */
export function addAbandonedSlots(
  { state, myself, due }: ClusterContext,
  added: Uint8Array,
): string | undefined {
  const { durable } = state;
  if (!durable?.shards.isDivided || myself.slotCount === 0) return undefined;
  const { core, shards } = durable;
  // The keeper has seen all nodes, so it is enough that this one does not know the members, as after a restart.
  const isListed = shards.others.some(
    (each) =>
      [each.holding.slots, each.holding.move?.slots ?? ""].some((it) =>
        overlaps(bitmapOf(it), added),
      ) && each.memberIds.some((id) => state.find(id) !== null),
  );
  if (isListed) return "Another durable shard has these slots";
  if (!core.mayChangeHolding || core.holding.move !== undefined)
    return "This node's shard cannot take slots at the moment";
  core.changeHolding({ slots: slotsIn(unitedSlots(bitmapOf(core.holding.slots), added)) });
  due.save = due.durable = true;
  return undefined;
}
