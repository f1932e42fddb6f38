/**
 * Keeps a primary of a site with asynchronous writes from serving files that it knows to be bad. It would also
 * overwrite the good copy of a replica that starts late. A durable shard needs none of this, because such a copy has no
 * position.
 *
 * 1. Damaged or missing files are never served, and never sent to a replica.
 * 2. Files with an earlier state are served only once a replica has shown that it has nothing newer, or if there is no
 *    replica. That loses only recent writes, which the operator has accepted with the asynchronous mode.
 * 3. Neither wait has a time limit. It ends when a replica takes over (`hand-over.ts`), or with LOSE-DATA.
 */
import type { ClusterContext } from "../context.ts";
import { hasSuccessor } from "./voters.ts";

export function noteLoadedFiles(
  context: ClusterContext,
  hasLostData: boolean,
  damage: string | undefined,
): void {
  context.handOver.hasLostData = hasLostData;
  context.handOver.damage = damage;
  forgetReplacedDamage(context);
}

/** Forgets the damage once the node has other data, needs none, or has been elected in the durable mode. */
export function forgetReplacedDamage({ handOver, myself, facts, state }: ClusterContext): void {
  if (handOver.damage === undefined) return;
  const isReplaced = myself.isReplica ? facts.lastContactMs !== 0 : myself.slotCount === 0;
  if (isReplaced || state.durable?.core.isLeader) handOver.damage = undefined;
}

export function refusesOwnFiles(context: ClusterContext): boolean {
  const { site, electorate, myself, handOver, facts } = context;
  if (site === null || electorate.mode === "members" || myself.slotCount === 0) return false;
  if (handOver.damage !== undefined) return true;
  // Without an append-only file, the doubt concerns only an old one that was not loaded.
  if (!handOver.isPossible || !handOver.hasLostData || facts.loadedOffset === undefined)
    return false;
  const mayHaveBetterCopy = handOver.startMs !== 0 || handOver.syncCount === 0;
  return mayHaveBetterCopy && hasSuccessor(context);
}

/**
 * Returns true if this primary must not send its data. `replid` is the history that the caller asks to continue. One
 * without a history, such as a new replica, proves nothing about our files, and so must not end the wait.
 */
export function refusesSync(context: ClusterContext, replid = "?"): boolean {
  return refusesOwnFiles(context) && (context.handOver.damage !== undefined || replid === "?");
}

/** CLUSTER FAILOVER LOSE-DATA on a primary that refuses its files. */
export function acceptOwnFiles(context: ClusterContext): void {
  const { handOver, due } = context;
  context.log(
    "warning",
    "Continuing with this node's files, which may lack writes (user request).",
  );
  handOver.damage = undefined;
  handOver.hasLostData = false;
  handOver.startMs = 0;
  due.updateHealth = true;
}
