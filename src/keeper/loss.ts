/** Finds out why some slots have no primary, for the site's health and for the keeper's status. */
import { splitAddress } from "../base/net/address.ts";
import { type Cause, cause, usualCause } from "../health/cause.ts";
import { remedy } from "../health/remedy.ts";
import { withoutRecovery } from "../health/site.ts";
import { rangesText } from "../resp/node-lines.ts";
import { stallCauses } from "./durable.ts";
import { countOf } from "./ranges.ts";
import { soleVoterOf } from "./site.ts";
import { repairOf, type Survey } from "./survey.ts";

/** Leaves out the advice to recover while the nodes of a silent box still serve slots. */
export function withSafeAdvice({ unattendedIds }: Survey, causes: Cause[]): Cause[] {
  return unattendedIds.length > 0 ? causes.map(withoutRecovery) : causes;
}

/** A remedy that gives up data is offered only once the problem is unlikely to resolve itself. */
export function lossCauses(survey: Survey): Cause[] {
  const { unserved, candidates, heir, lostOwnerIds } = survey;
  const slots =
    unserved.length > 3 ? `${countOf(unserved)} slots` : `the slots ${rangesText(unserved)}`;
  if (survey.hasLostAllNodes) return [usualCause("nodes-lost", {})];
  // No primary is lost. Just after a slot migration, slots can seem to have no owner because the source's report is
  // newer than the target's.
  if (lostOwnerIds.length === 0 && survey.isComplete)
    return [usualCause("slots-moving", { slots })];
  if (lostOwnerIds.length > 0 && survey.unattendedIds.length === lostOwnerIds.length)
    return [usualCause("slots-unattended", { slots })];
  const missingCount = survey.absenceCauses().length;
  const busy = survey.absentNodes.filter(({ isBusy }) => isBusy);
  const [stuck] = busy;
  // Blame a stuck script only if no other box or node is missing, so that it does not hide another cause.
  if (stuck !== undefined && missingCount === busy.length)
    return [usualCause("script-stuck", { subject: stuck.shown, ...splitAddress(stuck.shown) })];
  const isMissing = missingCount > 0;
  const best = heir ?? (isMissing ? candidates[0] : undefined);
  const [repair] = survey.damaged.flatMap(repairOf);
  if (best === undefined) {
    if (repair !== undefined) return [cause("no-copy", { slots }, repair)];
    const mayReturn = isMissing && (survey.awaited.length === 0 || !survey.isElectionOverdue);
    return [cause("no-copy", { slots }, ...(mayReturn ? [] : [remedy("recover-empty")]))];
  }
  const facts = { subject: best.shown, slots };
  if (!survey.isElectionOverdue) {
    // In a small site, only a replica on the first box is elected in place of a lost primary.
    const mayBeElected = !survey.isSmall || best.box.member === soleVoterOf(survey.site);
    return [
      mayBeElected ? usualCause("electing", facts) : usualCause("primary-awaited", { slots }),
    ];
  }
  if (best.durable?.memberIds.length)
    return [usualCause("durable-headless", facts), ...stallCauses(survey, best)];
  // The old folder of a box that has been replaced may still exist.
  if (!isMissing && survey.silent.length === 0) return [usualCause("not-elected", facts)];
  const lossless = repair ?? remedy("bring-primary-back");
  return [cause("newer-data-missing", facts, lossless, remedy("recover-give-up"))];
}
