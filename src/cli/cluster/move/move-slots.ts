/**
 * Moves many slots to one node. It migrates all slots of a source atomically if both nodes support that, and otherwise
 * moves them one by one, as redis-cli does.
 */

import { type ManagedNode, slotsText } from "../../../remote/managed-node.ts";
import type { ClusterManager } from "../manager/manager.ts";
import { commonFamily, moveAtOnce } from "./atomic-move.ts";
import { copyLibraries } from "./libraries.ts";
import { canHoldSlots } from "./module-values.ts";
import { moveSlot } from "./move-slot.ts";

export interface SlotMove {
  readonly source: ManagedNode;
  readonly slot: number;
}

/**
 * On a terminal, a bar shows the progress. Else `isShown` prints a line for each slot or source, or else a "#" per
 * slot.
 */
export async function moveSlots(
  manager: ClusterManager,
  moves: readonly SlotMove[],
  target: ManagedNode,
  isShown: boolean,
): Promise<boolean> {
  manager.beginProgress(`Moving slots to ${target.address}`, moves.length, "slots");
  try {
    for (const [source, own] of Map.groupBy(moves, (move) => move.source)) {
      const slots = own.map(({ slot }) => slot);
      if (!(await moveAll(manager, source, target, slots, isShown))) return false;
    }
    manager.progress?.finish();
    return true;
  } finally {
    manager.progress?.clear();
    manager.progress = undefined;
  }
}

async function moveAll(
  manager: ClusterManager,
  source: ManagedNode,
  target: ManagedNode,
  slots: readonly number[],
  isShown: boolean,
): Promise<boolean> {
  const { clusterOptions, output, progress } = manager;
  if (isStopped(manager)) return false;
  if (!(await canHoldSlots(manager, [source], target, slots))) return false;
  const isForced = clusterOptions.has("use-atomic-slot-migration");
  const family = (await commonFamily(manager, source, target)) ?? (isForced ? "valkey" : undefined);
  const hasLines = isShown && progress === undefined;
  const hasMarks = !isShown && progress === undefined;
  const announce = (): void => {
    output.print(`Moving slots ${slotsText(slots)} from ${source.address} to ${target.address}: `);
    output.flush();
  };
  const areLibrariesSame = await copyLibraries(manager, source, target);
  if (family !== undefined) {
    const move = { family, source, target, slots };
    // Redis overwrites the target's function libraries with the source's.
    if (!areLibrariesSame && family === "redis") {
      manager.log(
        isForced ? "error" : "warning",
        `*** An atomic migration from ${source.address} would replace function libraries of ${target.address}.\n`,
      );
    } else {
      if (hasLines) announce();
      const outcome = await moveAtOnce(manager, move);
      if (outcome === "failed") return false;
      if (outcome === "moved") {
        if (hasLines) output.print("OK\n");
        if (hasMarks) output.print("#".repeat(slots.length));
        progress?.advance(slots.length);
        return true;
      }
    }
    if (isForced) return false;
    // MIGRATE logs in as the operator, not as `masteruser`.
    manager.log("info", ">>> Moving the keys one by one instead\n");
  }
  const hasOneLine = hasLines && !manager.listsEachOf(slots.length);
  if (hasOneLine) announce();
  for (const slot of slots) {
    if (isStopped(manager)) return false;
    const options = { isShown: hasLines && !hasOneLine, hasLibraries: true };
    if (!(await moveSlot(manager, source, target, slot, options))) return false;
    if (hasMarks) output.print("#");
    progress?.advance(1);
    output.flush();
  }
  if (hasOneLine) output.print("OK\n");
  return true;
}

function isStopped(manager: ClusterManager): boolean {
  if (!manager.progressLines?.isStopping) return false;
  manager.log("error", "*** Stopped before all slots were moved.\n");
  return true;
}
