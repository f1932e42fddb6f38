/**
 * Runs ten times a second, as clusterCron does: opens links, sends pings, detects failures, and advances failovers and
 * replica migration. In a healthy cluster, a tick of a node with little load may come up to 0.9 s late (`tickSlackMs`).
 */

import { NodeFlag } from "./bus/message.ts";
import type { ClusterContext } from "./context.ts";
import { sendHeldVotes } from "./failover/ballot.ts";
import { advanceElection } from "./failover/election.ts";
import { markFailingIfAgreed, suspectIfOverdue } from "./failover/failure.ts";
import { advanceHandOver } from "./failover/hand-over.ts";
import { noteOffset } from "./failover/lag.ts";
import { needsLease, nextLeasePingMs, pingForLease } from "./failover/lease.ts";
import { reviseList } from "./failover/listing.ts";
import { advanceManualFailover, expireManualFailover } from "./failover/manual-failover.ts";
import { watchOwnFile } from "./failover/own-file.ts";
import { countShard, migrateIfSpare, type ShardCounts } from "./failover/spare-replicas.ts";
import { watchCandidates } from "./failover/unheard-winner.ts";
import { getsLeasePings } from "./failover/voters.ts";
import {
  fullTickPeriodMs,
  lateTickFraction,
  leasePingPeriodMs,
  leaseSilenceMsMax,
  overloadNodeTimeouts,
  overloadPatience,
  randomPingCandidates,
  randomPingPeriodMs,
  recentMessageFraction,
  settledTickFraction,
  settledTickMsMax,
  siteOwnPingTimeouts,
  tickMs,
  tickSlackFraction,
} from "./limits.ts";
import { broadcastPong, sendPing } from "./membership/gossip.ts";
import { handshakeExpired, repeatMeet } from "./membership/handshake.ts";
import { closeLink, closeOldUnknownLinks, lookupExpired, openLink } from "./membership/links.ts";
import { deleteNode } from "./membership/members.ts";
import { replicate } from "./membership/roles.ts";
import { updateSettled } from "./membership/settled.ts";
import { probe } from "./membership/short-pings.ts";
import { isLinkUntested } from "./membership/unanswered.ts";
import { followGrandPrimary } from "./slots/claims.ts";
import type { ClusterNode } from "./state.ts";

export function onTick(context: ClusterContext): void {
  const { state, myself } = context;
  const hasSlept = context.isSettled && context.nowMs - context.lastTickMs > 2 * tickMs;
  noteOverload(context);
  updateSettled(context);
  context.wasSettled = context.isSettled;
  noteOffset(context, myself, context.facts.offset, state.state === "ok");
  // After a long interval between ticks, send the lease pings even if they are not due yet. That aligns them with
  // whatever else wakes the node.
  if (context.isSettled && needsLease(context))
    pingForLease(context, hasSlept ? 0 : leasePingPeriodMs);
  if (needsFullTick(context)) {
    context.lastFullTickMs = context.nowMs;
    doFullTick(context);
    return;
  }
  pingOldestIfDue(context);
  for (const node of state.nodeList) {
    if (node.link !== null && node.pingSentMs === 0 && isPingDue(context, node))
      probe(context, node, node.link);
  }
}

/**
 * Returns true if this tick must do more than send pings. A settled node usually need not: it has no link to open, no
 * node to suspect and no election to advance. But it must still check whether a durable write is overdue.
 */
function needsFullTick({ isSettled, nowMs, lastFullTickMs, state }: ClusterContext): boolean {
  if (!isSettled || nowMs - lastFullTickMs >= fullTickPeriodMs) return true;
  const { durable } = state;
  if (durable?.service !== "confirming") return false;
  return durable.waitedMs > 0 || durable.core.commitOffset < durable.neededOffset;
}

