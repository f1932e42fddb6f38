/**
 * Defines the steps of `atoll recover` that give up data, and works out which of them a cluster needs if its missing
 * nodes never return.
 */

import { unreachable } from "../../base/assert.ts";
import { majorityOf } from "../../base/redis/votes.ts";
import type { BrokenMove } from "../../deployment/findings/stranded.ts";
import { votersOf } from "../../deployment/findings/votes.ts";
import {
  type Fleet,
  type FleetNode,
  keyCountOf,
  replicasOf,
  slotCountOf,
} from "../../deployment/fleet.ts";
import type { Cause } from "../../health/cause.ts";
import { lacksMajority } from "../../resp/durable-info.ts";
import { boxesToRemove, canDoWithoutSilent, hasMemberMajority, isSmall } from "./boxes.ts";
import { copiesOf, missingDataOf, type Succession, successionOf } from "./copies.ts";
import {
  announcedAddress,
  isPresent,
  lostPrimaries,
  missingNodes,
  type SiteState,
  type Situation,
} from "./situation.ts";

export type Step =
  /**
   * The survivors take epochs that no lost node can have. The slots of `owners` stay as they are, even if they are old.
   */
  | {
      readonly kind: "outrank";
      readonly nodes: readonly FleetNode[];
      readonly owners: readonly FleetNode[];
      /** The lost nodes that must be forgotten at the end, because the survivors cannot leap. */
      readonly expelled: readonly FleetNode[];
    }
  | { readonly kind: "expel"; readonly lost: readonly FleetNode[] }
  /** In a cluster by hand, the source of a migration stops sending clients to the lost target. */
  | ({ readonly kind: "endMove" } & BrokenMove & Partial<Succession>)
  /** A replica replaces its primary without an election. */
  | ({ readonly kind: "takeOver"; readonly lost: FleetNode } & Succession)
  /** A durable shard continues with the data of one copy. */
  | ({ readonly kind: "loseData"; readonly lost: FleetNode | undefined } & Succession)
  /** In a cluster by hand, another primary takes slots of which no copy is left. */
  | { readonly kind: "claim"; readonly lost: FleetNode; readonly heir: FleetNode }
  /**
   * In a site, the keeper removes the silent boxes, admits new ones, and gives out the slots of which no copy is left.
   */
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
export function stepsOf(situation: Situation, keptNames: readonly string[] = []): Step[] {
  const { fleet, site } = situation;
  const copies = fleet.nodes.filter((node) => isPresent(node) && isDurableCopy(node));
  if (copies.length > 0) {
    const steps = durableSteps(situation, copies, keptNames);
    // After LOSE-DATA, the primary waits for as many copies as the site should have, and silent boxes count for that.
    const awaitsCopies = fleet.nodes.some(({ facts }) =>
      facts?.durable?.causes.some(({ code }) => code === "durable-joining"),
    );
    return site && (steps.length > 0 || awaitsCopies) ? withRemoval(site, fleet, steps, []) : steps;
  }
  const takeovers = lostPrimaries(fleet).flatMap((lost) => {
    const succession = successionOf(situation, copiesOf(fleet, lost), keptNames);
    return succession ? [{ kind: "takeOver", lost, ...succession } as const] : [];
  });
  const uncopied = lostPrimaries(fleet).filter(
    (node) => !takeovers.some(({ lost }) => lost === node),
  );
  if (site === undefined) {
    const heir = claimant(fleet, takeovers[0]?.heir);
    const claims = uncopied.flatMap((lost): Step[] =>
      heir ? [{ kind: "claim", lost, heir }] : [],
    );
    const moves = moveSteps(situation, takeovers, keptNames);
    return [...takeovers, ...claims, ...moves, ...voterSteps(fleet)];
  }
  return withRemoval(site, fleet, takeovers, uncopied);
}

/** Adds the removal of the silent boxes if the site needs it: for their slots, their votes, or to admit new boxes. */
function withRemoval(site: SiteState, fleet: Fleet, steps: Step[], lost: FleetNode[]): Step[] {
  const needsOnlyPromotions = steps[0]?.kind === "takeOver" && lost.length === 0;
  const boxes = boxesToRemove(site, needsOnlyPromotions);
  const lacksVotes =
    steps.length === 0 && fleet.cluster?.isDown && !isSmall(site) && canDoWithoutSilent(site);
  const isNeeded = boxes.length > 0 && (lacksVotes || !hasMemberMajority(site));
  return lost.length > 0 || isNeeded ? [...steps, { kind: "abandon", lost, boxes }] : steps;
}

