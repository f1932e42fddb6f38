/**
 * How a mark moves, and what it counts. Each item that the key was given is sent, is lost, or still waits. So those beyond
 * the mark's count are lost as soon as the key cannot have them any more.
 */
import { assert } from "../base/assert.ts";
import type { Mark } from "./marks.ts";
import type { Look } from "./source.ts";

export function hasUnsent(mark: Mark, look: Look): boolean {
  return look.last > mark.through || mark.hole !== undefined;
}

/** Returns the mark with the losses that the look proves. `hasLate`: late samples wait outside of the mark's hole. */
export function markAt(mark: Mark, look: Look, hasLate: boolean): Mark {
  const mayWait = hasUnsent(mark, look) || hasLate;
  return withLosses(mark, look.added - (mayWait ? look.length : 0));
}

/** Returns the mark after the look's page. */
export function markAfter(start: Mark, look: Look): Mark {
  const { count: taken, next } = look.page;
  const known = markAt(start, look, true);
  if (start.hole === undefined) {
    const last = next === undefined ? look.last : next - 1n;
    assert(last > start.through, "a batch moves forward");
    const count = Math.min(known.count + taken, look.added);
    return { through: last, count, lost: known.lost };
  }
  // Only a second queue could tell the late samples of a hole from those that were sent before. So all count as late ones,
  // as far as there are any. That can hide some that have expired, but not the earliest: a stamp has its time.
  assert(look.ahead !== undefined, "a hole is read with its surroundings");
  const { from, to } = start.hole;
  const most = look.added - look.ahead;
  const hasExpired = from < look.first && look.stamps.some(({ late }) => late?.from === from);
  const { count, lost } = hasExpired ? withLosses(known, Math.min(start.count + 1, most)) : known;
  const hole = next === undefined ? undefined : { from: next, to };
  const sent = Math.max(0, Math.min(taken, most - count));
  return { ...start, count: count + sent, lost, hole };
}

/** `count` items were sent or are gone. Those beyond the mark's count were never sent. */
function withLosses(mark: Mark, count: number): Mark {
  return count <= mark.count ? mark : { ...mark, count, lost: mark.lost + count - mark.count };
}
