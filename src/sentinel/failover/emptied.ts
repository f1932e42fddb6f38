/**
 * Protects replicas from a primary that has restarted empty, or from an older RDB file. It may restart before it is
 * considered down, and its replicas would then synchronize with it and lose their data. So the sentinel stops it from
 * serving them, and promotes a replica.
 */

import type { Context } from "../context.ts";
import { canElect } from "../groups.ts";
import type { Group, Server } from "../state.ts";
import { sendReplicaOf } from "../watch/roles.ts";
import type { ServerInfo } from "../watch/server-info.ts";
import { selectReplica } from "./selection.ts";

/** Fences a primary that has restarted, but only while that still saves the data of a replica. */
export function checkRestart(context: Context, group: Group): void {
  const { restart, primary } = group;
  const { info } = primary;
  if (restart === undefined || info === undefined || info.isLoading) return;
  if (group.emptiedMs !== 0) {
    // No replica has taken over, and somebody has made it a primary again.
    const isOverruled =
      info.role === "master" &&
      primary.infoAsOfMs - group.emptiedMs > group.settings.failoverTimeoutMs;
    if (!isOverruled) return;
    group.emptiedMs = 0;
  }
  // There is nothing to save if the primary has its data, or if all replicas have taken over its new history.
  const savedOffset = savedOffsetOf(group);
  const isSettled = restart.replicas.every(
    ({ info: own }) => own?.replicationId === info.replicationId && !isAhead(group, own),
  );
  if (
    !(info.hasStartedEmpty || hasLoadedOldCopy(group) || savedOffset !== undefined) ||
    isSettled ||
    context.nowMs - restart.atMs > group.settings.failoverTimeoutMs
  ) {
    group.restart = undefined;
    return;
  }
  // Only a reply of this moment shows that it is not too late.
  const holders = holdersOf(group).filter(({ infoMs }) => infoMs === context.nowMs);
  const holder = selectReplica(context, group, holders);
  // Without an election to follow, the fence would only end the service.
  if (holder === undefined || !canElect(group) || context.isUnsaved) return;
  group.emptiedMs = context.nowMs;
  group.holdUntilMs = 0;
  const text =
    `The primary ${context.label(primary.address)} of '${group.name}' has restarted without its data, which ` +
    `${context.label(holder.address)} still has. Failing over, so that the replicas keep it.`;
  context.log("warning", text);
  if (info.role !== "master") return;
  // A replica without a link accepts no writes and no replicas. Those that it has already are closed.
  sendReplicaOf(context, group, primary, holder.address);
  context.send(group, primary, ["CLIENT", "KILL", "TYPE", "slave"], { kind: "other" });
}

/** A server that never saves still has the file from its time as a replica, which is of an earlier history. */
function hasLoadedOldCopy({ restart, primary: { info } }: Group): boolean {
  const loaded = info?.formerReplicationId ?? "";
  return /[^0]/.test(loaded) && loaded !== restart?.replicationId && !info?.hasStartedEmpty;
}

/**
 * If the primary has loaded an RDB file of the history that it had before the restart, returns the offset of that file.
 * A primary that another sentinel has fenced may have gone back to the ID of that history.
 */
function savedOffsetOf({ restart, primary: { info } }: Group): number | undefined {
  if (restart === undefined || info === undefined || info.hasStartedEmpty) return undefined;
  if (info.formerReplicationId === restart.replicationId) return info.formerOffset;
  const isFenced = info.role === "slave" && info.replicationId === restart.replicationId;
  return isFenced ? info.offset : undefined;
}

/** Returns true if the replica has more of that history than the file. */
function isAhead(group: Group, { replicationId, offset }: ServerInfo): boolean {
  const savedOffset = savedOffsetOf(group) ?? Number.POSITIVE_INFINITY;
  return replicationId === group.restart?.replicationId && offset > savedOffset;
}

/** Returns the replicas that have keys from before the primary's restart. */
export function holdersOf(group: Group): Server[] {
  const { restart, primary } = group;
  return (restart?.replicas ?? []).filter(({ info }) => {
    if (savedOffsetOf(group) !== undefined) return info !== undefined && isAhead(group, info);
    if (!info?.hasKeys || info.replicationId === primary.info?.replicationId) return false;
    // A primary changes its ID for its first replica, and we may not know the new one yet.
    const isCutOff = !info.isLinkUp && !hasLoadedOldCopy(group);
    return isCutOff || info.replicationId === restart?.replicationId;
  });
}
