/**
 * Decides whether a restarted replica may be elected with only the data from its append-only file.
 *
 * After all machines lose power, the primary may never return. The validity factor is no use then: the replica's data
 * is as old as the outage, but nothing was written during it. So the replica may be elected if its file kept up with
 * the primary until the end, which nodes.conf records as `fileFollows`. The same applies if only the replica's machine
 * kept running. (In Redis, a restarted replica is not elected before it has synchronized.)
 *
 * A replica cannot know what happened while it was down. But a primary accepts writes only while it is in the majority,
 * and that majority marks a silent replica as failed. So if the primary kept serving, at least one voter that the
 * replica needs knows it. Before voting, that voter tells the replica with a FAIL message about the replica itself.
 */
import { type BusMessage, NodeFlag } from "../bus/message.ts";
import type { ClusterContext } from "../context.ts";
import { failureAgreedNodeTimeouts } from "../limits.ts";
import type { ClusterNode, Link } from "../state.ts";
import { reachableVoters } from "./voters.ts";

/**
 * Updates `fileFollows`, which is true as long as this replica's append-only file holds all but the very latest of its
 * primary's writes.
 */
export function watchOwnFile(context: ClusterContext): void {
  const { myself, facts, health, state } = context;
  if (!myself.isReplica || facts.loading || health.firstCheckMs === 0) return;
  const isWhole = facts.hasCurrentFile === true && state.heldData === "current";
  const isUnknown = facts.lastContactMs === 0 && facts.loadedOffset === undefined;
  if (isWhole && facts.linkUp) setFileFollows(context, true);
  else if (!state.fileFollows) return;
  else if (!isWhole || isUnknown || goesOnWithoutUs(context)) setFileFollows(context, false);
}

/**
 * Returns true if our primary seems to keep serving while our replication link is down: we still hear it on the bus, or
 * some reachable voter has not reported it as failing in time.
 */
function goesOnWithoutUs(context: ClusterContext): boolean {
  const { myself, facts, health, options, nowMs } = context;
  const { primary } = myself;
  const lostMs = Math.max(facts.lastContactMs, health.firstCheckMs);
  if (primary === null || primary.dataReceivedMs - lostMs > options.nodeTimeoutMs) return true;
  const missesIt = (voter: ClusterNode): boolean =>
    voter === myself || voter === primary || primary.failReports.has(voter);
  if (primary.isFailed || reachableVoters(context).every(missesIt)) context.primaryIdleMs = nowMs;
  const sinceMs = Math.max(lostMs, context.primaryIdleMs);
  return nowMs - sinceMs > options.nodeTimeoutMs * failureAgreedNodeTimeouts;
}

export function setFileFollows(context: ClusterContext, follows: boolean): void {
  if (context.state.fileFollows === follows) return;
  context.state.fileFollows = follows;
  context.due.save = true;
}

/**
 * When a failed replica returns, sends it a FAIL message about itself if its primary kept running after it failed. If
 * we have restarted since, we cannot know that, and must assume it.
 */
export function tellIfLeftBehind(
  context: ClusterContext,
  link: Link,
  sender: ClusterNode,
  { primaryId, stance, body, replicationOffset }: BusMessage,
): void {
  if (!sender.isFailed || primaryId === "" || stance === undefined || body.type === "fail") return;
  const { primary, failedMs } = sender;
  // A replica that has only the data from its file reports offset 0 while its primary is healthy. So a replica with a
  // healthy primary and any other offset need not be told.
  if (replicationOffset !== 0 && primary?.is(NodeFlag.fail | NodeFlag.pfail) !== true) return;
  const hasEnded =
    primary !== null && primary !== context.myself && primary.dataReceivedMs < failedMs;
  if (!hasEnded) context.send(link, context.message({ type: "fail", nodeId: sender.id }));
}

/**
 * Returns true for a replica whose primary we have not heard since our own start, as after a power failure. It must not
 * get the broadcast of its own failure, which it would take as proof of missed writes. Once the replica answers,
 * `tellIfLeftBehind` decides whether it has missed any, as it does for a replica that was disconnected.
 */
export function mayOnlyStartLate({ myself }: ClusterContext, { primary }: ClusterNode): boolean {
  return primary !== null && primary !== myself && primary.dataReceivedMs === 0;
}

/**
 * Handles a FAIL message about this replica. Unless its replication link is up, its file may have missed writes, and no
 * longer qualifies it for election.
 */
export function onLeftBehind(context: ClusterContext): void {
  if (!context.facts.linkUp) setFileFollows(context, false);
}
