/**
 * After a power failure of all machines a primary may not return, and its replica has only its append-only file. The
 * validity factor cannot judge that data: it is as old as the outage, in which nobody wrote. So the replica may be
 * elected if its file followed the primary until the end, which nodes.conf records (`fileFollows`). (In Redis a replica
 * that has restarted is not elected before it has synchronized.) The same holds if only the replica's machine kept running.
 *
 * A replica cannot know what happened while it was off. But a primary accepts writes only in the majority, and the
 * majority marks a silent replica as failed. So at least one of its voters knows that the primary went on without it,
 * and says so before it votes: with a FAIL message about the replica itself.
 */
import { type BusMessage, NodeFlag } from "../bus/message.ts";
import type { ClusterContext } from "../context.ts";
import { failureAgreedNodeTimeouts } from "../limits.ts";
import type { ClusterNode, Link } from "../state.ts";
import { reachableVoters } from "./voters.ts";

/** Keeps `fileFollows` true for as long as the file has all but the last moments of the primary's writes. */
export function watchOwnFile(context: ClusterContext): void {
  const { myself, facts, health, state } = context;
  if (!myself.isReplica || facts.loading || health.firstLookMs === 0) return;
  const isWhole = facts.hasCurrentFile === true && state.heldData === "current";
  const isUnknown = facts.lastContactMs === 0 && facts.loadedOffset === undefined;
  if (isWhole && facts.linkUp) setFileFollows(context, true);
  else if (!state.fileFollows) return;
  else if (!isWhole || isUnknown || goesOnWithoutUs(context)) setFileFollows(context, false);
}

/** Returns true if we hear our primary although the link is down, or a voter does not miss it. */
function goesOnWithoutUs(context: ClusterContext): boolean {
  const { myself, facts, health, options, nowMs } = context;
  const { primary } = myself;
  const lostMs = Math.max(facts.lastContactMs, health.firstLookMs);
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

/** Tells a failed replica that has returned that its primary has outlived it. After our own restart we must assume so. */
export function tellIfLeftBehind(
  context: ClusterContext,
  link: Link,
  sender: ClusterNode,
  { primaryId, stance, body, replicationOffset }: BusMessage,
): void {
  if (!sender.isFailed || primaryId === "" || stance === undefined || body.type === "fail") return;
  const { primary, failedMs } = sender;
  // While its primary is well, a replica that has only its file shows no offset.
  if (replicationOffset !== 0 && primary?.is(NodeFlag.fail | NodeFlag.pfail) !== true) return;
  const hasEnded =
    primary !== null && primary !== context.myself && primary.dataReceivedMs < failedMs;
  if (!hasEnded) context.send(link, context.message({ type: "fail", nodeId: sender.id }));
}

/** Another node reports that this replica has failed. */
export function onLeftBehind(context: ClusterContext): void {
  if (!context.facts.linkUp) setFileFollows(context, false);
}
