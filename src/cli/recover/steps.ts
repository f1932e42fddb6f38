/**
 * Defines the steps of `atoll recover` that give up data, and works out which of them a cluster needs if its missing
 * nodes never return.
 */

import { unreachable } from "../../base/assert.ts";
import { majorityOf } from "../../base/redis/votes.ts";
import { votersOf } from "../../deployment/findings/votes.ts";
import {
  type Fleet,
  type FleetNode,
  keyCountOf,
  replicasOf,
  slotCountOf,
} from "../../deployment/fleet.ts";
import { answersInMajority, boxesToRemove, canDoWithoutSilent, membersOf } from "./boxes.ts";
import {
  announcedAddress,
  isPresent,
  lostPrimaries,
  missingNodes,
  type SiteState,
  type Situation,
} from "./situation.ts";

export type Step =
  /** A replica replaces its primary without an election. */
  | { readonly kind: "takeOver"; readonly lost: FleetNode; readonly heir: FleetNode }
  /** A durable shard continues with the data of one copy. */
  | { readonly kind: "loseData"; readonly lost: FleetNode | undefined; readonly heir: FleetNode }
  /** In a cluster by hand, another primary takes slots of which no copy is left. */
  | { readonly kind: "claim"; readonly lost: FleetNode; readonly heir: FleetNode }
  /** In a site, the keeper removes the silent boxes, admits new ones, and gives out the slots of which no copy is left. */
  | {
      readonly kind: "abandon";
      readonly lost: readonly FleetNode[];
      readonly boxes: readonly string[];
    }
  /** In a cluster by hand, voters without slots stop counting against the majority. */
  | { readonly kind: "forget"; readonly lost: readonly FleetNode[] }
  /** All nodes of a shard get the version of one of them. */
  | { readonly kind: "keep"; readonly heir: FleetNode; readonly overwritten: readonly FleetNode[] };

/** Takeovers come first, because the keeper abandons no slots while a lost primary still has a replica. */
export function stepsOf(situation: Situation): Step[] {
  const { fleet, site } = situation;
  const members = fleet.nodes.filter(
    (node) => isPresent(node) && node.facts?.durable?.memberIds.includes(node.id),
  );
  if (members.length > 0) {
    const steps = durableSteps(fleet, members);
    return site && steps.length > 0 ? withRemoval(site, fleet, steps, []) : steps;
  }
  const takeovers = lostPrimaries(fleet).flatMap((lost) => {
    const heir = bestCopy(replicasOf(fleet, lost).filter(isPresent));
    return heir === undefined ? [] : [{ kind: "takeOver", lost, heir } as const];
  });
  const uncopied = lostPrimaries(fleet).filter(
    (node) => !takeovers.some(({ lost }) => lost === node),
  );
  if (site === undefined) {
    const heir = claimant(fleet, takeovers[0]?.heir);
    const claims = uncopied.flatMap((lost): Step[] =>
      heir ? [{ kind: "claim", lost, heir }] : [],
    );
    return [...takeovers, ...claims, ...voterSteps(fleet)];
  }
  return withRemoval(site, fleet, takeovers, uncopied);
}

/** Adds the removal of the silent boxes if the site needs it: for their slots, their votes, or to admit new boxes. */
function withRemoval(site: SiteState, fleet: Fleet, steps: Step[], lost: FleetNode[]): Step[] {
  const needsOnlyPromotions = steps[0]?.kind === "takeOver" && lost.length === 0;
  const boxes = boxesToRemove(site, needsOnlyPromotions);
  const lacksVotes = steps.length === 0 && fleet.cluster?.isDown && canDoWithoutSilent(site);
  const isNeeded = boxes.length > 0 && (lacksVotes || !answersInMajority(membersOf(site)));
  return lost.length > 0 || isNeeded ? [...steps, { kind: "abandon", lost, boxes }] : steps;
}

export function offsetOf({ facts }: FleetNode): number {
  return facts?.replication.fileOffset ?? facts?.replication.offset ?? 0;
}

/** A replica that has restarted may have its keys but no offset, which it reports as 0 or 1. */
export function hasOffset(node: FleetNode): boolean {
  return offsetOf(node) > 1;
}

export function shortfallOf({ facts }: FleetNode): string | undefined {
  return facts?.replication.shortfall;
}

/**
 * Prefers a copy without a shortfall, and then the highest offset. An empty copy competes only if the offsets prove that its keys
 * were deleted, because it may also have lost them, or never have received them.
 */
