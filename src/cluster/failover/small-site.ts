/**
 * Keeps the primaries of a small site on its first box. If another box took one over and then failed, the site would
 * stop where a single box would have carried on.
 *
 * The voting node cannot be replaced without its own vote. A site that a recovery has left with several shards has
 * further primaries on the first box, and these rules protect them in the same way:
 *
 * 1. A replica on another box stands for election only if its primary has asked to be replaced (`hand-over.ts`). A
 *    manual failover, as in `atoll recover`, is always possible.
 * 2. So no election has to be waited for. The FAIL flag of such a primary is cleared as soon as it answers, and it
 *    does not stop its writes when it hears of that flag.
 */

import type { ClusterContext } from "../context.ts";
import type { ClusterNode } from "../state.ts";

/** Returns true if no replica outside the first box may stand against this primary. */
export function isProtected({ site, electorate }: ClusterContext, primary: ClusterNode): boolean {
  if (site === null || electorate.voterCount !== 1 || primary.hasAskedForSuccessor) return false;
  return ![primary, ...primary.replicas].some((node) => electorate.hasVote(node));
}

/** Rule 1. A replica on the first box may always stand, which brings a primary back to that box. */
export function mustWaitForPrimary(context: ClusterContext, primary: ClusterNode): boolean {
  return context.site?.isSoleVoter === false && isProtected(context, primary);
}

/** Returns true if this node is a protected primary on the first box. */
export function staysPrimary(context: ClusterContext): boolean {
  return context.site?.isSoleVoter === true && isProtected(context, context.myself);
}
