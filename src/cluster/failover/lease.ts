/**
 * In a site, a primary confirms writes only while the majority of the voters has just answered it. Any election needs one
 * of these voters, so a primary that is cut off loses at most the writes of `leaseMs`. Writes wait meanwhile, and get an
 * error only when the node timeout has ended the cluster's state "ok". So a short interruption causes no error.
 *
 * An answer counts from the time when its ping was sent, because the pong may have waited in a socket.
 *
 * Ticks may be a second apart, so they cannot end the lease in time. The shell compares `leaseEndMs` with its clock before
 * it runs a client's commands.
 */
import type { ClusterContext } from "../context.ts";
import { leaseMs, leasePingPeriodMs, settledTickMsMax } from "../limits.ts";
import { hasAgreement, probe } from "../membership/short-pings.ts";
import type { ClusterNode } from "../state.ts";

export function needsLease({ site, myself, state }: ClusterContext): boolean {
  return site !== null && myself.isPrimary && myself.slotCount > 0 && state.state === "ok";
}

/** A primary pings the voters, and also its replicas, whose pongs show how far they are (`lag.ts`). */
export function getsLeasePings(
  { site, electorate }: ClusterContext,
  node: ClusterNode,
  primary: ClusterNode,
): boolean {
  if (site === null || primary.slotCount === 0) return false;
  return node.primary === primary || electorate.hasVote(node);
}

/** Called at the end of each event. */
export function keepLease(context: ClusterContext): void {
  let endMs = Number.POSITIVE_INFINITY;
  if (needsLease(context)) {
    endMs = majorityAnsweredMs(context) + leaseMs;
    // A settled node leaves the pings to its ticks, unless a long script holds those up.
    pingForLease(context, context.isSettled ? settledTickMsMax : leasePingPeriodMs);
  }
  const isLacking = context.nowMs >= endMs;
  context.leaseEndMs = isLacking ? Number.POSITIVE_INFINITY : endMs;
  if (isLacking === context.lacksLease) return;
  context.lacksLease = isLacking;
  context.addLocalEffect({ kind: "leaseChanged", isLacking });
}

/** Pings the nodes whose last ping is answered, and at least this old. */
export function pingForLease(context: ClusterContext, ageMs: number): void {
  const { myself, nowMs } = context;
  for (const node of context.state.nodeList) {
    if (node.link?.open !== true || node.pingSentMs !== 0) continue;
    if (nowMs - node.answeredMs >= ageMs && getsLeasePings(context, node, myself))
      probe(context, node, node.link);
  }
}

/** Returns the latest time for the next ping to this node. Earlier releases need two a second to judge a replica's lag. */
export function nextLeasePingMs(context: ClusterContext, node: ClusterNode): number {
  const isAgreed = node.link !== null && hasAgreement(context, node.link);
  return (node.pingSentMs || node.answeredMs) + (isAgreed ? settledTickMsMax : leasePingPeriodMs);
}

/** Returns the latest time at which, or after which, we sent pings that a majority has answered. */
function majorityAnsweredMs({ state, electorate, myself }: ClusterContext): number {
  const times: number[] = [];
  for (const node of state.nodeList) {
    if (!electorate.hasVote(node)) continue;
    if (node === myself) times.push(Number.POSITIVE_INFINITY);
    else if (node.answeredMs !== 0) times.push(node.answeredMs);
  }
  return times.sort(latestFirst)[electorate.quorum - 1] ?? Number.NEGATIVE_INFINITY;
}

const latestFirst = (left: number, right: number): number => right - left;