function bestCopy(copies: readonly FleetNode[]): FleetNode | undefined {
  const filled = copies.filter((node) => keyCountOf(node) > 0);
  const isWhole = (node: FleetNode): boolean => shortfallOf(node) === undefined;
  const isAhead = (node: FleetNode): boolean =>
    filled.every((other) => hasOffset(other) && offsetOf(other) < offsetOf(node));
  const credible = copies.filter(
    (node) => filled.includes(node) || (isWhole(node) && isAhead(node)),
  );
  return (credible.length > 0 ? credible : copies).toSorted(
    (left, right) =>
      Number(isWhole(right)) - Number(isWhole(left)) ||
      offsetOf(right) - offsetOf(left) ||
      keyCountOf(right) - keyCountOf(left),
  )[0];
}

/**
 * Returns a replica that is ahead of the step's heir, but was passed over because it is incomplete. The heir may be hours
 * behind, so only the operator can tell which loss is smaller.
 */
export function newerCopy(fleet: Fleet, step: Step): FleetNode | undefined {
  if (step.kind !== "takeOver") return undefined;
  return replicasOf(fleet, step.lost).find(
    (node) => isPresent(node) && keyCountOf(node) > 0 && offsetOf(node) > offsetOf(step.heir),
  );
}

/** Only the members know whether a loss is needed, and whose files are the best. */
function durableSteps(fleet: Fleet, members: readonly FleetNode[]): Step[] {
  const primary = members.find(({ slots }) => slots.length > 0);
  const named = (primary ? [primary] : members).map(
    ({ facts }) => facts?.durable?.causes.find(({ code }) => code === "durable-minority")?.subject,
  );
  // An idle primary reports no trouble until its replication links time out.
  const own = primary?.facts?.durable;
  const isAlone = own?.trouble === "" && members.length < majorityOf(own.memberIds.length);
  if (primary !== undefined && isAlone)
    return [{ kind: "loseData", lost: undefined, heir: primary }];
  if (named.includes(undefined)) return [];
  const heir = members.find((node) => announcedAddress(node) === named[0]) ?? bestCopy(members);
  return heir ? [{ kind: "loseData", lost: lostPrimaries(fleet)[0], heir }] : [];
}

/** Prefers the primary with the fewest slots, such as an empty node that was added for this purpose. */
function claimant({ nodes }: Fleet, promoted: FleetNode | undefined): FleetNode | undefined {
  const primaries = nodes.filter(
    (node) => isPresent(node) && node.role === "primary" && !node.isWitness,
  );
  return primaries.toSorted((left, right) => slotCountOf(left) - slotCountOf(right))[0] ?? promoted;
}

/** The votes of a lost primary and of its replicas end when another node has its slots. Other voters must be forgotten. */
function voterSteps(fleet: Fleet): Step[] {
  const voters = votersOf(fleet);
  if (voters.filter(isPresent).length >= majorityOf(voters.length)) return [];
  const replaced = lostPrimaries(fleet).flatMap((node) => [node, ...replicasOf(fleet, node)]);
  const lost = missingNodes(fleet).filter(
    (node) => voters.includes(node) && !replaced.includes(node),
  );
  return lost.length > 0 ? [{ kind: "forget", lost }] : [];
}

/** Returns one text for each thing that a step gives up. A step is confirmed if all of its texts are. */
export function stakesOf(step: Step): string[] {
  const emptied = ({ id, slots }: FleetNode): string => `empty ${id} ${slots}`;
  switch (step.kind) {
    case "takeOver":
    case "loseData": {
      // A copy that has restarted may hold less than was announced.
      const { lost, heir } = step;
      return [
        `${step.kind} ${lost?.id} ${lost?.slots} ${heir.id} ${heir.facts?.runId} ${keyCountOf(heir) > 0} ${shortfallOf(heir)}`,
      ];
    }
    case "claim":
      return [emptied(step.lost)];
    case "abandon":
      return [...step.lost.map(emptied), ...step.boxes.map((name) => `remove ${name}`)];
    case "forget":
      return step.lost.map(({ id }) => `forget ${id}`);
    case "keep":
      return step.overwritten.map(({ id }) => `overwrite ${id} ${step.heir.facts?.runId}`);
    default:
      return unreachable(step);
  }
}

export function leavesNoKeys(step: Step): boolean {
  return (
    (step.kind === "abandon" && step.lost.length > 0) ||
    step.kind === "claim" ||
    ("heir" in step && keyCountOf(step.heir) === 0)
  );
}
