/** Keeps slots with JSON documents away from servers that cannot hold them. */
import { keyHashSlot } from "../../../base/hash-slot.ts";
import type { ManagedNode } from "../../../remote/managed-node.ts";
import {
  documentsStayText,
  hasJson,
  jsonQuestion,
  scanForDocuments,
} from "../../../resp/capabilities.ts";
import { isError } from "../../../resp/reply.ts";
import { forEachDatabase } from "../manager/databases.ts";
import type { ClusterManager } from "../manager/manager.ts";

/** Returns false, after printing why, if `target` lacks JSON and one of the sources has documents in these slots. */
export async function canHoldSlots(
  manager: ClusterManager,
  sources: readonly ManagedNode[],
  target: ManagedNode,
  slots: readonly number[],
): Promise<boolean> {
  if (await knowsJson(manager, target)) return true;
  for (const source of sources) {
    if (!(await knowsJson(manager, source))) continue;
    source.documentSlots ??= await findDocumentSlots(manager, source);
    const { documentSlots } = source;
    if (documentSlots === undefined) return false;
    const slot = slots.find((each) => documentSlots.has(each));
    if (slot !== undefined)
      return manager.refuse(`[ERR] ${documentsStayText(slot, source.address, target.address)}\n`);
  }
  return true;
}

async function knowsJson(manager: ClusterManager, node: ManagedNode): Promise<boolean> {
  const answer = hasJson(await manager.tryCall(node, ...jsonQuestion));
  if (answer !== undefined) return answer;
  // The user may not run COMMAND. A name is looked up before the user's rights are.
  const reply = await manager.tryCall(node, "JSON.SET");
  return reply === undefined || !isError(reply, /unknown command/);
}

async function findDocumentSlots(
  manager: ClusterManager,
  node: ManagedNode,
): Promise<Set<number> | undefined> {
  const slots = new Set<number>();
  const scanned = await forEachDatabase(manager, node, async () => {
    let cursor = "0";
    do {
      // A move is safe without the right to SCAN: it fails at the document. But `fix` changes the owner first.
      const words = scanForDocuments(cursor);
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
