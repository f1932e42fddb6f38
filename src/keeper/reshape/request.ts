/** Grants or refuses an operator's request to reshape the site, and describes the progress of the change. */

import { SLOT_COUNT } from "../../base/redis/hash-slot.ts";
import { disagreement } from "../decide.ts";
import { NEEDS_UPGRADE } from "../durable.ts";
import { ailingBoxes } from "../fitness.ts";
import { boxesMin } from "../limits.ts";
import { staying } from "../membership.ts";
import { shardOf } from "../placement.ts";
import { bySlots, countOf } from "../ranges.ts";
import { shapeFlaw, shapeProblem, sizeOf } from "../shape.ts";
import type { Reshaping, Shape, Site } from "../site.ts";
import type { Survey } from "../survey.ts";
import { presentVoterlessIds, voterlessIdsOf } from "../voters.ts";
import type { ReshapePreview, ReshapeProgress, SiteSize } from "./preview.ts";
import { isReshaping, targetShape } from "./record.ts";
import { rehearse } from "./rehearsal.ts";

export type ReshapeAnswer =
  | { readonly kind: "granted"; readonly site: Site; readonly preview: ReshapePreview }
  | { readonly kind: "refused"; readonly reason: string };

/** `site` is the box's present record, which another request may have changed since the survey. */
export function requestReshape(survey: Survey, site: Site, wanted: Shape): ReshapeAnswer {
  const last = targetShape(site);
  const shape = {
    shards: wanted.shards ?? last.shards,
    replicas: wanted.replicas ?? last.replicas,
  };
  const target = sizeIn(survey, shape);
  const { shards, replicas } = sizeIn(survey, last);
  const isUnchanged =
    !survey.isSmall &&
    target.shards === shards &&
    (wanted.replicas ?? target.replicas) === replicas;
  const formerShards = isReshaping(site) ? site.reshaping?.formerShards : survey.owners.length;
  const preview = {
    present: presentSize(survey),
    target,
    isUnchanged,
    isUnderWay: isReshaping(site),
    isWayBack: isReshaping(site) && target.shards === formerShards,
    replacesDefault: last.shards === undefined && wanted.shards !== undefined,
    usedBytes: survey.owners.reduce((sum, { usedBytes }) => sum + usedBytes, 0),
    capacityBeforeBytes: capacityOf(survey),
    capacityAfterBytes: capacityOf(survey),
    movedBytes: 0,
  };
  // A box that does not answer may know of a later target.
  if (isUnchanged && survey.silent.length === 0) return { kind: "granted", site, preview };
  const reason = targetProblem(survey, site, shape) ?? boxProblem(survey) ?? nodeProblem(survey);
  if (reason !== undefined) return { kind: "refused", reason };
  const reshaping: Reshaping = {
    version: (site.reshaping?.version ?? 0) + 1,
    boxId: survey.own.id,
    stage: "proposed",
    target: shape,
    formerShards,
    replicasMin: Math.min(target.replicas, sizeIn(survey, site.shape).replicas),
    voterlessIds:
      voterlessIdsOf(site) ?? (survey.isSmall ? [] : (presentVoterlessIds(survey) ?? [])),
  };
  const proposed = { ...site, reshaping };
  // A small site moves its slots only after it has grown.
  const small = site.small && { ...site.small, hasGrown: true };
  const result = rehearse(survey, { ...proposed, small });
  if (result.kind === "refused") return result;
  const outcome = { capacityAfterBytes: capacityOf(result.end), movedBytes: result.movedBytes };
  return { kind: "granted", site: proposed, preview: { ...preview, ...outcome } };
}

/** Returns the part of a box's status that `atoll reshape` follows. */
export function shapeStatus(
  survey: Survey,
  site: Site,
): { size: SiteSize; reshaping?: ReshapeProgress } {
  const shape = targetShape(site);
  if (!isReshaping(site)) return { size: sizeIn(survey, shape) };
  const isPostponed = survey.isSmall && shapeFlaw(shape, staying(survey)) !== undefined;
  const target = isPostponed ? sizeWhenGrown(shape) : sizeIn(survey, shape);
  const share = Math.ceil(SLOT_COUNT / target.shards);
  const kept = survey.owners.toSorted(bySlots).slice(-target.shards);
  const placed = kept.reduce((sum, { slots }) => sum + Math.min(share, countOf(slots)), 0);
  const slotsLeft = site.reshaping?.stage === "copies" ? 0 : Math.max(0, SLOT_COUNT - placed);
  return {
    size: target,
    reshaping: { present: presentSize(survey), target, slotsLeft, isPostponed },
  };
}

function sizeWhenGrown(shape: Shape): SiteSize {
  const length = Math.max(boxesMin, 1 + (shape.replicas ?? 0));
  const boxes = Array.from({ length }, () => ({ isWitness: false }));
  const { shards, replicas } = sizeOf(shape, boxes);
  return { shards, replicas };
}

function sizeIn(survey: Survey, shape: Shape): SiteSize {
  const { shards, replicas } = sizeOf(shape, staying(survey));
  return { shards, replicas };
}

function presentSize(survey: Survey): SiteSize {
  const counts = survey.owners.map((owner) => shardOf(survey, owner).copies.size - 1);
  return { shards: counts.length, replicas: counts.length === 0 ? 0 : Math.min(...counts) };
}

function capacityOf({ owners }: Survey): number {
  return owners.reduce((sum, { limitBytes }) => sum + limitBytes, 0);
}

function targetProblem(survey: Survey, site: Site, shape: Shape): string | undefined {
  if (!site.wasWhole) return "the site is still being created";
  if (survey.isSmall && !isKeptSmall(survey, site))
    return "the site needs three current boxes first";
  if (site.isDurable && site.modeVersion === undefined) return NEEDS_UPGRADE;
  return shapeProblem(shape, staying(survey));
}

/** Returns true if a small site has enough boxes, but a shape with which they could not all vote. */
function isKeptSmall(survey: Survey, site: Site): boolean {
  const members = staying(survey);
  return members.length >= boxesMin && shapeFlaw(targetShape(site), members) !== undefined;
}

function boxProblem(survey: Survey): string | undefined {
  const { boxes } = survey;
  if (!survey.isComplete)
    return ["all boxes and nodes must answer", ...survey.absences()].join("; ");
  const leaver = boxes.find(({ member }) => member.state === "leaving");
  if (leaver !== undefined) return `${leaver.shown} is leaving; wait until it has left`;
  const [ailing] = ailingBoxes(survey);
  const trouble = ailing?.report.diskTrouble ?? "has a broken link or a stuck node";
  return ailing && `${ailing.shown} ${trouble}`;
}

function nodeProblem(survey: Survey): string | undefined {
  const { site, nodes } = survey;
  const pauser = nodes.find(({ isPaused }) => isPaused);
  if (pauser !== undefined)
    return `the keeper is paused by cluster-keeper-paused on ${pauser.shown}`;
  if (!survey.isServed) return "some slots have no primary, or are just changing it; try again";
  // The first change takes over the present voters, so they must be known.
  if (site.reshaping === undefined && presentVoterlessIds(survey) === undefined)
    return "the nodes do not agree about the voters yet; try again";
  // The nodes disagree briefly after each migration, which must not keep the operator from taking a change back.
  return isReshaping(site) ? undefined : disagreement(survey)?.text;
}
