/** The rules by which `atoll recover` lets one box carry on as the only voter of its site. Used by `dismissal.ts`. */

import { countOf } from "../ranges.ts";
import { type Smallness, soleVoterOf } from "../site.ts";
import type { Box, Survey } from "../survey.ts";

export function carryingOnProblem(
  survey: Survey,
  removedIds: readonly string[],
): string | undefined {
  const { site, boxes, silent } = survey;
  if (survey.isMajority()) return "the missing boxes answer again";
  if (boxes.length > 1 && soleVoterOf(site) === undefined) return "this is not the last box";
  if (silent.some(({ member }) => !removedIds.includes(member.id)))
    return "another box has stopped answering";
  return smallnessAfterLoss(survey) ? undefined : "no box with data answers";
}

/**
 * Gives the vote to the box that has the most slots. The site keeps the shards that are left, so no data has to move.
 */
export function smallnessAfterLoss({ boxes, owners }: Survey): Smallness | undefined {
  const slotsOn = ({ report }: Box): number => countOf(report.nodes.flatMap(({ slots }) => slots));
  const [voter] = boxes
    .filter(({ member }) => !member.isWitness)
    .sort((left, right) => slotsOn(right) - slotsOn(left));
  return voter && { boxId: voter.member.id, shards: Math.max(1, owners.length) };
}
