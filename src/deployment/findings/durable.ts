/**
 * Health rules that check whether each shard in durable mode can confirm writes, and whether it still could after one
 * more failure.
 */

import { majorityOf, VOTERS_MIN } from "../../base/redis/votes.ts";
import { clausesOf } from "../../health/cause.ts";
import { remedy } from "../../health/remedy.ts";
import { withoutRecovery } from "../../health/site.ts";
import { type DurableTotals, lacksMajority, totalsOf } from "../../resp/durable-info.ts";
import { doOverlap, type Fleet, type FleetNode, viewOf } from "../fleet.ts";
import { about, type Finding, isDown, isGivenUp, ownersOf } from "./finding.ts";
import { nodesReaching, servingNodes } from "./views.ts";

export function isDurable({ nodes }: Fleet): boolean {
  return nodes.some(({ facts }) => facts?.durable !== undefined);
}

function isConfirming({ facts }: FleetNode): boolean {
  return facts?.durable?.state === "confirming";
}

/** The node that was asked first may not have heard of a failover, so a primary's own view of its slots counts. */
function doAllConfirm(fleet: Fleet): boolean {
  const leaders = fleet.nodes.filter(isConfirming);
  const owners = ownersOf(fleet);
  const isLed = ({ slots }: FleetNode): boolean =>
    leaders.some((leader) => doOverlap((viewOf(leader) ?? leader).slots, slots));
  return leaders.length > 0 && (owners.length === 1 || owners.every(isLed));
}

/** Returns the totals of all shards, or undefined unless each of them confirms writes. */
export function confirmingOf(fleet: Fleet): DurableTotals | undefined {
  if (!doAllConfirm(fleet)) return undefined;
  return totalsOf(fleet.nodes.filter(isConfirming).flatMap(({ facts }) => facts?.durable ?? []));
}

function isTight({ facts }: FleetNode): boolean {
  const { currentIds = [], memberIds = [] } = facts?.durable ?? {};
  return memberIds.length >= VOTERS_MIN && currentIds.length <= majorityOf(memberIds.length);
}

function tightText({ label, facts }: FleetNode, isOnlyShard: boolean): string {
  const { currentIds = [], memberIds = [] } = facts?.durable ?? {};
  const copies = `Only ${currentIds.length} of ${memberIds.length} durable copies`;
  return isOnlyShard
    ? `${copies} are current: one more failure stops all writes.`
    : `${copies} of ${label} are current: one more failure stops the writes to its slots.`;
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
  // The other shards serve beside one that waits for an operator.
  if (isDurable(fleet) && ownersOf(fleet).length > 1 && !doAllConfirm(fleet)) return false;
  return fleet.cluster?.isDown === true && servingNodes(fleet).length > 0;
}

function isolationText({ label }: FleetNode): string {
  return `${label} cannot confirm writes, because too few of its replicas answer`;
}

export function durability(fleet: Fleet): Finding[] {
  if (!isDurable(fleet)) return [];
  const { nodes } = fleet;
  const leaders = nodes.filter(isConfirming);
  const troubled = doAllConfirm(fleet) ? [] : nodes.filter(({ facts }) => facts?.durable?.trouble);
  const stall = `No writes${leaders.length > 0 ? " to some slots" : ""} can be confirmed.`;
  const lacking = nodes.filter(({ facts }) => facts !== null && facts.durable === undefined);
  const cramped = nodes.filter(({ facts }) => facts?.durable?.missingDiskBytes);
  const isolated = isolatedPrimary(fleet);
  return [
    ...about(isolated ? [isolated] : [], "bad", "durable-stalled", ({ first }) => [
      `${isolationText(first)}.`,
      remedy("start-nodes", { nodes: "the replicas" }),
    ]),
    ...about(troubled, "bad", "durable-stalled", () => [stall]).map((finding) =>
      withReport(fleet, finding, troubled[0]),
    ),
    ...about(leaders.filter(isTight), "warning", "durable-tight", ({ first }) => [
      tightText(first, ownersOf(fleet).length <= 1),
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
