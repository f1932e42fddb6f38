/** What a site that serves all slots should become: which shards it has, and on which boxes. `decide.ts` finds the way. */

import { megabytes } from "../base/text/megabytes.ts";
import { Arrangement, isFree } from "./arrange.ts";
import { ailingBoxes } from "./fitness.ts";
import { staying } from "./membership.ts";
import { bytesNeeded, type LiveShard, place, type Shard, shardOf } from "./placement.ts";
import { bySlots } from "./ranges.ts";
import { type Size, sizeOf } from "./shape.ts";
import type { Box, Survey } from "./survey.ts";
import { type Wait, wait } from "./verdict.ts";

interface Outset {
  readonly survey: Survey;
  /** Without the boxes that leave. */
  readonly size: Size;
  /** The answering boxes that may get data. */
  readonly hosts: readonly Box[];
  readonly leaving: readonly Box[];
}

export interface Plan extends Outset {
  /** "repair": a box or a node is missing, or ails. "dissolve": there are too many shards. */
  readonly aim: "repair" | "dissolve" | "arrange";
  /** With the new ones. Those to dissolve are the last. */
  readonly shards: readonly Shard[];
  readonly arrangement: Arrangement;
  /** Why a new box gets no shard. */
  readonly refusal?: Wait | undefined;
}

export function planOf(survey: Survey): Plan {
  const members = staying(survey);
  const outset = {
    survey,
    size: sizeOf(survey.site.shape, members),
    hosts: survey.boxes.filter(({ member }) => !member.isWitness),
    leaving: survey.boxes.filter(({ member }) => !members.includes(member)),
  };
  const shards = survey.owners.map((owner) => shardOf(survey, owner));
  // A box that begins to ail must still be able to finish leaving.
  const isAiling = ailingBoxes(survey).some((box) => !outset.leaving.includes(box));
  if (!survey.isComplete || isAiling) return placed("repair", outset, shards);
  if (shards.length <= outset.size.shards) return grown(outset, shards);
  // The shards of leaving boxes are dissolved, and else the smallest.
  const stays = ({ primary }: LiveShard): number => Number(!outset.leaving.includes(primary.box));
  shards.sort((left, right) => stays(right) - stays(left) || bySlots(right.primary, left.primary));
  return placed("dissolve", outset, shards);
}

export function isEmptyBox(survey: Survey, box: Box): boolean {
  return survey.nodes.every((node) => node.box !== box || isFree(survey, node));
}

/** Adds the shards that the site lacks. A new box that is too small for its share gets nothing. */
function grown(outset: Outset, present: readonly Shard[]): Plan {
  const { survey, size, hosts, leaving } = outset;
  const totalBytes = present.reduce((sum, { bytes }) => sum + bytes, 0);
  const needed = bytesNeeded((totalBytes * (1 + size.replicas)) / size.hosts);
  const growth = survey.site.shape.shards === undefined ? size.shards - present.length : 0;
  const small = hosts
    .filter((box) => !leaving.includes(box) && isEmptyBox(survey, box))
    .filter(({ report }) => report.freeBytes < needed)
    .slice(0, growth);
  const count = size.shards - small.length;

  // A primary without slots that has a replica is a new shard, for which an earlier step has prepared.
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
    const share = megabytes(needed, "rounded up");
    const free = megabytes(report.freeBytes, "rounded up");
    return wait(`the share of ${shown} needs ${share}, but it has ${free} free`);
  });
  const large = hosts.filter((box) => !small.includes(box));
  return { ...placed("arrange", { ...outset, hosts: large }, shards), refusal };
}

function placed(aim: Plan["aim"], outset: Outset, shards: readonly Shard[]): Plan {
  const { survey, size, hosts, leaving } = outset;
  const replicas = Math.min(size.replicas, hosts.length - 1);
  const places = place(shards, {
    survey,
    hosts,
    leaving,
    replicas,
    movesCopies: aim === "arrange",
  });
  return { ...outset, aim, shards, arrangement: new Arrangement(survey, places, replicas) };
}
