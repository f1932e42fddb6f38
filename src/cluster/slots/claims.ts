/**
 * Which node owns which slot. Each primary claims its slots under its config epoch in every message. For each slot, the
 * claim with the greatest epoch wins, in whatever order the claims arrive. A node that receives an outdated claim
 * replies with an UPDATE that contains the newer one.
 * Source: Redis Cluster Specification, "Hash slots configuration propagation" and "UPDATE messages".
 */

import { SLOT_COUNT } from "../../base/redis/hash-slot.ts";
import type { BusMessage, UpdateBody } from "../bus/message.ts";
import type { ClusterContext } from "../context.ts";
import { admitClaim, isFellowCopy } from "../durable/listed-slots.ts";
import type { SlotOwner, SlotState, SlotStateRange } from "../effects.ts";
import { noteNewSlots } from "../failover/held-data.ts";
import { onReminder } from "../file/old-file.ts";
import { setNodeAsPrimary, setPrimary } from "../membership/roles.ts";
import type { ClusterNode, Link } from "../state.ts";
import { defendSlots } from "./epochs.ts";
import {
  commonSlots,
  countSlots,
  hasSlot,
  removeSlot,
  slotNumbers,
  withoutSlots,
} from "./slot-bitmap.ts";

/**
 * Applies a claim: `claimant` serves the slots `claimed` under `configEpoch`. `claimOffset` is its replication offset,
 * if it has sent the claim itself.
 */
export function adoptClaim(
  context: ClusterContext,
  claimant: ClusterNode,
  configEpoch: number,
  claimed: Uint8Array,
  claimOffset?: number,
): void {
  const { state, myself } = context;
  if (claimant === myself) {
    context.log("warning", "Discarding UPDATE message about myself.");
    return;
  }
  defendSlots(context, claimant, configEpoch, claimed);
  // We yield to an equal epoch in one case: one of our replicas was elected while we were cut off, in the same epoch
  // that we had taken for ourselves. That replica has the writes made since. But if we won this epoch in a failover,
  // the claim is just a late message from the primary that we replaced.
  const replacesUs =
    context.promotion?.node === claimant &&
    context.promotion.replaced === myself &&
    state.wonEpoch !== configEpoch;
  state.noteClaimed(claimant, claimed);
  let taken = withoutSlots(claimed, claimant.slots);
  // A slot that we are importing changes its owner by SETSLOT NODE, unless its source was replaced meanwhile.
  for (const [slot, source] of state.importingFrom) {
    if (source.isPrimary && !source.isFailed) removeSlot(taken, slot);
  }
  for (const owner of state.ownersOf(taken)) {
    if (owner.configEpoch < configEpoch) continue;
    const yields = owner === myself && owner.configEpoch === configEpoch && replacesUs;
    if (!yields) taken = withoutSlots(taken, state.claimsOf(owner));
  }
  taken = admitClaim(context, claimant, taken);
  const takenCount = countSlots(taken);
  const lostSlots = slotNumbers(commonSlots(taken, myself.slots));
  // The primary of our shard. If it loses its last slot, we replicate the new owner.
  const shardPrimary = myself.isPrimary ? myself : myself.primary;
  const takenFromShard =
    shardPrimary === null ? 0 : countSlots(commonSlots(taken, shardPrimary.slots));
  if (takenFromShard > 0 && context.promotion?.replaced === shardPrimary) {
    context.successor = claimant;
  }
  if (takenCount > 0) {
    state.give(taken, claimant);
    for (const slot of state.importingFrom.keys()) {
      if (hasSlot(taken, slot)) state.setImporting(slot, claimant);
    }
    context.due.save = true;
    context.due.updateHealth = true;
  }
  const follows =
    takenFromShard > 0 &&
    shardPrimary?.slotCount === 0 &&
    (context.options.allowReplicaMigration ||
      countSlots(claimed) === takenFromShard ||
      isFellowCopy(state, claimant));
  if (follows) followNewOwner(context, heirOf(context, claimant));
  if (myself.primary === claimant && takenCount > takenFromShard)
    noteNewSlots(context, claimOffset);
  if (follows || followGrandPrimary(context)) return;
  // We are still a primary with other slots. The keys of the lost slots must not reappear if the slots return.
  if (lostSlots.length > 0) context.addLocalEffect({ kind: "deleteSlotKeys", slots: lostSlots });
}

