/**
 * Defines `Finding`, the result of a health rule in `judge.ts`, and the wording helpers and predicates that the rules
 * share.
 */

import { listed, percentText } from "../../base/text/format.ts";
import type { Cause } from "../../health/cause.ts";
import { type Remedy, remedy, remedyText } from "../../health/remedy.ts";
import type { findingRows } from "../../health/table.ts";
import { type Fleet, type FleetNode, keyCountOf, replicasOf, slotCountOf } from "../fleet.ts";

export type FindingCode = keyof typeof findingRows;

/** The remedies that the table allows for a finding. */
export type RemedyFor<Code extends FindingCode> = Remedy<
  (typeof findingRows)[Code]["remedies"][number]
>;

export type Finding<Code extends FindingCode = FindingCode> = {
  [Each in Code]: FindingWith<Each>;
}[Code];

interface FindingWith<Code extends FindingCode> {
  /**
   * `bad`: clients suffer now. `warning`: they will after one more mishap. A `remark` does not keep all from being
   * well.
   */
  readonly severity: "bad" | "warning" | "remark";
  /** With `nodes`, it tells the same finding from one collection to the next, while its numbers change. */
  readonly code: Code;
  /** One sentence: what is wrong. */
  readonly text: string;
  /** What a node or the connection to it has reported, as a sentence. It is shown before the remedies. */
  readonly evidence?: string;
  /** What to do, in the order in which the operator should read it. */
  readonly remedies: readonly RemedyFor<Code>[];
  /** Only for the verdict on a site, in place of advice. It comes from other machines, and has no markup. */
  readonly reason?: string;
  /** The causes that the boxes or the durable nodes have reported. */
  readonly causes?: readonly Cause[];
  /**
   * With Sentinel: whether this prevents a failover (or makes it lose data), leaves it possible, or hides the answer.
   */
  readonly failover?: "prevented" | "possible" | "unknown";
  /** Addresses. */
  readonly nodes: readonly string[];
}

/** Returns the text below a finding, or "". Commands stand between backticks. */
export function adviceOf({ evidence, remedies }: Finding): string {
  return [evidence, ...remedies.map(remedyText)].filter(Boolean).join(" ");
}

export function withEvidence(evidence: string, findings: readonly Finding[]): Finding[] {
  return findings.map((finding) => ({ ...finding, evidence }));
}

/** The nodes of one finding, for its sentences. */
export interface Subject {
  /** `7000`, `7000 and 7001`, `7000, 7001 and 5 more`. */
  readonly names: string;
  readonly first: FleetNode;
  /** Chooses between the words for one node and for several. */
  pick(one: string, many: string): string;
}

/** Returns one finding for all of these nodes, or none if there are none. */
export function about<Code extends FindingCode>(
  nodes: readonly FleetNode[],
  severity: Finding["severity"],
  code: Code,
  say: (subject: Subject) => readonly [text: string, ...remedies: NoInfer<RemedyFor<Code>>[]],
): Finding<Code>[] {
  const [first] = nodes;
  if (first === undefined) return [];
  const pick = (one: string, many: string): string => (nodes.length === 1 ? one : many);
  const [text, ...remedies] = say({ names: namesOf(nodes), first, pick });
  return [{ severity, code, text, remedies, nodes: nodes.map(({ address }) => address) }];
}

export function namesOf(nodes: readonly FleetNode[]): string {
  return listed([...new Set(nodes.map(({ label }) => label))]);
}

/** Returns the address to put into a command for the operator, who is known to reach that node. */
export function askedAddress({ nodes }: Fleet): string {
  return nodes.find(({ isSelf }) => isSelf)?.address ?? "HOST:PORT";
}

/** Outside a box, `atoll recover` needs an address, and refuses the nodes of a site. */
export function recovery(fleet: Fleet): Remedy<"recover-cluster" | "recover-on-box"> {
  return fleet.nodes.some(({ facts }) => facts?.keeper)
    ? remedy("recover-on-box")
    : remedy("recover-cluster", { address: askedAddress(fleet) });
}

export function isRecovery({ code }: Remedy): boolean {
  return code === "recover-cluster" || code === "recover-on-box";
}

export const allSlotCount = 16_384;

export function slotSumOf(nodes: readonly FleetNode[]): number {
  return nodes.reduce((sum, node) => sum + slotCountOf(node), 0);
}

const shares = [
  [1 / 4, "a quarter"],
  [1 / 3, "a third"],
  [1 / 2, "half"],
  [2 / 3, "two thirds"],
  [3 / 4, "three quarters"],
] as const;

/** `a third of the keys`. */
export function shareText(slotCount: number): string {
  const part = slotCount / allSlotCount;
  if (part === 1) return "all keys";
  if (part < 0.001) return "a few keys";
  if (part > 0.99) return "nearly all keys";
  const words = shares.find(([share]) => Math.abs(share - part) < 0.01)?.[1];
  return `${words ?? percentText(part)} of the keys`;
}

/** `a third of the keys`, `all writes`: what these primaries serve. */
export function stakeOf(fleet: Fleet, primaries: readonly FleetNode[]): string {
  return fleet.kind === "cluster" ? shareText(slotSumOf(primaries)) : "all writes";
}

/** Returns true if the cluster or the sentinel has noticed that the node is gone. */
export function isGivenUp({ standing }: FleetNode): boolean {
  return standing === "failed" || standing === "suspected";
}

export function isDown(node: FleetNode): boolean {
  if (isGivenUp(node)) return true;
  return node.problem?.code === "silent" && node.standing !== "joining" && !node.reachedBy;
}

/** The primaries that have data. */
export function ownersOf({ kind, nodes }: Fleet): FleetNode[] {
  return nodes.filter(
    ({ role, slots }) => role === "primary" && (kind !== "cluster" || slots.length > 0),
  );
}

export function livingReplicasOf(fleet: Fleet, primary: FleetNode): FleetNode[] {
  return replicasOf(fleet, primary).filter((replica) => !isDown(replica));
}

/**
 * Returns what must follow any advice to start lost primaries. Nobody can ask such a primary how it saves its data.
 * Only a site and the durable mode are known to protect the replicas.
 */
export function restartCautions(fleet: Fleet): Remedy<"protect-replicas">[] {
  const isExposed = ownersOf(fleet)
    .filter(isDown)
    .flatMap((primary) => replicasOf(fleet, primary))
    .some((node) => keyCountOf(node) > 0 && !node.facts?.keeper && !node.facts?.durable);
  return isExposed ? [remedy("protect-replicas")] : [];
}

/** Returns `restartCautions` as text with a leading space, or "". */
export function restartCaution(fleet: Fleet): string {
  return restartCautions(fleet)
    .map((each) => ` ${remedyText(each)}`)
    .join("");
}

export function linkStateOf(node: FleetNode): "up" | "down" | "synchronizing" | undefined {
  return node.facts === null ? node.reportedLink : node.facts.link?.state;
}

export function machinesOf(nodes: readonly FleetNode[]): string[] {
  return [...new Set(nodes.map(({ host }) => host))].filter((host) => host !== "");
}
