/**
 * The texts of the confirmation dialogs for actions. They are computed from the current state of the nodes (`Fleet`),
 * which may change while a dialog is open.
 */

import { VOTERS_MIN } from "../../../base/redis/votes.ts";
import { durationText } from "../../../base/text/duration.ts";
import { bytesText, counted, countText } from "../../../base/text/format.ts";
import { isDurable } from "../../../deployment/findings/durable.ts";
import { namesOf } from "../../../deployment/findings/finding.ts";
import {
  type Fleet,
  type FleetNode,
  nodeAt,
  replicasOf,
  slotCountOf,
} from "../../../deployment/fleet.ts";
import { keepingOf } from "../../../deployment/keeper.ts";
import { currentIdsBeside } from "../../../resp/durable-info.ts";
import {
  isAnswering,
  movedBytes,
  movedSlots,
  nodesIn,
  type SlotChange,
  slotChanges,
  slotOwnersOf,
} from "../../action-plans.ts";
import type { Action, FailoverMode, Job } from "../../protocol.ts";

export interface Heading {
  readonly title: string;
  readonly answer: string;
  readonly isDangerous: boolean;
}

export interface Forecast {
  readonly sentences: readonly string[];
  /** What may be lost, or get worse. */
  readonly warnings: readonly string[];
  readonly changes?: readonly SlotChange[];
}

export function headingOf(action: Action, fleet: Fleet): Heading {
  const addresses = nodesIn(action);
  const label = nodeAt(fleet, addresses[0] ?? null)?.label ?? addresses[0];
  const calm = (title: string, answer: string): Heading => ({ title, answer, isDangerous: false });
  switch (action.kind) {
    case "failover":
      return action.mode === "safe"
        ? calm(`Fail over to ${label}?`, "Fail over")
        : { title: `Force a failover to ${label}?`, answer: "Force failover", isDangerous: true };
    case "sentinel-failover":
      return calm(`Fail over ${action.group}?`, "Fail over");
    case "add-node":
      return calm("Add a node", "Add node");
    case "remove-node":
      return { title: `Remove ${label} from the cluster?`, answer: "Remove", isDangerous: true };
    case "rebalance":
      return calm("Rebalance the slots?", "Rebalance");
    case "save":
      return calm(`Save ${addresses.length === 1 ? label : `${addresses.length} nodes`}?`, "Save");
  }
}

const pauseFirst = "To keep the change, pause the keeper first, on the overview.";
const keeperWarnings: Partial<Record<Action["kind"], string>> = {
  failover: `The keeper may move the primary back. ${pauseFirst}`,
  rebalance: `The keeper spreads the slots by itself, and may move them back. ${pauseFirst}`,
  "add-node":
    "A keeper runs this cluster, and counts only the nodes of its boxes. To add a box, start “atoll up --join” on it.",
  "remove-node":
    "The keeper brings a node of its boxes back. To remove a box, run “atoll leave” on it.",
};

/** Only for an action without an obstacle, or one that adds a node. */
export function forecastOf(action: Action, fleet: Fleet): Forecast {
  const forecast = ofAction(action, fleet);
  const warning = keepingOf(fleet)?.isActive ? keeperWarnings[action.kind] : undefined;
  return warning ? { ...forecast, warnings: [warning, ...forecast.warnings] } : forecast;
}

function ofAction(action: Action, fleet: Fleet): Forecast {
  const nodes = nodesIn(action).flatMap((address) => nodeAt(fleet, address) ?? []);
  switch (action.kind) {
    case "failover":
      return ofFailover(fleet, nodes[0]!, action.mode);
    case "sentinel-failover":
      return ofGroup(fleet, action.group);
    case "add-node":
      return ofAddition(nodes[0]);
    case "remove-node":
      return ofRemoval(fleet, nodes[0]!);
    case "rebalance":
      return ofMove(fleet, slotChanges(fleet));
    case "save":
      return ofSave(fleet, nodes);
  }
}

