/**
 * Decides when a peer has been silent for long enough to be suspected (`failure.ts`).
 *
 * 1. The node timeout runs from the first message that is missing. That is the pong for our ping or, in a site, a
 *    primary's next lease ping. So an interruption causes no suspicion if the link works again within that time.
 * 2. An election in the durable mode loses no write. There, `boxSilenceMs` is enough for a primary whose box is silent
 *    too (`src/keeper/silent-boxes.ts`). A majority of the voters must still agree.
 * 3. When such failures repeat, the cause is probably a poor network or an overloaded machine, and elections only
 *    disconnect clients. So rule 2 applies `quickFailureBurst` times in a row, and then only after a time without them.
 * 4. A site's primary that is cut off confirms writes until its lease ends. It is not suspected before that, however
 *    short the node timeout is, because no replica may take over until then (`granted-lease.ts`).
 */

import { boxSilenceMs } from "../../base/limits.ts";
import type { ClusterContext } from "../context.ts";
import {
  leaseMs,
  leaseSilenceMsMax,
  promptPongMsMax,
  quickFailureBurst,
  quickFailureDebtMsMax,
  quickFailurePeriodMs,
} from "../limits.ts";
import type { ClusterNode } from "../state.ts";
import { awaitsRestart } from "./death.ts";
import { getsLeasePings } from "./voters.ts";

export function isOverdue(context: ClusterContext, node: ClusterNode): boolean {
  const { nowMs, myself, options } = context;
  const { pingSentMs, dataReceivedMs } = node;
  if (pingSentMs === 0 || awaitsRestart(context, node)) return false;
  if (context.site !== null && node.slotCount > 0 && nowMs - dataReceivedMs <= leaseMs)
    return false;
  const unansweredMs = nowMs - Math.max(pingSentMs, dataReceivedMs);
  if (unansweredMs > options.nodeTimeoutMs) return true;
  if (dataReceivedMs === 0 || !getsLeasePings(context, myself, node)) return false;
  // Both shorter ways also need an unanswered ping, because the silence may have been a stall of our own process.
  const silentMs = nowMs - dataReceivedMs;
  if (isOnSilentBox(context, node) && !isBackingOff(context))
    return silentMs >= boxSilenceMs && unansweredMs > promptPongMsMax;
  return (
    silentMs > leaseSilenceMsMax + options.nodeTimeoutMs && unansweredMs > options.nodeTimeoutMs / 2
  );
}

/** Returns true for a primary of a site that we have heard since our start, but not within the length of a lease. */
export function hasFallenSilent({ site, nowMs }: ClusterContext, primary: ClusterNode): boolean {
  const { dataReceivedMs } = primary;
  return site !== null && dataReceivedMs !== 0 && nowMs - dataReceivedMs > leaseMs;
}

/** Our box's word counts only if it is newer than the node's last message, because the box may have stopped since. */
function isOnSilentBox({ state, silentBoxes }: ClusterContext, node: ClusterNode): boolean {
  if (state.activeDurableCore === null || node.slotCount === 0) return false;
  return silentBoxes.nodeIds.includes(node.id) && silentBoxes.toldMs > node.dataReceivedMs;
}

function isBackingOff({ silentBoxes, nowMs }: ClusterContext): boolean {
  return silentBoxes.rationedUntilMs - nowMs > (quickFailureBurst - 1) * quickFailurePeriodMs;
}

/** Counts a failure for rule 3, also if the full timeout has found it. Called when the node is marked as failed. */
export function countFailure(context: ClusterContext, node: ClusterNode): void {
  if (!isOnSilentBox(context, node)) return;
  const { silentBoxes, nowMs } = context;
  const debtMs = Math.max(0, silentBoxes.rationedUntilMs - nowMs) + quickFailurePeriodMs;
  silentBoxes.rationedUntilMs = nowMs + Math.min(debtMs, quickFailureDebtMsMax);
  if (!isBackingOff(context)) return;
  context.log(
    "notice",
    "Masters have repeatedly failed with their boxes, so elections will wait for the full node timeout for a while.",
  );
}
