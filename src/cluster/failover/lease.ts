/**
 * In a site, a primary confirms writes only while the majority of the voters has just answered it. Any election needs one
 * of these voters, so a primary that is cut off loses at most the writes of `leaseMs`. Writes wait meanwhile, and get an
 * error only when the node timeout has ended the cluster's state "ok". So a short interruption causes no error.
 *
 * An answer counts from the time when its ping was sent, because the pong may have waited in a socket.
 */
import type { ClusterContext } from "../context.ts";
import { leaseMs, leasePingPeriodMs } from "../limits.ts";
import { sendPing } from "../membership/gossip.ts";
import type { ClusterNode } from "../state.ts";

export function needsLease({ site, myself, state }: ClusterContext): boolean {
  return site !== null && myself.isPrimary && myself.slotCount > 0 && state.state === "ok";
}

/** Called at the end of each event. It also pings our replicas, whose pongs show how far they are (`lag.ts`). */
export function keepLease(context: ClusterContext): void {
  const isNeeded = needsLease(context);
  if (isNeeded) for (const node of context.state.nodeList) pingIfDue(context, node);
  const isLacking = isNeeded && !hasLease(context);
  if (isLacking === context.lacksLease) return;
  context.lacksLease = isLacking;
  context.addLocalEffect({ kind: "leaseChanged", isLacking });
}

function pingIfDue(context: ClusterContext, node: ClusterNode): void {
  const { myself, nowMs } = context;
  if (node.link?.open !== true || node.pingSentMs !== 0) return;
  if (nowMs - node.answeredMs < leasePingPeriodMs) return;
  if (context.electorate.hasVote(node) || node.primary === myself)
    sendPing(context, node.link, "ping");
}

function hasLease({ state, electorate, myself, nowMs }: ClusterContext): boolean {
  const isRecent = (node: ClusterNode): boolean =>
    node === myself || (node.answeredMs !== 0 && nowMs - node.answeredMs < leaseMs);
  const backers = state.nodeList.filter((node) => electorate.hasVote(node) && isRecent(node));
  return backers.length >= electorate.quorum;
}
