/**
 * CLUSTER FAILOVER without options. The replica sends MFSTART to its primary. The primary pauses commands that write,
 * and sets PAUSED in its pings to that replica. The replica waits until it has processed everything that the paused
 * primary had written, then starts an election that needs no FAIL (FORCEACK). No write is lost. Both sides give up
 * after five seconds.
 */
import { type BusMessage, MessageFlag } from "../bus/message.ts";
import type { ClusterContext } from "../context.ts";
import { manualFailoverSilenceMsMax, manualFailoverTimeoutMs } from "../limits.ts";
import { sendPing } from "../membership/gossip.ts";
import type { ClusterNode, Link } from "../state.ts";

/** Resets the state of a manual failover, whether it is complete or has failed. */
export function resetManualFailover(context: ClusterContext): void {
  const { manual } = context;
  if (manual.replica !== null) context.addLocalEffect({ kind: "resumeWrites" });
  manual.endMs = 0;
  manual.canStart = false;
  manual.replica = null;
  manual.overdueMs = 0;
  manual.primaryOffset = -1;
}

export function expireManualFailover(context: ClusterContext): void {
  const { manual } = context;
  if (manual.endMs === 0 || manual.endMs >= context.nowMs) return;
  if (manual.replica !== null) {
    manual.overdueMs ||= context.nowMs;
    if (mayHaveWon(context, manual.replica)) return;
  }
  context.log("warning", "Manual failover timed out.");
  resetManualFailover(context);
}

/**
 * Returns true while the replica may have won its election before the timeout without our having heard of it. Writes
 * stay paused meanwhile, because they would be lost. (Redis accepts them.)
 */
function mayHaveWon({ manual, candidate, nowMs }: ClusterContext, replica: ClusterNode): boolean {
  // Wait one more tick. If this process was stalled, the result of the election may be unread in a socket, and will be
  // read before then.
  if (nowMs === manual.overdueMs) return true;
  // Also wait for a silent replica. It may have won and then stalled, because it saves nodes.conf before it tells any
  // node.
  const wantsVotes = candidate?.node === replica && candidate.wantsVotes;
  const isSilent = wantsVotes && replica.dataReceivedMs <= manual.overdueMs;
  return isSilent && nowMs - manual.overdueMs < manualFailoverSilenceMsMax;
}

/** Handles the request of one of our replicas to take over. */
export function onManualFailoverStart(
  context: ClusterContext,
  sender: ClusterNode,
  link: Link,
): void {
  if (sender.primary !== context.myself) return;
  const { manual, nowMs } = context;
  // Allow only one manual failover at a time. Otherwise both replicas would be elected in turn, and the writes that the
  // first had accepted would be lost.
  if (manual.replica !== null && manual.replica !== sender) {
    const reason = `replica ${manual.replica.id} is taking over`;
    context.log("warning", `Manual failover denied to replica ${sender.id}: ${reason}.`);
    return;
  }
  resetManualFailover(context);
  manual.endMs = nowMs + manualFailoverTimeoutMs;
  manual.replica = sender;
  // It may ask for votes until the end, and its request may reach the other voters but not us (`unheard-winner.ts`).
  context.candidate = { node: sender, requestedMs: manual.endMs, wantsVotes: false };
  context.addLocalEffect({ kind: "pauseWrites" });
  context.log("warning", `Manual failover requested by replica ${sender.id}.`);
  // The header of this PING contains the PAUSED flag and our offset.
  sendPing(context, link, "ping");
}

/** Stores the replication offset from the first message of the paused primary. */
export function notePausedOffset(
  context: ClusterContext,
  sender: ClusterNode,
  message: BusMessage,
): void {
  const { manual, myself } = context;
  const paused = (message.messageFlags & MessageFlag.paused) !== 0;
  if (manual.endMs === 0 || !myself.isReplica || myself.primary !== sender || !paused) return;
  if (manual.primaryOffset !== -1) return;
  manual.primaryOffset = sender.replicationOffset;
  context.due.manualFailover = true;
  context.log(
    "warning",
    `Received replication offset for paused master manual failover: ${manual.primaryOffset}`,
  );
}

/** Allows the election to start once our data is complete. */
export function advanceManualFailover(context: ClusterContext): void {
  context.due.manualFailover = false;
  const { manual } = context;
  if (manual.endMs === 0 || manual.canStart || manual.primaryOffset === -1) return;
  if (context.state.heldData !== "current") return;
  // Our offset may be past the announced one, because a paused Redis can still write PINGs to its replication stream.
  // They do no harm.
  const { offset, linkUp } = context.facts;
  const isPast = linkUp && offset > manual.primaryOffset;
  if (offset !== manual.primaryOffset && !isPast) return;
  manual.canStart = true;
  context.due.failover = true;
  context.log("warning", "All master replication stream processed, manual failover can start.");
}
