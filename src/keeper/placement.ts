/** Decides which boxes should hold the primary and the replicas of each shard. Used by `plan.ts`. */

import { SLOT_COUNT } from "../base/redis/hash-slot.ts";
import { assign } from "./assignment.ts";
import { counts, handicapOf, mayHoldCopy } from "./fitness.ts";
import { largerBoxFactor } from "./limits.ts";
import { heldBytes, type MemoryPlan, memoryOf } from "./memory-plan.ts";
import { countOf } from "./ranges.ts";
import { soleVoterOf } from "./site.ts";
import type { Box, BoxNode, Survey } from "./survey.ts";

export interface Shard {
  /** The shard's primary. In a new shard it owns no slots yet, and is undefined until a node has been chosen. */
  readonly primary: BoxNode | undefined;
  /**
   * For each box, its best node of this shard, including the primary. Replicas that cannot be kept up to date are left
   * out.
   */
  readonly copies: ReadonlyMap<Box, BoxNode>;
  /** The memory that one copy of the shard needs. For a new shard, this is an estimate. */
  readonly bytes: number;
}

export interface LiveShard extends Shard {
  readonly primary: BoxNode;
}

export function isLive<Some extends Shard>(shard: Some): shard is Some & LiveShard {
  return shard.primary !== undefined;
}

export interface Placed extends Shard {
  /** The box that should hold the shard's primary. */
  readonly home: Box;
  /** All boxes that should hold a copy of the shard, with `home` first. */
  readonly wanted: readonly Box[];
  /** The box that would have been chosen for the primary if it were healthy. */
  readonly passedOver?: Box;
}

export interface Constraints {
  readonly survey: Survey;
  readonly memory: MemoryPlan;
  readonly hosts: readonly Box[];
  readonly leaving: readonly Box[];
  readonly replicas: number;
  /** Whether existing copies may be moved to other boxes. If false, only missing copies are placed. */
  readonly movesCopies: boolean;
}

export function shardOf(survey: Survey, primary: BoxNode, bytes = primary.usedBytes): LiveShard {
  const copies = new Map([[primary.box, primary]]);
  for (const node of survey.followersOf(primary.id)) {
    if (!counts(survey, node, primary)) continue;
    const known = copies.get(node.box);
    const isBetter = known !== primary && node.isSynchronized && !known?.isSynchronized;
    if (known === undefined || isBetter) copies.set(node.box, node);
  }
  return { primary, copies, bytes };
}

/** Returns true if the box can load a copy of the shard now, beside the copies that it has. */
export function hasRoomNow(memory: MemoryPlan, box: Box, { bytes, primary }: Shard): boolean {
  const own = memoryOf(memory, box);
  return own.hasRoomFor(primary ? heldBytes(primary) : 0) && own.hasFreeMemoryFor(bytes);
}

/**
 * Returns true if the box may be planned for a copy of the shard. Where copies move, a full box qualifies too: it can
 * take the copy after it has passed one of its own on to another box. That is how a full site makes use of a new box.
 */
function hasRoom(box: Box, shard: Shard, shardCount: number, constraints: Constraints): boolean {
  const { memory, movesCopies } = constraints;
  const { primary } = shard;
  const own = memoryOf(memory, box);
  const slotCount = countOf(primary?.slots ?? []);
  const bytes = primary && slotCount > 0 ? heldBytes(primary) : shard.bytes;
  // A shard that is about to give slots to a new one has to fit only with those that it keeps.
  const keptPart = movesCopies ? Math.min(1, SLOT_COUNT / shardCount / slotCount) : 1;
  if (box.report.absent.length > 0 || !own.isLargeEnough(bytes * keptPart)) return false;
  if (primary !== undefined && !own.isConfiguredFor(Math.min(bytes, primary.limitBytes)))
    return false;
  if (hasRoomNow(memory, box, shard)) return true;
  const freedBytes = Math.max(0, ...own.copies.map((copy) => copy.bytes));
  return movesCopies && !own.hasVacancy && own.hasFreeMemoryFor(shard.bytes, freedBytes);
}

/** Returns the boxes that would only lower the limits, because each copy can have a larger box to itself. */
function outgrownBoxes({ memory, hosts, leaving }: Constraints, copyCount: number): Box[] {
  const sizeOf = (box: Box): number => memoryOf(memory, box).totalBytes;
  const known = hosts.filter((box) => !leaving.includes(box) && sizeOf(box) !== Infinity);
  return known.filter(
    (box) =>
      known.filter((other) => sizeOf(other) >= sizeOf(box) * largerBoxFactor).length >= copyCount,
  );
}

/**
 * The weights for comparing placements. Each is far above any sum of the smaller ones, so they act as strict
 * priorities.
 */
