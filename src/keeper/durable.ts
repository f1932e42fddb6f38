/**
 * The keeper's checks for durable mode. The nodes guarantee durability themselves; the keeper only has to leave them
 * enough copies to do so.
 */

import { majorityOf } from "../base/redis/votes.ts";
import { type Cause, cause, usualCause } from "../health/cause.ts";
import { causesOrQuote } from "../health/wire.ts";
import { lacksMajority } from "../resp/durable-info.ts";
import { durableReplicasMax, durableReplicasMin } from "./limits.ts";
import type { BoxReport } from "./report.ts";
import { targetShape } from "./reshape/record.ts";
import type { Shape, Site } from "./site.ts";
import type { Box, BoxNode, Survey } from "./survey.ts";
import { repairOf } from "./survey.ts";

export const NEEDS_LOG = "durable writes need appendonly yes";
const RESHAPE = `atoll reshape --shards 1 --replicas ${durableReplicasMin}`;

/**
 * In a reshaped site, each node changes from the boxes' voters to the durable members when it gets their first list. A
 * confirmed write means that two boxes have that list. Of four boxes, the other two are too few for a majority of the
 * boxes, and for a second list. Of five, the other three would be enough for both.
 */
const RESHAPED_BOXES_MAX = 4;
const FEWER_BOXES =
  `a reshaped site can become durable only while it has at most ${RESHAPED_BOXES_MAX} boxes; ` +
  "remove the others with atoll leave, and let them join again afterwards";

/** Returns why a cluster with these numbers of shards and replicas, or with a witness, cannot use durable mode. */
export function durableShapeProblem(
  { shards, replicas = durableReplicasMin }: Shape,
  hasWitness: boolean,
): string | undefined {
  if (hasWitness) return "durable writes need three copies, and a witness holds none";
  if (shards !== 1) return "durable writes need --shards 1";
  if (replicas < durableReplicasMin)
    return `durable writes need --replicas ${durableReplicasMin} or more, not ${replicas}`;
  // `--replicas` has a lower maximum of its own, so only `--nodes` can exceed this one.
  if (replicas > durableReplicasMax)
    return `durable writes allow at most ${durableReplicasMax + 1} nodes, not ${replicas + 1}`;
  return undefined;
}

/** Returns the refusal for a box with `--durable` whose site is not durable. */
export function notDurableText({ shape, members }: Site): string {
  const hasWitness = members.some(({ isWitness, state }) => isWitness && state !== "gone");
  const misfit = durableShapeProblem(shape, hasWitness);
  const refusal = "the site is not durable; start this box without --durable";
  if (misfit === undefined) return `${refusal}, and switch the site with atoll durable`;
  if (hasWitness) return `${refusal}. The site cannot be switched, because ${misfit}`;
  return `${refusal}. To switch the site, run ${RESHAPE}, and then atoll durable`;
}

export function durableJoinProblem(own: BoxReport, site: Site): string | undefined {
  if (!site.isDurable) return own.wantsDurable ? notDurableText(site) : undefined;
  if (own.isWitness) return "the site is durable, so a witness cannot join it";
  return own.lacksLog ? `this box has appendonly no, but the site's ${NEEDS_LOG}` : undefined;
}

/**
 * Returns why `atoll durable` must be refused. Switching to durable mode cannot be undone, so every box and node must
 * be known to be ready.
 */
export function switchProblem(survey: Survey): string | undefined {
  const { site, boxes, silent, owners } = survey;
  const hasWitness = [...boxes, ...silent].some(({ member }) => member.isWitness);
  const misfit = durableShapeProblem(site.shape, hasWitness);
  const isLarge = boxes.length + silent.length > RESHAPED_BOXES_MAX;
  if (misfit !== undefined) {
    const more = isLarge ? `. Also, ${FEWER_BOXES}` : "";
    const advice = hasWitness ? "" : `. Run ${RESHAPE} first${more}`;
    return `this site's layout does not support the durable mode: ${misfit}${advice}`;
  }
  if (!survey.isComplete)
    return ["all boxes and nodes must answer", ...survey.absences()].join("; ");
  if (survey.isSmall) return "the site needs three current boxes first";
  if (isLarge && site.reshaping !== undefined) return FEWER_BOXES;
  const bare = boxes.find(({ report }) => [report, ...report.nodes].some((it) => it.lacksLog));
  if (bare !== undefined) return `${bare.shown} has appendonly no, but ${NEEDS_LOG}`;
  const ailing = boxes.find(({ report }) => report.diskTrouble !== undefined);
  if (ailing !== undefined) return `${ailing.shown} ${ailing.report.diskTrouble}`;
  const isReady =
    owners.length === 1 && owners.every((it) => hasTwo(survey, it, (node) => node.isSynchronized));
  return isReady ? undefined : "the site needs one primary with two current replicas first";
}

