/**
 * Finds the peers that do not answer on this node's own link to them, for the health of a site.
 *
 * Two nodes have a link in each direction, and an election needs both: the candidate asks on its link, and the voter
 * replies on its own. But failure detection does not suspect a peer from which any message arrives, so it never notices
 * a firewall that blocks only one of the two links.
 */
import type { ClusterContext } from "../context.ts";
import { fullPingPeriodMs, siteOwnPingTimeouts, sitePongMsMax } from "../limits.ts";
import type { ClusterNode } from "../state.ts";

/** Returns true if we must test our link with a ping, even if the peer's own pings or gossip show that it is alive. */
export function isLinkUntested(context: ClusterContext, node: ClusterNode): boolean {
  const { nowMs, site, isSettled, options } = context;
  const ageMs = nowMs - node.answeredMs;
  if (site !== null && ageMs >= siteOwnPingTimeouts * options.nodeTimeoutMs) return true;
  return isSettled && ageMs >= fullPingPeriodMs;
}

/** Called when a primary of a site stops refusing writes. Answers to its earlier pings give no lease (`lease.ts`). */
export function forgetAnswers({ site, state }: ClusterContext): void {
  if (site === null) return;
  for (const node of state.nodeList) {
    node.answeredMs = 0;
    node.isPingOutdated = node.pingSentMs !== 0;
  }
}

export function unansweredIds({ state, nowMs, options }: ClusterContext): string[] {
  const waitMs = Math.min(options.nodeTimeoutMs, sitePongMsMax);
  return state.nodeList
    .filter(
      (node) => !node.inHandshake && node.pingSentMs !== 0 && nowMs - node.pingSentMs > waitMs,
    )
    .map(({ id }) => id);
}
