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
import { boxesToRemove, canDoWithoutSilent, hasMemberMajority, isSmall } from "./boxes.ts";
import { copiesOf, missingDataOf, type Succession, successionOf } from "./copies.ts";
import { awaitsList, type DurableShard, durableShardsOf, lossyHeirOf } from "./durable-shards.ts";
import {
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
  /** A durable shard continues with the data of one copy. `lost` is the `owner` of its slots, if that is missing. */
  | ({
      readonly kind: "loseData";
      readonly owner: FleetNode | undefined;
      readonly lost: FleetNode | undefined;
    } & Succession)
  /** A primary that refuses its files serves them, because no running replica has data. */
  | { readonly kind: "acceptFiles"; readonly heir: FleetNode }
  /** A site whose nodes have all lost their files starts again without keys. */
  | { readonly kind: "startEmpty" }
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
  if (situation.health.causes.some(({ code }) => code === "nodes-lost"))
    return [{ kind: "startEmpty" }];
  const shards = durableShardsOf(fleet);
  if (shards.length > 0) return durableSteps(situation, shards, keptNames);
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
  return withRemoval(site, fleet, [...takeovers, ...fileSteps(situation, keptNames)], uncopied);
}

/** A replica with keys replaces a primary that refuses its files. Without one, those files are all that is left. */
function fileSteps(situation: Situation, keptNames: readonly string[]): Step[] {
  const { fleet } = situation;
  return fleet.nodes
    .filter((node) => isPresent(node) && node.facts?.refusesFiles)
    .map((lost): Step => {
      const copies = copiesOf(fleet, lost).filter((node) => keyCountOf(node) > 0);
      const succession = successionOf(situation, copies, keptNames);
      return succession
        ? { kind: "takeOver", lost, ...succession }
        : { kind: "acceptFiles", heir: lost };
    });
}

/** Adds the removal of the silent boxes if the site needs it: for their slots, their votes, or to admit new boxes. */
function withRemoval(site: SiteState, fleet: Fleet, steps: Step[], lost: FleetNode[]): Step[] {
  const first = steps[0]?.kind;
  const needsOnlyPromotions =
    (first === "takeOver" || first === "acceptFiles") && lost.length === 0;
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

/** Each shard is decided by itself. Only a site has several, so only a site can have lost all copies of one of them. */
function durableSteps(
  situation: Situation,
  shards: readonly DurableShard[],
  keptNames: readonly string[],
): Step[] {
  const { fleet, site } = situation;
  const lostOwners = lostPrimaries(fleet);
  const steps = shards.flatMap((shard): Step[] => {
    const { owner } = shard;
    const lost = lostOwners.find((node) => node === owner);
    const succession = lossyHeirOf(situation, shard, keptNames);
    return succession ? [{ kind: "loseData", owner, lost, ...succession }] : [];
  });
  if (site === undefined) return steps;
  const uncopied = lostOwners.filter((node) => !shards.some(({ owner }) => owner === node));
  // After LOSE-DATA, a primary waits for the votes and copies that the site should have, including the silent boxes'.
  const isNeeded = steps.length > 0 || uncopied.length > 0 || fleet.nodes.some(awaitsList);
  return isNeeded ? withRemoval(site, fleet, steps, uncopied) : [];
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
      const owner = step.kind === "loseData" ? step.owner : lost;
      return [
        `${step.kind} ${lost?.id} ${owner?.slots} ${heir.id} ${heir.facts?.runId} ${keyCountOf(heir) > 0} ` +
          `${missingDataOf(heir)}`,
      ];
    }
    case "acceptFiles":
      return [`files ${step.heir.id} ${step.heir.facts?.runId}`];
    case "startEmpty":
      return ["start empty"];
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
    step.kind === "startEmpty" ||
    ("heir" in step && keyCountOf(step.heir) === 0)
  );
}
