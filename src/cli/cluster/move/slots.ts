/** The commands that change who owns a slot. Each returns false, after printing the error, if the node refuses. */

import type { ManagedNode } from "../../../remote/managed-node.ts";
import { forEachDatabase } from "../manager/databases.ts";
import type { ClusterManager } from "../manager/manager.ts";
import { warnOfSecondShard } from "./second-shard.ts";

export type SlotState = "importing" | "migrating" | "node";

export async function setSlot(
  manager: ClusterManager,
  at: ManagedNode,
  slot: number,
  state: SlotState,
  other: ManagedNode,
): Promise<boolean> {
  const reply = await manager.call(at, "CLUSTER", "SETSLOT", String(slot), state, other.id);
  return reply !== undefined;
}

/** Ends the migration of a slot on one node. */
export async function closeSlot(
  manager: ClusterManager,
  at: ManagedNode,
  slot: number,
): Promise<boolean> {
  return (await manager.call(at, "CLUSTER", "SETSLOT", String(slot), "STABLE")) !== undefined;
}

/** Makes a node forget the owner of a slot. It is no error if there is none. */
async function clearOwner(
  manager: ClusterManager,
  at: ManagedNode,
  slot: number,
): Promise<boolean> {
  const reply = await manager.tryCall(at, "CLUSTER", "DELSLOTS", String(slot));
  if (reply === undefined) return false;
  if (reply.type !== "error" || /already unassigned/.test(reply.text)) return true;
  manager.printReplyError(at, reply.text);
  return false;
}

/** Makes a node the owner of a slot, with a new epoch so that the other nodes accept it. */
export async function takeSlot(
  manager: ClusterManager,
  owner: ManagedNode,
  slot: number,
): Promise<boolean> {
  const number = String(slot);
  // In one transaction, so that no message from another node comes between.
  for (const command of [
    ["MULTI"],
    ["CLUSTER", "DELSLOTS", number],
    ["CLUSTER", "ADDSLOTS", number],
    ["CLUSTER", "SETSLOT", number, "STABLE"],
    ["CLUSTER", "BUMPEPOCH"],
  ]) {
    if ((await manager.call(owner, ...command)) === undefined) return false;
  }
  const reply = await manager.call(owner, "EXEC");
  const added = reply?.items[1];
  if (added?.type === "error") manager.printReplyError(owner, added.text);
  if (added === undefined || added.type === "error") return false;
  owner.slots.add(slot);
  return true;
}

/**
 * Makes a node the only owner of a slot. The others give the slot up first: a node that learns of a new owner deletes
 * the keys of a slot that it still owns.
 */
export async function takeSlotFromAll(
  manager: ClusterManager,
  owner: ManagedNode,
  slot: number,
): Promise<boolean> {
  await warnOfSecondShard(manager, owner);
  for (const node of manager.primaries) {
    if (node !== owner && !(await clearOwner(manager, node, slot))) return false;
    node.slots.delete(slot);
  }
  return takeSlot(manager, owner, slot);
}

/** Returns undefined if the node does not say. */
export async function countKeysInSlot(
  manager: ClusterManager,
  at: ManagedNode,
  slot: number,
): Promise<number | undefined> {
  const counts = await forEachDatabase(manager, at, async () => {
    const reply = await manager.call(at, "CLUSTER", "COUNTKEYSINSLOT", String(slot));
    return reply === undefined ? undefined : Number(reply.text);
  });
  return counts?.reduce((sum, count) => sum + count, 0);
}

/** Returns, for each primary, those of `slots` in which it has keys. */
export async function holdingsOf(
  manager: ClusterManager,
  slots: readonly number[],
  nodes: readonly ManagedNode[] = manager.primaries,
): Promise<Map<ManagedNode, ReadonlySet<number>>> {
  const holdings = new Map<ManagedNode, ReadonlySet<number>>();
  for (const node of nodes) {
    const counts = await forEachDatabase(manager, node, () =>
      manager.callForEach(node, ["CLUSTER", "COUNTKEYSINSLOT"], slots.map(String)),
    );
    const hasKeys = (index: number) => counts?.some((each) => Number(each[index]?.text) > 0);
    holdings.set(node, new Set(slots.filter((_, index) => hasKeys(index))));
  }
  return holdings;
}

/** Returns the primary with the most keys in a slot; the first one if none has any. */
export async function nodeWithMostKeys(
  manager: ClusterManager,
  nodes: readonly ManagedNode[],
  slot: number,
): Promise<ManagedNode | undefined> {
  let found: ManagedNode | undefined;
  let most = -1;
  for (const node of nodes) {
    if (node.isReplica) continue;
    const count = await countKeysInSlot(manager, node, slot);
    if (count === undefined) return undefined;
    if (count <= most) continue;
    most = count;
    found = node;
  }
  return found;
}
