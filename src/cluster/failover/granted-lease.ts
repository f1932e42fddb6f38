/**
 * The voter's side of a site's write lease (`lease.ts`). A FAIL does not prove that the lease has ended, because the
 * reports behind it are from different moments, and the primary may have returned since.
 *
 * 1. A node takes no part in replacing a failed primary while that primary may still have a lease from it. A voter
 *    holds the request back, and a candidate delays its victory.
 * 2. During the election, the node sends FAIL to that primary before it answers any of its pings. So the primary
 *    stops serving instead of renewing its lease, and the wait ends.
 *
 * The durable mode needs neither rule, because a replaced primary cannot confirm a write there.
 */
import type { ClusterContext } from "../context.ts";
import { leaseMs } from "../limits.ts";
import type { ClusterNode, Link } from "../state.ts";

function mayHoldLease({ site, state, nowMs }: ClusterContext, primary: ClusterNode): boolean {
  if (site === null || state.activeDurableCore !== null || !primary.isFailed) return false;
  return primary.slotCount > 0 && primary.reportsOk && nowMs - primary.dataReceivedMs <= leaseMs;
}

/** Ends the renewals of this primary's lease. Returns false while rule 1 demands a wait. */
export function revokeLease(context: ClusterContext, primary: ClusterNode | null): boolean {
  if (primary === null) return true;
  primary.leaseRevokedMs = context.nowMs;
  return !mayHoldLease(context, primary);
}

/** Rule 2. Must be called before the pong is sent on this link. */
export function tellIfRevoked(context: ClusterContext, link: Link, sender: ClusterNode): void {
  if (context.nowMs - sender.leaseRevokedMs <= leaseMs && mayHoldLease(context, sender))
    context.send(link, context.message({ type: "fail", nodeId: sender.id }));
}
