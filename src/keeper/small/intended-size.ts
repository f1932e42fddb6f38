/**
 * Tracks how many boxes a small site is meant to have. The loss of a box does not lower that number, so the site is at
 * risk until the box is replaced, or until the operator accepts the smaller size with `atoll reshape --boxes`.
 */
import { boxesMin } from "../limits.ts";
import { staying } from "../membership.ts";
import { allMembersRun } from "../releases.ts";
import type { BoxReport } from "../report.ts";
import type { Member, Site, Smallness } from "../site.ts";
import { Survey } from "../survey.ts";

/** The release that began to store `Smallness.intended`. */
export const INTENDED_SIZE_RELEASE = "0.6.0";
export const UPGRADE_FIRST = `all boxes must run release ${INTENDED_SIZE_RELEASE} or a later one; upgrade them first`;

/** A witness protects nothing in a site of fewer than three boxes, and a fourth box is not needed for a failover. */
function countOf(members: readonly Member[]): number {
  if (members.length >= boxesMin) return boxesMin;
  return members.filter(({ isWitness }) => !isWitness).length;
}

export function presentBoxCount(survey: Survey): number {
  return countOf(staying(survey));
}

/**
 * A recovery by release 0.5.0 has stored no number. The record does not say when a box was removed, so all boxes that
 * are gone then count as lost in that recovery.
 */
function intendedBoxCount({ small, recovery, members }: Site): number {
  if (small?.intended !== undefined) return small.intended.boxCount;
  if (recovery === undefined) return 1;
  const former = members.filter(
    ({ id, state }) => state === "gone" || recovery.presentIds.includes(id),
  );
  return countOf([...new Map(former.map((member) => [member.name, member])).values()]);
}

/** Returns true if a small site has lost a box, and nobody has chosen its present size. */
export function lacksIntendedBox(survey: Survey): boolean {
  return survey.isSmall && presentBoxCount(survey) < intendedBoxCount(survey.site);
}

function withIntended(small: Smallness, boxCount: number): Smallness {
  return { ...small, intended: { version: (small.intended?.version ?? 0) + 1, boxCount } };
}

/** Returns `next`, the record from which silent boxes were removed, with the size that the site had before. */
export function withFormerSize(survey: Survey, next: Site): Site {
  const { small } = next;
  if (small === undefined || small.hasGrown) return next;
  // Only the boxes read the size, so a node that is down must not keep the loss from being stored.
  const ofBox = (report: BoxReport): BoxReport => ({ ...report, nodes: [], absent: [] });
  const answers = survey.boxes.map(({ member, report, ip = "" }) => ({
    contact: member.name,
    report: ofBox(report),
    ip,
    ownIp: "",
  }));
  if (!allMembersRun(new Survey(next, ofBox(survey.own), answers), INTENDED_SIZE_RELEASE))
    return next;
  const earlier = survey.isSmall ? intendedBoxCount(survey.site) : boxesMin;
  return { ...next, small: withIntended(small, Math.max(earlier, presentBoxCount(survey))) };
}

export type SizeAnswer =
  | { readonly kind: "granted"; readonly site: Site }
  | { readonly kind: "refused"; readonly reason: string };

/** Grants or refuses `atoll reshape --boxes`. `site` is the box's present record. */
export function acceptSize(survey: Survey, site: Site, boxCount: number): SizeAnswer {
  const refuse = (reason: string): SizeAnswer => ({ kind: "refused", reason });
  const present = presentBoxCount(survey);
  if (site.small === undefined || !survey.isSmall || present >= boxesMin)
    return refuse("--boxes is only for a site of one or two boxes");
  if (!survey.isComplete)
    return refuse(["all boxes and nodes must answer", ...survey.absences()].join("; "));
  if (boxCount !== present) {
    return refuse(
      `the number of boxes with data is ${present}, and --boxes only accepts that size; ` +
        "add a box with atoll up --join, or remove one with atoll leave",
    );
  }
  if (!allMembersRun(survey, INTENDED_SIZE_RELEASE)) return refuse(UPGRADE_FIRST);
  return { kind: "granted", site: { ...site, small: withIntended(site.small, boxCount) } };
}
