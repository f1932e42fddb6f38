/**
 * Tracks how long the process has been running, and detects jumps of the wall clock by comparing it with that running
 * time. The host's cron supplies both readings.
 */
import { now } from "./frame";

/** A smaller difference between two clocks does not count as a jump. */
export const CLOCK_TOLERANCE_MS: i64 = 60_000;

let lastWallMs: i64 = 0;
let steadyFromMs: i64 = i64.MAX_VALUE;

export function isAheadOfClock(time: i64): bool {
  return time - now > CLOCK_TOLERANCE_MS;
}

export class RunningTime {
  static ms: i64 = 0;
  /** Whether the wall clock has jumped since the process started. */
  static hasJumped: bool = false;
  /** The wall clock before and after its latest step forward. */
  static stepFromMs: i64 = 0;
  static stepToMs: i64 = 0;

  static advance(elapsedMs: i64): void {
    if (steadyFromMs == i64.MAX_VALUE) steadyFromMs = now;
    else if (abs(now - lastWallMs - elapsedMs) > CLOCK_TOLERANCE_MS) {
      steadyFromMs = now;
      RunningTime.hasJumped = true;
    }
    if (lastWallMs != 0 && now - lastWallMs - elapsedMs > CLOCK_TOLERANCE_MS) {
      RunningTime.stepFromMs = lastWallMs;
      RunningTime.stepToMs = now;
    }
    lastWallMs = now;
    RunningTime.ms += elapsedMs;
  }

  /** Returns whether this process has seen the wall clock step forward between two times. */
  static hasSteppedBetween(before: i64, after: i64): bool {
    // A command can see the step before the cron reports it.
    const isUnreported = lastWallMs != 0 && now - lastWallMs > CLOCK_TOLERANCE_MS;
    const from = isUnreported ? lastWallMs : RunningTime.stepFromMs;
    const to = isUnreported ? now : RunningTime.stepToMs;
    return to != 0 && before - from <= CLOCK_TOLERANCE_MS && to - after <= CLOCK_TOLERANCE_MS;
  }

  /** Returns whether this process has seen the wall clock run from `time` until now without a jump. */
  static isSteadySince(time: i64): bool {
    return time >= steadyFromMs && abs(now - lastWallMs) <= CLOCK_TOLERANCE_MS;
  }
}
