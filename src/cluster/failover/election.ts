/**
 * How a replica replaces its failed primary. It waits for a short delay, which is longer when other replicas have more
 * data. It takes a new epoch and asks all voters for their votes. With a majority of votes it claims the slots under
 * that epoch. A node votes once per epoch and saves its vote before it sends it, so at most one replica wins an
 * epoch, even after a crash. `ballot.ts` is the voter's side.
 * Source: Redis Cluster Specification, "Replica election and promotion".
 */

import { type BusMessage, MessageFlag, NodeFlag } from "../bus/message.ts";
import { type CannotFailover, type ClusterContext, noElection } from "../context.ts";
import {
  delayPerRankMs,
  firstDelayMs,
  ownRank,
  retryDelayMs,
  votePauseMs,
} from "../electorate/pace.ts";
import {
  cannotFailoverQuietMs,
  cannotFailoverRelogMs,
  earlyElectionTimeoutMs,
  electionTimeoutMinMs,
  electionTimeoutNodeTimeouts,
  leaseMs,
  manualFailoverMarginMs,
  singleCandidateDelayMs,
  splitVoteDelayMs,
  unfitEarlyDelayMs,
  unfitElectionDelayMs,
} from "../limits.ts";
import { broadcastPong, sendPing } from "../membership/gossip.ts";
import { becomePrimary } from "../membership/roles.ts";
import { nextEpoch } from "../slots/epochs.ts";
import type { ClusterNode, Link } from "../state.ts";
import { ownObjection } from "./eligibility.ts";
import { revokeLease } from "./granted-lease.ts";
import { continueList } from "./listing.ts";
import { resetManualFailover } from "./manual-failover.ts";
import { hasFallenSilent } from "./silence.ts";

/**
 * Advances the election on the replica by one step: schedules it, requests votes, completes it, or logs why it cannot
 * proceed.
 */
export function advanceElection(context: ClusterContext): void {
  context.due.failover = false;
  const { election, manual, nowMs } = context;
  const manualReady = manual.canStart && nowMs < manual.endMs - manualFailoverMarginMs;
  const obstacle = ownObjection(context, manualReady)?.reason;
  if (obstacle === "notDue") {
    // The reason for the election no longer exists. The next failure needs new votes.
    if (election.startMs !== 0 || election.cannotReason !== "none") context.election = noElection();
    return;
  }
  const isEarly = !manual.canStart && context.myself.primary?.isFailed === false;
  if (election.isEarly && !isEarly) {
    // The voters now decide by other rules, so the delays of the unsuccessful attempts no longer apply.
    context.election = noElection();
    context.due.failover = true;
    return;
  }
  election.isEarly = isEarly;
  if (obstacle !== undefined) {
    logCannotFailover(context, obstacle);
    return;
  }
  const timeoutMs = electionTimeoutMs(context);
  const ageMs = nowMs - election.startMs;
  if (ageMs > timeoutMs * 2) {
    scheduleElection(context);
    return;
  }
  updateRank(context);
  if (nowMs < election.startMs) logCannotFailover(context, "waitingDelay");
  else if (ageMs > timeoutMs) logCannotFailover(context, "expired");
  else if (!election.requested) requestVotes(context);
  else if (hasMajority(context)) winElection(context);
  else if (ageMs >= splitVoteRetryMs(context)) retryElection(context);
  else logCannotFailover(context, "waitingVotes");
}

/**
 * Returns true if we have a quorum of votes. Only nodes that are still voters count, because the set of voters may have
 * changed since they voted.
 */
function hasMajority({ election, state, electorate }: ClusterContext): boolean {
  const voters = [...election.votes].map((id) => state.find(id));
  return (
    voters.filter((node) => node !== null && electorate.hasVote(node)).length >= electorate.quorum
  );
}

/** Returns how long to wait for the missing votes before we ask in a new epoch. */
function splitVoteRetryMs(context: ClusterContext): number {
  const { election } = context;
  const delayMs = retryDelayMs(context);
  // Even without rivals, a voter refuses an early election until the report of the death has reached it.
  const isWaitingForReport = election.isEarly && !Number.isFinite(delayMs);
  return (isWaitingForReport ? splitVoteDelayMs : delayMs) * 2 ** election.retries;
}

function retryElection(context: ClusterContext): void {
  const { election } = context;
  const cause =
    election.rivals.size > 0
      ? "Replicas of other masters have taken votes"
      : "This replica has received too few votes";
  context.log("warning", `${cause} in epoch ${election.epoch}. Retrying the failover election.`);
  election.retries++;
  election.startMs = context.nowMs;
  requestVotes(context);
}

/**
 * Delays our own election after we have voted for another replica of our primary, so that we do not overturn its
 * election.
 */
export function postponeElection(context: ClusterContext): void {
  const { election, nowMs } = context;
  if (election.startMs === 0) return;
  election.requested = false;
  election.rank = ownRank(context);
  election.startMs = nowMs + votePauseMs(context) + election.rank * delayPerRankMs(context);
}

