/** Decides, from the state of the deployment (`Fleet`), to which nodes the key browser sends its commands. */

import { type Fleet, type FleetNode, nodeAt } from "../../../deployment/fleet.ts";
import { wholeFleet } from "../../protocol.ts";

export interface Place {
  /** For commands with keys. */
  readonly target: string;
  /** True on a replica whose primary cannot be asked. */
  readonly isReadOnly: boolean;
  /** The targets of SCAN. */
  readonly sources: readonly string[];
  /** Primaries whose keys cannot be searched now. */
  readonly missing: readonly FleetNode[];
  /** The nodes whose keys are searched, as far as the user sees them. */
  readonly holders: readonly FleetNode[];
}

function isUnavailable({ problem, standing }: FleetNode): boolean {
  return problem !== null || standing === "failed";
}

function single(target: string, node: FleetNode | undefined, isReadOnly = false): Place {
  return { target, isReadOnly, sources: [target], missing: [], holders: node ? [node] : [] };
}

/** Follows the chain of replication upwards. After a forced failover, a fleet can have a second primary. */
function originOf(fleet: Fleet, replica: FleetNode): FleetNode | undefined {
  let node: FleetNode | undefined = replica;
  for (let steps = fleet.nodes.length; steps > 0 && node?.role === "replica"; steps--)
    node = nodeAt(fleet, node.primary);
  return node;
}

/** Returns undefined if a sentinel has no such group. */
export function placeOf(fleet: Fleet, group: string | undefined): Place | undefined {
  if (fleet.kind === "sentinel") {
    const primary = fleet.groups.find(({ name }) => name === group)?.primary;
    return primary === undefined ? undefined : single(primary, nodeAt(fleet, primary));
  }
  if (fleet.kind === "servers") {
    const self = fleet.nodes.find(({ isSelf }) => isSelf);
    if (self?.role !== "replica") return single(wholeFleet, self);
    const primary = originOf(fleet, self);
    const isUp = primary?.role === "primary" && !isUnavailable(primary);
    return isUp ? single(primary.address, primary) : single(wholeFleet, self, true);
  }
  const primaries = fleet.missingRight === null ? fleet.nodes.filter(({ slots }) => slots[0]) : [];
  const missing = primaries.filter(isUnavailable);
  const holders = primaries.filter((node) => !isUnavailable(node));
  // The scan of the whole fleet misses no key while slots move, but cannot pass a shard that is down.
  const sources = missing.length === 0 ? [wholeFleet] : holders.map(({ address }) => address);
  return { target: wholeFleet, isReadOnly: false, sources, missing, holders };
}

/** Returns undefined if the user does not see the numbers. */
export function keyCountIn({ holders }: Place, database: number): number | undefined {
  if (holders.length === 0 || holders.some(({ facts }) => facts === null)) return undefined;
  const counts = holders.flatMap(({ facts }) => facts?.keys ?? []);
  return counts.reduce((sum, [each, count]) => sum + (each === database ? count : 0), 0);
}

/** Those that have keys, and outside of a cluster the sixteen that a server has by default. */
export function databasesOf(fleet: Fleet, { holders }: Place, current: number): number[] {
  const usual = Array.from({ length: fleet.kind === "cluster" ? 1 : 16 }, (_, at) => at);
  const used = holders.flatMap(({ facts }) => facts?.keys.map(([database]) => database) ?? []);
  return [...new Set([...usual, ...used, current])].sort((a, b) => a - b);
}
