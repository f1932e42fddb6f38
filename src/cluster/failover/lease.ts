/**
 * The write lease of a primary in a site: it confirms writes only while a majority of the voters has recently answered
 * its pings. Any election needs one of those voters, so a primary that is cut off loses at most `leaseMs` of writes.
 * Without a lease, writes wait, and they fail only when the cluster state changes to fail after the node timeout. So a
 * short interruption causes no error.
 *
 * An answer counts from the time when its ping was sent, because the pong may have waited in a socket. Pings from
 * a time in which we refused writes do not count, because a voter does not wait for the lease of a primary that has
 * said so (`granted-lease.ts`). Pongs are not numbered, so this misses a second ping that was under way then.
 *
 * Ticks may be a second apart, which is too coarse to expire the lease on time. So the shell compares `leaseEndMs` with
 * its clock before it runs a client's commands.
 */

import type { ClusterContext } from "../context.ts";
import { leaseMs, leasePingPeriodMs, settledTickMsMax } from "../limits.ts";
import { hasAgreement, probe } from "../membership/short-pings.ts";
import type { ClusterNode } from "../state.ts";
import { getsLeasePings } from "./voters.ts";

export function needsLease({ site, myself, state }: ClusterContext): boolean {
  return site !== null && myself.isPrimary && myself.slotCount > 0 && state.state === "ok";
}

/**
 * Recomputes when the lease expires, sends the pings that renew it, and pauses or resumes writes. Called at the end of
 * each event.
 */
export function keepLease(context: ClusterContext): void {
  let endMs = Number.POSITIVE_INFINITY;
  context.leaseNeededMs = needsLease(context)
    ? (context.leaseNeededMs ?? context.nowMs)
    : undefined;
  if (context.leaseNeededMs !== undefined) {
    endMs = majorityAnsweredMs(context) + leaseMs;
    // A settled node sends its lease pings from its ticks. It pings here only if the ticks are overdue, as during a
    // long script.
    pingForLease(context, context.isSettled ? settledTickMsMax : leasePingPeriodMs);
  }
  const isLacking = context.nowMs >= endMs;
  context.leaseEndMs = isLacking ? Number.POSITIVE_INFINITY : endMs;
  if (isLacking === context.lacksLease) return;
  context.lacksLease = isLacking;
  context.addLocalEffect({ kind: "leaseChanged", isLacking });
}

/** A primary that has just begun to serve lacks a lease only because its first pings are still under way. */
export function hasLostMajority({ lacksLease, leaseNeededMs, nowMs }: ClusterContext): boolean {
  return lacksLease && nowMs - (leaseNeededMs ?? nowMs) >= leaseMs;
}

/** Sends a lease ping to each voter and replica whose previous ping was answered, and was sent at least `ageMs` ago. */
export function pingForLease(context: ClusterContext, ageMs: number): void {
  const { myself, nowMs } = context;
  for (const node of context.state.nodeList) {
    if (node.link?.open !== true || node.pingSentMs !== 0) continue;
    if (nowMs - node.answeredMs >= ageMs && getsLeasePings(context, node, myself))
      probe(context, node, node.link);
  }
}

/**
 * Returns the deadline for the next lease ping to this node. A node that has not agreed on short pings needs
 * two pings a second to judge a replica's lag.
 */
export function nextLeasePingMs(context: ClusterContext, node: ClusterNode): number {
  const isAgreed = node.link !== null && hasAgreement(context, node.link);
  return (node.pingSentMs || node.answeredMs) + (isAgreed ? settledTickMsMax : leasePingPeriodMs);
}

/**
 * Returns the time from which the lease runs: the latest time such that a majority of the voters has answered a ping
 * sent then or later.
 */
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
