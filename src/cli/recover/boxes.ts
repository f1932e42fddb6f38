/** Decides which silent boxes `atoll recover` removes from a site, and whether enough others answer for that. */
import { hasOtherRelease } from "../../health/box-phrases.ts";
import type { BoxLine } from "../../keeper/effects.ts";
import { boxesMin } from "../../keeper/limits.ts";
import { shapeAfterLoss, shapeFlaw } from "../../keeper/shape.ts";
import { answeringBoxes, awaitedBoxes, type SiteState, silentBoxes } from "./situation.ts";

/** Returns true if a majority answers even without the empty boxes that wait to join. */
export function hasMemberMajority(site: SiteState): boolean {
  return isMajority({
    ...site,
    boxes: site.boxes.filter(({ isApplicant }) => !isApplicant),
  });
}

/** Returns a box that is running with another release. It may be serving, so it must not be treated as lost. */
export function refusedBox(site: SiteState | undefined): BoxLine | undefined {
  return site?.boxes.find(({ silence }) => hasOtherRelease(silence));
}

export function isSmall({ boxes }: SiteState): boolean {
  return boxes.some(({ isSoleVoter }) => isSoleVoter);
}

/** Returns why no box can become the only voter of this site, or undefined if one can. */
export function aloneProblem(site: SiteState): string | undefined {
  const members = answeringBoxes(site).filter(({ isApplicant }) => !isApplicant);
  if (hasMemberMajority(site) || (members.length > 1 && !isSmall(site)))
    return "more than one box answers";
  return members.every(({ isWitness }) => isWitness) ? "no box with data answers" : undefined;
}

/**
 * Returns true if the recovery makes one box the only voter. A site that is small already needs no `--alone` for that.
 */
export function goesAlone(site: SiteState): boolean {
  return (site.wantsAlone === true || isSmall(site)) && aloneProblem(site) === undefined;
}

/** Returns true if the boxes that answer are a majority, or will be one after the recovery. */
export function answersInMajority(site: SiteState): boolean {
  return isMajority(site) || goesAlone(site);
}

function isMajority(site: SiteState): boolean {
  if (isSmall(site)) return answeringBoxes(site).some(({ isSoleVoter }) => isSoleVoter);
  return answeringBoxes(site).length > awaitedBoxes(site).length;
}

/** Returns true if the boxes that answer make a site without the silent ones. */
export function canDoWithoutSilent(site: SiteState): boolean {
  if (isSmall(site) || goesAlone(site)) return answersInMajority(site);
  const answering = answeringBoxes(site);
  if (answering.length < boxesMin || !answersInMajority(site)) return false;
  const shape = shapeAfterLoss(site.shape, answering, site.isReshaped);
  return (
    awaitedBoxes(site).length === 0 || shapeFlaw(shape, answering, site.isReshaped) === undefined
  );
}

/**
 * Returns the names of the boxes to remove. If promotions are all that the data needs, a majority can serve while
 * another box stays missing.
 */
export function boxesToRemove(site: SiteState, needsOnlyPromotions: boolean): string[] {
  const staysShort = needsOnlyPromotions && answersInMajority(site) && !canDoWithoutSilent(site);
  const kept = staysShort ? awaitedBoxes(site) : [];
  return silentBoxes(site)
    .filter((box) => !kept.includes(box))
    .map(({ name }) => name);
}
