/**
 * Finds slots that have several owners, or keys on several nodes. `atoll cluster fix` moves all keys of such a slot to
 * one node.
 */

import { SLOT_COUNT } from "../../../base/redis/hash-slot.ts";
import type { ManagedNode } from "../../../remote/managed-node.ts";
import type { ClusterManager } from "../manager/manager.ts";
import { canHoldSlots } from "../move/module-values.ts";
import { moveStrayKeys } from "../move/move-slot.ts";
import {
  countKeysInSlot,
  holdingsOf,
  nodeWithMostKeys,
  setSlot,
  takeSlotFromAll,
} from "../move/slots.ts";

export async function checkOwners(manager: ClusterManager): Promise<boolean> {
  manager.log("info", ">>> Check for multiple slot owners...\n");
  const slots = Array.from({ length: SLOT_COUNT }, (_, slot) => slot);
  const holdings = await holdingsOf(manager, slots);
  let problems = 0;
  for (const slot of slots) {
    const owners = manager.primaries.filter(
      (node) => node.slots.has(slot) || holdings.get(node)?.has(slot),
    );
    if (owners.length <= 1) continue;
    manager.log("error", `[WARNING] Slot ${slot} has ${owners.length} owners:\n`);
    for (const { address } of owners) manager.log("error", `    ${address}\n`);
    if (!manager.isFixing) {
      problems++;
    } else if (!(await fixOwners(manager, slot, owners))) {
      return manager.refuse(`Failed to fix multiple owners for slot ${slot}\n`);
    }
  }
  if (problems === 0) manager.log("success", "[OK] No multiple owners found.\n");
  return problems === 0;
}

async function fixOwners(
  manager: ClusterManager,
  slot: number,
  owners: readonly ManagedNode[],
): Promise<boolean> {
  manager.log("info", `>>> Fixing multiple owners for slot ${slot}...\n`);
  const owner = (await nodeWithMostKeys(manager, owners, slot)) ?? owners[0];
  if (owner === undefined || !(await canHoldSlots(manager, owners, owner, [slot]))) return false;
  manager.log("info", `>>> Setting slot ${slot} owner: ${owner.address}\n`);
  if (!(await takeSlotFromAll(manager, owner, slot))) return false;
  for (const node of manager.primaries) {
    if (node === owner) continue;
    const count = await countKeysInSlot(manager, node, slot);
    if (count === undefined) return false;
    const isDone =
      count > 0
        ? await moveStrayKeys(manager, node, owner, slot)
        : await setSlot(manager, node, slot, "node", owner);
    if (!isDone) return false;
  }
  return true;
}
