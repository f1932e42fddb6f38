/** Decides whether a full synchronization gives up writes. A node of a site then sets its files aside. */
import { ancestorsMax, commonOffset, type Lineage } from "../base/redis/lineage.ts";

/**
 * The rank of data that a node of a site sets aside decides how long it stays, and what the status says.
 *
 * - `spare`: the last writes before a failover, which a durable site has not confirmed, or a flawed copy of data that
 *   the site still has. Such an entry gives way to the live data when the disk is short of space.
 * - `sole`: keys that may exist nowhere else. Only the operator deletes them.
 * - `confirmed`: the same for durable writes that clients were promised. The site is at risk meanwhile.
 */
export type AsideRank = "spare" | "sole" | "confirmed";

/**
 * Returns false only if the incoming data provably contains all of this node's writes. `own.offset` is the end of its
 * last write, because later pings do not matter. A lineage is undefined if it is unknown, or if the data is not exactly
 * the result of its stream.
 */
export function givesUpWrites(own: Lineage | undefined, incoming: Lineage | undefined): boolean {
  return own === undefined || incoming === undefined || commonOffset(own, incoming) < own.offset;
}

/**
 * Ranks the files that a full synchronization replaces. `rankAfter` ranks the writes after an offset. Data of an
 * unrelated history, as on a primary that has lost its last slot, may have no key in common with ours. Returns
 * undefined if a history is unknown.
 */
export function rankOfReplaced(
  own: Lineage | undefined,
  incoming: Lineage | undefined,
  rankAfter: (offset: number) => AsideRank,
): AsideRank | undefined {
  if (own === undefined || incoming === undefined) return undefined;
  const common = commonOffset(own, incoming);
  if (common >= 0) return rankAfter(common);
  // A primary forgets its oldest ancestors, so a node that was away for many of its starts finds none in common. Only
  // the writes after the oldest point that the primary remembers are then known to be missing there.
  const [oldest] = incoming.ancestors.length === ancestorsMax ? incoming.ancestors : [];
  const rank = rankAfter(oldest?.offset ?? common);
  return rank === "spare" ? "sole" : rank;
}
