/** Decides which boxes should hold the primary and the replicas of each shard. Used by `plan.ts`. */

import { assign } from "./assignment.ts";
import { counts, handicapOf, mayHoldCopy } from "./fitness.ts";
import { memoryFactor, memoryReserveBytes } from "./limits.ts";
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

export function bytesNeeded(bytes: number): number {
  return bytes * memoryFactor + memoryReserveBytes;
}

/**
 * Returns true if a new node on this box would have enough memory for a copy of the shard. For the comparison with
 * `maxmemory`, the shard's size is capped at its primary's limit, because a full cache is slightly above that limit.
 */
function hasRoom({ report }: Box, { bytes, primary }: Shard): boolean {
  const held = Math.min(bytes, primary?.limitBytes ?? 0);
  const isSound = report.absent.length === 0;
  return (
    isSound &&
    report.freeBytes >= bytesNeeded(bytes) &&
    report.nodes.every(({ limitBytes }) => limitBytes >= held)
  );
}

/**
 * The weights for comparing placements. Each is far above any sum of the smaller ones, so they act as strict
 * priorities.
 */
const failoverCost = 1;
const copyCost = 1e4;
const unevenCost = 1e7;
const forbiddenCost = 1e11;

/**
 * Chooses the boxes for each shard, changing as little as possible. It first spreads the primaries evenly, because they
 * vote in failovers, and then the nodes as a whole.
 */
export function place(shards: readonly Shard[], constraints: Constraints): Placed[] {
  const { survey, hosts, leaving, replicas, movesCopies } = constraints;
  const takes = (box: Box, shard: Shard): boolean => {
    const { primary } = shard;
    // Do not add a replica on a box that already has one for this shard. If the existing replica cannot keep up, a
    // second one would do no better.
    const hasOne = primary && survey.followersOf(primary.id).some((node) => node.box === box);
    const isFit = !hasOne && mayHoldCopy(survey, box, primary);
    return isFit && !leaving.includes(box) && hasRoom(box, shard);
  };
  const crowding = (box: Box, count: number): number =>
    count * unevenCost + (movesCopies && leaving.includes(box) ? forbiddenCost : 0);

  const homes = assign({
    items: shards,
    places: hosts,
    countEach: 1,
    crowding,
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
      return movesCopies ? copyCost : forbiddenCost;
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
