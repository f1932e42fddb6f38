/** What `atoll status` prints about a deployment, as text and as JSON. */

import { counted } from "../../base/text/format.ts";
import { megabytes } from "../../base/text/megabytes.ts";
import { isDown } from "../../deployment/findings/finding.ts";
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

/** As in a box, the status is good if all nodes answer and all writes are accepted. `isStrict`: only if it is also healthy. */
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
      link: node.facts?.link?.state ?? null,
      keys: node.facts && keyCountOf(node),
      version: node.facts && `${node.facts.product} ${node.facts.version}`,
      problem: node.problem?.text ?? null,
    })),
  });
}

const headings = { bad: "Problem", warning: "Warning", remark: "Note" } as const;

/** The last line begins with the verdict. */
export function reportLines({ verdict, findings, fleet }: Report): string[] {
  const [worst] = findings;
  const why =
    verdict !== "healthy" && worst ? (worst.reason ?? worst.text) : fleet && reassuranceOf(fleet);
  const fullness = fleet && keepingOf(fleet)?.fullness;
  const paragraphs = [
    fleet?.nodes.map((node) => `${node.address}  ${nodeText(node)}`) ?? [],
    fullness ? [`Memory is ${fullnessText(fullness)}.`] : [],
    findings
      .filter(({ reason }) => reason === undefined)
      .flatMap(({ severity, text, advice }) => [
        `${headings[severity]}: ${text}`,
        ...(advice === "" ? [] : [`  ${advice}`]),
      ]),
    causeLines(worst?.causes, fleet && keepingOf(fleet)?.health?.notes),
    fleet && isRecoverable(fleet, verdict, findings) ? [recoveryText(fleet)] : [],
  ];
  const lines = paragraphs.flatMap((each) => (each.length === 0 ? [] : [...each, ""]));
  return [...lines, `${verdict.replace("-", " ")}: ${why}`].map(oneLine);
}

function recoveryText(fleet: Fleet): string {
  const address = fleet.nodes.find(({ isSelf }) => isSelf)?.address;
  const command =
    kindOf(fleet) === "site" ? "`atoll recover` on a box" : `\`atoll recover ${address}\``;
  return `If this lasts, run ${command}. It shows the recovery options, and asks before it gives up data.`;
}

function nodeText(node: FleetNode): string {
  const { facts, problem, primary, group, slots } = node;
  const share = slots.length > 0 ? `, ${counted(slotCountOf(node), "slot")}` : "";
  const owner = primary ?? group;
  const role = `${roleOf(node)}${owner === null ? "" : ` of ${owner}`}${share}`;
  if (facts === null) return `${role} | ${problem?.shortText ?? problem?.text}`;
  const lag = (facts.link?.state ?? "up") === "up" ? "" : " (not in sync)";
  const hasData = facts.role !== "sentinel" && !node.isWitness;
  const data = hasData ? [counted(keyCountOf(node), "key"), megabytes(facts.memoryBytes)] : [];
  return [role + lag, ...data, `${facts.product} ${facts.version}`].join(" | ");
}
