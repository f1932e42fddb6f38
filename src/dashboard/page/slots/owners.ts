/**
 * Works out the owner of each slot from the node list that the page already has (`Fleet`), without further requests.
 */

import { allSlotCount } from "../../../deployment/findings/finding.ts";
import type { Fleet } from "../../../deployment/fleet.ts";
import { type Row, shardsOf } from "../data/shards.ts";

export type Owner = Pick<Row, "node" | "colour">;

export interface Ownership {
  /** In the order of their first slots, so that neighbours differ in colour, and a failover changes none. */
  readonly owners: readonly Owner[];
  readonly bySlot: readonly (Owner | undefined)[];
  readonly unownedCount: number;
  /** The address of the target, for each slot that is being moved. */
  readonly moves: ReadonlyMap<number, string>;
}

export function ownershipOf(fleet: Fleet): Ownership {
  const owners = shardsOf(fleet)
    .map(([head]) => head!)
    .filter(({ node }) => node.role === "primary" && node.slots.length > 0);
  const bySlot = new Array<Owner | undefined>(allSlotCount).fill(undefined);
  for (const owner of owners)
    for (const [first, last] of owner.node.slots) bySlot.fill(owner, first, last + 1);
  return {
    owners,
    bySlot,
    unownedCount: bySlot.filter((owner) => owner === undefined).length,
    moves: new Map(fleet.nodes.flatMap(({ migrating }) => migrating)),
  };
}

/** Returns undefined for anything but the number of a slot. */
export function slotOf(text: string | null): number | undefined {
  return /^\d{1,5}$/.test(text ?? "") && Number(text) < allSlotCount ? Number(text) : undefined;
}
