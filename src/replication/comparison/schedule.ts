/**
 * Decides when a primary starts a data comparison automatically: once a day, and soon after a replica connects, an
 * attempt fails, or a difference is found. Exponential backoff limits the cost when a link keeps breaking.
 */
import { backOff } from "../../base/backoff.ts";
import { dayMs } from "../../base/text/duration.ts";

/** The minimum delay before a comparison, which gives a reconnected node time to catch up. */
const PAUSE_MS_MIN = 60_000;
const PAUSE_MS_MAX = 3_600_000;

export class Schedule {
  private dueMs = Number.POSITIVE_INFINITY;
  private begunMs = Number.NEGATIVE_INFINITY;
  private pauseMs = PAUSE_MS_MIN;

  isDue(nowMs: number): boolean {
    return nowMs >= this.dueMs;
  }

  planSoon(nowMs: number): void {
    this.dueMs = Math.min(this.dueMs, Math.max(nowMs + PAUSE_MS_MIN, this.begunMs + this.pauseMs));
  }

  /**
   * Records that a comparison has started, and schedules the next one. Comparisons that an operator requested do not
   * increase the backoff.
   */
  onBegun(nowMs: number): void {
    if (nowMs - this.begunMs > 2 * PAUSE_MS_MAX) this.pauseMs = PAUSE_MS_MIN;
    else if (this.isDue(nowMs)) this.pauseMs = backOff(this.pauseMs, PAUSE_MS_MAX);
    this.begunMs = nowMs;
    this.dueMs = nowMs + dayMs;
  }
}
