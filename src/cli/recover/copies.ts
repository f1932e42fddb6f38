/**
 * Finds and ranks the copies of a lost primary for `atoll recover`. One copy is better than another only if its history
 * contains all writes of the other. Offsets of different histories prove nothing, and neither do numbers of keys.
 */
import { commonOffset, type Lineage } from "../../base/redis/lineage.ts";
import {
  doOverlap,
  type Fleet,
  type FleetNode,
  keyCountOf,
  nodeAt,
  replicasOf,
  viewOf,
} from "../../deployment/fleet.ts";
import {
  announcedAddress,
  isPresent,
  missingNodes,
  nodeName,
  nodeNames,
  type Situation,
} from "./situation.ts";

export interface Succession {
  readonly heir: FleetNode;
  /** Set if the operator must choose among these copies. Until then, `heir` is merely one of them. */
  readonly rivals?: readonly FleetNode[];
}

export function offsetOf({ facts }: FleetNode): number {
  return facts?.replication.fileOffset ?? facts?.replication.offset ?? 0;
}

export function missingDataOf({ facts }: FleetNode): string | undefined {
  return facts?.replication.shortfall ?? (facts?.fileDamage && "its files were damaged");
}

/** Returns undefined for a replica that has restarted with its keys, but without their history. */
export function lineageOf(node: FleetNode): Lineage | undefined {
  const descent = node.facts?.replication.descent;
  return descent && { ...descent, offset: offsetOf(node) };
}

/** Returns the offset up to which both copies have the same writes, or -1 if they are not known to be related. */
export function sharedOffset(one: FleetNode, other: FleetNode): number {
  const own = lineageOf(one);
  const others = lineageOf(other);
  return own && others ? commonOffset(own, others) : -1;
}

/** Returns true if the history of `one` is known to include the last write of `other`. */
export function contains(one: FleetNode, other: FleetNode): boolean {
  const writtenOffset = other.facts?.replication.descent?.offset ?? Infinity;
  return one === other || sharedOffset(one, other) >= writtenOffset;
}

/** Returns the replicas that follow a missing node without slots. They may have missed a failover. */
export function strayCopies(fleet: Fleet): FleetNode[] {
  return fleet.nodes.filter((node) => {
    const primary = nodeAt(fleet, node.primary);
    const isOrphan = primary === undefined || (!isPresent(primary) && primary.slots.length === 0);
    return node.role === "replica" && isPresent(node) && isOrphan && keyCountOf(node) > 0;
  });
}

/** Returns the running replicas of a lost primary, and of the earlier primaries of its shard. */
export function copiesOf(fleet: Fleet, lost: FleetNode): FleetNode[] {
  const replicas = replicasOf(fleet, lost).filter(isPresent);
  const isOfShard = (node: FleetNode): boolean =>
    nodeAt(fleet, node.primary)?.primary === lost.address ||
    doOverlap(viewOf(node)?.primarySlots ?? [], lost.slots) ||
    replicas.some((replica) => sharedOffset(node, replica) > 0);
  return [...new Set([...replicas, ...strayCopies(fleet).filter(isOfShard)])];
}

export function isNamed(situation: Situation, node: FleetNode, names: readonly string[]): boolean {
  return names.includes(nodeName(situation, node)) || names.includes(announcedAddress(node));
}

/** Returns why --keep cannot name these nodes. It may name a primary, which an interrupted run may have promoted. */
export function keptNamesProblem(
  situation: Situation,
  names: readonly string[],
): string | undefined {
  const { fleet } = situation;
  const shards = missingNodes(fleet).map((lost) => copiesOf(fleet, lost));
  const owners = fleet.nodes.filter((node) => isPresent(node) && node.slots.length > 0);
  const members = fleet.nodes.filter(({ facts }) => facts?.durable);
  const known = [...shards.flat(), ...owners, ...members];
  const unknown = names.find((name) => !known.some((node) => isNamed(situation, node, [name])));
  if (unknown !== undefined)
    return `${unknown} is not a running copy of a lost primary; atoll recover without --keep lists the copies`;
  const twins = shards
    .map((copies) => copies.filter((node) => isNamed(situation, node, names)))
    .find((kept) => kept.length > 1);
  return twins && `${nodeNames(situation, twins)} are copies of the same shard; keep only one`;
}

/**
 * Takes the copy that the operator has named, or else one that contains all others. An incomplete copy never wins over
 * a complete one by itself, because only the operator can tell which loss is smaller.
 */
export function successionOf(
  situation: Situation,
  copies: readonly FleetNode[],
  keptNames: readonly string[],
): Succession | undefined {
  const kept = copies.find((node) => isNamed(situation, node, keptNames));
  if (kept !== undefined) return { heir: kept };
  const rivals = credibleCopies(copies);
  const pool = rivals.length > 0 ? rivals : copies;
  const eligible = pool.some(isWhole) ? pool.filter(isWhole) : pool;
  const heir = eligible.find((node) => rivals.every((other) => contains(node, other)));
  return heir ? { heir } : eligible[0] && { heir: eligible[0], rivals };
}

function isWhole(node: FleetNode): boolean {
  return missingDataOf(node) === undefined;
}

/**
 * An empty copy competes only if its history may have deleted the keys of the others. Otherwise it has lost them, or
 * has never received them.
 */
function credibleCopies(copies: readonly FleetNode[]): FleetNode[] {
  const filled = copies.filter((node) => keyCountOf(node) > 0);
  if (filled.length === 0) return [];
  const mayBeNewer = (node: FleetNode): boolean =>
    lineageOf(node) !== undefined && !filled.some((other) => contains(other, node));
  return copies.filter((node) => filled.includes(node) || (isWhole(node) && mayBeNewer(node)));
}
