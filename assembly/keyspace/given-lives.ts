/**
 * Remembers the latest expiry time that was derived from the present wall clock. If that clock turns out to be far
 * behind, later times must be from before it went wrong, and stay as they are (`src/node/cluster/site-time.ts`).
 */
import { now } from "../base/frame";
import { isFromPrimary } from "./import-mode";

/** A life of more than ten years means "for ever", and says nothing about the other keys. */
const LIFE_MS_MAX: i64 = <i64>3653 * 86_400_000;

let latestMs: i64 = 0;

export class GivenLives {
  /** A primary sends only absolute times, so a replica must assume that each was a relative one. */
  @inline static note(expireAt: i64, isRelative: bool): void {
    if (expireAt <= latestMs || expireAt - now > LIFE_MS_MAX) return;
    if (isRelative || isFromPrimary()) latestMs = expireAt;
  }
}

/** Returns the latest such time since the last call, or 0. */
export function takeLatestGivenExpiry(): f64 {
  const latest = latestMs;
  latestMs = 0;
  return <f64>latest;
}
