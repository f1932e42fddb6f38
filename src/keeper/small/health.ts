/**
 * What `health.ts` says about a small site. A size that the operator has chosen is a note and not a risk. The
 * site is then healthy when it has all the protection that its boxes can give.
 */
import { type Cause, cause, usualCause } from "../../health/cause.ts";
import { remedy } from "../../health/remedy.ts";
import { boxesMin } from "../limits.ts";
import { staying } from "../membership.ts";
import { targetShape } from "../reshape/record.ts";
import { shapeFlaw, sizeOf } from "../shape.ts";
import { shortName, soleVoterOf } from "../site.ts";
import type { Survey } from "../survey.ts";
import { lacksIntendedBox, presentBoxCount } from "./intended-size.ts";

export function sizeNotes(survey: Survey): Cause[] {
  const { site, own } = survey;
  const voter = soleVoterOf(site);
  if (voter === undefined || lacksIntendedBox(survey)) return [];
  const hasCopy = site.members.some(
    ({ name, isWitness, state }) => name !== voter.name && !isWitness && state === "member",
  );
  const facts = { subject: shortName(voter.name, own.port), box: voter.name };
  if (!hasCopy || site.shape.replicas === 0) return [usualCause("one-box", facts)];
  const hasThirdBox = staying(survey).length >= boxesMin;
  return [hasThirdBox ? cause("one-voter", facts) : usualCause("one-voter", facts)];
}

export function sizeRisks(survey: Survey): Cause[] {
  const voter = soleVoterOf(survey.site);
  if (voter === undefined || !lacksIntendedBox(survey)) return [];
  return [usualCause("box-unreplaced", { box: voter.name, count: presentBoxCount(survey) })];
}

/** Takes the place of the check of the votes. It assumes that all boxes answer. */
export function smallWeaknesses(survey: Survey): Cause[] {
  const { site, owners } = survey;
  const away = owners.find(({ box }) => box.member !== soleVoterOf(site));
  if (away !== undefined) return [usualCause("primary-away", { subject: away.shown })];
  const members = staying(survey);
  if (members.length < boxesMin) return [];
  const shape = targetShape(site);
  const obstacle = shapeFlaw(shape, members);
  if (obstacle === undefined)
    return [cause("failover-pending", { obstacle: "not all boxes are current" })];
  const { shards, replicas } = sizeOf(shape.shards === 1 ? { shards: 1 } : {}, members);
  const helps = shapeFlaw({ shards, replicas }, members) === undefined;
  const remedies = helps ? [remedy("reshape-to-fit", { shards, replicas })] : [];
  return [cause("failover-pending", { obstacle }, ...remedies)];
}
