/**
 * The voter's side of a site's write lease (`lease.ts`). A FAIL does not prove that the lease has ended, because the
 * reports behind it are from different moments, and the primary may have returned since.
 *
 * 1. A node takes no part in replacing a failed primary while that primary may still have a lease from it. A voter
 *    decides at once but sends its vote later, and a candidate delays its victory.
 * 2. During that wait and for `leaseMs` after it, the node sends FAIL to the primary before it answers a ping. So the
 *    primary stops serving instead of renewing its lease. The time is short, because the candidate may never win.
 * 3. For the same time, the node keeps the FAIL flag, without which it would drop its vote or its majority.
 *
 * The wait can last twice `leaseMs`, if the primary pings once more and then falls silent. With a node timeout below
 * `leaseMs`, the attempt may expire first, and the next one succeeds. Votes must not count longer instead, because they
 * would then outlast the pause in which their voters support no rival.
 *
 * The durable mode needs none of these rules, because a replaced primary cannot confirm a write there. Its reads have
 * a lease of their own (`durable/read-lease.ts`).
 */
import type { ClusterContext } from "../context.ts";
import { leaseMs } from "../limits.ts";
import type { ClusterNode, Link } from "../state.ts";
import { hasFallenSilent } from "./silence.ts";

function mayHoldLease(context: ClusterContext, primary: ClusterNode): boolean {
  return primary.slotCount > 0 && primary.reportsOk && !hasFallenSilent(context, primary);
}

/** Ends the renewals of this primary's lease. Returns false while rule 1 demands a wait. */
export function revokeLease(context: ClusterContext, primary: ClusterNode | null): boolean {
  const { site, state, nowMs } = context;
  if (site === null || state.activeDurableCore !== null || primary?.isFailed !== true) return true;
  primary.leaseRevokedUntilMs = nowMs + leaseMs;
  return !mayHoldLease(context, primary);
}

export function isLeaseRevoked({ nowMs }: ClusterContext, primary: ClusterNode): boolean {
  return primary.isFailed && nowMs < primary.leaseRevokedUntilMs;
}

/** Rule 2. Must be called before the pong is sent on this link. */
export function tellIfRevoked(context: ClusterContext, link: Link, sender: ClusterNode): void {
  if (isLeaseRevoked(context, sender) && mayHoldLease(context, sender))
    context.send(link, context.message({ type: "fail", nodeId: sender.id }));
}
