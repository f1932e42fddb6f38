/**
 * Unblocks forwarded blocking commands, such as BLPOP, when the node that forwarded them stops responding. This runs on
 * the node that owns the key, because any element that it delivered to a failed node would be lost.
 */
import { error, type ReplyValue } from "../base/redis/reply.ts";
import { forwarderPrefix } from "../node/clients/plain-client.ts";
import type { ClusterRuntime } from "../node/cluster/cluster.ts";

/**
 * Nodes of all releases understand this error to mean that the command has not run, so a forwarding node that is still
 * alive resends the command.
 */
export const forwarderIsSilent: ReplyValue = error(
  "UNBLOCKED force unblock from blocking operation, instance state changed (the forwarding node does not answer)",
);

/** Unblocks the commands forwarded by nodes that no longer respond on the cluster bus. */
export function releaseSilentForwarders({ node, core: { queries } }: ClusterRuntime): void {
  const { blocked, call } = node.clients;
  if (blocked.size === 0 || call.suspended !== undefined) return;
  const silent = queries.dataNodeIds().filter((id) => {
    const other = queries.node(id);
    return other?.isFailed || other?.isSuspected;
  });
  if (silent.length === 0) return;
  const names = new Set(silent.map((id) => forwarderPrefix + id));
  // A node that has recovered stays flagged as failed for a while. A recent command from it shows that it is alive.
  const recentMs = node.clock.monotonicMs() - node.configuration.get("cluster-node-timeout") / 2;
  for (const { client } of [...blocked])
    if (names.has(client.name) && client.lastActiveMs < recentMs)
      node.execution.unblockByCommand(client, forwarderIsSilent);
}
