/**
 * Keeps the primaries of a small site on its first box. If another box took one over and then failed, the site would
 * stop where a single box would have carried on.
 *
 * The voting node cannot be replaced without its own vote. A site that a recovery has left with several shards has
 * further primaries, and these rules protect them in the same way:
 *
 * 1. A replica outside the first box stands for election only if its primary has asked to be replaced
 *    (`hand-over.ts`). A manual failover, as in `atoll recover`, is always possible. A replica cannot tell on which box
 *    its primary runs, so this also holds in the short time in which a primary is away from the first box.
 * 2. That request may be outdated when a broken link returns. So the first box believes that such a primary has failed
 *    only if the voter or the primary itself says so.
 * 3. The FAIL flag of such a primary is cleared as soon as it answers, instead of leaving time for an election.
 */

import type { ClusterContext } from "../context.ts";
import type { ClusterNode } from "../state.ts";

/** Returns true if the rules protect this primary. The voter's own shard does not need them. */
export function isProtected({ site, electorate }: ClusterContext, primary: ClusterNode): boolean {
  if (site === null || electorate.voterCount !== 1) return false;
  if (primary.slotCount === 0 || primary.hasAskedForSuccessor) return false;
  return ![primary, ...primary.replicas].some((node) => electorate.hasVote(node));
}

/** Rule 2. Returns true if a FAIL message from `sender` about `node` must be ignored. */
export function isHearsay(
  context: ClusterContext,
  sender: ClusterNode,
  node: ClusterNode,
): boolean {
  if (sender === node || context.electorate.hasVote(sender)) return false;
  return context.site?.isSoleVoter === true && isProtected(context, node);
}
