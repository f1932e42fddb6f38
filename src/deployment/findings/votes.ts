/** Health rules that check whether a cluster has enough voting nodes to elect a replacement for a failed primary. */

import {
  doReplicasVote,
  majorityOf,
  VOTERS_MIN,
  type VoterRole,
  votesByRole,
} from "../../base/redis/votes.ts";
import { listed } from "../../base/text/format.ts";
import { remedy } from "../../health/remedy.ts";
import { type Fleet, type FleetNode, roleOf } from "../fleet.ts";
import { isDurable } from "./durable.ts";
import {
  about,
  type Finding,
  isGivenUp,
  machinesOf,
  ownersOf,
  recovery,
  restartCautions,
} from "./finding.ts";

/**
 * Returns the voters of a cluster: the primaries, then the replicas, then the witnesses. Not for a site whose boxes
 * vote.
 */
export function votersOf(fleet: Fleet): FleetNode[] {
  const owners = new Set(ownersOf(fleet).map(({ address }) => address));
  const hasWitness = fleet.nodes.some(({ isWitness }) => isWitness);
  const hasList = !hasWitness && fleet.cluster?.replicasVote === true;
  const replicasVote = doReplicasVote(owners.size, hasWitness, hasList);
  // No reply shows the list. Only nodes that run Atoll can be on it.
  const isUnlisted = ({ role, facts }: FleetNode): boolean =>
    hasList && role === "replica" && (facts?.product ?? "Atoll") !== "Atoll";
  const votesAs = (role: VoterRole, node: FleetNode): boolean =>
    roleOf(node) === role &&
    votesByRole(role, owners.has(node.primary ?? node.address), replicasVote) &&
    !isUnlisted(node);
  const roles = ["primary", "replica", "witness"] as const;
  return roles.flatMap((role) => fleet.nodes.filter((node) => votesAs(role, node)));
}

/** Returns true if the others can elect a successor of this primary. */
export function canReplace(fleet: Fleet, primary: FleetNode): boolean {
  if (fleet.kind !== "cluster") return false;
  const voters = votersOf(fleet);
  const others = voters.filter((voter) => voter !== primary && !isGivenUp(voter));
  return others.length >= majorityOf(voters.length);
}

export function lostMajority(fleet: Fleet): Finding[] {
  const voters = fleet.kind === "cluster" ? votersOf(fleet) : [];
  const lost = voters.filter(isGivenUp);
  const left = voters.length - lost.length;
  if (voters.length < 2 || left >= majorityOf(voters.length)) return [];
  return about(lost, "bad", "no-majority", ({ names }) => [
    `The cluster is down: it reaches ${left} of its ${voters.length} voters, which is not a majority.`,
    remedy("start-nodes", { nodes: names }),
    ...restartCautions(fleet),
    recovery(fleet),
    ...(isDurable(fleet) ? [remedy("mind-confirmed-writes")] : []),
  ]);
}

export function weakVotes(fleet: Fleet): Finding[] {
  if (fleet.kind !== "cluster") return [];
  const voters = votersOf(fleet);
  if (voters.length >= VOTERS_MIN) return [];
  const owners = ownersOf(fleet);
  // Without CLUSTER INFO, witnesses and voting replicas are unknown.
  if (fleet.cluster === undefined || !fleet.nodes.some(({ role }) => role === "replica")) return [];
  return about(owners, "remark", "no-election", ({ pick }) => [
    pick("The single shard does", "Two shards do") +
      pick(
        " not fail over by itself.",
        " not fail over by themselves: one primary is not a majority.",
      ),
    ...(owners.length === 1
      ? [remedy("let-replicas-vote"), remedy("keep-setting")]
      : [remedy("add-third-voter")]),
  ]);
}

/** A failover often causes this, so it is a rule of its own that comes after the failure. */
export function crowdedVoters(fleet: Fleet): Finding[] {
  const voters = fleet.kind === "cluster" ? votersOf(fleet) : [];
  // A fleet on one machine has a remark of its own.
  if (voters.length < VOTERS_MIN || machinesOf(fleet.nodes).length < 2) return [];
  const crowds = machinesOf(voters)
    .map((machine) => voters.filter(({ host }) => host === machine))
    .filter((crowd) => voters.length - crowd.length < majorityOf(voters.length));
  return about(crowds.flat(), "warning", "crowded-votes", () => [
    `${listed(machinesOf(crowds.flat()))} ${crowds.length === 1 ? "has" : "each have"} ${crowds[0]!.length} of ` +
      `the ${voters.length} voters: if that machine fails, nothing fails over.`,
    remedy("spread-voters"),
  ]);
}
