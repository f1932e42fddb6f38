/** Health rules that report cluster slots that have no owner, are being migrated, or are unevenly distributed. */

import { counted, countText } from "../../base/text/format.ts";
import { remedy } from "../../health/remedy.ts";
import { type Fleet, slotCountOf, viewOf } from "../fleet.ts";
import { keepingOf } from "../keeper.ts";
import {
  about,
  allSlotCount,
  askedAddress,
  type Finding,
  isDown,
  isGivenUp,
  namesOf,
  ownersOf,
  recovery,
  shareText,
  slotSumOf,
} from "./finding.ts";
import { brokenMoves, strandedReplicas } from "./stranded.ts";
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
  const outage = { severity: "bad", nodes: [] } as const;
  const count = allSlotCount - slotSumOf(fleet.nodes);
  const holders = strandedReplicas(fleet);
  if (holders.length > 0) {
    const text =
      `${counted(count, "slot has", "slots have")} no owner, ` +
      `but the keys of a forgotten primary are still on ${namesOf(holders)}.`;
    return [{ ...outage, code: "uncovered", text, remedies: [recovery(fleet)] }];
  }
  if (count === allSlotCount) {
    const text = "The cluster is not set up: no node has slots.";
    return [{ ...outage, code: "no-slots", text, remedies: [remedy("create-cluster")] }];
  }
  if (count > 0) {
    const stake = fleet.cluster?.isDown ? "the cluster" : shareText(count);
    const text = `${counted(count, "slot has", "slots have")} no owner: that stops ${stake}.`;
    const remedies = [remedy("cover-slots", { address: askedAddress(fleet) })];
    return [{ ...outage, code: "uncovered", text, remedies }];
  }
  if (!fleet.cluster?.isDown || ownersOf(fleet).some(isGivenUp) || lostMajority(fleet).length > 0)
    return [];
  const text = "This node says that the cluster is down.";
  return [{ ...outage, code: "cluster-down", text, remedies: [remedy("check-cluster-bus")] }];
}

export function unsettled(fleet: Fleet): Finding[] {
  if (fleet.kind !== "cluster") return [];
  // No tool can complete or begin a move until the lost target has been dealt with.
  if (brokenMoves(fleet).length > 0 && keepingOf(fleet) === undefined) return [];
  const owners = ownersOf(fleet).sort((left, right) => slotCountOf(right) - slotCountOf(left));
  const sources = owners.filter(({ migrating }) => migrating.length > 0);
  const moving = sources.reduce((sum, { migrating }) => sum + migrating.length, 0);
  const targets =
    sources.length > 0 ? [] : fleet.nodes.filter((node) => viewOf(node)?.openSlots.length);
  // A box may have a spare node, and the shares of the slots are the keeper's business.
  const keeping = keepingOf(fleet);
  const address = askedAddress(fleet);
  const finishMove = remedy("finish-move", { address });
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
      remedy("check-cluster-bus"),
    ]),
    ...about(keeping ? [] : empty, "remark", "empty-primary", ({ names, pick }) => [
      `${names} ${pick("is a primary", "are primaries")} without slots.`,
      remedy("rebalance", { address }),
    ]),
    ...about(keeping?.isActive ? [] : uneven, "remark", "imbalance", ({ names }) => [
      `The slots are spread unevenly: ${names} has ${countText(most)}, ` +
        `and ${owners.at(-1)?.label} has ${countText(least)}.`,
      remedy("rebalance", { address }),
    ]),
  ];
}
