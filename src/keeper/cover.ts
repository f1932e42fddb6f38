/**
 * The rules that `decide.ts` applies when some slot does not have exactly one reachable primary. The keeper never
 * promotes a replica here, because only the nodes know which one may take over. It assigns only slots of which no copy
 * can exist.
 */

import { clausesOf } from "../health/cause.ts";
import { isFree, release } from "./arrange.ts";
import { areSeatsClaiming, isAbandoned } from "./chores.ts";
import { lossCauses, withSafeAdvice } from "./loss.ts";
import { bySlots, countOf } from "./ranges.ts";
import type { Survey } from "./survey.ts";
import { type Decision, firstOf, idle, type Rule, type Task, task, wait } from "./verdict.ts";

const coverRules: readonly Rule<Survey>[] = [
  // If no slot lacks a primary, some slot must have two. Wait: the primary with the higher epoch wins once the two
  // nodes talk to each other.
  {
    name: "await the end of a double claim",
    apply: ({ unserved }) =>
      unserved.length === 0
        ? wait("two primaries claim the same slots, until one learns of the other")
        : undefined,
  },
  // Detach an empty replica from a lost primary, because that primary cannot be forgotten while it has a replica. The
  // replica has no keys, so nothing is lost.
  { name: "release an empty orphan", apply: releaseOrphan },
  // Wait while the founding boxes claim their initial slots. They do so without the site-wide lock, so a keeper step
  // could assign the same slots to another node.
  {
    name: "await the first slots",
    apply: (survey) =>
      survey.isComplete && areSeatsClaiming(survey) && survey.unowned.length > 0
        ? wait("the boxes are claiming their initial slots")
        : undefined,
  },
  // If all nodes answer and none of them knows an owner for some slots, no node can hold keys in those slots, so it is
  // safe to assign them. But a site whose nodes have lost everything must not start again empty by itself.
  { name: "give out slots without an owner", apply: claimUnowned },
  // While the site is being created and no client has written to it, just wait for missing boxes and nodes. There is no
  // data loss to report.
  {
    name: "await the founders",
    apply: ({ isUnused, isComplete }) => (isUnused && !isComplete ? idle : undefined),
  },
  // A missing box or node may hold the only copy of the slots. Only an operator may give that data up, so just report
  // the problem.
  {
    name: "report the loss",
    apply: (survey) => wait(clausesOf(withSafeAdvice(survey, lossCauses(survey)))),
  },
];

export function coverSlots(survey: Survey): Decision | undefined {
  return firstOf(coverRules, survey);
}

function releaseOrphan(survey: Survey): Task | undefined {
  if (!survey.isComplete) return undefined;
  // Skip replicas that are members of a durable shard, because they cannot leave it while it has no primary.
  const orphan = survey.orphans.find(
    ({ id, primaryId, durable }) =>
      isAbandoned(survey, primaryId) && !durable?.memberIds.includes(id),
  );
  return orphan && release(orphan);
}

function claimUnowned(survey: Survey): Task | undefined {
  const { isComplete, unowned, nodes, owners } = survey;
  if (!isComplete || unowned.length === 0 || survey.hasLostAllNodes) return undefined;
  const node =
    owners.toSorted(bySlots)[0] ??
    nodes.find((each) => !each.box.member.isWitness && isFree(survey, each));
  if (node === undefined) return undefined;
  const text = `give ${node.shown} ${countOf(unowned)} slots that have no owner`;
  return task(node.box, { kind: "claim", port: node.port, slots: unowned }, text);
}
