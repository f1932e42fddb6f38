/**
 * The keeper's part in durable mode. The nodes guarantee durability themselves. The keeper tells them who votes, and
 * leaves them enough copies. `mode-switch.ts` turns the mode on and off.
 */

import { choosesAsynchronous } from "../base/redis/asynchronous-settings.ts";
import type { DurablePlan } from "../base/redis/votes.ts";
import { majorityOf, VOTERS_MIN } from "../base/redis/votes.ts";
import { isAtLeast, modeSwitchRelease } from "../base/version.ts";
import { type Cause, cause, usualCause } from "../health/cause.ts";
import { causesOrQuote } from "../health/wire.ts";
import { lacksMajority } from "../resp/durable-info.ts";
import { durableReplicasMax } from "./limits.ts";
import { staying } from "./membership.ts";
import type { BoxReport } from "./report.ts";
import { sizeOf } from "./shape.ts";
import type { Shape, Site } from "./site.ts";
import type { Box, BoxNode, Survey } from "./survey.ts";
import { repairOf } from "./survey.ts";
import { boxVoterIdsOf } from "./voters.ts";

export const NEEDS_LOG = "durable writes need appendonly yes, and atoll durable --off ends them";
export const NEEDS_UPGRADE = `all boxes must run release ${modeSwitchRelease} or later first`;

/** Returns why a shard with this number of replicas cannot use durable mode. */
export function durableShapeProblem({ replicas = 0 }: Shape): string | undefined {
  // `--replicas` has a lower maximum of its own, so only `--nodes` can exceed this one.
  if (replicas > durableReplicasMax)
    return `durable writes allow at most ${durableReplicasMax + 1} nodes, not ${replicas + 1}`;
  return undefined;
}

/** The fields in the record of a site that is durable by default. */
export const defaultMode = { isDurable: true, isDurableByDefault: true, modeVersion: 1 } as const;

/** Returns true if neither the releases nor the own settings of these boxes rule the default out. */
export function allowsDefault(reports: readonly BoxReport[]): boolean {
  const allows = ({ release, ownSettings }: BoxReport): boolean =>
    isAtLeast(release, modeSwitchRelease) &&
    !ownSettings.some(({ name, value = "" }) => choosesAsynchronous(name, value));
  return reports.every(allows);
}

export function hasMode({ durable }: BoxNode, { isDurable }: Site): boolean {
  return (durable !== undefined) === (isDurable === true);
}

/** The refusal for a box with `--durable` whose site is not durable. */
export const NOT_DURABLE_SITE =
  "the site is not durable; start this box without --durable, and switch the site with atoll durable";

/** Returns true if a box with `--durable` must stay out. A later switch overrides that flag. */
export function lacksWantedMode({ isDurable, modeVersion }: Site, wantsDurable = false): boolean {
  return wantsDurable && !isDurable && modeVersion === undefined;
}

export function durableJoinProblem(own: BoxReport, site: Site): string | undefined {
  if (lacksWantedMode(site, own.wantsDurable)) return NOT_DURABLE_SITE;
  if (!site.isDurable) return undefined;
  if (own.isWitness && site.wasWhole && site.modeVersion === undefined)
    return `before a witness joins a durable site, ${NEEDS_UPGRADE}`;
  return own.lacksLog ? `this box has appendonly no, but the site's ${NEEDS_LOG}` : undefined;
}

/**
 * Returns the plan for the nodes' member list, or undefined if they must keep the last one. `soleVoterIds` is set while
 * one box votes alone. A site that is meant to have three copies never confirms a write on one disk.
 */
export function durablePlanOf(
  survey: Survey,
  soleVoterIds: readonly string[] | undefined,
): DurablePlan | undefined {
  const { site, emptySeats, isSmall } = survey;
  if (!site.isDurable) return undefined;
  if (site.modeVersion === undefined) return { membersMin: VOTERS_MIN };
  const hasLeaseReads = site.isDurableByDefault;
  if (soleVoterIds !== undefined) return { voterIds: soleVoterIds, membersMin: 1, hasLeaseReads };
  const voterIds = boxVoterIdsOf(site);
  // After a recovery, the survivors must not vote by themselves before the new boxes have joined.
  if (voterIds === undefined || voterIds.length < VOTERS_MIN || emptySeats.length > 0)
    return undefined;
  const { replicas } = sizeOf(site.shape, staying(survey));
  const membersMin = !isSmall && replicas + 1 >= VOTERS_MIN ? VOTERS_MIN : 1;
  return { voterIds, membersMin, hasReplicas: replicas > 0 || undefined, hasLeaseReads };
}

/**
 * Returns a durable primary that currently cannot confirm writes, if there is one. It may be missing some writes, and
 * its replicas may receive no data until it has a majority.
 */
export function stalledOwner({ owners }: Survey): BoxNode | undefined {
  return owners.find(({ durable }) => durable !== undefined && durable.state !== "confirming");
}

/** Returns true if a shard confirms no writes although it has had members, so that any copy may be the best one. */
export function hasStalledData({ owners }: Survey): boolean {
  return owners.some(
    ({ durable }) =>
      durable !== undefined && durable.state !== "confirming" && durable.memberIds.length > 0,
  );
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

/**
 * Returns true if a durable shard could not confirm writes without this box. Of two members, one that is up to date is
 * enough, because the other is then dropped.
 */
export function isNeeded({ site, owners, nodes }: Survey, box: Box): boolean {
  // No other box will ever have a copy, so there is nothing to wait for.
  if (site.shape.replicas === 0) return false;
  return owners.some(({ durable }) => {
    if (durable === undefined) return false;
    const rest = nodes.filter((node) => node.box !== box && durable.currentIds.includes(node.id));
    const { length } = durable.memberIds;
    return rest.length < (length < VOTERS_MIN ? 1 : majorityOf(length));
  });
}

/** Returns true for one of the last three members of a durable shard. Its primary would not let it go. */
export function isLastMember({ owners }: Survey, { id }: BoxNode): boolean {
  return owners.some(
    ({ durable }) => durable?.memberIds.length === VOTERS_MIN && durable.memberIds.includes(id),
  );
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
