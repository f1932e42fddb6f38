/**
 * Protects a primary's slots from a replica that may have won an election, and has failed before it could tell anyone.
 * The primary then raises its config epoch. (In Redis, that replica takes the slots when it returns, and all writes
 * made since are lost.)
 */
import type { ClusterContext } from "../context.ts";
import { outbidUnheardClaim } from "../slots/epochs.ts";
import { electionTimeoutMs } from "./election.ts";
import { mayBeOutdated } from "./health.ts";

/**
 * The attempts of early elections take fewer epochs than this. A recovery by an operator takes far more, and must
 * stand.
 */
const missedEpochsMax = 100;

export function watchCandidates(context: ClusterContext): void {
  watchKnownCandidate(context);
  watchMissedElection(context);
}

function isUndisputed(context: ClusterContext): boolean {
  return context.state.state === "ok" && !mayBeOutdated(context);
}

/** Watches the replica whose request for votes, or for a manual failover, has reached us. */
function watchKnownCandidate(context: ClusterContext): void {
  const { candidate, myself } = context;
  if (candidate === null) return;
  const { node, requestedMs } = candidate;
  const hasLost = node.dataReceivedMs - requestedMs > electionTimeoutMs(context);
  if (hasLost || node.primary !== myself || !myself.isPrimary) {
    context.candidate = null;
  } else if (node.isFailed && isUndisputed(context)) {
    context.candidate = null;
    outbidUnheardClaim(context, "A replica that had asked to take over");
  }
}

/**
 * In a site, an election can take place during even a quick restart (`death.ts`). If the epoch has risen meanwhile, any
 * replica that we have not heard since may have won. This is decided once, when we begin to serve.
 */
function watchMissedElection(context: ClusterContext): void {
  const { site, state, myself, epochAtStart } = context;
  if (site === null || epochAtStart === undefined || !isUndisputed(context)) return;
  context.epochAtStart = undefined;
  const rise = state.currentEpoch - epochAtStart;
  // The only voter of a small site may have elected its replica just before it stopped, and nobody else can tell it.
  const hasVotedAlone =
    context.electorate.voterCount === 1 && state.lastVoteEpoch > myself.configEpoch;
  if (myself.slotCount === 0 || (rise === 0 && !hasVotedAlone) || rise > missedEpochsMax) return;
  if (myself.replicas.some(({ dataReceivedMs }) => dataReceivedMs === 0))
    outbidUnheardClaim(context, "A replica that may have been elected during this node's restart");
}
