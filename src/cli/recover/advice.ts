/** The instructions that `atoll recover` prints when it cannot continue until the operator has done something. */

import { splitAddress } from "../../base/net/address.ts";
import { isDown, ownersOf, restartCaution } from "../../deployment/findings/finding.ts";
import type { FleetNode } from "../../deployment/fleet.ts";
import type { CauseCode } from "../../health/cause.ts";
import { instruction } from "../../health/remedy.ts";
import { adviceLines, type Health, isShutOut } from "../../health/site.ts";
import { aloneProblem, answersInMajority, canDoWithoutSilent, isSmall } from "./boxes.ts";
import { salvageAdvice } from "./salvage-advice.ts";
import {
  absentNodes,
  announcedAddress,
  awaitedBoxes,
  boxNames,
  isPresent,
  lostPrimaries,
  missingNodes,
  nodeName,
  nodeNames,
  type SiteState,
  type Situation,
  silentBoxes,
} from "./situation.ts";
import type { Step } from "./steps.ts";

const AGAIN = instruction("recover-again");

export const TRY_LATER = `${instruction("wait-minutes")} ${AGAIN}`;
export const RUN_AGAIN = `Check the cause of that failure. ${AGAIN} It continues from the present state.`;
export const UPGRADE = instruction("upgrade-box");
export const USE_A_BOX = instruction("use-a-box");
export const NO_MEMBER = `No box with data answers; ${instruction("start-members")}.`;
export const CHECK_NETWORK = `${instruction("check-both-ports")} ${AGAIN}`;
export const NEW_ADDRESSES =
  "This box does not listen at the address by which the site knows it. " +
  `${instruction("use-new-addresses")} ${AGAIN}`;
export const SAVE_BACKUPS = instruction("save-backups");
export const MERGE_VERSIONS = instruction("merge-versions");
export const KEEP_VERSION = instruction("keep-version");
export const CHOOSE_COPY = instruction("choose-takeover");
const RETURN_EMPTY = instruction("return-empty");
const COPY_FIRST = instruction("copy-folder-first");
const RESTORE = instruction("restore-keys");

const repairableCodes: readonly CauseCode[] = [
  "wrong-secret",
  "box-release",
  "disk-full",
  "disk-failing",
];

/**
 * Returns the notes for the first of the remaining steps. Nodes that will be forgotten must not return with their data.
 */
export function notesFor(steps: readonly Step[]): string[] {
  const expels = steps.some(({ kind }) => kind === "expel");
  return steps
    .slice(0, 1)
    .flatMap(notesOf)
    .map((note) => (expels && note === COPY_FIRST ? RETURN_EMPTY : note));
}

function notesOf(step: Step): string[] {
  const { kind } = step;
  if (kind === "outrank") return [COPY_FIRST];
  if (kind === "startEmpty") return [RESTORE];
  if (kind === "claim") return [COPY_FIRST, RESTORE];
  if (kind === "abandon") return step.lost.length > 0 ? [RESTORE] : [];
  return ["takeOver", "loseData", "acceptFiles"].includes(kind) ? [COPY_FIRST] : [];
}

/** Returns the ways out of an outage that lose nothing. */
export function losslessWays(situation: Situation): string[] {
  const { site, fleet } = situation;
  if (site === undefined) {
    const names = nodeNames(situation, missingNodes(fleet));
    if (names === "") return [instruction("start-other-copies")];
    const present = fleet.nodes.find(isPresent);
    return [
      instruction("start-with-old-files", { names }) + restartCaution(fleet),
      ...(present ? [instruction("meet-moved-node", splitAddress(announcedAddress(present)))] : []),
    ];
  }
  const awaited = awaitedBoxes(site);
  const ways = repairs(site);
  if (awaited.length > 0) {
    ways.push(
      instruction("start-with-old-files", { names: boxNames(silentBoxes(site)) }),
      instruction("use-new-addresses"),
    );
  }
  return ways.length > 0 ? ways : [instruction("use-old-folder")];
}

function repairs(site: SiteState | undefined): string[] {
  return absentNodes(site).flatMap(({ name, host, damage }) =>
    damage ? instruction("examine-copy", { node: name, host, command: damage.command }) : [],
  );
}

/** The repair of a box that is running comes first, because it may end the outage without any loss. */
export function forLostBoxes(site: SiteState, { causes }: Health): string {
  const running = causes.filter(({ code }) => repairableCodes.includes(code));
  const first = adviceLines(running)
    .map((line) => `${line}. `)
    .join("");
  if (isShutOut(causes)) return first + AGAIN;
  if (isSmall(site) && !answersInMajority(site)) return NO_MEMBER;
  const offer = aloneProblem(site) === undefined ? ` ${instruction("carry-on-alone")}` : "";
  const awaited = awaitedBoxes(site);
  const witnesses = awaited.filter(({ isWitness }) => isWitness);
  const note = witnesses.length > 0 ? ` For ${boxNames(witnesses)}, that includes --witness.` : "";
  return (
    `${first}${spareNote(site)}${instruction("replace-lost-boxes", { boxes: boxNames(awaited) })}${note} ` +
    `${AGAIN}${offer}${salvageAdvice(site, causes)}`
  );
}

