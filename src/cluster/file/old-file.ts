/**
 * A node may return with an old nodes.conf: from a backup, or because the disk has lost the last version. It then shows
 * an epoch that is smaller than the one it had. The other nodes tell it its own slots and epoch (an UPDATE about the node
 * itself), and ignore its old role meanwhile. (Redis ignores such a message, and may lose the slots: nobody claims them
 * any more.)
 */
import type { BusMessage, UpdateBody } from "../bus/message.ts";
import type { ClusterContext } from "../context.ts";
import { distrustRole } from "../failover/health.ts";
import { becomePrimary } from "../membership/roles.ts";
import { countSlots, slotNumbers, withoutSlots } from "../slots/slot-bitmap.ts";
import type { ClusterNode, Link } from "../state.ts";

/**
 * Returns true if the sender's role and slots are old, and must not be used. A node that does not learn from us, as those
 * of Redis, is believed after a node timeout.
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

/** Handles an UPDATE about this node, with an epoch that we do not remember. */
export function onReminder(context: ClusterContext, { configEpoch, slots }: UpdateBody): void {
  const { state, myself, facts, handOver } = context;
  if (myself.isReplica && (facts.linkUp || facts.lastContactMs !== 0)) {
    // Our data is that of another primary by now.
    context.log("warning", "Discarding UPDATE message about myself.");
    return;
  }
  let taken = withoutSlots(slots, myself.slots);
  for (const owner of state.ownersOf(taken)) {
    if (owner.configEpoch > configEpoch) taken = withoutSlots(taken, owner.slots);
  }
  // A failover has overtaken the message. As a primary without slots, this node would never rejoin its shard.
  if (myself.isReplica && countSlots(taken) === 0) return;
  context.log(
    "warning",
    `nodes.conf is old: other nodes know this one as a master with epoch ${configEpoch}.`,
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
  // The data may be as old as the file. Then a replica should take over.
  handOver.isPossible = true;
  handOver.hasOldFile = true;
  // Once the corrected file is saved, no other node will remind us again.
  state.wasSetBack = true;
  distrustRole(context);
  context.due.save = true;
}
