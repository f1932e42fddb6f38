/**
 * Health rules that compare each node's own view of the cluster, to find partitions and disagreements. These views are
 * available only if the state was collected in thorough mode.
 */

import { remedy } from "../../health/remedy.ts";
import { type Fleet, type FleetNode, viewOf } from "../fleet.ts";
import {
  about,
  allSlotCount,
  askedAddress,
  type Finding,
  isDown,
  livingReplicasOf,
  namesOf,
  ownersOf,
} from "./finding.ts";
import { judgeFailover } from "./single-shard.ts";

/** Takes each node's `slotSignature`. Returns true if all nodes have the same view of who owns which slots. */
export function doSignaturesAgree(signatures: readonly string[]): boolean {
  return (
    signatures.length <= 1 || signatures.every((each) => each !== "" && each === signatures[0])
  );
}

/** Returns the nodes for which the cluster is ok. */
export function servingNodes({ nodes }: Fleet): FleetNode[] {
  return nodes.filter((node) => viewOf(node)?.state === "ok");
}

/** Returns the nodes that still hear from this one. While there are any, it must not be replaced by force. */
export function nodesReaching({ nodes }: Fleet, { id, reachedBy }: FleetNode): FleetNode[] {
  return nodes.filter(
    (node) => viewOf(node)?.reachedIds.includes(id) || reachedBy?.includes(node.address),
  );
}

/** A node that is cut off stops the clients that ask it. If it has no slots, they can use the others. */
export function partitions(fleet: Fleet): Finding[] {
  const serving = servingNodes(fleet);
  const cut =
    serving.length === 0 ? [] : fleet.nodes.filter((node) => viewOf(node)?.state === "fail");
  const hurts = ownersOf(fleet).some((node) => cut.includes(node));
  return about(cut, hurts ? "bad" : "warning", "cut-off", ({ names }) => [
    `The cluster is down for ${names}, but ok for ${namesOf(serving)}.`,
    remedy("check-cluster-bus"),
  ]);
}

/** While a slot moves, both ends claim it for a moment. */
function rivalsIn(fleet: Fleet): FleetNode[] {
  const serving = servingNodes(fleet);
  const open = new Set(serving.flatMap((node) => viewOf(node)?.openSlots ?? []));
  const claimants = new Map<number, FleetNode>();
  const rivals = new Set<FleetNode>();
  for (const node of serving) {
    for (const [first, last] of viewOf(node)?.slots ?? []) {
      for (let slot = first; slot <= Math.min(last, allSlotCount - 1); slot++) {
        const other = claimants.get(slot);
        if (other !== undefined && !open.has(slot)) rivals.add(other).add(node);
        claimants.set(slot, node);
      }
    }
  }
  return [...rivals];
}

export function disagreements(fleet: Fleet): Finding[] {
  const rivals = rivalsIn(fleet);
  if (rivals.length > 0) {
    return about(rivals, "bad", "two-primaries", ({ names }) => [
      `${names} accept writes for the same slots, and the writes of one side will be lost.`,
      remedy("stop-one-side"),
    ]);
  }
  const asked = fleet.nodes.filter(viewOf);
  const signatures = asked.map((node) => viewOf(node)?.signature ?? "");
  const isSettled = ownersOf(fleet).length === 0 || doSignaturesAgree(signatures);
  return about(isSettled ? [] : asked, "warning", "disagreement", () => [
    "The nodes disagree about the owners of the slots.",
    remedy("check-slots", { address: askedAddress(fleet) }),
  ]);
}

export function isTakeoverForbidden(fleet: Fleet, primary: FleetNode): boolean {
  const replicas = livingReplicasOf(fleet, primary);
  return replicas.length > 0 && replicas.every((node) => (viewOf(node) ?? node).isBarred);
}

export function forbiddenTakeovers(fleet: Fleet): Finding[] {
  const exposed = ownersOf(fleet).filter(
    (node) => !isDown(node) && isTakeoverForbidden(fleet, node),
  );
  const replicas = namesOf(exposed.flatMap((node) => livingReplicasOf(fleet, node)));
  return about(exposed, "warning", "takeover-forbidden", ({ names }) => [
    `No replica of ${names} is allowed to take over, because cluster-replica-no-failover is set.`,
    remedy("permit-takeover", { replicas }),
    remedy("keep-setting"),
  ]);
}

export function singleShard(fleet: Fleet): Finding[] {
  const verdict = judgeFailover(fleet.nodes.flatMap((node) => viewOf(node) ?? []));
  if (verdict === undefined || verdict.isOff || verdict.isAutomatic || fleet.nodes.length === 1)
    return [];
  return about(ownersOf(fleet), "warning", "no-failover", () => [
    verdict.text,
    remedy("restore-voters"),
  ]);
}