export function electionTimeoutMs(context: ClusterContext): number {
  return context.election.isEarly ? earlyElectionTimeoutMs : usualElectionTimeoutMs(context);
}

export function usualElectionTimeoutMs({ options }: ClusterContext): number {
  return Math.max(options.nodeTimeoutMs * electionTimeoutNodeTimeouts, electionTimeoutMinMs);
}

function scheduleElection(context: ClusterContext): void {
  const { election, manual, nowMs } = context;
  election.retries = 0;
  election.requested = false;
  if (manual.canStart) {
    election.rank = 0;
    election.startMs = nowMs;
  } else {
    election.rank = ownRank(context);
    election.startMs = nowMs + electionDelay(context) + election.rank * delayPerRankMs(context);
  }
  if (election.startMs === nowMs) context.due.failover = true;
  if (election.isEarly)
    context.log("notice", "The box of this node's master reports that its process has ended.");
  context.log(
    "warning",
    `Start of election delayed for ${election.startMs - nowMs} milliseconds ` +
      `(rank #${election.rank}, offset ${context.comparableOffset}).`,
  );
  // Tell the other replicas our offset. Those with a smaller one wait longer.
  broadcastPong(context, "shardReplicas");
}

/** Returns the delay before votes are requested. */
function electionDelay(context: ClusterContext): number {
  const unfit = NodeFlag.noFailover | NodeFlag.fail;
  const candidates = context.myself.primary?.replicas.filter((replica) => !replica.is(unfit)) ?? [];
  const isPrompt = areOffsetsFinal(context, candidates);
  if (candidates.length <= 1) return isPrompt ? 0 : singleCandidateDelayMs;
  // A replica on a box with disk or clock trouble waits longer. A replica whose data differs from the majority's is a
  // worse choice still, so it waits twice as long.
  const handicap = context.facts.isOutvoted ? 2 : context.site?.isUnfit ? 1 : 0;
  // An early election should end before the primary has restarted, so the handicap is small there.
  if (context.election.isEarly) return singleCandidateDelayMs + handicap * unfitEarlyDelayMs;
  const firstMs = isPrompt ? 0 : firstDelayMs(context);
  return firstMs + handicap * unfitElectionDelayMs;
}

/**
 * Returns true in a site if each candidate has reported its offset since the silent primary's lease ran out. The ranks
 * are then known, and no delay is needed to exchange them. An offset of 0 may still rise (`comparableOffset`).
 */
function areOffsetsFinal(context: ClusterContext, candidates: readonly ClusterNode[]): boolean {
  const { myself } = context;
  const { primary } = myself;
  if (primary === null || !hasFallenSilent(context, primary)) return false;
  const leaseEndMs = primary.dataReceivedMs + leaseMs;
  return candidates.every(
    (node) => node === myself || (node.dataReceivedMs > leaseEndMs && node.replicationOffset > 0),
  );
}

/**
 * Extends the delay when another replica has reported a better offset since the election was scheduled. It is never
 * shortened.
 */
function updateRank(context: ClusterContext): void {
  const { election, manual } = context;
  if (election.requested || manual.canStart) return;
  const rank = ownRank(context);
  if (rank <= election.rank) return;
  const addedMs = (rank - election.rank) * delayPerRankMs(context);
  election.startMs += addedMs;
  election.rank = rank;
  context.log(
    "warning",
    `Replica rank updated to #${rank}, added ${addedMs} milliseconds of delay.`,
  );
}

function requestVotes(context: ClusterContext): void {
  const { election, state, myself } = context;
  state.currentEpoch = nextEpoch(state.currentEpoch);
  election.epoch = state.currentEpoch;
  election.requested = true;
  election.votes.clear();
  election.rivals.clear();
  context.log("warning", `Starting a failover election for epoch ${election.epoch}.`);
  // Send our voter list first, because voters refuse a candidate whose list is outdated.
  if (context.electorate.votersCompete) broadcastPong(context, "all");
  for (const message of voteRequest(context)) context.broadcast(message);
  if (context.electorate.hasVote(myself)) {
    // This replica is a voter too, so it uses its one vote of this epoch for itself.
    state.lastVoteEpoch = election.epoch;
    election.votes.add(myself.id);
    // It replaces a vote that we still hold for another replica (`ballot.ts`).
    if (myself.primary !== null) myself.primary.heldVoteEpoch = 0;
  }
  context.due.save = true;
  context.due.updateHealth = true;
}

/** Asks for a missing vote on a link that has just connected. The first request may have had no link to travel on. */
export function repeatVoteRequest(context: ClusterContext, voter: ClusterNode, link: Link): void {
  const { election, state, nowMs } = context;
  if (!election.requested || nowMs - election.startMs > electionTimeoutMs(context)) return;
  // The current epoch has moved on since our election began. A repeated request would carry the new epoch in its
  // header, and take a vote away from another replica.
  if (election.epoch !== state.currentEpoch) return;
  if (!context.electorate.hasVote(voter) || election.votes.has(voter.id)) return;
  for (const message of voteRequest(context)) context.send(link, message);
}

