/**
 * How a voter answers a replica's request for its vote (`election.ts`).
 * Source: Redis Cluster Specification, "Masters reply to replica vote request".
 */

import { SLOT_COUNT } from "../../base/redis/hash-slot.ts";
import { type BusMessage, isForced } from "../bus/message.ts";
import type { ClusterContext } from "../context.ts";
import { isBlacklisted } from "../membership/forgotten.ts";
import { correctStaleClaim } from "../slots/claims.ts";
import { hasSlot } from "../slots/slot-bitmap.ts";
import type { ClusterNode, Link } from "../state.ts";
import { maySucceedEarly } from "./death.ts";
import { postponeElection, usualElectionTimeoutMs } from "./election.ts";
import { revokeLease } from "./granted-lease.ts";
import { asksForSuccessor } from "./hand-over.ts";

/** Handles a replica's request for our vote. Votes if all rules allow it, else logs the first rule that does not. */
export function onVoteRequest(
  context: ClusterContext,
  sender: ClusterNode,
  request: BusMessage,
  link: Link,
): void {
  const { state, myself, election, nowMs } = context;
  if (sender.primary === myself)
    context.candidate = { node: sender, requestedMs: nowMs, wantsVotes: true };
  const competes = election.requested && request.currentEpoch >= election.epoch;
  if (competes && sender.primary !== myself.primary) election.rivals.add(sender.id);
  if (!context.electorate.hasVote(myself)) return;
  const refusal = voteRefusal(context, sender, request);
  if (refusal !== null) {
    context.log("warning", `Failover auth denied to ${sender.id}: ${refusal}`);
    // The candidate may have missed its dead primary's last config epoch. Tell it now, or all its requests are refused.
    correctStaleClaim(context, sender, request);
    return;
  }
  state.lastVoteEpoch = state.currentEpoch;
  // Effects put the save before the send. A vote that is not saved could be forgotten and given twice.
  context.due.save = true;
  const { primary } = sender;
  const maySend = isForced(request) || revokeLease(context, primary);
  if (primary !== null) {
    primary.votedFor = sender.id;
    // This replaces a vote that is still held for another replica, so the two never arrive together.
    primary.heldVoteEpoch = maySend ? 0 : state.currentEpoch;
  }
  beginPause(context, primary);
  // Reply on the link that carried the request. Our outbound link to the replica may be missing or broken, and we
  // cannot vote again in this epoch.
  if (maySend) context.send(link, context.message({ type: "failoverAuthAck" }));
  context.log("warning", `Failover auth granted to ${sender.id} for epoch ${state.currentEpoch}`);
}

/** Gives the candidate that has our vote some time to win, in which we support no other replica of its primary. */
function beginPause(context: ClusterContext, primary: ClusterNode | null): void {
  if (primary !== null) primary.votedMs = context.nowMs;
  if (context.electorate.votersCompete && primary === context.myself.primary)
    postponeElection(context);
}

/** Sends the votes that have waited for the end of a lease. Each still belongs to the epoch in which we gave it. */
export function sendHeldVotes(context: ClusterContext): void {
  const { state, nowMs } = context;
  for (const primary of state.nodeList) {
    if (primary.heldVoteEpoch === 0) continue;
    const candidate = state.find(primary.votedFor);
    const isExpired = nowMs - primary.votedMs > usualElectionTimeoutMs(context);
    if (candidate === null || !primary.isFailed || isExpired) {
      primary.heldVoteEpoch = 0;
      continue;
    }
    const link = candidate.inboundLink ?? candidate.link;
    // A candidate without a link may be dead, and must not keep its primary from serving.
    if (link?.open !== true || !revokeLease(context, primary)) continue;
    const vote = context.message({ type: "failoverAuthAck" });
    context.send(link, { ...vote, currentEpoch: primary.heldVoteEpoch });
    primary.heldVoteEpoch = 0;
    beginPause(context, primary);
  }
}

function voteRefusal(
  context: ClusterContext,
  sender: ClusterNode,
  request: BusMessage,
): string | null {
  const { state } = context;
  const { currentEpoch } = state;
  if (request.currentEpoch < currentEpoch) {
    return `reqEpoch (${request.currentEpoch}) < curEpoch(${currentEpoch})`;
  }
  if (state.lastVoteEpoch === currentEpoch) return `already voted for epoch ${currentEpoch}`;
  if (!sender.isReplica) return "it is a master node";
  const refusal =
    refusalForPrimary(context, sender, request) ?? context.electorate.refusal(sender, request);
  if (refusal !== null) return refusal;
  for (let slot = 0; slot < SLOT_COUNT; slot++) {
    if (!hasSlot(request.slots, slot)) continue;
    const owner = state.claimantOf(slot);
    if (owner === null || owner.configEpoch <= request.configEpoch) continue;
    return `slot ${slot} epoch (${owner.configEpoch}) > reqEpoch (${request.configEpoch})`;
  }
  return null;
}

/** Returns why the sender's primary must not be replaced now, or null. */
function refusalForPrimary(
  context: ClusterContext,
  sender: ClusterNode,
  request: BusMessage,
): string | null {
  const { myself, nowMs } = context;
  const { primary } = sender;
  if (primary === null) {
    // Some tools send CLUSTER FORGET as soon as a primary fails. Its slots still need an owner, so its replica may get
    // our vote.
    return isBlacklisted(context, request.primaryId) ? null : "I don't know its master";
  }
  const forced = isForced(request);
  const hasFailed = primary.isFailed || (primary === myself && asksForSuccessor(context));
  const progress = { historyTag: request.historyTag, offset: request.replicationOffset };
  if (!hasFailed && !forced && !maySucceedEarly(context, primary, progress))
    return "its master is up";
  // A new voter may know a dead primary only from gossip, without its slots. It lacks the records of lag that its
  // predecessor had, so its vote must not outweigh a voter that has them.
  if (!forced && context.site !== null && primary.isPrimary && primary.slotCount === 0) {
    return "I have never seen its master serve";
  }
  if (!forced && context.electorate.isTooFarBehind(sender, request.replicationOffset)) {
    return "it lags too far behind its master";
  }
  // The pause spreads the attempts of several replicas. It does not apply to a manual failover, which an operator may
  // repeat, nor to the replica that got our last vote: it asks again because it has not won.
  const isExempt = forced || primary.votedFor === sender.id;
  const pauseMs = isExempt ? 0 : context.electorate.pace.votePauseMs();
  const sinceVoteMs = nowMs - primary.votedMs;
  if (sinceVoteMs < pauseMs) {
    return `can't vote about this master before ${pauseMs - sinceVoteMs} milliseconds`;
  }
  return null;
}
