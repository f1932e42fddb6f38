/** The text in which `atoll recover` announces what is wrong, what would be given up, and what it will do. */
import { unreachable } from "../../base/assert.ts";
import { bytesText, counted } from "../../base/text/format.ts";
import {
  type FleetNode,
  keyCountOf,
  rangesText,
  replicasOf,
  slotCountOf,
} from "../../deployment/fleet.ts";
import { losslessWays, MERGE_VERSIONS, SAVE_BACKUPS } from "./advice.ts";
import { type Difference, missingNodes, nodeName, nodeNames, type Situation } from "./situation.ts";
import { hasOffset, leavesNoKeys, offsetOf, type Step, shortfallOf } from "./steps.ts";

const RANGES_SHOWN_MAX = 8;

export function verdictLine({ health }: Situation): string {
  return health.level === "healthy"
    ? "healthy"
    : `${health.level.replace("-", " ")}: ${health.reason}`;
}

function section(heading: string, lines: readonly string[]): string[] {
  return ["", heading, ...lines.map((line) => `  ${line}`)];
}

export function lossLines(situation: Situation, steps: readonly Step[]): string[] {
  const losses = steps.flatMap((step) => lossesOf(situation, step));
  if (steps.every(({ kind }) => kind === "keep"))
    return section("The following will be lost:", losses);
  return [
    ...section("To recover without losing data:", losslessWays(situation)),
    ...section("Otherwise, the following will be lost:", losses),
    ...(steps.some(leavesNoKeys) ? ["", SAVE_BACKUPS] : []),
    ...warningLines(situation, steps),
  ];
}

export function stepLines(situation: Situation, steps: readonly Step[]): string[] {
  return section(
    "The steps:",
    steps.map((step, index) => `${index + 1}. ${stepText(situation, step)}`),
  );
}

function warningLines(situation: Situation, steps: readonly Step[]): string[] {
  const missing = missingNodes(situation.fleet);
  // The cluster may have forgotten the lost members of a durable shard, but together they are still a majority.
  const isDurable = steps.some(({ kind }) => kind === "loseData");
  if (missing.length === 0 && !isDurable) return [];
  const names = missing.map(
    (node) => `${node.slots.length > 0 ? "the old primary " : ""}${nodeName(situation, node)}`,
  );
  return section(`This command cannot reach ${names.join(", ") || "the lost copies"}.`, [
    "If such a node still runs behind a broken network, two primaries may accept writes for the same slots.",
    "The writes of one side are then lost. Make sure that these nodes are off before you continue.",
    ...(isDurable
      ? [
          "Never start the lost copies with their old files again. Together they could confirm writes that are dropped later.",
        ]
      : []),
  ]);
}

function slotsText(node: FleetNode): string {
  return `${counted(slotCountOf(node), "slot")} (${rangesText(node, RANGES_SHOWN_MAX)})`;
}

function lossesOf(situation: Situation, step: Step): string[] {
  const allKeys = (lost: FleetNode): string =>
    `All keys in ${slotsText(lost)}. No reachable node has a copy of them.`;
  switch (step.kind) {
    case "takeOver": {
      const filled = replicasOf(situation.fleet, step.lost).filter((node) => keyCountOf(node) > 0);
      if (filled.length === 0) return [allKeys(step.lost)];
      return [
        `The writes to ${slotsText(step.lost)} that did not reach ${copyText(situation, step.heir, step.lost)}`,
        ...filled
          .filter((node) => node !== step.heir)
          .map((node) => rejectionText(situation, node, step.heir)),
      ];
    }
    case "loseData":
      return [
        `All writes, even confirmed ones, that did not reach ${copyText(situation, step.heir, step.lost)}`,
      ];
    case "claim":
      return [allKeys(step.lost)];
    case "abandon":
      return [
        ...step.lost.map(allKeys),
        ...step.boxes.map(
          (name) => `The old box ${name}. It can join again only with an empty folder.`,
        ),
      ];
    case "forget":
      return [
        `The votes of ${nodeNames(situation, step.lost)}, and any writes that were accepted there since the contact ended.`,
      ];
    case "keep":
      return [
        `Everything on ${nodeNames(situation, step.overwritten)} that differs from ${nodeName(situation, step.heir)}.`,
      ];
    default:
      return unreachable(step);
  }
}

