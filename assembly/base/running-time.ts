/** How long the process has been running, and since when the wall clock has kept pace. The host's cron reports both clocks. */
import { now } from "./frame";

/** A smaller difference between two clocks does not count as a jump. */
export const CLOCK_TOLERANCE_MS: i64 = 60_000;

let lastWallMs: i64 = 0;
let steadyFromMs: i64 = i64.MAX_VALUE;

export class RunningTime {
  static ms: i64 = 0;
  /** Whether the wall clock has jumped since the process started. */
  static hasJumped: bool = false;

  static advance(elapsedMs: i64): void {
    if (steadyFromMs == i64.MAX_VALUE) steadyFromMs = now;
    else if (abs(now - lastWallMs - elapsedMs) > CLOCK_TOLERANCE_MS) {
      steadyFromMs = now;
      RunningTime.hasJumped = true;
    }
    lastWallMs = now;
    RunningTime.ms += elapsedMs;
  }

  /** Returns whether this process has seen the wall clock run from `time` until now without a jump. */
  static isSteadySince(time: i64): bool {
    return time >= steadyFromMs && abs(now - lastWallMs) <= CLOCK_TOLERANCE_MS;
  }
}
