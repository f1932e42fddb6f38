/**
 * Raft's single-server membership change, used for a shard's voter list.
 *
 * A new list differs from the current one by one node, so any majorities of the two lists overlap. A new list is
 * created only after a majority of the current list has saved the current list, so at most two lists are in use at a
 * time.
 * Source: Ongaro, "Consensus: Bridging Theory and Practice", 4.1.
 */
import { assert } from "../../base/assert.ts";
import { isMajority } from "../../base/redis/votes.ts";

/**
 * Returns the new list from `propose`. Returns null if no change is proposed, or if a majority has not saved the
 * current list yet. An empty list turns voting by list off.
 */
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
