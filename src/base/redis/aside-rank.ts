/** Ranks the data that a node of a site sets aside. The rank decides how long it stays, and what the status says. */

/**
 * - `spare`: the last writes before a failover, which a durable site has not confirmed, or a flawed copy of data that
 *   the site still has. Such an entry gives way to the live data when the disk is short of space.
 * - `sole`: keys that may exist nowhere else. Only the operator deletes them.
 * - `confirmed`: the same for durable writes that clients were promised. The site is at risk meanwhile.
 */
export type AsideRank = "spare" | "sole" | "confirmed";
