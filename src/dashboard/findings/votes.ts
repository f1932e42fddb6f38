/** Whether a failed primary can be replaced: the voters of a cluster, and the sentinels of a group. */

import {
  doReplicasVote,
  majorityOf,
  sentinelVotesNeeded,
  VOTERS_MIN,
  type VoterRole,
  votesByRole,
} from "../../base/redis/votes.ts";
import { type Fleet, type FleetNode, type Group, nodeAt, roleOf } from "../fleet.ts";
import { counted } from "../format.ts";
import { isDurable } from "./durable.ts";
import {
  about,
  type Finding,
  isGivenUp,
  listed,
  machinesOf,
  ownersOf,
  stakeOf,
} from "./finding.ts";

/** Returns the voters of a cluster: the primaries, then the replicas, then the witnesses. Not for a site whose boxes vote. */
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

function sentinelsNeeded({ quorum, sentinels }: Group): number {
  return sentinelVotesNeeded(sentinels.length, quorum);
}

function hasQuorum(group: Group): boolean {
  return group.reachableSentinelCount >= sentinelsNeeded(group);
}

/** Returns true if the others can elect a successor of this primary. */
export function canReplace(fleet: Fleet, primary: FleetNode): boolean {
  if (fleet.kind !== "cluster")
    return fleet.groups.some((group) => group.primary === primary.address && hasQuorum(group));
  const voters = votersOf(fleet);
  const others = voters.filter((voter) => voter !== primary && !isGivenUp(voter));
  return others.length >= majorityOf(voters.length);
}

export function lostMajority(fleet: Fleet): Finding[] {
  const voters = fleet.kind === "cluster" ? votersOf(fleet) : [];
  const lost = voters.filter(isGivenUp);
  const left = voters.length - lost.length;
  if (voters.length < 2 || left >= majorityOf(voters.length)) return [];
  const remedy = isDurable(fleet)
    ? "`CLUSTER FAILOVER LOSE-DATA` with two new replicas, which may lose confirmed writes"
    : "`CLUSTER FAILOVER TAKEOVER` on a replica, or `CLUSTER FORGET`";
  return about(lost, "bad", "no-majority", ({ names, pick }) => [
    `The cluster is down: it reaches ${left} of its ${voters.length} voters, which is no majority.`,
    `Start ${names} again, or repair the network. Only if ${pick("it is", "they are")} lost for good, use ${remedy}.`,
  ]);
}

export function weakVotes(fleet: Fleet): Finding[] {
  if (fleet.kind === "sentinel") return weakSentinels(fleet);
  if (fleet.kind === "servers") return [];
  const voters = votersOf(fleet);
  if (voters.length >= VOTERS_MIN) return [];
  const owners = ownersOf(fleet);
  // Without CLUSTER INFO, witnesses and voting replicas are unknown.
  if (fleet.cluster === undefined || !fleet.nodes.some(({ role }) => role === "replica")) return [];
  return about(owners, "remark", "no-election", ({ pick }) => [
    pick("The single shard does", "Two shards do") +
      pick(
        " not fail over by itself.",
        " not fail over by themselves: one primary is no majority.",
      ),
    pick(
      "For that it needs a witness, or two replicas and `cluster-replicas-vote yes`.",
      "Add a witness or a third shard.",
    ),
  ]);
}

/** A failover often causes this, so it is a rule of its own that comes after the failure. */
export function crowdedVoters(fleet: Fleet): Finding[] {
  const voters = fleet.kind === "cluster" ? votersOf(fleet) : [];
  if (voters.length < VOTERS_MIN) return [];
  return crowded(fleet, [{ voters, needed: majorityOf(voters.length) }], "voters");
}

function weakSentinels(fleet: Fleet): Finding[] {
  const nodesAt = (addresses: readonly string[]): FleetNode[] =>
    addresses.flatMap((address) => nodeAt(fleet, address) ?? []);
  const weak = fleet.groups.filter((group) => !hasQuorum(group));
  const few = fleet.groups.filter(
    (group) => hasQuorum(group) && group.sentinels.length < VOTERS_MIN,
  );
  const [weakPrimaries = [], fewPrimaries = []] = [weak, few].map((groups) =>
    nodesAt(groups.map(({ primary }) => primary)),
  );
  const electorates = fleet.groups
    .filter((group) => hasQuorum(group) && !few.includes(group))
    .map((group) => ({ voters: nodesAt(group.sentinels), needed: sentinelsNeeded(group) }));
  return [
    ...about(weakPrimaries, "warning", "no-quorum", () => [
      `No failover is possible for ${stakeOf(fleet, weakPrimaries)}: it takes ${counted(sentinelsNeeded(weak[0]!), "sentinel")}, and this one reaches ${weak[0]!.reachableSentinelCount}, itself included.`,
      "Start the missing sentinels. If some are gone for good, run `SENTINEL RESET` on the others, and check the quorum.",
    ]),
    ...about(
      fleet.nodes.filter(({ facts }) => facts?.isTilted),
      "warning",
      "tilt",
      ({ names, pick }) => [
        `${names} ${pick("is", "are")} in TILT mode, and will start no failover.`,
        "That ends 30 seconds after a stall or a jump of the clock. If it returns, check the machine.",
      ],
    ),
    ...crowded(fleet, electorates, "sentinels"),
    ...about(fewPrimaries, "remark", "few-sentinels", () => [
      `Fewer than three sentinels monitor ${stakeOf(fleet, fewPrimaries)}: without one of them there is no failover.`,
      "Run three sentinels, on three machines.",
    ]),
  ];
}

/** Finds machines without which too few votes are left. A fleet on one machine has a remark of its own. */
function crowded(
  fleet: Fleet,
  electorates: readonly { voters: readonly FleetNode[]; needed: number }[],
  noun: string,
): Finding[] {
  if (machinesOf(fleet.nodes).length < 2) return [];
  const found = electorates.flatMap(({ voters, needed }) =>
    machinesOf(voters)
      .map((machine) => ({ held: voters.filter(({ host }) => host === machine), voters }))
      .filter(({ held }) => voters.length - held.length < needed),
  );
  const nodes = [...new Set(found.flatMap(({ held }) => held))];
  const machines = machinesOf(nodes);
  return about(nodes, "warning", "crowded-votes", () => [
    `${listed(machines)} ${machines.length === 1 ? "has" : "each have"} ${found[0]!.held.length} of the ${found[0]!.voters.length} ${noun}: if that machine fails, nothing fails over.`,
    fleet.kind === "cluster"
      ? "Fail over to replicas on other machines. With only two machines, add a witness on a third."
      : "Spread the sentinels over three machines, and keep the quorum below their number.",
  ]);
}