/**
 * If our primary has itself become a replica, starts replicating its primary and returns true. Every tick calls this
 * too, because there may be no further slot claim that triggers it.
 */
export function followGrandPrimary(context: ClusterContext): boolean {
  const { myself } = context;
  const grandPrimary = myself.primary?.primary ?? null;
  if (grandPrimary === null || grandPrimary === myself) return false;
  context.log(
    "warning",
    `I'm a sub-replica! Reconfiguring myself as a replica of grandmaster ${grandPrimary.id}`,
  );
  setPrimary(context, grandPrimary);
  return true;
}

/**
 * Returns the primary to replicate after `claimant` has taken the last slot of our shard. While we were away, a replica
 * of our shard may have taken over, and some slots may then have moved to other shards. We prefer that successor,
 * because its shard is the one that is missing a replica. (In Redis, the choice depends on whose message arrives last.)
 */
function heirOf({ successor }: ClusterContext, claimant: ClusterNode): ClusterNode {
  // Checking the slot count also rules out a successor that was removed with CLUSTER FORGET.
  return successor?.isPrimary && successor.slotCount > 0 ? successor : claimant;
}

/** Replicates the node that got the last slot of our shard: it is the shard's primary now. */
export function followNewOwner(context: ClusterContext, owner: ClusterNode): void {
  context.log(
    "warning",
    `Configuration change detected. Reconfiguring myself as a replica of ${owner.id}`,
  );
  setPrimary(context, owner);
}

/**
 * Sends an UPDATE to a sender that claims a slot which another node owns under a greater epoch. At most one UPDATE is
 * sent per message. In a site it goes back on the link that carried the message, so that it arrives before a later pong
 * can renew the sender's lease.
 */
export function correctStaleClaim(
  context: ClusterContext,
  sender: ClusterNode,
  message: BusMessage,
  link: Link | null = sender.link,
): void {
  const { state } = context;
  for (const owner of state.nodes.values()) {
    if (owner.slotCount === 0 || owner === sender) continue;
    if (owner.configEpoch < message.configEpoch) continue;
    // Two primaries claim the same slot under the same epoch. The sender must learn that even if the owner is down.
    if (owner.configEpoch === message.configEpoch && !sender.isPrimary) continue;
    if (!state.claimsAnyOf(owner, message.slots)) continue;
    context.log(
      "verbose",
      `Node ${sender.id} has old slots configuration, sending an UPDATE message about ${owner.id}`,
    );
    sendUpdate(context, context.site === null ? sender.link : link, owner);
    return;
  }
}

function sendUpdate(context: ClusterContext, link: Link | null, about: ClusterNode): void {
  if (link === null) return;
  const body: UpdateBody = {
    type: "update",
    nodeId: about.id,
    configEpoch: about.configEpoch,
    slots: context.state.claimsOf(about),
  };
  context.send(link, context.message(body));
}

export function onUpdate(context: ClusterContext, body: UpdateBody): void {
  const node = context.state.find(body.nodeId);
  // Our slots have an owner that we have not met yet, and must not outbid (`failover/unheard-winner.ts`).
  if (node === null) context.epochAtStart = undefined;
  if (node === null || node.configEpoch >= body.configEpoch) return;
  if (node === context.myself) {
    onReminder(context, body);
    return;
  }
  if (node.isReplica) setNodeAsPrimary(context, node);
  noteHigherEpoch(context, node, body);
  adoptClaim(context, node, body.configEpoch, body.slots);
}

/**
 * Stores a primary's new config epoch. A replica requests votes for its primary's slots under that epoch, so it forgets
 * the slots that the primary has given away. Voters would otherwise let it take them, without their keys, from an owner
 * whose claim has not reached it. Only a higher epoch proves that a claim is newer than those that we know.
 */
export function noteHigherEpoch(
  context: ClusterContext,
  node: ClusterNode,
  { configEpoch, slots }: Pick<UpdateBody, "configEpoch" | "slots">,
): void {
  node.configEpoch = configEpoch;
  context.due.save = true;
  if (node !== context.myself.primary) return;
  context.state.give(withoutSlots(node.slots, slots), null);
  context.due.updateHealth = true;
}

