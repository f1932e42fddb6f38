/**
 * Assesses the health of a deployment for `atoll status`, `atoll recover`, the uplink and the dashboard. `judge` is a
 * pure function from the collected state to a list of findings and an overall verdict.
 */

import { counted, countText } from "../base/text/format.ts";
import { remedy } from "../health/remedy.ts";
import type { Health } from "../health/site.ts";
import {
  damages,
  gaps,
  isInSync,
  isOutOfSync,
  lag,
  links,
  mixedVersions,
  storage,
} from "./findings/conditions.ts";
import { durability } from "./findings/durable.ts";
import {
  headless,
  lostOthers,
  lostPrimaries,
  placement,
  unprotected,
} from "./findings/failures.ts";
import {
  allSlotCount,
  type Finding,
  type FindingCode,
  isDown,
  isRecovery,
  ownersOf,
} from "./findings/finding.ts";
import { idleKeeper } from "./findings/keeper.ts";
import { refusals } from "./findings/refusals.ts";
import { monitoring } from "./findings/sentinel/outlook.ts";
import { lostNodes, siteVerdict, withoutNeedlessRecovery } from "./findings/site.ts";
import { uncovered, unsettled } from "./findings/slots.ts";
import { lostTargets } from "./findings/stranded.ts";
import { disagreements, forbiddenTakeovers, partitions, singleShard } from "./findings/views.ts";
import { crowdedVoters, lostMajority, weakVotes } from "./findings/votes.ts";
import type { Fleet } from "./fleet.ts";
import { keepingOf } from "./keeper.ts";
import type { Problem } from "./problem.ts";
import { isRecoverable } from "./recoverable.ts";

export type Verdict = Health["level"];

export interface Judgement {
  readonly verdict: Verdict;
  /** The verdict on a site first, then the worst. */
  readonly findings: readonly Finding[];
}

const verdictsBySeverity = { bad: "down", warning: "at-risk", remark: "healthy" } as const;

type Rule = (fleet: Fleet) => Finding[];

/** Among findings of one severity, causes come before their effects. */
const clusterRules: readonly Rule[] = [
  partitions,
  lostMajority,
  uncovered,
  lostPrimaries,
  lostTargets,
  disagreements,
  weakVotes,
  lostOthers,
  durability,
  crowdedVoters,
  refusals,
  damages,
  links,
  unprotected,
  forbiddenTakeovers,
  singleShard,
  idleKeeper,
  unsettled,
  gaps,
];
const serverRules: readonly Rule[] = [
  lostPrimaries,
  headless,
  lostOthers,
  refusals,
  damages,
  links,
  unprotected,
  gaps,
];
const commonRules: readonly Rule[] = [storage, lag, placement, mixedVersions];

/**
 * The keeper has judged the slots, the votes and the copies, so a site needs only the rules for what its verdict leaves
 * out. The reason of a site that is down has the cause and the remedy, and other advice could contradict it.
 */
const siteRules: Readonly<Record<Verdict, readonly Rule[]>> = {
  healthy: [lostNodes, refusals, links, idleKeeper, unsettled, gaps],
  "at-risk": [lostNodes, refusals, idleKeeper, unsettled, gaps],
  down: [partitions, idleKeeper, unsettled, gaps],
};

function rulesFor(fleet: Fleet, health: Health | undefined): readonly Rule[] {
  switch (fleet.kind) {
    case "cluster":
      return health === undefined ? clusterRules : siteRules[health.level];
    case "servers":
      return serverRules;
    case "sentinel":
      return fleet.isThorough
        ? [monitoring, refusals, damages]
        : [monitoring, refusals, damages, gaps];
  }
}

/**
 * There are no findings for a user who may not see the fleet. A site's verdict comes from its boxes, and no finding
 * changes it. A tool on a box passes the verdict of that box, which is newer than the copy in its nodes.
 */
