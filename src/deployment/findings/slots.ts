/** Health rules that report cluster slots that have no owner, are being migrated, or are unevenly distributed. */

import { counted, countText } from "../../base/text/format.ts";
import { type Fleet, slotCountOf, viewOf } from "../fleet.ts";
import { keepingOf } from "../keeper.ts";
import {
  about,
  allSlotCount,
  type Finding,
  isDown,
  isGivenUp,
  ownersOf,
  shareText,
  slotSumOf,
} from "./finding.ts";
import { lostMajority } from "./votes.ts";

/** How many times the slots of the smallest primary the largest may have. */
const imbalanceMax = 1.25;

/** Takes the slots that each node claims. `atoll cluster check` asks again after each repair. */
export function judgeCoverage(claims: readonly Iterable<number>[]): {
  covered: Set<number>;
  isComplete: boolean;
} {
  const covered = new Set(claims.flatMap((slots) => [...slots]));
  return { covered, isComplete: covered.size === allSlotCount };
}

export function uncovered(fleet: Fleet): Finding[] {
  // A node that is loading may not have listed the others.
  const isLoading = fleet.nodes.some(({ isSelf, facts }) => isSelf && facts?.isLoading);
  if (fleet.kind !== "cluster" || isLoading) return [];
  const bad = (code: Finding["code"], text: string, advice: string): Finding[] => [
    { severity: "bad", code, text, advice, nodes: [] },
  ];
  const count = allSlotCount - slotSumOf(fleet.nodes);
  if (count === allSlotCount) {
    const advice = "Run `atoll cluster create`, or add this node to a cluster.";
    return bad("no-slots", "The cluster is not set up: no node has slots.", advice);
  }
  if (count > 0) {
    const stake = fleet.cluster?.isDown ? "the cluster" : shareText(count);
    const text = `${counted(count, "slot has", "slots have")} no owner: that stops ${stake}.`;
    return bad("uncovered", text, "Run `atoll cluster fix`.");
  }
  if (!fleet.cluster?.isDown || ownersOf(fleet).some(isGivenUp) || lostMajority(fleet).length > 0)
    return [];
  const advice =
    "This is normal for a few seconds after a start. If it persists, run `atoll cluster check`.";
  return bad("cluster-down", "This node says that the cluster is down.", advice);
}

export function unsettled(fleet: Fleet): Finding[] {
  if (fleet.kind !== "cluster") return [];
  const owners = ownersOf(fleet).sort((left, right) => slotCountOf(right) - slotCountOf(left));
  const sources = owners.filter(({ migrating }) => migrating.length > 0);
  const moving = sources.reduce((sum, { migrating }) => sum + migrating.length, 0);
  const targets =
    sources.length > 0 ? [] : fleet.nodes.filter((node) => viewOf(node)?.openSlots.length);
  // A box may have a spare node, and the shares of the slots are the keeper's business.
  const keeping = keepingOf(fleet);
  const finishMove =
    "If no slot migration is running, one was interrupted: `atoll cluster fix` completes it.";
  const empty = fleet.nodes.filter(
    (node) =>
      node.role === "primary" &&
      node.standing === "up" &&
      !(owners.length === 0 || owners.includes(node) || node.isWitness || isDown(node)),
  );
  const [most = 0, least = 0] = [owners[0], owners.at(-1)].map((it) => it && slotCountOf(it));
  const uneven = most > least * imbalanceMax && empty.length === 0 ? owners.slice(0, 1) : [];
  const joining = fleet.nodes.filter(({ standing }) => standing === "joining");
  return [
    ...about(sources, "warning", "open-slots", ({ names }) => [
      `${counted(moving, "slot is", "slots are")} being moved away from ${names}.`,
      finishMove,
    ]),
    ...about(targets, "warning", "open-slots", ({ names }) => [
      `Slots are being moved to or from ${names}.`,
      finishMove,
    ]),
    ...about(joining, "remark", "joining", ({ names, pick }) => [
      `${names} ${pick("is", "are")} joining the cluster.`,
      "If this persists, check that the port of the cluster bus can be reached.",
    ]),
    ...about(keeping ? [] : empty, "remark", "empty-primary", ({ names, pick }) => [
      `${names} ${pick("is a primary", "are primaries")} without slots.`,
      `Rebalance to give ${pick("it", "them")} a share of the keys.`,
    ]),
    ...about(keeping?.isActive ? [] : uneven, "remark", "imbalance", ({ names }) => [
      `The slots are spread unevenly: ${names} has ${countText(most)}, and ${owners.at(-1)?.label} has ${countText(least)}.`,
      "Rebalance, unless that is intended.",
    ]),
  ];
}
