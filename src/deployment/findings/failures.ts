/**
 * Health rules that report nodes that are down, and primaries whose data one more failure would make unavailable. For
 * Sentinel deployments, the rules in `sentinel/` cover both cases instead.
 */

import { counted } from "../../base/text/format.ts";
import { remedy } from "../../health/remedy.ts";
import { type Fleet, type FleetNode, hearsPrimary, replicasOf } from "../fleet.ts";
import { keepingOf } from "../keeper.ts";
import {
  about,
  allSlotCount,
  type Finding,
  isDown,
  isGivenUp,
  linkStateOf,
  livingReplicasOf,
  machinesOf,
  namesOf,
  ownersOf,
  type RemedyFor,
  recovery,
  restartCautions,
  slotSumOf,
  stakeOf,
  withEvidence,
} from "./finding.ts";
import { brokenMoves } from "./stranded.ts";
import { isTakeoverForbidden, nodesReaching } from "./views.ts";
import { canReplace } from "./votes.ts";

/** `has failed` is said only of nodes that the cluster or the sentinel has declared so. */
function fateOf(nodes: readonly FleetNode[]): string {
  const [one, many] = nodes.every(({ standing }) => standing === "failed")
    ? ["has failed", "have failed"]
    : ["does not answer", "do not answer"];
  return `${namesOf(nodes)} ${nodes.length === 1 ? one : many}`;
}

/** Until a node is given up, the cause may be another than its end: a script, or TLS. */
function reasonOf(nodes: readonly FleetNode[]): string {
  const node = nodes.find((each) => !isGivenUp(each));
  if (!node?.problem) return "";
  const { text, shortText = text } = node.problem;
  const reason = isInScript(node) ? shortText : text;
  return `${nodes.length > 1 ? `${node.label}: ` : ""}${reason.replace(/\.$/, "")}.`;
}

/** A primary that replies with an error, or that another node still reaches, is running. */
function isLost(fleet: Fleet, node: FleetNode): boolean {
  const isLinked = (replica: FleetNode): boolean => (linkStateOf(replica) ?? "down") !== "down";
  if (fleet.kind === "servers")
    return node.problem?.obstacle === undefined && !replicasOf(fleet, node).some(isLinked);
  return isGivenUp(node) && nodesReaching(fleet, node).length === 0;
}

function isInScript({ problem }: FleetNode): boolean {
  return problem?.obstacle === "script";
}

/** The dashboard does not wait for slow nodes, so it needs more than a missing reply to report an outage. */
function isSurelySilent(fleet: Fleet, node: FleetNode): boolean {
  if (fleet.isThorough) return true;
  if (fleet.kind !== "servers") return false;
  return node.problem?.obstacle !== undefined || !replicasOf(fleet, node).some(hearsPrimary);
}

function takeoverRemedies(fleet: Fleet, stuck: readonly FleetNode[]): RemedyFor<"lost-stuck">[] {
  const replicas = stuck.flatMap((node) => livingReplicasOf(fleet, node));
  if (fleet.kind === "cluster") {
    const couldElect = stuck.every((node) => canReplace(fleet, node));
    return [
      couldElect ? remedy("permit-takeover", { replicas: namesOf(replicas) }) : recovery(fleet),
    ];
  }
  // Sentinels may be promoting another replica at this moment.
  if (fleet.sentinelProblem !== undefined) return [];
  // Only the primary knew all replicas, so there may be more than those that were found.
  const replica = replicas.length === 1 ? namesOf(replicas) : "the replica with the newest data";
  return [remedy("promote-replica", { replica }), remedy("follow-successor")];
}

export function lostPrimaries(fleet: Fleet): Finding[] {
  const down = ownersOf(fleet).filter(isDown);
  const lost = down.filter((node) => isLost(fleet, node));
  const silent = down.filter((node) => !lost.includes(node));
  const alone = lost.filter((node) => livingReplicasOf(fleet, node).length === 0);
  const waiting = lost.filter(
    (node) => !alone.includes(node) && canReplace(fleet, node) && !isTakeoverForbidden(fleet, node),
  );
  const stuck = lost.filter((node) => !alone.includes(node) && !waiting.includes(node));
  const stop = (nodes: readonly FleetNode[]): string =>
    `that stops ${fleet.cluster?.isDown ? "the cluster" : stakeOf(fleet, nodes)}`;
  const heirs = (nodes: readonly FleetNode[]): string =>
    nodes.length === 1 && livingReplicasOf(fleet, nodes[0]!).length === 1
      ? namesOf(livingReplicasOf(fleet, nodes[0]!))
      : "a replica";
  const isCertain = silent.some((node) => isSurelySilent(fleet, node));
  return [
    ...about(alone, "bad", "lost-alone", ({ names }) => [
      `${fateOf(alone)}, and no replica can take over: ${stop(alone)}.`,
      remedy("start-nodes", { nodes: names }),
      remedy("restore-data"),
    ]),
    ...about(stuck, "bad", "lost-stuck", ({ names }) => [
      `${fateOf(stuck)}, and no replica takes over by itself: ${stop(stuck)}.`,
      remedy("start-nodes", { nodes: names }),
      ...restartCautions(fleet),
      ...takeoverRemedies(fleet, stuck),
    ]),
    ...about(waiting, "bad", "lost-waiting", () => [
      `${fateOf(waiting)}: ${stop(waiting)} until ${heirs(waiting)} takes over.`,
      remedy("await-election"),
      recovery(fleet),
    ]),
    ...withEvidence(
      reasonOf(silent),
      about(silent, isCertain ? "bad" : "warning", "silent-primary", () => [
        `${fateOf(silent)}: that may stop ${stakeOf(fleet, silent)}.`,
        silent.some(isInScript) ? remedy("stop-busy-script") : remedy("check-processes"),
      ]),
    ),
  ];
}

