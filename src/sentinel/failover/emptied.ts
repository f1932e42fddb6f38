/**
 * A primary without files may restart faster than it is considered down. Its replicas would then replace their data by
 * none. So it is kept from serving them, and a replica takes over.
 */
import type { Context } from "../context.ts";
import { canElect } from "../groups.ts";
import type { Group, Server } from "../state.ts";
import { sendReplicaOf } from "../watch/roles.ts";
import { selectReplica } from "./selection.ts";

export function checkRestart(context: Context, group: Group): void {
  const { restart, primary } = group;
  const { info } = primary;
  if (restart === undefined || info === undefined || info.isLoading || group.emptiedMs !== 0)
    return;
  const isSettled = restart.replicas.every(
    ({ info: own }) => own?.replicationId === info.replicationId,
  );
  if (
    !info.hasStartedEmpty ||
    isSettled ||
    context.nowMs - restart.atMs > group.settings.failoverTimeoutMs
  ) {
    group.restart = undefined;
    return;
  }
  const holder = selectReplica(context, group, holdersOf(group));
  // Without an election to follow, the fence would only end the service.
  if (holder === undefined || !canElect(group)) return;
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

/** Returns the replicas that have keys from before the primary's restart. */
export function holdersOf({ restart, primary }: Group): Server[] {
  return (restart?.replicas ?? []).filter(
    ({ info }) => info?.hasKeys && info.replicationId !== primary.info?.replicationId,
  );
}