function voteRequest(context: ClusterContext): BusMessage[] {
  // Force the vote only once a manual failover may start. If the primary fails before we have all its data, this is an
  // ordinary election, because another replica may have more data.
  const flags = context.manual.canStart ? MessageFlag.forceAck : 0;
  const request = context.message({ type: "failoverAuthRequest" }, flags);
  const { primary } = context.myself;
  // A failure from before our start is not announced: the primary may have returned since.
  if (primary?.isFailed !== true || primary.failedMs === 0) return [request];
  // A primary with the only vote ignores the announcement. Two replicas would renew each other's FAIL flag for ever.
  if (context.electorate.voterCount === 1 && context.electorate.hasVote(primary)) return [request];
  // Send FAIL before the request, because a voter that does not know of the primary's failure yet would refuse.
  return [context.message({ type: "fail", nodeId: primary.id }), request];
}

function winElection(context: ClusterContext): void {
  const { election, myself } = context;
  // Our primary has raised its config epoch since we requested votes, so we request them again. Otherwise nodes that
  // know the higher epoch would reject our claim while we accept writes.
  if (election.epoch < (myself.primary?.configEpoch ?? 0)) {
    context.log(
      "warning",
      `The votes of epoch ${election.epoch} are older than the master's epoch. Retrying the failover election.`,
    );
    election.startMs = context.nowMs;
    requestVotes(context);
    return;
  }
  if (!context.manual.canStart && !revokeLease(context, myself.primary)) return;
  context.log("warning", "Failover election won: I'm the new master.");
  if (myself.configEpoch < election.epoch) {
    myself.configEpoch = election.epoch;
    context.log("warning", `configEpoch set to ${election.epoch} after successful failover`);
  }
  replacePrimary(context, context.electorate.listedIds);
}

/**
 * Takes over the slots of our primary. The caller has already given us a config epoch greater than the primary's.
 * `listed` are the IDs on the voter list by which we were elected.
 */
export function replacePrimary(context: ClusterContext, listed: readonly string[]): void {
  const { state, myself } = context;
  const old = myself.primary;
  if (myself.isPrimary || old === null) return;
  becomePrimary(context);
  state.wonEpoch = myself.configEpoch;
  context.replacedPrimary = old;
  state.give(old.slots, myself);
  continueList(context, listed);
  context.due.save = true;
  context.due.updateHealth = true;
  // All nodes receive the new claim at once.
  broadcastPong(context, "all");
  // Also ping the paused former primary now. If it misses the pong, it resumes writes when its pause times out, and the
  // next regular ping may come too late to prevent that.
  if (context.manual.primaryOffset !== -1 && old.link !== null) sendPing(context, old.link, "ping");
  resetManualFailover(context);
}

/** Counts a vote if it comes from a voter and belongs to the epoch of our election. */
export function onVote(context: ClusterContext, sender: ClusterNode, message: BusMessage): void {
  const { election } = context;
  if (!context.electorate.hasVote(sender)) return;
  if (!election.requested || message.currentEpoch !== election.epoch) return;
  election.votes.add(sender.id);
  context.due.failover = true;
}

const explanations: Record<Exclude<CannotFailover, "none">, string> = {
  noData: "This replica has not received the data of its master yet.",
  dataAge:
    "Disconnected from master for longer than allowed. Please check the " +
    "'cluster-replica-validity-factor' configuration option.",
  lag: "This replica lags too far behind its master, which may still have the missing writes.",
  waitingDelay: "Waiting the delay before I can start a new failover.",
  expired: "Failover attempt expired.",
  waitingVotes: "Waiting for votes, but majority still not reached.",
};

/**
 * Logs why no failover starts: when the reason changes, then every five minutes, but not shortly after the primary has
 * failed.
 */
function logCannotFailover(context: ClusterContext, reason: Exclude<CannotFailover, "none">): void {
  const { election, nowMs, myself, options } = context;
  const recent = nowMs - election.cannotLoggedMs < cannotFailoverRelogMs;
  if (reason === election.cannotReason && recent) return;
  election.cannotReason = reason;
  const { primary } = myself;
  const quietMs = options.nodeTimeoutMs + cannotFailoverQuietMs;
  if (primary?.isFailed === true && nowMs - primary.failedMs < quietMs) return;
  election.cannotLoggedMs = nowMs;
  const { missingData } = context.facts;
  const isKnown = reason === "noData" && missingData !== undefined;
  const explanation = isKnown ? `This replica lacks data: ${missingData}` : explanations[reason];
  context.log("warning", `Currently unable to failover: ${explanation}`);
}
