/**
 * Raft's change of members, for a shard's list of voters and for the members of the durable mode.
 *
 * A new list differs from the present one by one node, so any majority of the one shares a node with any majority of the
 * other. It is made only when a majority of the present list has saved that list, so at most two lists are in use.
 * Source: Ongaro, "Consensus: Bridging Theory and Practice", 4.1.
 */
import { assert } from "../../base/assert.ts";
import { isMajority } from "../../base/redis/votes.ts";

/** Returns the list that `propose` wants, or null if it wants none or must wait. An empty one ends the use of lists. */
export function changeMembers(
  ids: readonly string[],
  hasSaved: (id: string) => boolean,
  propose: () => readonly string[] | null,
): readonly string[] | null {
  const next = isMajority(ids, hasSaved) ? propose() : null;
  if (next === null || next.length === 0) return next;
  const changed = new Set(ids).symmetricDifference(new Set(next));
  assert(changed.size <= 1, "members change one at a time");
  return next;
}

export function without(ids: readonly string[], unwanted: string | undefined): string[] {
  return ids.filter((id) => id !== unwanted);
}
