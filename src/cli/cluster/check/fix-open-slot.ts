/** Repairs a slot whose migration was interrupted. */

import type { ManagedNode } from "../../../remote/managed-node.ts";
import type { ClusterManager } from "../manager/manager.ts";
import { canHoldSlots } from "../move/module-values.ts";
import { moveSlot, moveStrayKeys } from "../move/move-slot.ts";
import {
  closeSlot,
  countKeysInSlot,
  nodeWithMostKeys,
  setSlot,
  takeSlotFromAll,
} from "../move/slots.ts";
import { refuseWithoutPrimaries } from "./fix-coverage.ts";
import { protectStrandedKeys } from "./stranded-keys.ts";

interface OpenSlot {
  readonly slot: number;
  readonly owner: ManagedNode;
  readonly migrating: readonly ManagedNode[];
  /** Also nodes that have keys of the slot without any reason. */
  readonly importing: readonly ManagedNode[];
}

export async function fixOpenSlot(manager: ClusterManager, slot: number): Promise<boolean> {
  await protectStrandedKeys(manager, [slot]);
  refuseWithoutPrimaries(manager, "open slots");
  manager.log("info", `>>> Fixing open slot ${slot}\n`);
  const open = await examine(manager, slot);
  if (open === undefined) return false;
  const { migrating, importing } = open;
  if (migrating.length === 1 && importing.length === 1) {
    const source = migrating[0]!;
    const target = importing[0]!;
    if (!(await canHoldSlots(manager, [source], target, [slot]))) return false;
    manager.log(
      "info",
      `>>> Case 1: Moving slot ${slot} from ${source.address} to ${target.address}\n`,
    );
    return moveSlot(manager, source, target, slot);
  }
  if (migrating.length === 0 && importing.length > 0) return moveToOwner(manager, open);
  if (migrating.length === 1 && importing.length > 1) return chooseTarget(manager, open);
  return closeAtSource(manager, open);
}

/** Finds the nodes that take part. If the owner is not clear, it chooses one. */
async function examine(manager: ClusterManager, slot: number): Promise<OpenSlot | undefined> {
  const counts = new Map<ManagedNode, number>();
  for (const node of manager.primaries) {
    const count = await countKeysInSlot(manager, node, slot);
    if (count === undefined) return undefined;
    counts.set(node, count);
  }
  const hasKeys = (node: ManagedNode): boolean => (counts.get(node) ?? 0) > 0;
  const claimants = manager.primaries.filter((node) => {
    if (node.slots.has(slot)) return true;
    if (!hasKeys(node)) return false;
    manager.log(
      "warning",
      `*** Found keys about slot ${slot} in non-owner node ${node.address}!\n`,
    );
    return true;
  });
  let owner = claimants.length === 1 ? claimants[0] : undefined;
  let migrating = manager.primaries.filter((node) => node.migrating.has(slot));
  let importing = manager.primaries.filter((node) => {
    if (migrating.includes(node)) return false;
    if (node.importing.has(slot)) return true;
    if (node === owner || !hasKeys(node)) return false;
    manager.log("warning", `*** Found keys about slot ${slot} in node ${node.address}!\n`);
    return true;
  });
  if (migrating.length > 0) manager.output.print(`Set as migrating in: ${addresses(migrating)}\n`);
  if (importing.length > 0) manager.output.print(`Set as importing in: ${addresses(importing)}\n`);

  if (owner === undefined) {
    owner = await chooseOwner(manager, slot);
    if (owner === undefined) return undefined;
    migrating = migrating.filter((node) => node !== owner);
    importing = importing.filter((node) => node !== owner);
  }
  for (const node of claimants) {
    if (node === owner) continue;
    const isChanged =
      (await setSlot(manager, node, slot, "node", owner)) &&
      (await setSlot(manager, node, slot, "importing", owner));
    if (!isChanged) return undefined;
    node.slots.delete(slot);
    migrating = migrating.filter((each) => each !== node);
    importing = [...importing.filter((each) => each !== node), node];
  }
  return { slot, owner, migrating, importing };
}

