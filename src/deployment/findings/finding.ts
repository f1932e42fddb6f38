/**
 * Defines `Finding`, the result of a health rule in `judge.ts`, and the wording helpers and predicates that the rules
 * share.
 */

import { listed, percentText } from "../../base/text/format.ts";
import type { Cause } from "../../health/cause.ts";
import { type Fleet, type FleetNode, keyCountOf, replicasOf, slotCountOf } from "../fleet.ts";
import type { FindingCode } from "./codes.ts";

export interface Finding {
  /** `bad`: clients suffer now. `warning`: they will after one more mishap. A `remark` does not keep all from being well. */
  readonly severity: "bad" | "warning" | "remark";
  /** With `nodes`, it tells the same finding from one collection to the next, while its numbers change. */
  readonly code: FindingCode;
  /** One sentence: what is wrong. */
  readonly text: string;
  /** What to do. Commands stand between backticks. */
  readonly advice: string;
  /** Only for the verdict on a site, in place of advice. It comes from other machines, and has no markup. */
  readonly reason?: string;
  /** The causes that the boxes or the durable nodes have reported. */
  readonly causes?: readonly Cause[];
  /** With Sentinel: whether this prevents a failover (or makes it lose data), leaves it possible, or hides the answer. */
  readonly failover?: "prevented" | "possible" | "unknown";
  /** Addresses. */
  readonly nodes: readonly string[];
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
export function about(
  nodes: readonly FleetNode[],
  severity: Finding["severity"],
  code: FindingCode,
  say: (subject: Subject) => readonly [text: string, advice: string],
): Finding[] {
  const [first] = nodes;
  if (first === undefined) return [];
  const pick = (one: string, many: string): string => (nodes.length === 1 ? one : many);
  const [text, advice] = say({ names: namesOf(nodes), first, pick });
  return [{ severity, code, text, advice, nodes: nodes.map(({ address }) => address) }];
}

export function namesOf(nodes: readonly FleetNode[]): string {
  return listed([...new Set(nodes.map(({ label }) => label))]);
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
  return isGivenUp(node) || (node.problem?.code === "silent" && node.standing !== "joining");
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
 * Returns what must follow any advice to start lost primaries, with a leading space, or "". Nobody can ask such a primary how it
 * saves its data. Only a site and the durable mode are known to protect the replicas.
 */
export function restartCaution(fleet: Fleet): string {
  const isExposed = ownersOf(fleet)
    .filter(isDown)
    .flatMap((primary) => replicasOf(fleet, primary))
    .some((node) => keyCountOf(node) > 0 && !node.facts?.keeper && !node.facts?.durable);
  return isExposed
    ? " But do not start a primary that has crashed without an append-only file: it may overwrite its replicas with old data, or empty them. Promote a replica first."
    : "";
}

export function linkStateOf(node: FleetNode): "up" | "down" | "synchronizing" | undefined {
  return node.facts === null ? node.reportedLink : node.facts.link?.state;
}

export function machinesOf(nodes: readonly FleetNode[]): string[] {
  return [...new Set(nodes.map(({ host }) => host))].filter((host) => host !== "");
}