/** Replicas, witnesses, and primaries that were replaced. */
export function lostOthers(fleet: Fleet): Finding[] {
  const owners = ownersOf(fleet);
  const targets = brokenMoves(fleet).map(({ lost }) => lost);
  const down = fleet.nodes.filter(
    (node) => isDown(node) && !owners.includes(node) && !targets.includes(node),
  );
  const isCovered = fleet.kind !== "cluster" || slotSumOf(owners) === allSlotCount;
  const isServing =
    isCovered && targets.length === 0 && !owners.some(isDown) && !fleet.cluster?.isDown;
  const forGood =
    fleet.kind === "cluster" ? remedy("remove-lost-node") : remedy("await-forgetting");
  const failed = down.filter(({ standing }) => standing === "failed");
  return [failed, down.filter((node) => !failed.includes(node))].flatMap((nodes) =>
    withEvidence(
      reasonOf(nodes),
      about(nodes, "warning", nodes === failed ? "failed" : "silent", ({ names }) => [
        `${fateOf(nodes)}${isServing ? ", but all keys are still served" : ""}.`,
        ...(nodes.every(isInScript)
          ? [remedy("stop-busy-script")]
          : [remedy("start-nodes", { nodes: names }), forGood]),
      ]),
    ),
  );
}

/** Servers that replicate from each other in a ring have no primary. */
export function headless(fleet: Fleet): Finding[] {
  if (fleet.kind !== "servers" || ownersOf(fleet).length > 0) return [];
  const followsItself = ({ address, primary }: FleetNode): boolean => primary === address;
  // The local end of a tunnel to a replica may have the address of its primary.
  if (fleet.nodes.some((node) => followsItself(node) && hearsPrimary(node))) {
    return about(fleet.nodes, "warning", "out-of-reach", () => [
      "The primary is running, but from here its address leads to a replica.",
      remedy("ask-from-inside"),
    ]);
  }
  return about(fleet.nodes, "bad", "no-primary", () => [
    "Every server is a replica, so none accepts writes.",
    remedy("promote-replica", { replica: "the server with the newest data" }),
  ]);
}

/** A single server is meant to be single, unless it has had a replica. */
export function unprotected(fleet: Fleet): Finding[] {
  if (fleet.nodes.length === 1) {
    const left = fleet.nodes.filter(({ hasLostReplica }) => hasLostReplica);
    return about(left, "warning", "no-replica", ({ names }) => [
      `${names} has lost its last replica.`,
      remedy("start-nodes", { nodes: "the replica" }),
      remedy("await-backlog-end"),
    ]);
  }
  const owners = ownersOf(fleet).filter((node) => !isDown(node));
  const bare = owners.filter((node) => livingReplicasOf(fleet, node).length === 0);
  const hasDead = bare.some((node) => replicasOf(fleet, node).length > 0);
  const isReplaced = (node: FleetNode): boolean =>
    fleet.kind === "cluster" && isDown(node) && node.role === "primary" && node.slots.length === 0;
  const machines = machinesOf(bare);
  const [worst = []] = machines
    .map((machine) => bare.filter(({ host }) => host === machine))
    .sort((left, right) => slotSumOf(right) - slotSumOf(left));
  const cause = machines.length === 1 ? "this machine stops" : "one machine can stop";
  return about(bare, "warning", "no-replica", ({ names, pick }) => [
    `${names} ${pick("has", "have")} no ${hasDead ? "working " : ""}replica: ` +
      `a failure of ${cause} ${stakeOf(fleet, worst)}.`,
    hasDead || fleet.nodes.some(isReplaced)
      ? remedy("start-or-add-replica")
      : remedy("add-replica"),
  ]);
}

export function placement(fleet: Fleet): Finding[] {
  if (fleet.nodes.length === 1) return [];
  const isSpread = machinesOf(fleet.nodes).length > 1;
  const beside = ownersOf(fleet).filter((node) => {
    const replicas = isDown(node) ? [] : livingReplicasOf(fleet, node);
    return isSpread && replicas.length > 0 && replicas.every(({ host }) => host === node.host);
  });
  return [
    ...about(beside, "warning", "replica-beside", ({ names, pick }) => [
      `${names} ${pick("has its replica on its", "have their replicas on their")} own machine: ` +
        "if that machine fails, both copies are unavailable.",
      keepingOf(fleet)?.isActive ? remedy("give-boxes-machines") : remedy("add-replica"),
    ]),
    ...about(
      isSpread || fleet.kind === "sentinel" ? [] : fleet.nodes,
      "remark",
      "one-machine",
      () => [
        `${fleet.nodes.length === 2 ? "Both nodes" : `All ${counted(fleet.nodes.length, "node")}`} run on one machine.`,
        remedy("spread-nodes"),
      ],
    ),
  ];
}
