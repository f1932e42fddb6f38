/** The text in which `atoll recover` announces what is wrong, what would be given up, and what it will do. */

import { unreachable } from "../../base/assert.ts";
import { SLOT_COUNT } from "../../base/redis/hash-slot.ts";
import { counted } from "../../base/text/format.ts";
import { LEAP } from "../../cluster/slots/leap.ts";
import { type FleetNode, keyCountOf, rangesText, slotCountOf } from "../../deployment/fleet.ts";
import { instruction } from "../../health/remedy.ts";
import { slotRanges } from "../../remote/managed-node.ts";
import { losslessWays, MERGE_VERSIONS, SAVE_BACKUPS } from "./advice.ts";
import { goesAlone, isSmall } from "./boxes.ts";
import { contains, copiesOf, type Succession, strayCopies } from "./copies.ts";
import { ageText, comparisonText, heirText } from "./copy-texts.ts";
import {
  answeringBoxes,
  boxNames,
  type Difference,
  lostPrimaries,
  missingNodes,
  nodeName,
  nodeNames,
  type Situation,
  silentBoxes,
} from "./situation.ts";
import { leavesNoKeys, rivalsOf, type Step } from "./steps.ts";

const RANGES_SHOWN_MAX = 8;
const SHARED_CHANGES =
  "Any changes of users and of the shared configuration that the lost boxes accepted while the others were off " +
  "or cut off. A deleted user or an old password may work again.";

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
    ...section("To recover without losing data:", [
      ...losslessWays(situation),
      ...earlierRunLines(situation),
    ]),
    ...section("Otherwise, the following will be lost:", losses),
    ...(steps.some(leavesNoKeys) ? ["", SAVE_BACKUPS] : []),
    ...warningLines(situation, steps),
    ...aloneLines(situation),
    ...steps.flatMap((step) => rivalLines(situation, rivalsOf(step))),
  ];
}

function aloneLines({ site }: Situation): string[] {
  if (site === undefined || !goesAlone(site)) return [];
  return section("The site will continue with one box that votes alone.", [
    "It has no second copy until another box has joined, and no automatic failover until there are three.",
    isSmall(site)
      ? "The old first box still believes that it has the only vote."
      : "Together, the old boxes would still be a majority.",
    instruction("keep-old-boxes-off", { boxes: boxNames(silentBoxes(site)) }),
    instruction("join-running-box", { box: boxNames(answeringBoxes(site).slice(0, 1)) }),
  ]);
}

/** A raised epoch shows that there was a recovery, but not whether it was in this outage. */
function earlierRunLines({ fleet }: Situation): string[] {
  if (!fleet.nodes.some(({ epoch = 0 }) => epoch >= LEAP)) return [];
  return [
    "This advice no longer holds if you have confirmed a recovery during this outage, even an interrupted one. " +
      "Returning nodes then give up their newer writes, so copy their folders first.",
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
          "Never start the lost copies with their old files again. " +
            "Together they could confirm writes that are dropped later.",
        ]
      : []),
  ]);
}

function slotsText(node: Pick<FleetNode, "slots">): string {
  return `${counted(slotCountOf(node), "slot")} (${rangesText(node, RANGES_SHOWN_MAX)})`;
}

/** Names a durable shard by its slots, after a preposition. The only shard needs no name. */
function shardText(preposition: string, owner: FleetNode | undefined): string {
  const isOnly = owner === undefined || slotCountOf(owner) === SLOT_COUNT;
  return isOnly ? "" : ` ${preposition} ${slotsText(owner)}`;
}

function lossesOf(situation: Situation, step: Step): string[] {
  const allKeys = (lost: FleetNode): string =>
    `All keys in ${slotsText(lost)}. ${noCopyText(situation)}`;
  switch (step.kind) {
    case "outrank":
      return [
        ...step.owners.map(
          (node) =>
            `Any writes to ${slotsText(node)} that the lost nodes accepted while ${nodeName(situation, node)} ` +
            `was off or cut off. That node keeps these slots, with ${counted(keyCountOf(node), "key")}. ` +
            `${ageText(node)}`,
        ),
        ...(situation.site ? [SHARED_CHANGES] : []),
      ];
    case "expel":
      return [
        `The membership of ${nodeNames(situation, step.lost)}. They may join again only with empty folders.`,
      ];
    case "endMove": {
      const { lost, heir } = step;
      const slots = movedSlotsText(step.slots);
      if (heir !== undefined) return successionLosses(situation, slots, lost, { ...step, heir });
      return [
        `The keys in ${slots} that were moved to ${nodeName(situation, lost)} or created there. ` +
          "No reachable node has a copy of them.",
      ];
    }
    case "takeOver":
      return copiesOf(situation.fleet, step.lost).some((node) => keyCountOf(node) > 0)
        ? successionLosses(situation, slotsText(step.lost), step.lost, step)
        : [allKeys(step.lost)];
    case "loseData": {
      const writes = `All writes${shardText("to", step.owner)}, even confirmed ones,`;
      if (step.rivals) return [`${writes} that ${choiceText(situation, step.rivals)}`];
      return [`${writes} that did not reach ${heirText(situation, step.heir, step.lost)}`];
    }
    case "acceptFiles":
      return [
        `The writes to ${slotsText(step.heir)} that are missing from the files of ` +
          heirText(situation, step.heir, undefined),
      ];
    case "startEmpty":
      return ["All keys of the site. No node has a copy of them."];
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
        `The votes of ${nodeNames(situation, step.lost)}, ` +
          "and any writes that were accepted there since the contact ended.",
      ];
    case "keep":
      return [
        `Everything on ${nodeNames(situation, step.overwritten)} that differs from ${nodeName(situation, step.heir)}.`,
      ];
    default:
      return unreachable(step);
  }
}

