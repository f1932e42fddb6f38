/**
 * The order in which candidates ask for votes, and the delays that keep them from splitting the votes. Where the
 * candidates are voters too (`votersCompete`), each votes for itself, so they go strictly by their ranks.
 */
import { NodeFlag } from "../bus/message.ts";
import type { ClusterContext } from "../context.ts";
import { hasMoreData } from "../durable/rules.ts";
import type { Shards } from "../durable/shards.ts";
import { canLead, type Status } from "../durable/status.ts";
import {
  electionDelayMs,
  electionDelayPerRankMs,
  electionDelayRandomMs,
  listedElectionDelayMs,
  listedVotePauseMs,
  singleCandidateDelayMs,
  splitVoteDelayMs,
  votePauseNodeTimeouts,
} from "../limits.ts";
import type { ClusterNode } from "../state.ts";

export function delayPerRankMs({ electorate }: ClusterContext): number {
  return electorate.votersCompete ? listedElectionDelayMs : electionDelayPerRankMs;
}

/** Returns how long the first of several candidates waits. The random part keeps them from asking at the same time. */
export function firstDelayMs({ electorate, prng }: ClusterContext): number {
  if (electorate.votersCompete) return singleCandidateDelayMs;
  return electionDelayMs + prng.below(electionDelayRandomMs);
}

/**
 * Returns how long a candidate waits for missing votes before it first asks again. A voter has one vote per epoch, so
 * elections in several shards can split the votes. Those candidates retry in the order of their IDs.
 */
export function retryDelayMs(context: ClusterContext): number {
  const { electorate, election, myself } = context;
  const turnMs = [...election.rivals].filter((id) => id < myself.id).length * splitVoteDelayMs;
  if (electorate.votersCompete) return (ownRank(context) + 1) * listedElectionDelayMs + turnMs;
  return election.rivals.size === 0 ? Number.POSITIVE_INFINITY : turnMs + splitVoteDelayMs;
}

/** Returns how long a voter refuses the other replicas of a primary after it has voted for one of them. */
export function votePauseMs({ electorate, options }: ClusterContext): number {
  if (electorate.votersCompete) return listedVotePauseMs;
  return options.nodeTimeoutMs * votePauseNodeTimeouts;
}

/**
 * Returns how many replicas of our primary should ask before this one: those with more data, and those with the same
 * data and smaller IDs. (In Redis, the latter have the same rank, and may split the votes again and again.)
 */
export function ownRank(context: ClusterContext): number {
  const { myself, electorate, comparableOffset: offset } = context;
  if (electorate.shards !== null) {
    const own = electorate.shards.home.status;
    return durableRivals(electorate.shards, myself).filter(
      ([id, other]) => hasMoreData(other, own) || (id < myself.id && !hasMoreData(own, other)),
    ).length;
  }
  return (myself.primary?.replicas ?? []).filter((replica) => {
    if (replica === myself || !mayWin(context, replica)) return false;
    const winsTie = replica.id < myself.id && !replica.is(NodeFlag.fail | NodeFlag.pfail);
    return replica.replicationOffset > offset || (replica.replicationOffset === offset && winsTie);
  }).length;
}

/** Returns false for a replica that will not be elected, whatever its data. */
export function mayWin({ electorate }: ClusterContext, replica: ClusterNode): boolean {
  if (electorate.mode === "list" && replica.stance === undefined) return false;
  return !replica.is(NodeFlag.noFailover);
}

/** Returns the electable replicas of the given node's primary with their statuses, excluding our own node. */
export function durableRivals(shards: Shards, { primary }: ClusterNode): [id: string, Status][] {
  return (primary?.replicas ?? []).flatMap((node) => {
    const status = shards.statusOf(node.id);
    const isOut = node.is(NodeFlag.noFailover | NodeFlag.fail | NodeFlag.pfail);
    return canLead(status) && !isOut ? [[node.id, status]] : [];
  });
}