function ofFailover(fleet: Fleet, replica: FleetNode, mode: FailoverMode): Forecast {
  const primary = nodeAt(fleet, replica.primary)!;
  const now = replica.label;
  const former = primary.label;
  const isCluster = fleet.kind === "cluster";
  const others = replicasOf(fleet, primary).filter((node) => node !== replica);
  const sentences = [
    `${now} becomes the primary${isCluster ? ` of ${counted(slotCountOf(primary), "slot")}` : ""}.`,
  ];
  const warnings: string[] = [];
  if (mode === "safe") sentences.push(`${former} becomes its replica.`);
  else if (isCluster) sentences.push(`If ${former} returns, it becomes a replica.`);
  if (others.length > 0) sentences.push(`${namesOf(others)} will follow ${now}.`);
  if (mode === "safe")
    sentences.push(`Writes${isCluster ? " to these slots" : ""} pause for a moment; none is lost.`);
  else if (isDurable(fleet))
    sentences.push(`That succeeds only if ${now} has all confirmed writes.`);
  else warnings.push(`${former} does not answer. Writes that have not reached ${now} are lost.`);
  if (mode === "takeover")
    warnings.push(
      `Too few nodes are left for an election, so ${now} takes over without one. Do this only if the missing ` +
        "nodes are really down. If they are only cut off, both sides may accept writes, and one side loses them.",
    );
  if (!isCluster && mode !== "safe") warnings.push(`If ${former} returns, it is a second primary.`);
  if (!isCluster)
    warnings.push(
      `Clients must write to ${replica.address} from then on. ` +
        "Configuration files keep the old roles until you change them.",
    );
  return { sentences, warnings };
}

function ofGroup(fleet: Fleet, name: string): Forecast {
  const { primary } = fleet.groups.find((group) => group.name === name)!;
  const former = nodeAt(fleet, primary)?.label ?? primary;
  const replicas = fleet.nodes.filter(({ group, role }) => group === name && role === "replica");
  const choice = replicas.length > 1 ? `the best of ${namesOf(replicas)}` : namesOf(replicas);
  return {
    sentences: [
      `The sentinel makes ${choice || "a replica"} the primary, without asking the other sentinels.`,
      `${former} becomes its replica.`,
    ],
    warnings: [`Writes that ${former} accepts during the change may be lost.`],
  };
}

function ofAddition(primary: FleetNode | undefined): Forecast {
  const size = primary?.facts ? ` (${bytesText(primary.facts.memoryBytes)})` : "";
  const sentence =
    primary === undefined
      ? "The node joins without slots. Rebalance afterwards to give it its share."
      : `The node copies the data of ${primary.label}${size}, and can then take its place.`;
  return { sentences: [sentence], warnings: [] };
}

function ofMove(fleet: Fleet, changes: readonly SlotChange[], leaving?: FleetNode): Forecast {
  const givers = changes.filter(({ before, after }) => after < before).map(({ node }) => node);
  const takers = changes.map(({ node }) => node).filter((node) => !givers.includes(node));
  const bytes = movedBytes(changes);
  const size = bytes > 0 ? `, with about ${bytesText(bytes)} of data` : "";
  const bare = takers.filter((node) => node.slots.length === 0 && !replicasOf(fleet, node).length);
  const warnings = bare.length === 0 ? [] : [`${namesOf(bare)} will have slots, but no replica.`];
  const remaining = new Set([...slotOwnersOf(fleet), ...takers].filter((node) => node !== leaving));
  if (slotOwnersOf(fleet).length === 1 && remaining.size > 1)
    warnings.push(
      "One primary has all slots now. Afterwards, transactions and scripts with keys of several slots fail on " +
        "the plain ports, too. Job queues such as Sidekiq need them.",
    );
  const sentences = [
    `${counted(movedSlots(changes), "slot")} move from ${namesOf(givers)} to ${namesOf(takers)}${size}.`,
    "Clients keep working meanwhile.",
  ];
  return { sentences, warnings, changes };
}

