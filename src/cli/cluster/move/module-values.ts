/** Prevents moving slots that contain values of module types to a server that does not support those types. */
import { type BuiltInModule, builtInModules } from "../../../base/redis/built-in-modules.ts";
import { keyHashSlot } from "../../../base/redis/hash-slot.ts";
import type { ManagedNode } from "../../../remote/managed-node.ts";
import {
  hasModule,
  moduleQuestion,
  scanForValues,
  slotStaysText,
} from "../../../resp/capabilities.ts";
import { isError } from "../../../resp/reply.ts";
import { forEachDatabase } from "../manager/databases.ts";
import type { ClusterManager } from "../manager/manager.ts";

/**
 * Returns false, after printing why, if `target` lacks a module and one of the sources has its values in these slots.
 */
export async function canHoldSlots(
  manager: ClusterManager,
  sources: readonly ManagedNode[],
  target: ManagedNode,
  slots: readonly number[],
): Promise<boolean> {
  for (const module of builtInModules) {
    if (await knowsModule(manager, target, module)) continue;
    for (const source of sources) {
      if (!(await knowsModule(manager, source, module))) continue;
      const used = source.moduleSlots.get(module) ?? (await findUsedSlots(manager, source, module));
      if (used === undefined) return false;
      source.moduleSlots.set(module, used);
      const slot = slots.find((each) => used.has(each));
      if (slot === undefined) continue;
      const text = slotStaysText({ slot, module }, source.address, target.address);
      return manager.refuse(`[ERR] ${text}\n`);
    }
  }
  return true;
}

async function knowsModule(
  manager: ClusterManager,
  node: ManagedNode,
  module: BuiltInModule,
): Promise<boolean> {
  const answer = hasModule(await manager.tryCall(node, ...moduleQuestion(module)));
  if (answer !== undefined) return answer;
  // The user may not run COMMAND. A name is looked up before the user's rights are.
  const reply = await manager.tryCall(node, module.command.toUpperCase());
  return reply === undefined || !isError(reply, /unknown command/);
}

async function findUsedSlots(
  manager: ClusterManager,
  node: ManagedNode,
  module: BuiltInModule,
): Promise<Set<number> | undefined> {
  const slots = new Set<number>();
  const scanned = await forEachDatabase(manager, node, async () => {
    let cursor = "0";
    do {
      // A move is safe without the right to SCAN: it fails at the value. But `fix` changes the owner first.
      const words = scanForValues(module, cursor);
      const reply = await (manager.isFixing
        ? manager.call(node, ...words)
        : manager.tryCall(node, ...words));
      if (reply === undefined) return undefined;
      const [next, keys] = reply.items;
      for (const { text } of keys?.items ?? []) slots.add(keyHashSlot(text));
      cursor = next?.text ?? "0";
    } while (cursor !== "0");
    return true;
  });
  return scanned && slots;
}
