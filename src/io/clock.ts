/** Implements the node's `Clock` with the system's wall clock and monotonic clock. */
import type { Clock } from "../node/clock.ts";
import { uptimeMs } from "./process/uptime.ts";

/**
 * Offset added to the monotonic clock, so that a timestamp of 0 can mean "long ago". Readings still have a precision of
 * 0.25 microseconds.
 */
const originMs = 2 ** 40;
/** A smaller difference from a site's time is an error of the measurement, or does no harm. */
const siteToleranceMs = 500;

/**
 * The system's clocks. For speed, commands derive both times from one reading of the monotonic clock. `resync` updates
 * the offset between the clocks, so the wall clock may be changed while the server runs.
 */
export class SystemClock implements Clock {
  private offsetMs: number = offsetAtTick(this);
  /**
   * How far the system's clock is ahead of the site's time; undefined outside of a site. The second is that of the last
   * `follow`.
   */
  private errorMs: number | undefined;
  private toldErrorMs = 0;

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
    return this.errorMs === undefined ? Date.now() : this.wallMs(this.monotonicMs());
  }

  nowMicroseconds(): number {
    return Math.floor((this.monotonicMs() + this.offsetMs) * 1000);
  }

  systemMs(): number {
    return Date.now();
  }

  follow(bootMs: number): number | undefined {
    const startedMs = this.monotonicMs();
    const upMs = uptimeMs();
    const systemMs = Date.now();
    // The process may have stood still between the two readings.
    if (upMs === undefined || this.monotonicMs() - startedMs >= siteToleranceMs) return undefined;
    const errorMs = Math.round(systemMs - bootMs - upMs);
    const before = this.toldErrorMs;
    if (Math.abs(errorMs) < siteToleranceMs) this.toldErrorMs = 0;
    else if (Math.abs(errorMs - before) >= siteToleranceMs) this.toldErrorMs = errorMs;
    this.errorMs = this.toldErrorMs;
    this.adjust(systemMs);
    return this.errorMs;
  }

  bootMs(): number | undefined {
    const upMs = uptimeMs();
    return upMs === undefined ? undefined : Math.round(this.nowMs() - upMs);
  }

  resync(): void {
    const systemMs = Date.now();
    if (this.errorMs !== undefined) {
      const jumpMs = Math.round(systemMs - this.errorMs - this.monotonicMs() - this.offsetMs);
      if (Math.abs(jumpMs) >= siteToleranceMs) this.errorMs += jumpMs;
    }
    this.adjust(systemMs);
  }

  /** The system's clock is read only once, because it may jump between two readings. */
  private adjust(systemMs: number): void {
    // The wall clock shows whole milliseconds, so the true offset is between `leastMs` and one more. An offset in this
    // range is kept. If it were too small, a client could see a longer time to live than it has just set.
    const leastMs = systemMs - (this.errorMs ?? 0) - this.monotonicMs();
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
