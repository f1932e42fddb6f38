/**
 * How a voter answers a replica's request for its vote (`election.ts`).
 * Source: Redis Cluster Specification, "Masters reply to replica vote request".
 */

import { type BusMessage, isForced } from "../bus/message.ts";
import type { ClusterContext } from "../context.ts";
import { correctStaleClaim } from "../slots/claims.ts";
import type { ClusterNode, Link } from "../state.ts";
import { postponeElection, usualElectionTimeoutMs } from "./election.ts";
import { voterObjection } from "./eligibility.ts";
import { revokeLease } from "./granted-lease.ts";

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
  const objection = voterObjection(context, sender, request);
  if (objection !== undefined) {
    context.log("warning", `Failover auth denied to ${sender.id}: ${objection.reason}`);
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
