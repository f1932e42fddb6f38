/** The shards of a site, and the boxes on which their primaries and replicas should be. */

import { assign } from "./assignment.ts";
import { counts, handicapOf, mayHoldCopy } from "./fitness.ts";
import { memoryFactor, memoryReserveBytes } from "./limits.ts";
import type { Box, BoxNode, Survey } from "./survey.ts";

export interface Shard {
  /** A new shard has no slots yet, and at first no node. */
  readonly primary: BoxNode | undefined;
  /** The best node that each box has of it, with the primary. A copy that cannot be kept current is left out. */
  readonly copies: ReadonlyMap<Box, BoxNode>;
  /** What a copy needs, or will need. */
  readonly bytes: number;
}

export interface LiveShard extends Shard {
  readonly primary: BoxNode;
}

export function isLive<Some extends Shard>(shard: Some): shard is Some & LiveShard {
  return shard.primary !== undefined;
}

export interface Placed extends Shard {
  /** The box for its primary. */
  readonly home: Box;
  /** The boxes for all its nodes, with `home` first. */
  readonly wanted: readonly Box[];
  /** The box that would have the primary if it were fit. */
  readonly passedOver?: Box;
}

export interface Constraints {
  readonly survey: Survey;
  readonly hosts: readonly Box[];
  readonly leaving: readonly Box[];
  readonly replicas: number;
  /** False: copies stay where they are, and only missing ones are placed. */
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

/** Returns true if a new node of this box can hold a copy. A full cache is a little above its limit. */
function hasRoom({ report }: Box, { bytes, primary }: Shard): boolean {
  const held = Math.min(bytes, primary?.limitBytes ?? 0);
  const isSound = report.absent.length === 0;
  return (
    isSound &&
    report.freeBytes >= bytesNeeded(bytes) &&
    report.nodes.every(({ limitBytes }) => limitBytes >= held)
  );
}

/** The costs, each far above the sum of all before it. */
const failoverCost = 1;
const copyCost = 1e4;
const unevenCost = 1e7;
const forbiddenCost = 1e11;

/** Spreads the primaries first, because they are the votes, and then all nodes. It changes as little as possible. */
export function place(shards: readonly Shard[], constraints: Constraints): Placed[] {
  const { survey, hosts, leaving, replicas, movesCopies } = constraints;
  const takes = (box: Box, shard: Shard): boolean => {
    const { primary } = shard;
    // A second node beside one that does not count would fare no better.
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
      // A shard that lacks a copy needs this one anyway.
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
      // Nodes on the first ports stay, so that the last one can end.
      if (copy !== undefined) return copy.port - box.report.port;
      if (!takes(box, shard)) return undefined;
      return movesCopies ? copyCost : forbiddenCost;
    },
  });
  return [...others].map(([shard, boxes]) =>
    withFitHome({ ...shard, wanted: [shard.home, ...boxes] }, constraints),
  );
}

/** Fitness changes only which copy is the primary. So no data moves for a wrong clock. */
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
