import type { Clock } from "../node/clock.ts";

/** The monotonic clock begins far above 0, which stands for "long ago". A reading is still exact to 0.25 us. */
const originMs = 2 ** 40;

/**
 * The system's clocks. For speed, commands derive both times from one reading of the monotonic clock. `resync` updates
 * the offset between the clocks, so the wall clock may be changed while the server runs.
 */
export class SystemClock implements Clock {
  private offsetMs: number = offsetAtTick(this);

  monotonicMs(): number {
    return originMs + performance.now();
  }

  steadyMs(): number {
    return Math.floor(this.monotonicMs());
  }

  get wallOffsetMs(): number {
    return Math.floor(this.offsetMs);
  }

  wallMs(monotonicMs: number): number {
    return Math.floor(monotonicMs + this.offsetMs);
  }

  nowMs(): number {
    return Date.now();
  }

  nowMicroseconds(): number {
    return Math.floor((this.monotonicMs() + this.offsetMs) * 1000);
  }

  resync(): void {
    // The wall clock shows whole milliseconds, so the true offset is between `leastMs` and one more. An offset in this
    // range is kept. If it were too small, a client could see a longer time to live than it has just set.
    const leastMs = Date.now() - this.monotonicMs();
    this.offsetMs = Math.min(Math.max(this.offsetMs, leastMs), leastMs + 1);
  }
}

/**
 * Returns the offset at the moment when a new millisecond of the wall clock begins, which is exact except for the time
 * of the readings.
 */
function offsetAtTick(clock: Clock): number {
  const before = Date.now();
  for (;;) {
    const monotonicMs = clock.monotonicMs();
    const now = Date.now();
    if (now !== before) return now - monotonicMs;
  }
}
