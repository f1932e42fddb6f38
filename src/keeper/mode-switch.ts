/**
 * Switches a site between durable and asynchronous writes while it serves, for `atoll durable`.
 *
 * 1. A switch is granted only while all boxes and nodes answer, and have finished the previous one. So no node keeps
 *    the votes and positions of one time in durable mode into the next.
 * 2. The primary changes last. A durable primary needs voters that are in its mode, and a durable replica takes a
 *    primary without that mode for failed.
 */
import { modeSwitchRelease } from "../base/version.ts";
import { durableShapeProblem, NEEDS_LOG, NEEDS_UPGRADE, TO_ONE_SHARD } from "./durable.ts";
import { staying } from "./membership.ts";
import { allMembersRun } from "./releases.ts";
import { isReshaping } from "./reshape/record.ts";
import { sizeOf } from "./shape.ts";
import type { Site } from "./site.ts";
import type { BoxNode, Survey } from "./survey.ts";

export type ModeSwitch =
  | { readonly kind: "granted"; readonly site: Site }
  | { readonly kind: "refused"; readonly reason: string };

/** A request for the mode that the site has already is granted, and changes nothing. */
export function requestMode(survey: Survey, site: Site, isDurable: boolean): ModeSwitch {
  if (isDurable === (site.isDurable === true)) return { kind: "granted", site };
  const reason = switchProblem(survey, site) ?? (isDurable ? misfit(survey) : undefined);
  if (reason !== undefined) return { kind: "refused", reason };
  // Version 1 is left to `withModeVersion`, which another box may apply at the same time.
  const modeVersion = (site.modeVersion ?? 1) + 1;
  return { kind: "granted", site: { ...site, isDurable: isDurable || undefined, modeVersion } };
}

function switchProblem(survey: Survey, site: Site): string | undefined {
  if (isReshaping(site)) return "the site is changing its shape; wait until that has finished";
  if (!survey.isComplete)
    return ["all boxes and nodes must answer", ...survey.absences()].join("; ");
  if (!allMembersRun(survey, modeSwitchRelease)) return NEEDS_UPGRADE;
  const late = survey.nodes.find((node) => !hasMode(node, site));
  return late && `${late.shown} has not finished the previous switch; try again in a moment`;
}

function misfit(survey: Survey): string | undefined {
  const { site, boxes, owners, replicas } = survey;
  const flaw = durableShapeProblem(site.shape);
  if (flaw !== undefined)
    return `this site's layout does not support the durable mode: ${flaw}. Run ${TO_ONE_SHARD} first`;
  const bare = boxes.find(({ report }) => [report, ...report.nodes].some((it) => it.lacksLog));
  if (bare !== undefined) return `${bare.shown} has appendonly no, but ${NEEDS_LOG}`;
  const ailing = boxes.find(({ report }) => report.diskTrouble !== undefined);
  if (ailing !== undefined) return `${ailing.shown} ${ailing.report.diskTrouble}`;
  const wantedCount = sizeOf(site.shape, staying(survey)).replicas;
  const currentCount = replicas.filter(({ isSynchronized }) => isSynchronized).length;
  const isReady = owners.length === 1 && currentCount >= wantedCount;
  return isReady ? undefined : "the site needs one primary, with all its replicas current, first";
}

function hasMode({ durable }: BoxNode, { isDurable }: Site): boolean {
  return (durable !== undefined) === (isDurable === true);
}

/** Returns the record of a durable site that has just finished its upgrade, or undefined if nothing changes. */
export function withModeVersion(survey: Survey): Site | undefined {
  const { site } = survey;
  const isDue = site.isDurable && site.modeVersion === undefined;
  return isDue && allMembersRun(survey, modeSwitchRelease)
    ? { ...site, modeVersion: 1 }
    : undefined;
}

/** Returns whether this box's nodes are to be in durable mode now, or undefined if they must stay as they are. */
export function modeToTell(survey: Survey): boolean | undefined {
  const { site, own, owners, nodes } = survey;
  // A box that was away may have missed a later switch. Its node would forget its votes if it left the mode.
  if (!site.isDurable && (site.modeVersion === undefined || !survey.isMajority())) return undefined;
  const hasPrimary = owners.some(({ box }) => box.report === own);
  const haveOthersFollowed =
    survey.isMajority() && nodes.every((node) => node.box.report === own || hasMode(node, site));
  return hasPrimary && !haveOthersFollowed ? undefined : site.isDurable === true;
}
