import type { Clock } from "../node/clock.ts";

const steadyStartMs = 2 ** 40;

/**
 * The system's clocks. For speed, commands derive both times from one reading of the monotonic clock. `resync` updates
 * the offset between the clocks, so the wall clock may be changed while the server runs.
 */
export class SystemClock implements Clock {
  private offsetMs = offsetAtTick();

  monotonicMs(): number {
    return performance.now();
  }

  steadyMs(): number {
    return steadyStartMs + Math.floor(performance.now());
  }

  get wallOffsetMs(): number {
    return Math.floor(this.offsetMs) - steadyStartMs;
  }

  wallMs(monotonicMs: number): number {
    return Math.floor(monotonicMs + this.offsetMs);
  }

  nowMs(): number {
    return Date.now();
  }

  nowMicroseconds(): number {
    return Math.floor((performance.now() + this.offsetMs) * 1000);
  }

  resync(): void {
    // The wall clock shows whole milliseconds, so the true offset is between `leastMs` and one more. An offset in this
    // range is kept. If it were too small, a client could see a longer time to live than it has just set.
    const leastMs = Date.now() - performance.now();
    this.offsetMs = Math.min(Math.max(this.offsetMs, leastMs), leastMs + 1);
  }
}

/**
 * Returns the offset at the moment when a new millisecond of the wall clock begins, which is exact except for the time
 * of the readings.
 */
function offsetAtTick(): number {
  const before = Date.now();
  for (;;) {
    const monotonicMs = performance.now();
    const now = Date.now();
    if (now !== before) return now - monotonicMs;
  }
}
