/**
 * Summarizes the keeper's status from what the nodes of a site report. A site is a cluster run by `atoll up --join`.
 */

import { type BackupStatus, type Health, type KeeperState, takesSteps } from "../health/site.ts";
import { type Fullness, fullnessOf, type ShardMemory } from "../resp/site-memory.ts";
import type { Fleet, FleetNode } from "./fleet.ts";

export interface Keeping {
  /** `absent` only if no box process runs at all. */
  readonly state: KeeperState;
  readonly next: string;
  /** True if it undoes changes that are made by hand. */
  readonly isActive: boolean;
  /** The verdict on the site. A node that no box has started has none. */
  readonly health: Health | undefined;
  readonly backup: BackupStatus | undefined;
  readonly fullness: Fullness | undefined;
  /** The nodes that belong to a box. */
  readonly nodes: readonly FleetNode[];
}

/** All boxes compute the same outlook, unless they are cut off from each other. Then that of this node's box counts. */
export function keepingOf(fleet: Fleet): Keeping | undefined {
  const nodes = fleet.nodes.filter(({ facts }) => facts?.keeper);
  if (fleet.kind !== "cluster" || nodes.length === 0) return undefined;
  const told = nodes.filter((node) => !isUnkept(node));
  const own = nodes.find(({ isSelf }) => isSelf);
  const source = own && !isUnkept(own) ? own : (told[0] ?? own ?? nodes[0]!);
  const { state, next, backup, health } = source.facts!.keeper!;
  const fullness = fullnessOf(nodes.flatMap(shardMemoryOf));
  return { state, next, isActive: takesSteps(state), health, backup, fullness, nodes };
}

function shardMemoryOf({ facts, slots }: FleetNode): ShardMemory[] {
  if (facts === null || slots.length === 0) return [];
  const { memoryBytes, ceilingBytes, evicts, limit } = facts;
  return [{ ...limit, usedBytes: memoryBytes, limitBytes: ceilingBytes, evicts }];
}

/** Returns the keeper's text without the parts that the reason of the verdict has, too. */
export function stepText({ next, health }: Keeping): string {
  const said = health?.reason.split("; ") ?? [];
  return next
    .split("; ")
    .filter((part) => !said.includes(part))
    .join("; ");
}

export function isUnkept({ facts }: FleetNode): boolean {
  return facts?.keeper?.state === "absent";
}

export function pausesKeeper({ facts }: FleetNode): boolean {
  return facts?.keeper?.isPausedHere === true;
}
