/**
 * The steps that turn empty nodes into a cluster, printing the same messages as redis-cli. Both `atoll cluster create`
 * and `atoll up` use them.
 */
import { SLOT_COUNT } from "../../../base/redis/hash-slot.ts";
import { describeNode, type ManagedNode, numbersOf } from "../../../remote/managed-node.ts";
import { waitForJoin } from "../manager/join.ts";
import type { ClusterTool } from "../manager/tool.ts";

/** With fewer primaries, no majority remains after a failure. redis-cli refuses them too. */
export const PRIMARIES_MIN = 3;

export const TWO_SHARDS =
  "Two shards do not fail over by themselves: the surviving primary alone is not a majority. " +
  "Add a witness or a third shard.";

/** The nodes that remain become additional replicas. */
export function countPrimaries(nodeCount: number, replicasPerPrimary: number): number {
  return Math.floor(nodeCount / (replicasPerPrimary + 1));
}

/** Returns how many replicas each of so many primaries gets at least; -1 if there are too few nodes. */
export function replicasOfShard(nodeCount: number, shards: number): number {
  return Math.floor(nodeCount / shards) - 1;
}

/** Plans equal shares of the slots, rounded to the nearest slot as in redis-cli. */
export function planSlots(tool: ClusterTool, primaries: readonly ManagedNode[]): void {
  tool.log("info", `>>> Performing hash slots allocation on ${tool.nodes.length} nodes...\n`);
  const startOf = (index: number): number => Math.round((SLOT_COUNT / primaries.length) * index);
  for (const [index, node] of primaries.entries()) {
    const first = startOf(index);
    const last = startOf(index + 1) - 1;
    tool.print(`Master[${index}] -> Slots ${first} - ${last}\n`);
    node.slots = new Set(numbersOf({ first, last }));
  }
}

export function planReplica(tool: ClusterTool, replica: ManagedNode, primary: ManagedNode): void {
  replica.primaryId = primary.id;
  tool.print(`Adding replica ${replica.address} to ${primary.address}\n`);
}

export function printPlan(tool: ClusterTool): void {
  for (const node of tool.nodes) {
    const { id, address, primaryId, isReplica } = node;
    tool.print(
      isReplica ? `S: ${id} ${address}\n   replicates ${primaryId}\n` : describeNode(node),
    );
  }
}

/**
 * Sends the plan to the nodes. `meetFirst` is the CLUSTER MEET that names the first one. Returns false after an error.
 */
export async function applyPlan(tool: ClusterTool, meetFirst: readonly string[]): Promise<boolean> {
  const { nodes } = tool;
  for (const node of nodes) {
    if (node.isReplica) continue;
    const slots = Array.from(node.slots, String);
    if ((await tool.call(node, "CLUSTER", "ADDSLOTS", ...slots)) === undefined) return false;
  }
  tool.log("info", ">>> Nodes configuration updated\n");
  tool.log("info", ">>> Assign a different config epoch to each node\n");
  for (const [index, node] of nodes.entries()) {
    await tool.tryCall(node, "CLUSTER", "SET-CONFIG-EPOCH", String(index + 1));
  }
  tool.log("info", ">>> Sending CLUSTER MEET messages to join the cluster\n");
  for (const node of nodes.slice(1)) {
    if ((await tool.call(node, ...meetFirst)) === undefined) return false;
  }
  if (!(await waitForJoin(tool))) return false;
  for (const node of nodes) {
    if (node.primaryId === undefined) continue;
    if ((await tool.call(node, "CLUSTER", "REPLICATE", node.primaryId)) === undefined) return false;
  }
  return true;
}
