/**
 * Decides which monitored groups a tick can skip because they have nothing to do, which is nearly all of them. No group
 * is skipped for longer than the PING period, so any work that is not checked for here is done when the next PING is
 * due.
 */
import type { Context } from "../context.ts";
import type { Group, Instance } from "../state.ts";

/** Returns true if all is well, and no request is due. It runs for each group at each tick, so it allocates nothing. */
export function isAtRest(context: Context, group: Group): boolean {
  const { primary, replicas, peers } = group;
  if (group.failover || group.restart || group.doubt || group.rivals.length > 0) return false;
  if (group.disputedSinceMs !== 0 || primary.role !== "master" || primary.rebootMs !== 0)
    return false;
  if (!rests(context, group, primary)) return false;
  for (let at = 0; at < replicas.length; at++)
    if (!rests(context, group, replicas[at]!)) return false;
  for (let at = 0; at < peers.length; at++) if (!rests(context, group, peers[at]!)) return false;
  return true;
}

function rests({ nowMs, state: { periods } }: Context, group: Group, instance: Instance): boolean {
  const { contact } = instance;
  const sincePongMs = nowMs - contact.lastValidPongMs;
  if (!contact.isOpen || instance.downSinceMs !== 0) return false;
  if (sincePongMs >= periods.ping || sincePongMs >= group.settings.downAfterMs) return false;
  if (nowMs - instance.helloSentMs >= periods.publish) return false;
  if (instance.kind === "sentinel") return true;
  return (
    instance.subscription.isOpen &&
    !instance.isDemoted &&
    instance.info !== undefined &&
    instance.infoWantedMs <= instance.infoAskedMs &&
    nowMs - instance.infoAskedMs < periods.info
  );
}
