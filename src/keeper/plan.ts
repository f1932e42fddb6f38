/**
 * Computes the target layout of a site that serves all its slots: which shards it should have, and on which boxes.
 * `decide.ts` chooses the steps that lead there.
 */

import { roundedBytesText } from "../base/text/format.ts";
import { Arrangement, isFree } from "./arrange.ts";
import { bytesNeeded } from "./box-memory.ts";
import { ailingBoxes } from "./fitness.ts";
import { staying } from "./membership.ts";
import { type MemoryPlan, memoryOf, planMemory } from "./memory-plan.ts";
import { type LiveShard, place, type Shard, shardOf } from "./placement.ts";
import { bySlots } from "./ranges.ts";
import { isReshaping } from "./reshape/record.ts";
import { type Size, sizeOf } from "./shape.ts";
import { presentShape } from "./site.ts";
import type { Box, Survey } from "./survey.ts";
import { type Wait, wait } from "./verdict.ts";

interface Outset {
  readonly survey: Survey;
  readonly memory: MemoryPlan;
  /** The target numbers of shards, replicas and nodes, not counting the boxes that are leaving. */
  readonly size: Size;
  /** The reachable boxes that may hold data. */
  readonly hosts: readonly Box[];
  readonly leaving: readonly Box[];
}

export interface Plan extends Outset {
  /**
   * Selects the rules to apply. It is "repair" if a box or node is missing or unhealthy, "dissolve" if there are too
   * many shards, and otherwise "arrange".
   */
  readonly aim: "repair" | "dissolve" | "arrange";
  /** All shards, including those that are yet to be created. Shards that are to be removed come last. */
  readonly shards: readonly Shard[];
  readonly arrangement: Arrangement;
  /** Why a new box gets no shard. */
  readonly refusal?: Wait | undefined;
}

export function planOf(survey: Survey): Plan {
  const members = staying(survey);
  const outset = {
    survey,
    memory: planMemory(survey),
    size: sizeOf(presentShape(survey.site), members),
    hosts: survey.boxes.filter(({ member }) => !member.isWitness),
    leaving: survey.boxes.filter(({ member }) => !members.includes(member)),
  };
  const shards = survey.owners.map((owner) => shardOf(survey, owner));
  // Ignore the health of boxes that are leaving, so that a box which becomes unhealthy can still finish leaving.
  const isAiling = ailingBoxes(survey).some((box) => !outset.leaving.includes(box));
  if (!survey.isComplete || isAiling) return placed("repair", outset, shards);
  if (shards.length <= outset.size.shards) return grown(outset, shards);
  // Sort the shards to remove to the end: preferably those whose primary is on a leaving box, and otherwise those with
  // the fewest slots.
  const stays = ({ primary }: LiveShard): number => Number(!outset.leaving.includes(primary.box));
  // A change of shape keeps those on the lowest ports, because a box can stop only its last nodes.
  const height = (shard: LiveShard): number =>
    isReshaping(survey.site) ? lastNodeIndex(shard) : 0;
  shards.sort(
    (left, right) =>
      stays(right) - stays(left) ||
      height(left) - height(right) ||
      bySlots(right.primary, left.primary),
  );
  return placed("dissolve", outset, shards);
}

function lastNodeIndex({ copies }: Shard): number {
  return Math.max(...copies.values().map(({ port, box }) => port - box.report.port));
}

export function isEmptyBox(survey: Survey, box: Box): boolean {
  return survey.nodes.every((node) => node.box !== box || isFree(survey, node));
}

/**
 * Returns a plan that adds any shards that the site is missing. A new box with too little memory for its share of
 * the data gets none.
 */
function grown(outset: Outset, present: readonly Shard[]): Plan {
  const { survey, memory, size, hosts, leaving } = outset;
  const totalBytes = present.reduce((sum, { bytes }) => sum + bytes, 0);
  const needed = bytesNeeded((totalBytes * (1 + size.replicas)) / size.hosts);
  const growth = presentShape(survey.site).shards === undefined ? size.shards - present.length : 0;
  const shardBytes = totalBytes / size.shards;
  const small = hosts
    .filter((box) => !leaving.includes(box) && isEmptyBox(survey, box))
    .filter(
      (box) =>
        box.report.freeBytes < needed || !memoryOf(memory, box).hasRoomForNewShard(shardBytes),
    )
    .slice(0, growth);
  const count = size.shards - small.length;

  // A primary that has a replica but no slots is a new shard, which an earlier step has begun to set up.
  const prepared = survey.nodes
    .filter(({ id, slots, primaryId, box }) => {
      const isEmptyPrimary = slots.length === 0 && primaryId === undefined;
      return isEmptyPrimary && !leaving.includes(box) && survey.followersOf(id).length > 0;
    })
    .slice(0, count - present.length);
  const bytes = totalBytes / count;
  const shards = [...present, ...prepared.map((node) => shardOf(survey, node, bytes))];
  while (shards.length < count) shards.push({ primary: undefined, copies: new Map(), bytes });

  const [refusal] = small.map(({ shown, report }) => {
    if (report.freeBytes >= needed)
      return wait(`${shown} is too small for shards of ${roundedBytesText(shardBytes, "up")}`);
    const share = roundedBytesText(needed, "up");
    const free = roundedBytesText(report.freeBytes, "up");
    return wait(
      `${shown} needs ${share} of memory for its share of the data, but has ${free} free`,
    );
  });
  const large = hosts.filter((box) => !small.includes(box));
  return { ...placed("arrange", { ...outset, hosts: large }, shards), refusal };
}

function placed(aim: Plan["aim"], outset: Outset, shards: readonly Shard[]): Plan {
  const { survey, memory, size, hosts, leaving } = outset;
  const replicas = Math.min(size.replicas, hosts.length - 1);
  const places = place(shards, {
    survey,
    memory,
    hosts,
    leaving,
    replicas,
    movesCopies: aim === "arrange",
  });
  return { ...outset, aim, shards, arrangement: new Arrangement(survey, memory, places, replicas) };
}