/** A move continues on a node that has the keys of the lost target. Without one, its source serves the slots alone. */
function moveSteps(
  situation: Situation,
  takeovers: readonly Step[],
  keptNames: readonly string[],
): Step[] {
  return (situation.moves ?? []).map(({ holders, ...move }) => {
    const takeover = takeovers.find((step) => step.kind === "takeOver" && step.lost === move.lost);
    const candidates =
      takeover?.kind === "takeOver" ? holders.filter((node) => node === takeover.heir) : holders;
    return { kind: "endMove", ...move, ...successionOf(situation, candidates, keptNames) };
  });
}

/** A replica that the members have dropped may be all that is left of a durable shard. */
function isDurableCopy({ id, role, slots, facts }: FleetNode): boolean {
  const { memberIds = [] } = facts?.durable ?? {};
  return (
    memberIds.includes(id) || (memberIds.length > 0 && (role === "replica" || slots.length > 0))
  );
}

/** Only the copies know whether a loss is needed, and whose files are the best. */
function durableSteps(
  situation: Situation,
  copies: readonly FleetNode[],
  keptNames: readonly string[],
): Step[] {
  const primary = copies.find(({ slots }) => slots.length > 0);
  const needsLoss = ({ code }: Cause): boolean =>
    code === "durable-minority" || code === "durable-voteless";
  const named = (primary ? [primary] : copies).map(
    ({ facts }) => facts?.durable?.causes.find(needsLoss)?.subject,
  );
  // An idle primary reports no trouble until its replication links time out.
  const own = primary?.facts?.durable;
  const isAlone =
    own?.trouble === "" && lacksMajority(own, (id) => copies.some((node) => node.id === id));
  if (primary !== undefined && isAlone)
    return [{ kind: "loseData", lost: undefined, heir: primary }];
  if (named.includes(undefined)) return [];
  const heir = copies.find((node) => announcedAddress(node) === named[0]);
  const succession = heir ? { heir } : successionOf(situation, copies, keptNames);
  const [lost] = lostPrimaries(situation.fleet);
  return succession ? [{ kind: "loseData", lost, ...succession }] : [];
}

/** Prefers the primary with the fewest slots, such as an empty node that was added for this purpose. */
function claimant({ nodes }: Fleet, promoted: FleetNode | undefined): FleetNode | undefined {
  const primaries = nodes.filter(
    (node) => isPresent(node) && node.role === "primary" && !node.isWitness,
  );
  return primaries.toSorted((left, right) => slotCountOf(left) - slotCountOf(right))[0] ?? promoted;
}

/**
 * The votes of a lost primary and of its replicas end when another node has its slots. Other voters must be forgotten.
 */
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
    case "outrank":
      return [
        "outrank",
        ...step.owners.map(({ id, slots, facts }) => `old ${id} ${slots} ${facts?.runId}`),
      ];
    case "expel":
      return step.lost.map(({ id }) => `expel ${id}`);
    case "endMove":
      return [`move ${step.lost.id} ${step.slots} ${step.heir?.facts?.runId}`];
    case "takeOver":
    case "loseData": {
      // A copy that has restarted may hold less than was announced.
      const { lost, heir } = step;
      return [
        `${step.kind} ${lost?.id} ${lost?.slots} ${heir.id} ${heir.facts?.runId} ${keyCountOf(heir) > 0} ` +
          `${missingDataOf(heir)}`,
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

/** Returns the copies among which the operator must choose before this step, if any. */
export function rivalsOf(step: Step): readonly FleetNode[] {
  return ("rivals" in step && step.rivals) || [];
}

export function leavesNoKeys(step: Step): boolean {
  if (step.kind === "endMove") return step.heir === undefined;
  return (
    (step.kind === "abandon" && step.lost.length > 0) ||
    step.kind === "claim" ||
    ("heir" in step && keyCountOf(step.heir) === 0)
  );
}
