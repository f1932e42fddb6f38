/**
 * Advances a `Mark`, the uplink's progress in one key, and counts lost items. Every item ever added to a key has been
 * sent, is lost, or is still waiting. An item that the mark has not counted is therefore lost as soon as the key can no
 * longer contain it.
 */
import { assert } from "../base/assert.ts";
import type { Mark } from "./marks.ts";
import type { Look } from "./source.ts";

export function hasUnsent(mark: Mark, look: Look): boolean {
  return look.last > mark.through || mark.hole !== undefined;
}

/**
 * Returns the mark, updated with the losses that the key's state in `look` proves. `hasLate` means that out-of-order
 * samples are waiting outside the mark's range to resend (`hole`).
 */
export function markAt(mark: Mark, look: Look, hasLate: boolean): Mark {
  const mayWait = hasUnsent(mark, look) || hasLate;
  return withLosses(mark, look.added - (mayWait ? look.length : 0));
}

/** Returns the progress mark that applies once the items in `look.page` have been sent. */
export function markAfter(start: Mark, look: Look): Mark {
  const { count: taken, next } = look.page;
  const known = markAt(start, look, true);
  if (start.hole === undefined) {
    const last = next === undefined ? look.last : next - 1n;
    assert(last > start.through, "a batch moves forward");
    const count = Math.min(known.count + taken, look.added);
    return { through: last, count, lost: known.lost };
  }
  // In a range that is resent, late samples cannot be told apart from samples sent earlier without keeping a second
  // queue. So every sample counts as a late one, up to the number outstanding. This can hide the expiry of some late
  // samples, but not of the earliest, because a checkpoint records its timestamp.
  assert(look.ahead !== undefined, "a hole is read with its surroundings");
  const { from, to } = start.hole;
  const most = look.added - look.ahead;
  const hasExpired = from < look.first && look.stamps.some(({ late }) => late?.from === from);
  const { count, lost } = hasExpired ? withLosses(known, Math.min(start.count + 1, most)) : known;
  const hole = next === undefined ? undefined : { from: next, to };
  const sent = Math.max(0, Math.min(taken, most - count));
  return { ...start, count: count + sent, lost, hole };
}

/**
 * Raises the mark's count to `count`, the number of items known to be either sent or deleted. The increase is counted
 * as lost, because those items were never sent.
 */
function withLosses(mark: Mark, count: number): Mark {
  return count <= mark.count ? mark : { ...mark, count, lost: mark.lost + count - mark.count };
}
