/**
 * Decides when an empty box may become a member. Without a majority of the members, only an operator's command changes
 * the membership, because the silent boxes may have newer data and may still return.
 *
 * Until then the empty box is an applicant. It stores the site's record, so that the tools work on it. But it runs no
 * nodes and shows that record to nobody, so it has no vote, and leaves no trace if it is switched off again.
 */

import { earliestTimeMs } from "../base/limits.ts";
import { admittedMax, recoveryRankStep } from "./limits.ts";
import type { Site } from "./site.ts";
import type { Survey } from "./survey.ts";

export function isAdmitted({ recovery }: Site, id: string): boolean {
  return recovery?.admittedIds.includes(id) === true;
}

/** Returns true if the box with this ID may join now. */
export function mayJoin(survey: Survey, id: string): boolean {
  const { site } = survey;
  return !site.wasWhole || survey.isMajority() || isAdmitted(site, id);
}

/** Returns true if the boxes that answer would be a majority once the applicants have joined. */
export function hasEnoughApplicants({ boxes, awaited, applicants }: Survey): boolean {
  const missing = awaited.filter(
    ({ member }) => !applicants.some(({ name }) => name === member.name),
  );
  return boxes.length > 0 && boxes.length + applicants.length > missing.length;
}

/**
 * Returns the site's record after an operator's recovery, which admits the present applicants. The rank is at least the
 * number of seconds since 2026. That orders two recoveries that know nothing of each other, as far as the clocks allow.
 */
export function withRecovery(site: Site, { boxes, applicants }: Survey, wallMs: number): Site {
  const { rank = 0, admittedIds = [] } = site.recovery ?? {};
  const newIds = applicants.map(({ id }) => id);
  const recovery = {
    rank: Math.max(rank + recoveryRankStep, Math.floor((wallMs - earliestTimeMs) / 1000)),
    presentIds: [...boxes.map(({ member }) => member.id), ...newIds],
    admittedIds: [...new Set([...admittedIds, ...newIds])].slice(-admittedMax),
  };
  return { ...site, recovery };
}