/**
 * Handles the slots for which keys were loaded from disk, as Redis's verifyClusterConfigWithData does. We become the
 * owner of those without one. Keys in other nodes' slots are kept, and the slot is marked as importing, so that an
 * operator notices it.
 */
export function onDataLoaded(context: ClusterContext, slotsWithKeys: readonly number[]): void {
  const { state, myself } = context;
  if (myself.isReplica) return;
  for (const slot of slotsWithKeys) {
    const owner = state.owners[slot] ?? null;
    if (owner === myself || state.importingFrom.has(slot)) continue;
    if (owner === null) {
      context.log(
        "warning",
        `I have keys for unassigned slot ${slot}. Taking responsibility for it.`,
      );
      state.assign(slot, myself);
    } else {
      context.log(
        "warning",
        `I have keys for slot ${slot}, but the slot is assigned to another node. ` +
          "Setting it to importing state.",
      );
      state.setImporting(slot, owner);
    }
    context.due.save = true;
    context.due.updateHealth = true;
  }
}

/** Remembers which slot states the engine has received, and finds those that have changed since. */
export class SlotPublisher {
  private owners: SlotOwner[] = [];
  private readonly moves = new Map<number, string>();
  private hasPublished = false;

  /** Returns the slots whose state has changed since the last call; the first call returns all. */
  changes(context: ClusterContext): SlotStateRange[] {
    const { state } = context;
    const ranges: SlotStateRange[] = [];
    const changed = state.takeChangedSlots();
    if (changed === null) return ranges;
    if (!this.hasPublished) this.owners = new Array(SLOT_COUNT).fill("none");
    const anyMove = state.migratingTo.size + state.importingFrom.size + this.moves.size > 0;
    // The range being collected: it starts at slot `first` (-1 if there is none), its slots have all changed to the
    // owner `common`, and none of them is migrating or importing.
    let first = -1;
    let common: SlotOwner = "none";
    const endRange = (last: number): void => {
      if (first >= 0) ranges.push({ first, last, ...closedSlot, owner: common });
      first = -1;
    };
    for (let slot = 0; slot < SLOT_COUNT; slot++) {
      if ((slot & 7) === 0 && changed[slot >> 3] === 0) {
        endRange(slot - 1);
        slot += 7;
        continue;
      }
      const owner = ownerOf(context, state.owners[slot] ?? null);
      const hasMoved = anyMove && this.noteMove(context, slot);
      const isChanged = !this.hasPublished || hasMoved || owner !== this.owners[slot];
      if (first >= 0 && (!isChanged || hasMoved || owner !== common)) endRange(slot - 1);
      if (!isChanged) continue;
      this.owners[slot] = owner;
      if (anyMove && this.moves.has(slot)) {
        endRange(slot - 1);
        ranges.push({ first: slot, last: slot, ...slotState(context, slot) });
      } else if (first < 0) {
        first = slot;
        common = owner;
      }
    }
    endRange(SLOT_COUNT - 1);
    this.hasPublished = true;
    return ranges;
  }

  /** Returns true when the slot's migrating or importing state has changed. */
  private noteMove({ state }: ClusterContext, slot: number): boolean {
    const target = state.migratingTo.get(slot)?.id;
    const source = state.importingFrom.get(slot)?.id;
    const move = target === undefined && source === undefined ? undefined : `${target}<${source}`;
    if (move === this.moves.get(slot)) return false;
    if (move === undefined) this.moves.delete(slot);
    else this.moves.set(slot, move);
    return true;
  }
}

const closedSlot = { migratingTo: null, importingFrom: null };

export function slotState(context: ClusterContext, slot: number): SlotState {
  const { state } = context;
  return {
    owner: ownerOf(context, state.owners[slot] ?? null),
    migratingTo: state.migratingTo.get(slot)?.id ?? null,
    importingFrom: state.importingFrom.get(slot)?.id ?? null,
  };
}

function ownerOf({ myself }: ClusterContext, owner: ClusterNode | null): SlotOwner {
  if (owner === null) return "none";
  if (owner === myself) return "mine";
  return owner === myself.primary ? "replicated" : "other";
}
