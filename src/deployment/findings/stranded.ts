/**
 * Finds keys that no node serves although no owner of slots is known to be lost: those of a forgotten primary, and
 * those that a migration has moved to a lost node. The judge and `atoll recover` use it.
 */
import { counted } from "../../base/text/format.ts";
import { remedy } from "../../health/remedy.ts";
import { doOverlap, type Fleet, type FleetNode, keyCountOf, nodeAt, viewOf } from "../fleet.ts";
import { about, allSlotCount, type Finding, isDown, recovery, slotSumOf } from "./finding.ts";

/**
 * Returns the replicas that have the keys of slots without an owner. A replica refuses to forget its own primary, so
 * it still knows those slots.
 */
export function strandedReplicas(fleet: Fleet): FleetNode[] {
  if (slotSumOf(fleet.nodes) === allSlotCount) return [];
  const owned = fleet.nodes.flatMap(({ slots }) => slots);
  return fleet.nodes.filter((node) => {
    const primary = nodeAt(fleet, node.primary);
    const isOrphan = primary === undefined || (isDown(primary) && primary.slots.length === 0);
    if (node.role !== "replica" || !isOrphan || keyCountOf(node) === 0) return false;
    const slots = viewOf(node)?.primarySlots;
    return slots === undefined || (slots.length > 0 && !doOverlap(slots, owned));
  });
}

/** A migration key by key whose source still sends clients to a lost target. */
export interface BrokenMove {
  readonly source: FleetNode;
  readonly lost: FleetNode;
  readonly slots: readonly number[];
}

export function brokenMoves({ nodes }: Fleet): BrokenMove[] {
  return nodes.filter(isDown).flatMap((lost) =>
    nodes.flatMap((source) => {
      // A node shows its migrations only in its own view.
      const slots = (viewOf(source)?.migrating ?? source.migrating ?? [])
        .filter(([, target]) => target === lost.id || target === lost.address)
        .map(([slot]) => slot);
      return slots.length > 0 ? [{ source, lost, slots }] : [];
    }),
  );
}

export function lostTargets(fleet: Fleet): Finding[] {
  const moves = brokenMoves(fleet);
  const count = moves.flatMap(({ slots }) => slots).length;
  const targets = [...new Set(moves.map(({ lost }) => lost))];
  return about(targets, "bad", "lost-target", ({ names, pick }) => [
    `${names} stopped answering while ${counted(count, "slot was", "slots were")} being moved to ` +
      `${pick("it", "them")}: the keys that have already moved are not served.`,
    remedy("start-nodes", { nodes: names }),
    recovery(fleet),
  ]);
}
