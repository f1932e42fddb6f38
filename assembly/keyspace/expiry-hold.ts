/**
 * After a gap in the wall clock, keys and hash fields that have expired are only hidden, because the clock may be
 * wrong. `src/node/expiry-hold.ts` decides for how long. Reads, active expiry and the loader consult `isHeld` before
 * they delete anything. A write to such a key replaces it as usual.
 */
export class ExpiryHold {
  /** What has expired from `fromMs` up to but excluding `untilMs` is held. Both are 0 if nothing is. */
  static fromMs: i64 = 0;
  static untilMs: i64 = 0;
  /** True while a node without an eviction policy refuses writes rather than delete held keys. */
  static isFirm: bool = false;
}

/** Returns whether something that has expired at this time must stay in memory. */
export function isHeld(expireAt: i64): bool {
  return expireAt < ExpiryHold.untilMs && expireAt >= ExpiryHold.fromMs;
}
