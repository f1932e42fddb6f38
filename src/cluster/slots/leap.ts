/**
 * Chooses the config epoch for a recovery without a majority (`outrankLostNodes` in `epochs.ts`). The lost nodes may
 * have held elections that no survivor has heard of, so the next epoch is not enough.
 */

/** More epochs than the lost nodes can have used up: one election every four seconds for six weeks. */
export const LEAP = 1_000_000;
/** The margin for a node that joins the leap of another node. */
const SHORT_LEAP = 1_000;
/** Some clients keep an epoch in a signed 32-bit integer. */
const CLIENT_EPOCH_MAX = 2 ** 31 - 1;
/** A leap takes at most this share of the epochs that remain below that limit. */
const ROOM_SHARE = 1 / 1_000;
/** The start of 2026. */
const CLOCK_ORIGIN_MS = 1_767_225_600_000;
/** A clock that shows a year after 2059 is ignored, so that a wrong one cannot use up the epochs. */
const CLOCK_EPOCH_MAX = 2 ** 30;

/**
 * Returns an epoch far above `maxEpoch`, the highest known one. If that is already far above the epoch of our shard,
 * another survivor has leapt, and we stay close to it.
 *
 * The result is also at least the number of seconds since 2026. That orders two recoveries that know nothing of each
 * other, as far as the clocks allow. A single recovery does not depend on the clock.
 */
export function leapEpoch(shardEpoch: number, maxEpoch: number, wallMs: number): number {
  const wanted = maxEpoch - shardEpoch >= LEAP ? SHORT_LEAP : LEAP;
  const room = CLIENT_EPOCH_MAX - maxEpoch;
  const leap = room > 0 ? Math.min(wanted, Math.ceil(room * ROOM_SHARE)) : wanted;
  const seconds = Math.floor((wallMs - CLOCK_ORIGIN_MS) / 1000);
  const epoch = Math.max(maxEpoch + leap, seconds <= CLOCK_EPOCH_MAX ? seconds : 0);
  return Math.min(epoch, Number.MAX_SAFE_INTEGER);
}

/** Returns the durable term that goes with the epoch of a leap, so that terms order recoveries as epochs do. */
export function leapTerm(term: number, epoch: number): number {
  return Math.max(term + SHORT_LEAP, Math.min(epoch, CLIENT_EPOCH_MAX));
}

/** Returns true if a recovery seems to lie between these two durable terms. */
export function hasLeapt(earlierTerm: number, term: number): boolean {
  return term - earlierTerm >= SHORT_LEAP;
}