/** Returns the lines for slots that continue with the data of one of their copies. */
function successionLosses(
  situation: Situation,
  slots: string,
  lost: FleetNode,
  { heir, rivals }: Succession,
): string[] {
  if (rivals !== undefined) return [`The writes to ${slots} that ${choiceText(situation, rivals)}`];
  const others = copiesOf(situation.fleet, lost).filter(
    (node) => node !== heir && keyCountOf(node) > 0,
  );
  return [
    `The writes to ${slots} that did not reach ${heirText(situation, heir, lost)}`,
    ...others.map(
      (node) =>
        `Anything in ${slots} that only ${nodeName(situation, node)} has. ${comparisonText(situation, node, heir)}`,
    ),
  ];
}

function choiceText(situation: Situation, rivals: readonly FleetNode[]): string {
  return `did not reach the copy that you choose from ${nodeNames(situation, rivals)}.`;
}

function rivalLines(situation: Situation, rivals: readonly FleetNode[]): string[] {
  const lines = rivals.map((node) => {
    const others = rivals.filter((other) => other !== node);
    const other = others.find((each) => !contains(node, each)) ?? others[0] ?? node;
    return comparisonText(situation, node, other);
  });
  return lines.length > 0
    ? section("These copies cannot be ranked, and only one can stay. Each line is one copy:", lines)
    : [];
}

/** A replica that has missed a failover may have the keys without anything to show which shard they belong to. */
function noCopyText(situation: Situation): string {
  const { fleet } = situation;
  const placed = lostPrimaries(fleet).flatMap((lost) => copiesOf(fleet, lost));
  const strays = strayCopies(fleet).filter((node) => !placed.includes(node));
  return strays.length === 0
    ? "No reachable node has a copy of them."
    : "No reachable node is known to have a copy, " +
        `but the keys on ${nodeNames(situation, strays)} belong to an unknown shard. Save those first.`;
}

function movedSlotsText(slots: readonly number[]): string {
  return slotsText({ slots: slotRanges(slots).map(({ first, last }) => [first, last]) });
}

export function stepText(situation: Situation, step: Step): string {
  switch (step.kind) {
    case "outrank":
      return (
        "Raise the epoch of " +
        `${nodeNames(situation, step.nodes)}` +
        `${situation.cannotOutrank ? "" : ", so that no lost node can take slots back"}.`
      );
    case "endMove":
      return step.heir
        ? `Make ${nodeName(situation, step.heir)} the target of the move of ${movedSlotsText(step.slots)}.`
        : `Cancel the move of ${movedSlotsText(step.slots)} on ${nodeName(situation, step.source)}.`;
    case "takeOver":
      return `Make ${nodeName(situation, step.heir)} the primary in place of ${nodeName(situation, step.lost)}.`;
    case "loseData":
      // In a site, the boxes provide the copies that its shape needs.
      return (
        `Continue with the data of ${nodeName(situation, step.heir)}${shardText("for", step.owner)}` +
        (situation.site === undefined ? ", which then needs two replicas." : ".")
      );
    case "acceptFiles":
      return `Let ${nodeName(situation, step.heir)} serve its files as they are.`;
    case "startEmpty":
      return "Let the keeper assign all slots again, without keys.";
    case "claim":
      return `Give ${slotsText(step.lost)} to ${nodeName(situation, step.heir)}, without keys.`;
    case "abandon": {
      const removal =
        step.boxes.length > 0 ? `Remove the old ${step.boxes.join(", ")} from the site. ` : "";
      if (step.lost.length === 0) return removal.trimEnd();
      return `${removal}Let the keeper reassign the lost slots, without keys.`;
    }
    case "expel":
    case "forget":
      return `Remove ${nodeNames(situation, step.lost)} from the cluster.`;
    case "keep":
      return (
        `Copy the data of ${nodeName(situation, step.heir)} to ${nodeNames(situation, step.overwritten)}, ` +
        "and compare again."
      );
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
