/** The instructions that `atoll recover` prints when it cannot continue until the operator has done something. */

import { isDown, ownersOf, restartCaution } from "../../deployment/findings/finding.ts";
import type { FleetNode } from "../../deployment/fleet.ts";
import {
  absentNodes,
  awaitedBoxes,
  boxNames,
  lostPrimaries,
  missingNodes,
  nodeName,
  nodeNames,
  type SiteState,
  type Situation,
} from "./situation.ts";
import type { Step } from "./steps.ts";

const AGAIN = "Then run atoll recover again.";

export const TRY_LATER = "Wait a few minutes, and run atoll recover again.";
export const RUN_AGAIN = "Run atoll recover again. It continues from the present state.";
export const USE_A_BOX =
  "This node belongs to a site. Run atoll recover on one of its boxes, without an address.";
export const CHECK_NETWORK = `Check that all running nodes reach each other on their client ports and their bus ports (client port + 10000). ${AGAIN}`;
export const NEW_ADDRESSES = `This box does not listen at the address by which the site knows it. Stop each box with atoll down, and start it with its old folder and the new addresses in --join. That loses nothing. ${AGAIN}`;
const COPY_FIRST =
  "A replaced node drops its own data when it returns. If you need that data, copy its folder first.";
const RESTORE =
  "To get these keys back, give atoll restore the --number of a backup from before the outage. Without --keys, it also resets all other keys to that backup.";
export const SAVE_BACKUPS =
  "If you have backups, copy them to another place first. New backups will lack these keys, and will replace the old ones over time.";

export function notesFor({ kind }: Step): string[] {
  if (kind === "claim") return [COPY_FIRST, RESTORE];
  if (kind === "abandon") return [RESTORE];
  return kind === "takeOver" || kind === "loseData" ? [COPY_FIRST] : [];
}

/** Returns the ways out of an outage that lose nothing. */
export function losslessWays(situation: Situation): string[] {
  const { site, fleet } = situation;
  if (site === undefined) {
    const names = nodeNames(situation, missingNodes(fleet));
    if (names === "")
      return ["Start the other copies with their original files, if those still exist."];
    return [
      `Start ${names} with the old files, or repair the network.${restartCaution(fleet)}`,
      "If a node runs at a new address, introduce it to the others with CLUSTER MEET.",
    ];
  }
  const awaited = awaitedBoxes(site);
  const ways = repairs(site);
  if (awaited.length > 0) {
    ways.push(
      `Start ${boxNames(awaited)} with the old files, or repair the network.`,
      "If the boxes have new addresses, restart each with those addresses in --join.",
    );
  }
  return ways.length > 0
    ? ways
    : [
        "If the old folder of a lost box still exists, start that box with it instead of the empty one.",
      ];
}

function repairs(site: SiteState | undefined): string[] {
  return absentNodes(site).flatMap(({ name, host, damage }) =>
    damage
      ? `Copy the folder of ${name}, and examine its damaged files on ${host} with: ${damage.command}`
      : [],
  );
}

export function forLostBoxes(site: SiteState): string {
  const awaited = awaitedBoxes(site);
  const witnesses = awaited.filter(({ isWitness }) => isWitness);
  const note = witnesses.length > 0 ? ` (with --witness for ${boxNames(witnesses)})` : "";
  return `Bring back ${boxNames(awaited)}. If a box is lost for good, make sure that it stays off, and start an empty box under its name or address with the same atoll up command${note}. ${AGAIN}`;
}

export function forLastCopy({ site }: Situation): string {
  return [
    "Damaged files may hold the last copy of some keys.",
    ...repairs(site),
    `If they cannot be repaired, stop that box, move the node's folder away, and start the box. ${AGAIN}`,
  ].join("\n");
}

export function forNewerCopy(name: string): string {
  return `${name} has newer writes than the complete replica, but is incomplete. To keep its data, send it CLUSTER FAILOVER TAKEOVER. To accept the loss above instead, send that command to the complete replica. ${AGAIN}`;
}

export function forScript(name: string): string {
  return `${name} is stuck in a script. Send it SCRIPT KILL or FUNCTION KILL, or SHUTDOWN NOSAVE if the script has written. ${AGAIN}`;
}

export function forStoppedNode(name: string): string {
  return `Read the log of ${name} on its box, and fix whatever prevents the node from running. If that is impossible, stop that box. ${AGAIN}`;
}

export function forUnasked(name: string, problem: string): string {
  return `${name} may still have its data, but cannot be asked: ${problem}. Correct that, or stop the node. ${AGAIN}`;
}

export function forUnreached(name: string): string {
  return `${name} seems to be running. Repair the network, or run atoll recover on a machine that reaches that node.`;
}

/** The judge leaves a lost primary to the sentinels at first, so its advice lacks the way to force a failover. */
export function forServers({ fleet, advice }: Situation): string {
  const isLost = (node: FleetNode): boolean => isDown(node) && node.problem?.obstacle === undefined;
  if (fleet.kind !== "sentinel" || !ownersOf(fleet).some(isLost)) return advice || TRY_LATER;
  return `Start the primary and the missing sentinels.${restartCaution(fleet)} SENTINEL FAILOVER with the group's name promotes a replica, and gives up the writes that it lacks.`;
}

export function forRemainder(situation: Situation): string {
  const { site, fleet, health, advice } = situation;
  if (site !== undefined) {
    if (awaitedBoxes(site).length > 0) return forLostBoxes(site);
    if (site.outlook.state === "paused")
      return `Set cluster-keeper-paused to no, because the keeper is ${site.outlook.text}.`;
    if (health.level === "down" && repairs(site).length > 0) return forLastCopy(situation);
    if (site.outlook.state === "forming") return "Start all boxes that are listed in --join.";
    if (site.outlook.state === "working") return TRY_LATER;
    const unasked = missingNodes(fleet).find(
      ({ standing, host }) => standing === "up" && host !== "",
    );
    if (unasked?.problem) return forUnasked(nodeName(situation, unasked), unasked.problem.text);
    return "Remove the cause that is named above. Giving up data would not help. The manual's page on troubleshooting explains each reason.";
  }
  if (
    fleet.nodes.some(({ facts }) =>
      facts?.durable?.causes.some(({ code }) => code === "durable-joining"),
    )
  )
    return "Start two empty nodes with cluster-durable yes and appendonly yes, and add each with atoll cluster add-node --replica.";
  const missing = missingNodes(fleet).filter(({ problem }) => problem?.code === "silent");
  // For lost primaries and voters, the judge's advice is to run this command.
  if (missing.length > 0 && (fleet.cluster?.isDown || lostPrimaries(fleet).length > 0))
    return [...losslessWays(situation), AGAIN].join(" ");
  if (health.level === "down" || missing.length === 0) return advice || TRY_LATER;
  return `Start ${nodeNames(situation, missing)} again. If a node is lost for good, remove it with atoll cluster del-node, and add a new one with atoll cluster add-node --replica.`;
}