/** What to do when `--alone` is refused. */
export const INSTEAD_OF_ALONE = "For other ways, run `atoll recover` without --alone.";

function spareNote(site: SiteState): string {
  const waiting = site.boxes.filter(({ isApplicant }) => isApplicant);
  if (waiting.length === 0) return "";
  return (
    `The empty boxes so far (${boxNames(waiting)}) are not enough. ` +
    "Each lost box needs one, with --witness only if it was a witness. "
  );
}

export function forLastCopy({ site }: Situation): string {
  return [
    "Damaged files may hold the last copy of some keys.",
    ...repairs(site),
    `${instruction("move-files-away")} ${AGAIN}`,
  ].join("\n");
}

export function forScript(name: string): string {
  return `${name} is stuck in a script; ${instruction("kill-script", splitAddress(name))}. ${AGAIN}`;
}

export function forStoppedNode(name: string): string {
  return `${instruction("fix-stopped-node", { node: name })} ${AGAIN}`;
}

export function forUnasked(name: string, problem: string): string {
  return `${name} may still have its data, but cannot be asked: ${problem}. ${instruction("correct-or-stop")} ${AGAIN}`;
}

export function forUnreached(name: string): string {
  return `${name} seems to be running. ${instruction("reach-node")} ${AGAIN}`;
}

/** The judge leaves a lost primary to the sentinels at first, so its advice lacks the way to force a failover. */
export function forServers({ fleet, advice }: Situation): string {
  const isLost = (node: FleetNode): boolean =>
    isDown(node) && !node.reachedBy && node.problem?.obstacle === undefined;
  if (fleet.kind !== "sentinel" || !ownersOf(fleet).some(isLost)) return advice || TRY_LATER;
  const group = ownersOf(fleet).find(isLost)?.group ?? "GROUP";
  return `${instruction("start-monitored")}${restartCaution(fleet)} ${instruction("sentinel-takeover", { group })}`;
}

export function forRemainder(situation: Situation): string {
  const { site, fleet, health, advice } = situation;
  const address = fleet.nodes.find(isPresent)?.address ?? "ADDRESS";
  if (site !== undefined) {
    const [silent] = silentBoxes(site);
    if (silent !== undefined && health.level !== "down" && canDoWithoutSilent(site))
      return instruction("remove-lost-box", {
        boxes: boxNames(silentBoxes(site)),
        box: silent.name,
      });
    if (awaitedBoxes(site).length > 0) return forLostBoxes(site, health);
    if (site.outlook.state === "paused")
      return `The keeper is ${site.outlook.text}. ${instruction("unpause-keeper", { nodes: "all nodes" })}`;
    if (health.level === "down" && repairs(site).length > 0) return forLastCopy(situation);
    if (site.outlook.state === "forming") return instruction("start-listed-boxes");
    if (site.outlook.state === "working") return TRY_LATER;
    const unasked = missingNodes(fleet).find(
      ({ standing, host }) => standing === "up" && host !== "",
    );
    if (unasked?.problem) return forUnasked(nodeName(situation, unasked), unasked.problem.text);
    return [
      "Remove the cause that is named above. Giving up data would not help.",
      ...adviceLines(health.causes),
    ].join("\n");
  }
  if (
    fleet.nodes.some(({ facts }) =>
      facts?.durable?.causes.some(({ code }) => code === "durable-joining"),
    )
  )
    return instruction("add-durable-replicas", { address });
  const missing = missingNodes(fleet).filter(
    ({ problem, reachedBy }) => problem?.code === "silent" && !reachedBy,
  );
  // For lost primaries and voters, the judge's advice is to run this command.
  if (missing.length > 0 && (fleet.cluster?.isDown || lostPrimaries(fleet).length > 0))
    return [...losslessWays(situation), AGAIN].join(" ");
  const [lost] = missing;
  if (health.level === "down" || lost === undefined) return advice || TRY_LATER;
  const names = { nodes: nodeNames(situation, missing), node: nodeName(situation, lost) };
  const replacement = instruction("replace-node", { ...names, address, id: lost.id });
  // An earlier run may have been interrupted before the cluster had forgotten the lost nodes.
  return situation.cannotOutrank && missing.length > 1
    ? `${RETURN_EMPTY} ${replacement}`
    : replacement;
}