function ofRemoval(fleet: Fleet, node: FleetNode): Forecast {
  const { label } = node;
  const move = node.slots.length > 0 ? ofMove(fleet, slotChanges(fleet, node), node) : undefined;
  const sentences = [...(move?.sentences ?? [])];
  const warnings = [...(move?.warnings ?? [])];
  const then = move === undefined ? "The" : "Then the";
  sentences.push(
    isAnswering(node)
      ? `${then} other nodes forget ${label}. It keeps running, alone and without data.`
      : `The other nodes forget ${label}. Delete its nodes.conf before it starts again.`,
  );
  const replicas = replicasOf(fleet, node);
  if (replicas.length > 0)
    sentences.push(`${namesOf(replicas)} will copy and follow another primary.`);
  const primary = nodeAt(fleet, node.primary);
  const spare = primary && replicasOf(fleet, primary).find((it) => it !== node && isAnswering(it));
  if (primary !== undefined && primary.slots.length > 0 && spare === undefined)
    warnings.push(
      isAnswering(primary)
        ? `${primary.label} is left without a replica. If it fails, its slots become unavailable.`
        : `${primary.label} does not answer, and this may be the last copy of its data. Fail over first.`,
    );
  const count =
    slotOwnersOf(fleet).length - (move?.changes?.filter((it) => it.after === 0).length ?? 0);
  const gained = move?.changes?.filter(({ before }) => before === 0).length ?? 0;
  const doOthersVote = fleet.nodes.some(({ isWitness, facts }) => isWitness || facts?.boxVotes);
  if (move && count + gained === 2 && !doOthersVote)
    warnings.push(
      "Two primaries are left. They do not fail over by themselves: the surviving primary alone is not a majority.",
    );
  const isMember = fleet.nodes.some(({ facts }) => facts?.durable?.memberIds.includes(node.id));
  const currentIds = currentIdsBeside(
    fleet.nodes.map(({ facts }) => facts?.durable),
    node.id,
  );
  if (isMember && currentIds.length < VOTERS_MIN)
    warnings.push(
      `Without ${label}, fewer than three durable copies are current, so confirmed writes can be lost. ` +
        "Add another replica first.",
    );
  if (node.isWitness) warnings.push("Without its vote, the cluster may not fail over by itself.");
  if (node.isSelf) warnings.push(`${label} serves this page, which will then show only this node.`);
  return { ...move, sentences, warnings };
}

function ofSave(fleet: Fleet, nodes: readonly FleetNode[]): Forecast {
  const [{ label, facts }] = nodes as [FleetNode];
  const sentences =
    nodes.length === 1
      ? [`${label} writes a snapshot of its data to its disk, in place of the last one.`]
      : [
          "Each node writes a snapshot of its data to its disk, in place of the last one.",
          "The nodes of one machine take turns.",
        ];
  if (nodes.length === 1 && facts !== null)
    sentences.push(`It has had ${counted(facts.save.changes, "change")} since then.`);
  sentences.push("Clients keep working meanwhile.");
  const absent = nodes.length === 1 ? [] : fleet.nodes.filter((node) => !isAnswering(node));
  return {
    sentences,
    warnings:
      absent.length === 0
        ? []
        : [`These nodes cannot be reached, and will not save: ${namesOf(absent)}.`],
  };
}

/** `1,200 of 4,096 slots · about 12 s left`. The first seconds say too little about the speed. */
export function progressText(progress: NonNullable<Job["progress"]>, tookMs: number): string {
  const { done, total, unit } = progress;
  const counts = `${countText(done)} of ${countText(total)} ${unit}`;
  if (done === 0 || done === total || tookMs < 2000) return counts;
  return `${counts} · about ${durationText(Math.ceil(((tookMs / done) * (total - done)) / 1000))} left`;
}