function doFullTick(context: ClusterContext): void {
  const { state, myself } = context;
  connectNodes(context);
  if (context.nowMs >= context.nextRandomPingMs) closeOldUnknownLinks(context);
  pingOldestIfDue(context);
  const census: ShardCounts = { orphanedPrimaries: 0, replicasMax: 0, ownReplicas: 0 };
  for (const node of state.nodeList) {
    if (node.is(NodeFlag.myself | NodeFlag.handshake)) continue;
    if (node.hasAddress) countShard(context, node, census);
    repeatMeet(context, node);
    checkNode(context, node);
  }
  if (context.announcesSoon) broadcastPong(context, "all");
  context.announcesSoon = false;
  followGrandPrimary(context);
  watchOwnFile(context);
  advanceHandOver(context);
  sendHeldVotes(context);
  watchCandidates(context);
  reviseList(context);
  if (myself.isReplica && myself.primary !== null) replicate(context, myself.primary);
  expireManualFailover(context);
  if (myself.isReplica) {
    advanceManualFailover(context);
    advanceElection(context);
    // The election may have made us a primary.
    if (myself.isReplica) migrateIfSpare(context, census);
  }
  if (state.state === "fail") context.due.updateHealth = true;
}

/**
 * Returns how many milliseconds the next tick may be late. In a healthy cluster ticks only send pings, which can wait a
 * little. Returns 0 when a peer is not connected, or has not replied to a ping from before this tick.
 */
export function tickSlackMs(context: ClusterContext): number {
  const { state, manual, options, nowMs } = context;
  if (state.state !== "ok" || manual.endMs !== 0) return 0;
  const { durable } = state;
  if (durable?.service === "waiting") return 0;
  if (durable?.service === "confirming" && durable.core.commitOffset < durable.neededOffset)
    return 0;
  const { isSettled, myself } = context;
  let slackMs = isSettled
    ? settledTickMs(context) - tickMs
    : options.nodeTimeoutMs / tickSlackFraction;
  for (const node of state.nodeList) {
    if (node.is(NodeFlag.myself | NodeFlag.noAddress)) continue;
    const troubled = NodeFlag.handshake | NodeFlag.pfail | NodeFlag.fail;
    if (node.link === null || node.is(troubled)) return 0;
    if (node.pingSentMs !== 0 && node.pingSentMs < nowMs) return 0;
    if (getsLeasePings(context, node, myself))
      slackMs = Math.min(slackMs, nextLeasePingMs(context, node) - nowMs - tickMs);
  }
  return Math.max(slackMs, 0);
}

function settledTickMs({ options }: ClusterContext): number {
  return Math.max(Math.min(options.nodeTimeoutMs / settledTickFraction, settledTickMsMax), tickMs);
}

function noteOverload(context: ClusterContext): void {
  const { nowMs, lastTickMs, options } = context;
  context.lastTickMs = nowMs;
  const lateMs = nowMs - lastTickMs - (context.wasSettled ? settledTickMs(context) : tickMs);
  if (lastTickMs === 0 || lateMs < options.nodeTimeoutMs / lateTickFraction) return;
  context.overloadedUntilMs = nowMs + options.nodeTimeoutMs * overloadNodeTimeouts;
}

function connectNodes(context: ClusterContext): void {
  const { state } = context;
  state.suspectedCount = 0;
  for (const node of state.nodeList) {
    if (node.isSuspected) state.suspectedCount++;
    if (node.is(NodeFlag.myself)) continue;
    if (handshakeExpired(context, node)) deleteNode(context, node);
    else if (node.link === null) openLink(context, node);
    else if (lookupExpired(context, node.link)) closeLink(context, node.link);
  }
}

/** Pings, out of a few random peers, the one with the oldest pong. So every node gets a ping regularly. */
function pingOldestIfDue(context: ClusterContext): void {
  const { nowMs, nextRandomPingMs } = context;
  // A settled site needs no random pings: the lease pings already show that the primaries are alive, and there are no
  // changes to spread.
  if (nowMs < nextRandomPingMs || (context.isSettled && context.site !== null)) return;
  // The next time is counted from when this ping was due, so that late ticks do not make pings rarer.
  const dueMs = nextRandomPingMs + randomPingPeriodMs;
  context.nextRandomPingMs = dueMs > nowMs ? dueMs : nowMs + randomPingPeriodMs;
  const nodes = context.state.nodeList;
  let oldest: ClusterNode | null = null;
  for (let i = 0; i < randomPingCandidates; i++) {
    const node = context.prng.pick(nodes);
    if (node.link === null || node.pingSentMs !== 0) continue;
    if (node.is(NodeFlag.myself | NodeFlag.handshake)) continue;
    if (oldest === null || node.pongReceivedMs < oldest.pongReceivedMs) oldest = node;
  }
  if (oldest?.link == null || isPingNeedless(context, oldest)) return;
  context.log("debug", `Pinging node ${oldest.id}`);
  probe(context, oldest, oldest.link);
}

