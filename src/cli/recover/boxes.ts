/** Decides which silent boxes `atoll recover` removes from a site, and whether enough others answer for that. */
import { boxesMin } from "../../keeper/limits.ts";
import { shapeFlaw } from "../../keeper/shape.ts";
import { answeringBoxes, awaitedBoxes, type SiteState, silentBoxes } from "./situation.ts";

/** Returns true if a majority answers even without the empty boxes that wait to join. */
export function hasMemberMajority(site: SiteState): boolean {
  return answersInMajority({
    ...site,
    boxes: site.boxes.filter(({ isApplicant }) => !isApplicant),
  });
}

export function answersInMajority(site: SiteState): boolean {
  return answeringBoxes(site).length > awaitedBoxes(site).length;
}

/** Returns true if the boxes that answer make a site without the silent ones. */
export function canDoWithoutSilent(site: SiteState): boolean {
  const answering = answeringBoxes(site);
  if (answering.length < boxesMin || !answersInMajority(site)) return false;
  return awaitedBoxes(site).length === 0 || shapeFlaw(site.shape, answering) === undefined;
}

/**
 * Returns the names of the boxes to remove. If promotions are all that the data needs, a majority can serve while another
 * box stays missing.
 */
export function boxesToRemove(site: SiteState, needsOnlyPromotions: boolean): string[] {
  const staysShort = needsOnlyPromotions && answersInMajority(site) && !canDoWithoutSilent(site);
  const kept = staysShort ? awaitedBoxes(site) : [];
  return silentBoxes(site)
    .filter((box) => !kept.includes(box))
    .map(({ name }) => name);
}
