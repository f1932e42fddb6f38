/**
 * Health rules that report nodes that are down, and primaries whose data one more failure would make unavailable. For
 * Sentinel deployments, the rules in `sentinel/` cover both cases instead.
 */

import { counted } from "../../base/text/format.ts";
import { type Fleet, type FleetNode, replicasOf } from "../fleet.ts";
import {
  about,
  allSlotCount,
  type Finding,
  isDown,
  isGivenUp,
  livingReplicasOf,
  machinesOf,
  namesOf,
  ownersOf,
  restartCaution,
  slotSumOf,
  stakeOf,
} from "./finding.ts";
import { nodesReaching } from "./views.ts";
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
  return `${nodes.length > 1 ? `${node.label}: ` : ""}${node.problem.text.replace(/\.$/, "")}. `;
}

/** A primary that replies with an error, or that another node still reaches, is running. */
function isLost(fleet: Fleet, node: FleetNode): boolean {
  if (fleet.kind === "servers") return node.problem?.obstacle === undefined;
  return isGivenUp(node) && nodesReaching(fleet, node).length === 0;
}

export function lostPrimaries(fleet: Fleet): Finding[] {
  const down = ownersOf(fleet).filter(isDown);
  const lost = down.filter((node) => isLost(fleet, node));
  const silent = down.filter((node) => !lost.includes(node));
  const alone = lost.filter((node) => livingReplicasOf(fleet, node).length === 0);
  const waiting = lost.filter((node) => !alone.includes(node) && canReplace(fleet, node));
  const stuck = lost.filter((node) => !alone.includes(node) && !waiting.includes(node));
  const stop = (nodes: readonly FleetNode[]): string =>
    `that stops ${fleet.cluster?.isDown ? "the cluster" : stakeOf(fleet, nodes)}`;
  const heirs = (nodes: readonly FleetNode[]): string =>
    nodes.length === 1 && livingReplicasOf(fleet, nodes[0]!).length === 1
      ? namesOf(livingReplicasOf(fleet, nodes[0]!))
      : "a replica";
  const isCertain = fleet.isThorough || fleet.kind === "servers";
  const byHand =
    fleet.kind === "servers"
      ? `run \`REPLICAOF NO ONE\` on ${heirs(stuck)}, which loses any writes that it has not received`
      : `\`atoll recover\` lets ${heirs(stuck)} take over`;
  return [
    ...about(alone, "bad", "lost-alone", ({ pick }) => [
      `${fateOf(alone)}, and no replica can take over: ${stop(alone)}.`,
      `Start ${pick("it", "them")} again, or restore the data from a backup.`,
    ]),
    ...about(stuck, "bad", "lost-stuck", ({ pick }) => [
      `${fateOf(stuck)}, and no replica takes over by itself: ${stop(stuck)}.`,
      `Start ${pick("it", "them")} again. If that is not possible, ${byHand}.${restartCaution(fleet)}`,
    ]),
    ...about(waiting, "bad", "lost-waiting", () => [
      `${fateOf(waiting)}: ${stop(waiting)} until ${heirs(waiting)} takes over.`,
      "That usually takes seconds. If it does not happen, run `atoll recover`.",
    ]),
    ...about(silent, isCertain ? "bad" : "warning", "silent-primary", ({ pick }) => [
      `${fateOf(silent)}: that may stop ${stakeOf(fleet, silent)}.`,
      `${reasonOf(silent)}Check the ${pick("process and its machine", "processes and their machines")}, and the network.`,
    ]),
  ];
}

/** Replicas, witnesses, and primaries that were replaced. */
export function lostOthers(fleet: Fleet): Finding[] {
  const owners = ownersOf(fleet);
  const down = fleet.nodes.filter((node) => isDown(node) && !owners.includes(node));
  const isCovered = fleet.kind !== "cluster" || slotSumOf(owners) === allSlotCount;
  const isServing = isCovered && !owners.some(isDown) && !fleet.cluster?.isDown;
  const forGood = fleet.kind === "cluster" ? "remove" : "its primary soon forgets";
  const failed = down.filter(({ standing }) => standing === "failed");
  return [failed, down.filter((node) => !failed.includes(node))].flatMap((nodes) =>
    about(nodes, "warning", nodes === failed ? "failed" : "silent", ({ pick }) => [
      `${fateOf(nodes)}${isServing ? ", but all keys are still served" : ""}.`,
      `${reasonOf(nodes)}Start ${pick("it", "them")} again, or check the network. If ${pick("it is", "they are")} gone for good, ${forGood} ${pick("it", "them")}.`,
    ]),
  );
}

/** Servers that replicate from each other in a ring have no primary. */
export function headless(fleet: Fleet): Finding[] {
  const isRing = fleet.kind === "servers" && ownersOf(fleet).length === 0;
  return about(isRing ? fleet.nodes : [], "bad", "no-primary", () => [
    "Every server is a replica, so none accepts writes.",
    "Run `REPLICAOF NO ONE` on the server with the newest data.",
  ]);
}

/** A single server is meant to be single, unless it has had a replica. */
export function unprotected(fleet: Fleet): Finding[] {
  if (fleet.nodes.length === 1) {
    const left = fleet.nodes.filter(({ hasLostReplica }) => hasLostReplica);
    return about(left, "warning", "no-replica", ({ names }) => [
      `${names} has lost its last replica.`,
      "Start the replica again. If it was removed on purpose, this warning ends after `repl-backlog-ttl`.",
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
    `${names} ${pick("has", "have")} no ${hasDead ? "working " : ""}replica: a failure of ${cause} ${stakeOf(fleet, worst)}.`,
    hasDead || fleet.nodes.some(isReplaced)
      ? "Start the nodes that are down, or add a replica on another machine."
      : `Add ${pick("a replica", "a replica for each")} on another machine.`,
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
      `${names} ${pick("has its replica on its", "have their replicas on their")} own machine: if that machine fails, both copies are unavailable.`,
      "Add a replica on another machine, or let two primaries swap their replicas.",
    ]),
    ...about(
      isSpread || fleet.kind === "sentinel" ? [] : fleet.nodes,
      "remark",
      "one-machine",
      () => [
        `${fleet.nodes.length === 2 ? "Both nodes" : `All ${counted(fleet.nodes.length, "node")}`} run on one machine.`,
        "That is fine for development. To survive a failure of the machine, spread them over several.",
      ],
    ),
  ];
}