export function judge(fleet: Fleet, health = keepingOf(fleet)?.health): Judgement {
  if (fleet.missingRight !== null) return { verdict: "at-risk", findings: [] };
  const rules = [...rulesFor(fleet, health), ...commonRules];
  const found = rules.flatMap((rule) => rule(fleet));
  const findings = ["bad", "warning", "remark"].flatMap((each) =>
    found.filter(({ severity }) => severity === each),
  );
  if (health === undefined) {
    const verdict = verdictsBySeverity[findings[0]?.severity ?? "remark"];
    return {
      verdict,
      findings: isRecoverable(fleet, verdict, findings) ? findings : findings.map(withoutRecovery),
    };
  }
  const troubled = fleet.nodes
    .filter((node) => isDown(node) || isOutOfSync(node))
    .map(({ address }) => address);
  const ofSite = siteVerdict(withoutNeedlessRecovery(fleet, health), troubled);
  return { verdict: health.level, findings: [...ofSite, ...findings] };
}

/** No finding may advise `atoll recover` while the report says that it cannot help. */
function withoutRecovery<Code extends FindingCode>(finding: Finding<Code>): Finding<Code> {
  return { ...finding, remedies: finding.remedies.filter((each) => !isRecovery(each)) };
}

/** Judges a box that is stopped, is starting or has left. The other boxes have not been asked. */
export function judgeBoxAlone(state: string, hasServingNode: boolean): Judgement {
  const finding: Finding = {
    severity: hasServingNode ? "warning" : "bad",
    code: "no-verdict",
    text: `This box cannot assess the site's health (${state}).`,
    remedies: [remedy("ask-another-box")],
    nodes: [],
  };
  return { verdict: verdictsBySeverity[finding.severity], findings: [finding] };
}

/**
 * Judges a deployment whose first node could not be asked. A server that refuses the user is running, but that is all
 * that is known.
 */
export function judgeUnasked(address: string, problem: Problem): Judgement {
  const text = `Cannot ask ${address}: ${(problem.shortText ?? problem.text).replace(/\.$/, "")}.`;
  const nodes = [address];
  if (problem.code === "remote") {
    const remedies = [remedy("ask-from-inside")];
    return {
      verdict: "at-risk",
      findings: [{ severity: "warning", code: "out-of-reach", text, remedies, nodes }],
    };
  }
  const check =
    problem.obstacle === "script" ? remedy("stop-busy-script") : remedy("check-address");
  const finding: Finding =
    problem.code === "silent"
      ? { severity: "bad", code: "unreachable", text, remedies: [check], nodes }
      : { severity: "warning", code: "denied", text, remedies: [remedy("assume-risk")], nodes };
  return { verdict: verdictsBySeverity[finding.severity], findings: [finding] };
}

export interface Headline {
  readonly text: string;
  /** Missing if the headline is good news. */
  readonly finding?: Finding;
}

/** The headline of a site is its verdict. Any findings about a healthy site stand below it. */
export function headlineOf(fleet: Fleet, findings: readonly Finding[]): Headline {
  if (keepingOf(fleet)?.health?.level === "healthy") return { text: "The site is healthy." };
  const finding = findings.find(({ severity }) => severity !== "remark");
  return finding === undefined ? { text: "All is well." } : { text: finding.text, finding };
}

/** Says why all is well, below a headline that is good news. */
export function reassuranceOf(fleet: Fleet): string {
  const owners = ownersOf(fleet);
  const replicaCount = fleet.nodes.filter(isInSync).length;
  const copies =
    replicaCount === 0
      ? ""
      : `, and ${counted(replicaCount, "replica is", "replicas are")} in sync`;
  if (fleet.kind === "cluster")
    return (
      `${counted(owners.length, "primary serves", "primaries serve")} all ` +
      `${countText(allSlotCount)} slots${copies}.`
    );
  if (fleet.kind === "servers")
    return replicaCount === 0 ? "The server is up." : `The primary is up${copies}.`;
  if (owners.length === 0) return "This sentinel monitors nothing yet.";
  return `${counted(owners.length, "monitored primary is", "monitored primaries are")} up${copies}.`;
}
