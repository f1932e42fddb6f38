/**
 * Health rules that check whether a shard in durable mode can confirm writes, and whether it still could after one more
 * failure.
 */

import { majorityOf, VOTERS_MIN } from "../../base/redis/votes.ts";
import { clausesOf } from "../../health/cause.ts";
import { remedy } from "../../health/remedy.ts";
import { withoutRecovery } from "../../health/site.ts";
import { type DurableFacts, lacksMajority } from "../../resp/durable-info.ts";
import { type Fleet, type FleetNode, viewOf } from "../fleet.ts";
import { about, type Finding, isDown, isGivenUp, ownersOf } from "./finding.ts";
import { nodesReaching, servingNodes } from "./views.ts";

export function isDurable({ nodes }: Fleet): boolean {
  return nodes.some(({ facts }) => facts?.durable !== undefined);
}

/** Returns the facts of the primary, if it confirms writes. */
export function confirmingOf({ nodes }: Fleet): DurableFacts | undefined {
  return nodes.map(({ facts }) => facts?.durable).find((it) => it?.state === "confirming");
}

/**
 * Returns a primary that has lost most of its copies. While it is idle, it reports no trouble until its links time out.
 */
export function isolatedPrimary({ nodes, isThorough }: Fleet): FleetNode | undefined {
  const isLost = (node: FleetNode): boolean => {
    if (!isThorough) return isGivenUp(node);
    // An empty node may answer at the address of a lost one.
    if (node.facts !== null) return (viewOf(node) ?? node).id !== node.id;
    return isDown(node) && node.problem?.obstacle !== "error";
  };
  const answers = (id: string): boolean => nodes.some((node) => node.id === id && !isLost(node));
  return nodes.find(({ facts }) => facts?.durable && lacksMajority(facts.durable, answers));
}

/**
 * Returns true if a primary that seems lost may be running, or the other side of a partition serves. Nothing may be
 * given up then.
 */
export function mayServeElsewhere(fleet: Fleet): boolean {
  const lost = ownersOf(fleet).filter(isDown);
  if (lost.some((node) => nodesReaching(fleet, node).length > 0)) return true;
  return servesOnOtherSide(fleet);
}

/** Returns true if the cluster is down for the node that was asked first, but other nodes accept writes. */
export function servesOnOtherSide(fleet: Fleet): boolean {
  if (isolatedPrimary(fleet) !== undefined) return false;
  return fleet.cluster?.isDown === true && servingNodes(fleet).length > 0;
}

function isolationText({ label }: FleetNode): string {
  return `${label} cannot confirm writes, because too few of its replicas answer`;
}

export function durability(fleet: Fleet): Finding[] {
  if (!isDurable(fleet)) return [];
  const { nodes } = fleet;
  const leader = confirmingOf(fleet);
  const troubled = leader ? [] : nodes.filter(({ facts }) => facts?.durable?.trouble);
  const { currentIds = [], memberIds = [] } = leader ?? {};
  const isTight =
    memberIds.length >= VOTERS_MIN && currentIds.length <= majorityOf(memberIds.length);
  const tight = isTight ? nodes.filter(({ facts }) => facts?.durable === leader) : [];
  const lacking = nodes.filter(({ facts }) => facts !== null && facts.durable === undefined);
  const cramped = nodes.filter(({ facts }) => facts?.durable?.missingDiskBytes);
  const isolated = isolatedPrimary(fleet);
  return [
    ...about(isolated ? [isolated] : [], "bad", "durable-stalled", ({ first }) => [
      `${isolationText(first)}.`,
      remedy("start-nodes", { nodes: "the replicas" }),
    ]),
    ...about(troubled, "bad", "durable-stalled", () => ["No writes can be confirmed."]).map(
      (finding) => withReport(fleet, finding, troubled[0]),
    ),
    ...about(tight, "warning", "durable-tight", () => [
      `Only ${currentIds.length} of ${memberIds.length} durable copies are current: one more failure stops all writes.`,
      remedy("restore-durable-copies"),
    ]),
    ...about(cramped, "warning", "durable-cramped", ({ names, pick }) => [
      `${names} ${pick("has", "have")} no room on disk for a second copy of the data.`,
      remedy("make-room-for-rewrite"),
    ]),
    ...about(lacking, "warning", "durable-lacking", ({ names, pick }) => [
      `${names} ${pick("is", "are")} not in durable mode, although other nodes are.`,
      remedy("make-node-durable"),
      remedy("keep-setting"),
    ]),
  ];
}

/** Adds what the node says about its trouble. A node of a later release may name no cause that is known here. */
function withReport(fleet: Fleet, finding: Finding, node: FleetNode | undefined): Finding {
  const { causes: told = [], trouble } = node?.facts?.durable ?? {};
  const causes = mayServeElsewhere(fleet) ? told.map(withoutRecovery) : told;
  const evidence = `${node?.label} reports: ${clausesOf(causes) || trouble}.`;
  return { ...finding, evidence, ...(causes.length > 0 && { causes }) };
}
