/**
 * Finds out whether every step of a change of shape fits, by running the keeper's own rules on a model of the site. It
 * assumes that the slots of a shard are equally large.
 */
import { engineBytesMin } from "../../base/limits.ts";
import { engineBudget } from "../../base/memory-shares.ts";
import { megabytes } from "../../base/text/megabytes.ts";
import { decide } from "../decide.ts";
import { rehearsedFullPart, rehearsedWorkMax, reshapeDiskReserveBytes } from "../limits.ts";
import { staying } from "../membership.ts";
import { sizeOf } from "../shape.ts";
import type { Site } from "../site.ts";
import type { BoxNode, Survey } from "../survey.ts";
import { type ModelBox, SiteModel } from "./model.ts";
import { targetShape } from "./record.ts";
import { withNextStage } from "./stages.ts";

export type Rehearsal =
  | { readonly kind: "fits"; readonly end: Survey; readonly movedBytes: number }
  | { readonly kind: "refused"; readonly reason: string };

/** `proposed` is the site's record with the proposal. */
export function rehearse(start: Survey, proposed: Site): Rehearsal {
  const model = new SiteModel(start);
  // A site that is fuller already may still make a change that takes no room away.
  const fullPart = Math.max(rehearsedFullPart, ...model.survey(start.site).owners.map(fullnessOf));
  let site = proposed;
  for (let stepsLeft = stepCountMax(start, proposed); stepsLeft > 0; stepsLeft--) {
    const survey = model.survey(site);
    const [problem] = [
      ...survey.owners.filter((owner) => fullnessOf(owner) > fullPart).map(fullText),
      ...model.boxes.flatMap((box) => nodeCountProblem(box) ?? diskProblem(box) ?? []),
    ];
    if (problem !== undefined) return refused(problem);
    const { reshaping } = site;
    if (reshaping === undefined || reshaping.stage === "done")
      return { kind: "fits", end: survey, movedBytes: Math.round(model.movedBytes) };
    const decision = reshaping.stage === "proposed" ? undefined : decide(survey);
    if (decision === undefined || decision.kind === "idle") site = withNextStage(site, reshaping);
    else if (decision.kind === "wait") return refused(decision.text);
    else if (!model.perform(decision)) return refused(`the keeper must first ${decision.text}`);
  }
  return refused("it needs too many steps; change the numbers by less at a time");
}

/** Most of the work of a step is the placement of the copies. The constant stands for the rest. */
function stepCountMax(start: Survey, proposed: Site): number {
  const { hosts, shards, replicas } = sizeOf(targetShape(proposed), staying(start));
  const placementWork = Math.max(shards, start.owners.length) ** 2 * (1 + replicas) * hosts;
  return Math.floor(rehearsedWorkMax / (placementWork + 2000));
}

function refused(problem: string): Rehearsal {
  return { kind: "refused", reason: `the change could not finish: ${problem}` };
}

/** The result is rounded to whole percents, so that two ways of computing the same limit agree. */
function fullnessOf({ usedBytes, limitBytes }: BoxNode): number {
  return Math.round((100 * usedBytes) / limitBytes) / 100;
}

function fullText({ usedBytes, limitBytes }: BoxNode): string {
  const used = megabytes(usedBytes, "rounded up");
  return `a shard of ${used} would have only ${megabytes(limitBytes, "rounded down")} of memory`;
}

function nodeCountProblem({ real: { shown, report }, nodes }: ModelBox): string | undefined {
  const { nodeCountMax, memory } = report;
  if (nodes.length <= report.nodes.length) return undefined;
  if (nodes.length > nodeCountMax) return `${shown} has ports for only ${nodeCountMax} nodes`;
  // Each engine gets the least budget, whether or not the box has that much.
  const isTiny = engineBudget(memory?.totalBytes ?? Infinity, nodes.length) <= engineBytesMin;
  return isTiny ? `${shown} has too little memory for ${nodes.length} nodes` : undefined;
}

/**
 * The keys that leave a node stay in its log until a rewrite, which needs room for another copy of that node's data.
 */
function diskProblem({ real, nodes, receivedBytes }: ModelBox): string | undefined {
  const { diskFreeBytes = Infinity } = real.report;
  const rewriteBytes = Math.max(...nodes.map(({ usedBytes }) => usedBytes));
  const fits = receivedBytes + rewriteBytes + reshapeDiskReserveBytes <= diskFreeBytes;
  if (fits || receivedBytes === 0) return undefined;
  return `${real.shown} has too little disk space, with ${megabytes(diskFreeBytes, "rounded down")} free`;
}