async function chooseOwner(
  manager: ClusterManager,
  slot: number,
): Promise<ManagedNode | undefined> {
  manager.log(
    "info",
    ">>> No single clear owner for the slot, selecting an owner by # of keys...\n",
  );
  const owner = await nodeWithMostKeys(manager, manager.nodes, slot);
  if (owner === undefined) {
    manager.log("error", "[ERR] Can't select a slot owner. Impossible to fix.\n");
    return undefined;
  }
  if (!(await canHoldSlots(manager, manager.primaries, owner, [slot]))) return undefined;
  manager.log("warning", `*** Configuring ${owner.address} as the slot owner\n`);
  const isOwner =
    (await closeSlot(manager, owner, slot)) && (await takeSlotFromAll(manager, owner, slot));
  return isOwner ? owner : undefined;
}

/** No node gives the slot away, but some have keys of it. */
async function moveToOwner(
  manager: ClusterManager,
  { slot, owner, importing }: OpenSlot,
): Promise<boolean> {
  manager.log(
    "info",
    `>>> Case 2: Moving all the ${slot} slot keys to its owner ${owner.address}\n`,
  );
  for (const node of importing) {
    if (node === owner) continue;
    if (!(await moveSlot(manager, node, owner, slot, { onlyKeys: true }))) return false;
    manager.log("info", `>>> Setting ${slot} as STABLE in ${node.address}\n`);
    if (!(await closeSlot(manager, node, slot))) return false;
  }
  for (const node of manager.primaries) {
    if (node !== owner && !(await setSlot(manager, node, slot, "node", owner))) return false;
  }
  return true;
}

/** One node gives the slot away, and several expect it. It goes to the one that the giving node names. */
async function chooseTarget(manager: ClusterManager, open: OpenSlot): Promise<boolean> {
  const { slot, migrating, importing } = open;
  const source = migrating[0]!;
  for (const node of importing) {
    if (((await countKeysInSlot(manager, node, slot)) ?? 0) > 0) return gather(manager, open);
  }
  const target = importing.find(({ id }) => id === source.migrating.get(slot));
  if (target === undefined) {
    manager.log(
      "info",
      `>>> Case 3: Closing slot ${slot} on both migrating and importing nodes.\n`,
    );
    return closeAll(manager, slot, [source, ...importing]);
  }
  if (!(await canHoldSlots(manager, [source], target, [slot]))) return false;
  manager.log(
    "info",
    `>>> Case 3: Moving slot ${slot} from ${source.address} to ${target.address} and closing it on ` +
      "all the other importing nodes.\n",
  );
  if (!(await moveSlot(manager, source, target, slot))) return false;
  return closeAll(
    manager,
    slot,
    importing.filter((node) => node !== target),
  );
}

/** One node gives the slot away, but no other expects it. */
async function closeAtSource(manager: ClusterManager, open: OpenSlot): Promise<boolean> {
  const { slot, owner, migrating } = open;
  const [source] = migrating;
  // The node that took the slot was the only one with an open migration.
  if (source === undefined) return true;
  const canClose =
    migrating.length === 1 &&
    (source === owner || (await countKeysInSlot(manager, source, slot)) === 0);
  if (!canClose) return gather(manager, open);
  manager.log("info", `>>> Case 4: Closing slot ${slot} on ${source.address}\n`);
  return closeSlot(manager, source, slot);
}

async function closeAll(
  manager: ClusterManager,
  slot: number,
  nodes: readonly ManagedNode[],
): Promise<boolean> {
  for (const node of nodes) if (!(await closeSlot(manager, node, slot))) return false;
  return true;
}

/** For all other states, which redis-cli does not repair. */
async function gather(manager: ClusterManager, { slot, owner }: OpenSlot): Promise<boolean> {
  manager.log(
    "info",
    `>>> Case 5: Moving all the ${slot} slot keys to its owner ${owner.address} and closing it on all nodes.\n`,
  );
  if (!(await closeAll(manager, slot, [owner, ...manager.primaries]))) return false;
  for (const node of manager.primaries) {
    if (node === owner) continue;
    const count = await countKeysInSlot(manager, node, slot);
    if (count === undefined) return false;
    if (count > 0 && !(await moveStrayKeys(manager, node, owner, slot))) return false;
  }
  return true;
}

function addresses(nodes: readonly ManagedNode[]): string {
  return nodes.map(({ address }) => address).join();
}