/** Names the surviving copy, with all that is known about how far it is behind. */
function copyText(situation: Situation, heir: FleetNode, lost: FleetNode | undefined): string {
  const sentences = [
    `${nodeName(situation, heir)}.`,
    `That is ${rankText(situation, heir, lost)}, with ${counted(keyCountOf(heir), "key")}.`,
  ];
  const shortfall = shortfallOf(heir);
  if (shortfall !== undefined) sentences.push(`It may also lack older data, because ${shortfall}.`);
  const downMs = heir.facts?.replication.linkDownMs ?? 0;
  if (downMs > 0)
    sentences.push(
      `Its link to the primary has been down for ${counted(downMs / 1000, "second")}.`,
    );
  const gap = (situation.lastOffsets.get(lost?.id ?? "") ?? 0) - offsetOf(heir);
  sentences.push(
    gap > 0 && hasOffset(heir)
      ? `It lacks at least ${bytesText(gap)} of the replication stream.`
      : "The reachable nodes cannot tell how many writes it lacks, if any.",
  );
  return sentences.join(" ");
}

/** A replica that is passed over takes the data of the new primary. */
function rejectionText(situation: Situation, node: FleetNode, heir: FleetNode): string {
  const lead = offsetOf(node) - offsetOf(heir);
  const distance =
    lead === 0
      ? "has the same offset"
      : `is ${bytesText(Math.abs(lead))} ${lead > 0 ? "ahead" : "behind"}`;
  const position =
    hasOffset(node) && hasOffset(heir) ? distance : "cannot be compared by its offset";
  const shortfall = shortfallOf(node);
  const flaw = shortfall === undefined ? "" : ` It is incomplete, because ${shortfall}.`;
  return `Anything that only ${nodeName(situation, node)} has. That replica has ${counted(keyCountOf(node), "key")}, and ${position}.${flaw}`;
}

function rankText({ fleet }: Situation, heir: FleetNode, lost: FleetNode | undefined): string {
  const copies = lost ? replicasOf(fleet, lost).filter((node) => keyCountOf(node) > 0) : [];
  const isKnown = heir.facts?.durable !== undefined || copies.length < 2 || copies.every(hasOffset);
  return isKnown
    ? "the best reachable copy"
    : "perhaps not the newest copy (a replica does not know its offset)";
}

export function stepText(situation: Situation, step: Step): string {
  switch (step.kind) {
    case "takeOver":
      return `Make ${nodeName(situation, step.heir)} the primary in place of ${nodeName(situation, step.lost)}.`;
    case "loseData":
      return `Continue with the data of ${nodeName(situation, step.heir)}, which then needs two replicas.`;
    case "claim":
      return `Give ${slotsText(step.lost)} to ${nodeName(situation, step.heir)}, without keys.`;
    case "abandon": {
      const removal =
        step.boxes.length > 0 ? `Remove the old ${step.boxes.join(", ")} from the site. ` : "";
      if (step.lost.length === 0) return removal.trimEnd();
      return `${removal}Let the keeper reassign the lost slots, without keys.`;
    }
    case "forget":
      return `Remove ${nodeNames(situation, step.lost)} from the cluster.`;
    case "keep":
      return `Copy the data of ${nodeName(situation, step.heir)} to ${nodeNames(situation, step.overwritten)}, and compare again.`;
    default:
      return unreachable(step);
  }
}

export function differenceLines(
  situation: Situation,
  { primary, versions, examples }: Difference,
): string[] {
  const holder = (node: FleetNode): string =>
    `${nodeName(situation, node)} (${node === primary ? "primary" : "replica"}, ${counted(keyCountOf(node), "key")})`;
  return [
    ...section(
      "The copies of a shard differ. Each line is one version:",
      versions.map((nodes) => nodes.map(holder).join(", ")),
    ),
    ...(examples.length > 0 ? section("These differ, and there may be more:", examples) : []),
    ...section("To recover without losing data:", [MERGE_VERSIONS]),
  ];
}
