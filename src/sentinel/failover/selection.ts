/** Chooses the replica to promote. */
import type { Context } from "../context.ts";
import { findServer, isReachable } from "../groups.ts";
import type { Group, Server } from "../state.ts";
import { hasInfo, type KnownServer } from "../watch/roles.ts";

/**
 * The lowest priority wins, then the greatest offset, then the smallest run ID. So each leader would choose the same.
 */
export function selectReplica(
  context: Context,
  group: Group,
  among = group.replicas,
): Server | undefined {
  const history = group.primary.info?.replicationId;
  // A leader that has died may have promoted one already, and clients may have written to it.
  const isPromoted = ({ info }: KnownServer): number =>
    Number(info.role === "master" && info.formerReplicationId === history);
  // The offset of any other primary is of another history.
  const offsetOf = ({ info }: KnownServer): number => (info.role === "slave" ? info.offset : -1);
  // It has restarted without its data, and would wipe the others.
  const isBlank = ({ info }: KnownServer): number => Number(info.linkDownMs < 0 && !info.hasKeys);
  return among
    .filter(hasInfo)
    .filter((replica) => isFit(context, group, replica) && !isForeign(context, group, replica))
    .sort(
      (left, right) =>
        isPromoted(right) - isPromoted(left) ||
        Number(left.role === "master") - Number(right.role === "master") ||
        isBlank(left) - isBlank(right) ||
        left.info.priority - right.info.priority ||
        offsetOf(right) - offsetOf(left) ||
        (left.info.runId < right.info.runId ? -1 : 1),
    )[0];
}

/** Its address may have gone to a replica of another group. */
function isForeign(context: Context, group: Group, { info }: Server): boolean {
  const history = group.primary.info?.replicationId;
  if (history === undefined || !info?.isLinkUp || info.primary === undefined) return false;
  const isRelated = history === info.replicationId || history === info.formerReplicationId;
  return !isRelated && findServer(context, group, info.primary) === undefined;
}

/** Returns true if the replica may be promoted at all. */
function isFit(
  { nowMs, state: { periods } }: Context,
  group: Group,
  replica: KnownServer,
): boolean {
  const { primary, settings, emptiedMs } = group;
  const { info, contact } = replica;
  // Priority 0 is the operator's "never".
  if (info.priority === 0 || info.isLoading || !isReachable(replica)) return false;
  // It is the primary itself, under a second address.
  if (info.runId === primary.info?.runId) return false;
  // What we know of it must be recent. While the primary is down, it is asked more often.
  if (nowMs - contact.lastValidPongMs > 5 * periods.ping) return false;
  const isPrimaryDown = primary.downSinceMs !== 0;
  if (nowMs - replica.infoMs > (isPrimaryDown ? 5 * periods.ping : 3 * periods.info)) return false;
  // However old its data is, the emptied primary has less.
  if (emptiedMs !== 0) return true;
  // Where all are replicas of each other, no link comes back.
  if (primary.info?.role === "slave" && info.offset >= primary.info.offset) return true;
  // It must have had its link until shortly before the primary's trouble began.
  const troubleMs = Math.min(
    primary.downSinceMs || nowMs,
    primary.role === "slave" ? primary.roleSinceMs : nowMs,
  );
  return info.linkDownMs <= nowMs - troubleMs + 10 * settings.downAfterMs;
}