const failoverCost = 1;
const copyCost = 1e4;
const outgrownCost = 1e6;
const unevenCost = 1e7;
const overfullCost = 1e9;
const forbiddenCost = 1e11;

/**
 * Chooses the boxes for each shard, changing as little as possible. It first spreads the primaries evenly, because they
 * vote in failovers, and then the nodes as a whole.
 */
export function place(shards: readonly Shard[], constraints: Constraints): Placed[] {
  const { survey, memory, hosts, leaving, replicas, movesCopies } = constraints;
  const takes = (box: Box, shard: Shard): boolean => {
    const { primary } = shard;
    // Do not add a replica on a box that already has one for this shard. If the existing replica cannot keep up, a
    // second one would do no better.
    const hasOne = primary && survey.followersOf(primary.id).some((node) => node.box === box);
    const isFit = !hasOne && mayHoldCopy(survey, box, primary);
    return isFit && !leaving.includes(box) && hasRoom(box, shard, shards.length, constraints);
  };
  const outgrown = outgrownBoxes(constraints, shards.length * (1 + replicas));
  const full = hosts.filter((box) =>
    shards.every((shard) => shard.copies.has(box) || !hasRoomNow(memory, box, shard)),
  );
  const crowding = (box: Box, count: number): number => {
    if (!movesCopies) return count * unevenCost;
    const { copies, hasVacancy } = memoryOf(memory, box);
    const isOverfull = full.includes(box) && !hasVacancy && count >= copies.length;
    return (
      count * unevenCost +
      (outgrown.includes(box) ? outgrownCost : 0) +
      (isOverfull ? overfullCost : 0) +
      (leaving.includes(box) ? forbiddenCost : 0)
    );
  };

  const voter = soleVoterOf(survey.site);
  const homes = assign({
    items: shards,
    places: hosts,
    countEach: 1,
    // A small site keeps all its primaries on the box that votes.
    crowding: voter ? (box) => (box.member === voter ? 0 : forbiddenCost) : crowding,
    cost: (shard, box) => {
      const { primary, copies } = shard;
      if (primary?.box === box) return 0;
      // A primary without slots cannot be replaced by a failover.
      if (primary?.slots.length === 0) return undefined;
      const copy = copies.get(box);
      if (copy !== undefined) {
        const isReady = copy.isSynchronized && box.report.absent.length === 0;
        return movesCopies || isReady ? failoverCost : undefined;
      }
      // Adding `copies.size` favours moving a shard with fewer copies, because that shard needs a new copy anyway.
      return movesCopies && takes(box, shard) ? copyCost + copies.size : undefined;
    },
  });
  const housed = [...homes].flatMap(([shard, boxes]) =>
    [...boxes].map((home) => ({ ...shard, home })),
  );

  const others = assign({
    items: housed,
    places: hosts,
    countEach: replicas,
    crowding: (box, count) =>
      crowding(box, count + housed.filter(({ home }) => home === box).length),
    cost: (shard, box) => {
      if (box === shard.home) return undefined;
      const copy = shard.copies.get(box);
      // Prefer to keep the replicas on a box's lowest ports, because only its highest-numbered node can be removed.
      if (copy !== undefined) return copy.port - box.report.port;
      if (!takes(box, shard)) return undefined;
      // Prefer a box on which the shard can reach its full size.
      const penalty = memoryOf(memory, box).isOverbooked ? copyCost : 0;
      return penalty + (movesCopies ? copyCost : forbiddenCost);
    },
  });
  return [...others].map(([shard, boxes]) =>
    withFitHome({ ...shard, wanted: [shard.home, ...boxes] }, constraints),
  );
}

/**
 * Moves the planned primary to a healthier box if there is one. This changes only which copy is the primary, so a
 * problem such as a wrong clock causes no data transfer.
 */
function withFitHome(shard: Placed, { survey, leaving }: Constraints): Placed {
  const { primary, wanted, home: planned } = shard;
  if (primary === undefined || primary.slots.length === 0) return shard;
  const handicap = (box: Box): number => handicapOf(survey, box, box === primary.box);
  const distance = (box: Box): number =>
    box === planned ? 0 : box === primary.box ? 1 : shard.copies.get(box)?.isSynchronized ? 2 : 3;
  const [home = planned] = [...wanted, primary.box]
    .filter((box) => box === planned || !leaving.includes(box))
    .sort((left, right) => handicap(left) - handicap(right) || distance(left) - distance(right));
  if (home === planned) return shard;
  const boxes = [...new Set([home, ...wanted])].slice(0, wanted.length);
  return { ...shard, home, wanted: boxes, passedOver: planned };
}
