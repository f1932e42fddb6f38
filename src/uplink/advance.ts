/**
 * Advances a `Watermark`, the uplink's progress in one key, and counts lost items. Every item ever added to a key has
 * been sent, is lost, or is still waiting. An item that the watermark has not counted is therefore lost as soon as the
 * key can no longer contain it.
 */
import { assert } from "../base/assert.ts";
import type { KeyState } from "./source.ts";
import type { Watermark } from "./watermarks.ts";

export function hasUnsent(watermark: Watermark, keyState: KeyState): boolean {
  return keyState.last > watermark.through || watermark.hole !== undefined;
}

/**
 * Returns the watermark, updated with the losses that the key's state in `keyState` proves. `hasLate` means that
 * out-of-order samples are waiting outside the watermark's range to resend (`hole`).
 */
export function watermarkAt(watermark: Watermark, keyState: KeyState, hasLate: boolean): Watermark {
  const mayWait = hasUnsent(watermark, keyState) || hasLate;
  return withLosses(watermark, keyState.added - (mayWait ? keyState.length : 0));
}

/** Returns the watermark that applies once the items in `keyState.page` have been sent. */
export function watermarkAfter(start: Watermark, keyState: KeyState): Watermark {
  const { count: taken, next } = keyState.page;
  const known = watermarkAt(start, keyState, true);
  if (start.hole === undefined) {
    const last = next === undefined ? keyState.last : next - 1n;
    assert(last > start.through, "a batch moves forward");
    const count = Math.min(known.count + taken, keyState.added);
    return { through: last, count, lost: known.lost };
  }
  // In a range that is resent, late samples cannot be told apart from samples sent earlier without keeping a second
  // queue. So every sample counts as a late one, up to the number outstanding. This can hide the expiry of some late
  // samples, but not of the earliest, because a checkpoint records its timestamp.
  assert(keyState.ahead !== undefined, "a hole is read with its surroundings");
  const { from, to } = start.hole;
  const most = keyState.added - keyState.ahead;
  const hasExpired =
    from < keyState.first && keyState.checkpoints.some(({ late }) => late?.from === from);
  const { count, lost } = hasExpired ? withLosses(known, Math.min(start.count + 1, most)) : known;
  const hole = next === undefined ? undefined : { from: next, to };
  const sent = Math.max(0, Math.min(taken, most - count));
  return { ...start, count: count + sent, lost, hole };
}

/**
 * Raises the watermark's count to `count`, the number of items known to be either sent or deleted. The increase is
 * counted as lost, because those items were never sent.
 */
function withLosses(watermark: Watermark, count: number): Watermark {
  return count <= watermark.count
    ? watermark
    : { ...watermark, count, lost: watermark.lost + count - watermark.count };
}
