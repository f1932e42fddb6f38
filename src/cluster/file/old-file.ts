/**
 * Corrects a node that restarts with an outdated nodes.conf, from a backup or because the disk lost the latest version.
 * Such a node announces a lower config epoch than it had before. The other nodes send it an UPDATE about itself, with
 * its slots and epoch, and ignore its outdated role meanwhile. (Redis ignores such an UPDATE and may lose the slots,
 * because no node claims them any more.)
 */
import type { BusMessage, UpdateBody } from "../bus/message.ts";
import type { ClusterContext } from "../context.ts";
import { distrustRole } from "../failover/health.ts";
import { becomePrimary } from "../membership/roles.ts";
import { countSlots, slotNumbers, withoutSlots } from "../slots/slot-bitmap.ts";
import type { ClusterNode, Link } from "../state.ts";

/**
 * Sends an UPDATE to a primary that announces a lower config epoch than it had before. Returns true if the role and
 * slots in its message are outdated and must be ignored. If it does not correct itself within a node timeout, which
 * Redis nodes never do, we accept what it says.
 */
export function remindOfLaterFile(
  context: ClusterContext,
  link: Link,
  sender: ClusterNode,
  message: BusMessage,
): boolean {
  const { nowMs, options } = context;
  const isOld =
    sender.isPrimary && sender.slotCount > 0 && message.configEpoch < sender.configEpoch;
  if (!isOld) {
    sender.outdatedMs = 0;
    return false;
  }
  if (sender.outdatedMs === 0) sender.outdatedMs = nowMs;
  if (nowMs - sender.outdatedMs > options.nodeTimeoutMs) return false;
  const { id: nodeId, configEpoch } = sender;
  const slots = context.state.claimsOf(sender);
  context.send(link, context.message({ type: "update", nodeId, configEpoch, slots }));
  return true;
}

/** Handles an UPDATE about this node itself, whose config epoch is higher than the one in our nodes.conf. */
export function onReminder(context: ClusterContext, { configEpoch, slots }: UpdateBody): void {
  const { state, myself, facts, handOver } = context;
  if (myself.isReplica && (facts.linkUp || facts.lastContactMs !== 0)) {
    // It is too late to take the slots back: we have already synchronized with another primary, and hold its data.
    context.log("warning", "Discarding UPDATE message about myself.");
    return;
  }
  let taken = withoutSlots(slots, myself.slots);
  for (const owner of state.ownersOf(taken)) {
    if (owner.configEpoch > configEpoch) taken = withoutSlots(taken, owner.slots);
  }
  // A failover has made the UPDATE obsolete, so stay a replica. As a primary without slots, this node would never
  // rejoin its shard.
  if (myself.isReplica && countSlots(taken) === 0) return;
  context.log(
    "warning",
    `nodes.conf is old: other nodes know this one as a master with epoch ${configEpoch}. ` +
      "Adopting that epoch and its slots.",
  );
  if (myself.isReplica) becomePrimary(context);
  myself.configEpoch = configEpoch;
  state.currentEpoch = Math.max(state.currentEpoch, configEpoch);
  state.closeAllSlots();
  const lost = withoutSlots(myself.slots, slots);
  state.give(lost, null);
  state.give(taken, myself);
  const lostSlots = slotNumbers(lost);
  if (lostSlots.length > 0) context.addLocalEffect({ kind: "deleteSlotKeys", slots: lostSlots });
  // Our data may be as outdated as nodes.conf was, so allow a replica with newer data to take over.
  handOver.isPossible = true;
  handOver.hasOldFile = true;
  // Persist the fact that nodes.conf was outdated. Once the corrected file is saved, no other node will tell us again.
  state.wasSetBack = true;
  distrustRole(context);
  context.due.save = true;
}
