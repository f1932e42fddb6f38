/**
 * What `health.ts` says about a small site. Its size is the operator's choice, so that is a note and not a risk. The site
 * is healthy when it has all the protection that its boxes can give.
 */
import { type Cause, usualCause } from "../../health/cause.ts";
import { boxesMin } from "../limits.ts";
import { staying } from "../membership.ts";
import { shapeFlaw } from "../shape.ts";
import { shortName, soleVoterOf } from "../site.ts";
import type { Survey } from "../survey.ts";

export function sizeNotes({ site, own }: Survey): Cause[] {
  const voter = soleVoterOf(site);
  if (voter === undefined) return [];
  const hasCopy = site.members.some(
    ({ name, isWitness, state }) => name !== voter.name && !isWitness && state === "member",
  );
  const facts = { subject: shortName(voter.name, own.port), box: voter.name };
  return [usualCause(hasCopy && site.shape.replicas !== 0 ? "one-voter" : "one-box", facts)];
}

/** Takes the place of the check of the votes. It assumes that all boxes answer. */
export function smallWeaknesses(survey: Survey): Cause[] {
  const { site, owners } = survey;
  const away = owners.find(({ box }) => box.member !== soleVoterOf(site));
  if (away !== undefined) return [usualCause("primary-away", { subject: away.shown })];
  const members = staying(survey);
  if (members.length < boxesMin) return [];
  const obstacle = shapeFlaw(site.shape, members) ?? "not all boxes are current";
  return [usualCause("failover-pending", { obstacle })];
}
