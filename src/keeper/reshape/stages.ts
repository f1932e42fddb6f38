/**
 * Advances a change of shape through its stages, by changing the site's record. Any box may do so without the turn,
 * because all derive the same next record, and only after every box has stored the present one.
 *
 *   proposed   Nothing moves. The boxes without a vote get one, one box at a time.
 *   slots      The site gets its new number of shards, with the lower of both numbers of replicas.
 *   copies     It gets its new number of replicas, and stops the nodes that it no longer needs.
 */
import { isArranged } from "../decide.ts";
import { compareReshapings, type Reshaping, type Site } from "../site.ts";
import type { Survey } from "../survey.ts";
import { areVotersStored, mayAddVoter } from "../voters.ts";

/** Returns the site's next record, or undefined if the present stage has not ended. */
export function advanceReshaping(survey: Survey): Site | undefined {
  const { site, boxes } = survey;
  const { reshaping } = site;
  if (reshaping === undefined || reshaping.stage === "done" || !survey.isComplete) return undefined;
  const isStored = boxes.every(
    ({ report }) =>
      compareReshapings(report.site?.reshaping, reshaping) === 0 && !report.shared.isUnsaved,
  );
  if (!isStored) return undefined;
  if (reshaping.stage === "proposed") return prepare(survey, reshaping);
  // A last box that carries on alone keeps its shards. The change continues when the site has grown again.
  if (survey.isSmall) return undefined;
  const isBusy = boxes.some(({ report }) => report.doing !== undefined);
  return !isBusy && isArranged(survey) ? withNextStage(site, reshaping) : undefined;
}

export function withNextStage(site: Site, reshaping: Reshaping): Site {
  const { stage, target, replicasMin } = reshaping;
  if (stage === "proposed") {
    const shape = { ...target, replicas: replicasMin };
    return { ...site, shape, reshaping: { ...reshaping, stage: "slots" } };
  }
  const next = stage === "slots" ? "copies" : "done";
  return { ...site, shape: target, reshaping: { ...reshaping, stage: next } };
}

function prepare(survey: Survey, reshaping: Reshaping): Site | undefined {
  const { site } = survey;
  const { voterlessIds } = reshaping;
  // These voters do not count in a small or a durable site, so they may all be given at once.
  if (survey.isSmall || survey.owners.some(({ durable }) => durable?.state === "confirming"))
    return withNextStage(site, { ...reshaping, voterlessIds: [] });
  // The nodes of a durable site count the voters of their member list, so those of the boxes cannot be checked.
  if (site.isDurable) return undefined;
  if (!areVotersStored(survey)) return undefined;
  if (voterlessIds.length === 0) return withNextStage(site, reshaping);
  if (!mayAddVoter(survey)) return undefined;
  return { ...site, reshaping: { ...reshaping, voterlessIds: voterlessIds.slice(1) } };
}
