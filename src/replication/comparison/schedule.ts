/**
 * Decides when a primary begins a comparison by itself: once a day, and soon after a replica has connected, after a failed
 * attempt, or after a difference. A pause that doubles bounds the cost of a link that keeps breaking.
 */
import { backOff } from "../../base/backoff.ts";
import { dayMs } from "../../base/text/duration.ts";

/** The shortest wait lets a node that has returned catch up first. */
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

  /** A comparison that an operator has asked for does not lengthen the pause. */
  onBegun(nowMs: number): void {
    if (nowMs - this.begunMs > 2 * PAUSE_MS_MAX) this.pauseMs = PAUSE_MS_MIN;
    else if (this.isDue(nowMs)) this.pauseMs = backOff(this.pauseMs, PAUSE_MS_MAX);
    this.begunMs = nowMs;
    this.dueMs = nowMs + dayMs;
  }
}
