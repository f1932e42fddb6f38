/**
 * Warns before a cluster with one shard gets a second one. From then on, clients of the plain ports can no longer use
 * keys of different slots in a transaction or script.
 */

import type { ManagedNode } from "../../../remote/managed-node.ts";
import { infoNumber } from "../../../resp/info-fields.ts";
import type { ClusterManager } from "../manager/manager.ts";

const CONSEQUENCES =
  "Once a second primary has slots, commands, transactions and scripts with keys of several slots fail " +
  "with CROSSSLOT there; only MGET, MSET, DEL and the like are split. Job queues such as Sidekiq, " +
  "Celery and RQ stop working.";

/** Returns the only primary with slots, if it can be reached and some node has a plain port. */
export async function soleOwnerForPlainClients(
  manager: ClusterManager,
): Promise<ManagedNode | undefined> {
  const all = [...manager.nodes, ...manager.unreachable];
  const [owner, second] = all.filter(({ slots }) => slots.size > 0);
  if (owner === undefined || second !== undefined || !manager.nodes.includes(owner))
    return undefined;
  for (const node of manager.nodes) {
    node.hasPlainPort ??= await hasPlainPort(manager, node);
    if (node.hasPlainPort) return owner;
  }
  return undefined;
}

/** Call it before `target` gets slots. It warns once, and only if that ends a single shard with plain ports. */
export async function warnOfSecondShard(
  manager: ClusterManager,
  target: ManagedNode,
): Promise<void> {
  const owner = await soleOwnerForPlainClients(manager);
  if (owner === undefined || owner === target) return;
  manager.warnOnce(
    `${owner.address} is the only primary with slots, so clients of the plain ports can use any keys together. ` +
      `${CONSEQUENCES}`,
  );
}

async function hasPlainPort(manager: ClusterManager, node: ManagedNode): Promise<boolean> {
  const reply = await manager.tryCall(node, "INFO", "cluster");
  const fields = ["cluster_plain_port", "cluster_plain_tls_port", "cluster_plain_socket_enabled"];
  return fields.some((field) => (infoNumber(reply?.text ?? "", field) ?? 0) > 0);
}