/**
 * Returns true if a new box must not take its vote yet, because that could exceed `RESHAPED_BOXES_MAX` during a switch
 * to the durable mode. Any box may grant that switch until it has recorded a fifth box, so a fifth voter needs an
 * answer from each of them. That answer either rules the switch out or announces it.
 */
export function mustDeferVote(survey: Survey): boolean {
  const { site, own, boxes, awaited, nodes } = survey;
  // The present shape counts too, because a proposed change yields to the durable mode.
  const maySwitch = [site.shape, targetShape(site)].some((it) => !durableShapeProblem(it, false));
  if (site.reshaping === undefined || !maySwitch) return false;
  const voters = site.members.filter(({ voterId, state }) => voterId && state !== "gone");
  if (voters.some(({ id }) => id === own.id)) return false;
  // A box and its replacement have the same name, and share one vote.
  if (new Set(voters.map(({ name }) => name)).size > RESHAPED_BOXES_MAX) return false;
  // Of two boxes that join at the same time, at least one learns of the other in this way.
  if (!survey.isMajority() || !boxes.every((box) => survey.isRecordedBy(box))) return true;
  if (boxes.length + awaited.length <= RESHAPED_BOXES_MAX) return false;
  if (!site.isDurable) return awaited.length > 0;
  return !survey.isComplete || nodes.some(({ durable }) => !durable?.memberIds.length);
}

function hasTwo(survey: Survey, { id }: BoxNode, fits: (replica: BoxNode) => boolean): boolean {
  return survey.followersOf(id).filter(fits).length >= durableReplicasMin;
}

/**
 * Returns true if this box may tell its nodes to enable durable mode. The primary's box goes last, because a durable
 * primary blocks writes until two replicas are in that mode too.
 */
export function mayTellMode(survey: Survey): boolean {
  return survey.owners
    .filter(({ box }) => box.report === survey.own)
    .every((owner) => hasTwo(survey, owner, ({ durable }) => durable !== undefined));
}

/**
 * Returns a durable primary that currently cannot confirm writes, if there is one. It may be missing some writes, and
 * its replicas may receive no data until it has a majority.
 */
export function stalledOwner({ owners }: Survey): BoxNode | undefined {
  return owners.find(({ durable }) => durable !== undefined && durable.state !== "confirming");
}

/**
 * Reports a durable primary that has lost most of its copies. While it is idle, it reports no trouble until its links
 * time out. The nodes of a silent box may still run, so they count until the primary's box misses their pongs.
 */
export function isolationCauses({ owners, nodes, awaited }: Survey): Cause[] {
  const isBoxSilent = awaited.length > 0;
  return owners.flatMap(({ durable, box, shown: subject }) => {
    const mayRun = (id: string): boolean =>
      nodes.some((node) => node.id === id) ||
      (isBoxSilent && !box.report.suspectedIds?.includes(id));
    if (durable === undefined || !lacksMajority(durable, mayRun)) return [];
    if (isBoxSilent) return usualCause("durable-isolated", { subject });
    // A box that answers restarts its nodes by itself, so the operator needs no remedy.
    return cause("durable-isolated", { subject });
  });
}

/** Returns true if, without this box, the up-to-date members of a durable shard would no longer form a majority. */
export function isNeeded({ owners, nodes }: Survey, box: Box): boolean {
  return owners.some(({ durable }) => {
    if (durable === undefined) return false;
    const rest = nodes.filter((node) => node.box !== box && durable.currentIds.includes(node.id));
    return rest.length < majorityOf(durable.memberIds.length);
  });
}

/**
 * Returns why a node of a durable shard is not serving. It passes on the node's own causes, because only the nodes know
 * which copy is the most complete.
 */
export function stallCauses(survey: Survey, { durable, shown }: BoxNode): Cause[] {
  const own = causesOrQuote(durable?.causes, durable?.trouble ?? "");
  const [broken] = survey.damaged;
  return [
    ...(own.length > 0 ? own : [usualCause("durable-waiting", { subject: shown })]),
    ...(broken ? [cause("durable-damaged", { subject: broken.shown }, ...repairOf(broken))] : []),
  ];
}

export function stallOf(survey: Survey, owner: BoxNode): Cause[] {
  return [usualCause("writes-stalled", { subject: owner.shown }), ...stallCauses(survey, owner)];
}