/**
 * Returns true if the random ping can be skipped. When nothing has changed for a node timeout, it would only show that
 * the peer is alive, which a recent message from the peer shows too.
 */
function isPingNeedless(
  { nowMs, changedMs, options, state }: ClusterContext,
  peer: ClusterNode,
): boolean {
  const isUnchanged =
    state.state === "ok" && state.suspectedCount === 0 && nowMs - changedMs > options.nodeTimeoutMs;
  return isUnchanged && nowMs - peer.dataReceivedMs < options.nodeTimeoutMs / recentMessageFraction;
}

/**
 * Closes a link on which nothing has arrived for half the node timeout, in case only the connection is broken. An
 * overloaded node waits longer, because it may simply not have read the reply yet. Reconnecting would add to its load;
 * with TLS, so much that more links would fall silent and the cluster would never recover.
 */
function replaceSilentLink(context: ClusterContext, node: ClusterNode): void {
  const { nowMs, options, overloadedUntilMs } = context;
  const { link, pingSentMs, dataReceivedMs } = node;
  if (link === null || pingSentMs === 0) return;
  const timeoutMs = options.nodeTimeoutMs * (nowMs < overloadedUntilMs ? overloadPatience : 1);
  // A lease needs pongs on our outbound link, so messages that still arrive on the peer's link to us do not count then.
  const silentMs =
    nowMs - (needsLease(context) ? pingSentMs : Math.max(pingSentMs, dataReceivedMs));
  // A site is at risk until the pong arrives, and only the pong ends a suspicion, so such links are replaced too. That
  // waits longer, because the ping may only be queued behind published messages, which would be lost with the link.
  const needsPong = context.site !== null || node.is(NodeFlag.pfail | NodeFlag.fail);
  const isBlocked = needsPong && nowMs - pingSentMs > siteOwnPingTimeouts * timeoutMs;
  if (nowMs - link.createdMs > timeoutMs && (silentMs > timeoutMs / 2 || isBlocked))
    closeLink(context, link);
}

/**
 * Returns true if it is time to ping the node. The node timeout runs from the first unanswered ping. So a settled node,
 * whose ticks are rare, sends early any ping that would be due before its next tick; otherwise a failover would be
 * delayed. A ping is also due when a primary's lease pings to us have stopped.
 */
function isPingDue(context: ClusterContext, node: ClusterNode): boolean {
  const { nowMs, options, myself } = context;
  const earlyMs = context.isSettled ? settledTickMs(context) - tickMs : 0;
  if (nowMs - node.pongReceivedMs > options.nodeTimeoutMs / 2 - earlyMs) return true;
  if (isLinkUntested(context, node)) return true;
  const isSilent = nowMs - node.dataReceivedMs > leaseSilenceMsMax;
  return isSilent && getsLeasePings(context, myself, node);
}

function checkNode(context: ClusterContext, node: ClusterNode): void {
  const { manual, myself } = context;
  replaceSilentLink(context, node);
  if (node.link !== null) {
    const overdue = node.pingSentMs === 0 && isPingDue(context, node);
    // During a manual failover, ping the replica on every tick, because it is waiting for our offset.
    const needsOffset = manual.endMs !== 0 && myself.isPrimary && manual.replica === node;
    if (overdue || needsOffset) {
      probe(context, node, node.link);
      return;
    }
  }
  if (!suspectIfOverdue(context, node)) return;
  tellReplicas(context, node);
  // Check for a quorum at once, because the other nodes' failure reports may have arrived already.
  markFailingIfAgreed(context, node);
}

/**
 * Tells the replicas of a suspected primary at once that we suspect it. They need the reports of the majority, which
 * would otherwise come with the next pings, up to a second later.
 */
function tellReplicas(context: ClusterContext, primary: ClusterNode): void {
  context.state.suspectedCount++;
  for (const replica of primary.replicas) {
    const { link, pingSentMs } = replica;
    if (link !== null) sendPing(context, link, "ping");
    // If we are the one that is cut off, this ping must not restart the timeout of a replica that is silent too.
    if (pingSentMs !== 0) replica.pingSentMs = pingSentMs;
  }
}
