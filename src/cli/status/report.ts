/** What `atoll status` prints about a deployment, as text and as JSON. */

import { bytesText, counted } from "../../base/text/format.ts";
import { isOutOfSync } from "../../deployment/findings/conditions.ts";
import {
  adviceOf,
  type Finding,
  isDown,
  isRecovery,
  recovery,
} from "../../deployment/findings/finding.ts";
import {
  type Fleet,
  type FleetNode,
  keyCountOf,
  roleOf,
  slotCountOf,
} from "../../deployment/fleet.ts";
import { type Judgement, judge, judgeUnasked, reassuranceOf } from "../../deployment/judge.ts";
import { keepingOf } from "../../deployment/keeper.ts";
import { isProblem, type Problem } from "../../deployment/problem.ts";
import { isRecoverable } from "../../deployment/recoverable.ts";
import { remedyText } from "../../health/remedy.ts";
import { fullnessText } from "../../resp/site-memory.ts";
import { oneLine } from "../../terminal/visible.ts";
import { causeLines } from "./causes.ts";
import { type StatusDocument, statusJson } from "./json.ts";

/** What `atoll status --dir` has found. */
export interface DirectoryStatus {
  readonly lines: readonly string[];
  readonly isGood: boolean;
}

export interface Report extends Judgement {
  /** Undefined if the first node could not be asked. */
  readonly fleet: Fleet | undefined;
}

export function reportOf(address: string, state: Fleet | Problem): Report {
  if (isProblem(state)) return { ...judgeUnasked(address, state), fleet: undefined };
  // The dashboard's short names are too little for a line that is read alone, as in an alert.
  const fleet = {
    ...state,
    nodes: state.nodes.map((node) => ({ ...node, label: node.host ? node.address : node.label })),
  };
  return { ...judge(fleet), fleet };
}

/**
 * As in a box, the status is good if all nodes answer and all writes are accepted. `isStrict`: only if it is also
 * healthy.
 */
export function isGood({ verdict, fleet }: Report, isStrict: boolean): boolean {
  const answers = (node: FleetNode): boolean =>
    node.standing === "joining" || (node.facts?.isLoading === false && !isDown(node));
  if (fleet === undefined || !fleet.nodes.every(answers)) return false;
  return isStrict ? verdict === "healthy" : verdict !== "down";
}

function kindOf(fleet: Fleet): StatusDocument["deployment"] {
  if (fleet.kind === "servers") return fleet.nodes.length === 1 ? "server" : "replication";
  return keepingOf(fleet) === undefined ? fleet.kind : "site";
}

export function reportJson({ verdict, findings, fleet }: Report): string {
  return statusJson({
    verdict,
    deployment: fleet === undefined ? null : kindOf(fleet),
    recoverable: isRecoverable(fleet, verdict, findings),
    notes: fleet && keepingOf(fleet)?.health?.notes,
    findings,
    nodes: (fleet?.nodes ?? []).map((node) => ({
      address: node.address,
      id: node.id || null,
      role: roleOf(node),
      primary: node.primary,
      group: node.group,
      slots: node.slots,
      link: node.isCutOff ? "down" : (node.facts?.link?.state ?? null),
      keys: node.facts && keyCountOf(node),
      version: node.facts && `${node.facts.product} ${node.facts.version}`,
      problem: node.problem?.text ?? null,
    })),
  });
}

const headings = { bad: "Problem", warning: "Warning", remark: "Note" } as const;

/** The last line begins with the verdict. */
export function reportLines(report: Report): string[] {
  const { findings, fleet } = report;
  const fullness = fleet && keepingOf(fleet)?.fullness;
  const paragraphs = [
    fleet?.nodes.map((node) => `${node.address}  ${nodeText(node)}`) ?? [],
    fullness ? [`Memory is ${fullnessText(fullness)}.`] : [],
    findings.flatMap(findingLines),
    causeLines(findings[0]?.causes, fleet && keepingOf(fleet)?.health?.notes),
    recoveryLines(report),
  ];
  const lines = paragraphs.flatMap((each) => (each.length === 0 ? [] : [...each, ""]));
  return [...lines.map(oneLine), verdictLine(report)];
}

export function findingLines(finding: Finding): string[] {
  if (finding.reason !== undefined) return [];
  const advice = adviceOf(finding);
  return [
    `${headings[finding.severity]}: ${finding.text}`,
    ...(advice === "" ? [] : [`  ${advice}`]),
  ];
}

export function verdictWords({ verdict }: Report): string {
  return verdict.replace("-", " ");
}

export function verdictLine(report: Report): string {
  const { verdict, findings, fleet } = report;
  const [worst] = findings;
  const why =
    verdict !== "healthy" && worst ? (worst.reason ?? worst.text) : fleet && reassuranceOf(fleet);
  return oneLine(`${verdictWords(report)}: ${why}`);
}

function recoveryLines({ verdict, findings, fleet }: Report): string[] {
  if (fleet === undefined || !isRecoverable(fleet, verdict, findings)) return [];
  const isAdvised = findings.some(({ remedies }) => remedies.some(isRecovery));
  return isAdvised ? [] : [remedyText(recovery(fleet))];
}

function nodeText(node: FleetNode): string {
  const { facts, problem, primary, group, slots } = node;
  const share = slots.length > 0 ? `, ${counted(slotCountOf(node), "slot")}` : "";
  const owner = primary ?? group;
  const role = `${roleOf(node)}${owner === null ? "" : ` of ${owner}`}${share}`;
  if (facts === null) return `${role} | ${problem?.shortText ?? problem?.text}`;
  const lag = isOutOfSync(node) ? " (not in sync)" : "";
  const hasData = facts.role !== "sentinel" && !node.isWitness;
  const data = hasData ? [counted(keyCountOf(node), "key"), bytesText(facts.memoryBytes)] : [];
  return [role + lag, ...data, `${facts.product} ${facts.version}`].join(" | ");
}
