import { backOff } from "../base/backoff.ts";
import { printable } from "../base/text/printable.ts";
import { MISSING_DATA_TEXT_MAX, RETRY_MS_MAX, RETRY_MS_MIN } from "./limits.ts";

/**
 * Records a "shortfall": the reason why a replica is known to be missing some of its primary's data, and when it will
 * try to synchronize again. Such a replica must not be promoted. A replica that merely lags because its link is down
 * has no shortfall.
 *
 * Each attempt costs the primary a snapshot, and the cause of a failure usually persists. The delay therefore doubles
 * with each failure, and is reset only after a link has stayed up for as long as the maximum delay.
 */
export class MissingData {
  /**
   * Why data is missing, as one line of printable text for the log and INFO. Null if nothing is known to be missing.
   */
  reason: string | null = null;
  /**
   * True if keys were skipped when the primary's data set was last loaded. The replication stream will not supply them.
   */
  hasGaps = false;
  failures = 0;
  retryAtMs = 0;
  private linkUpMs: number | null = null;

  note(reason: string): void {
    this.reason = printable(reason.slice(0, MISSING_DATA_TEXT_MAX), (found) =>
      "?".repeat(found.length),
    );
  }

  /**
   * Records a failed attempt. Returns the delay before the next attempt in milliseconds, which is 0 after the first
   * failure.
   */
  fail(reason: string, nowMs: number): number {
    this.note(reason);
    if (this.linkUpMs !== null && nowMs - this.linkUpMs >= RETRY_MS_MAX) this.failures = 0;
    this.linkUpMs = null;
    const waitMs = backOff(RETRY_MS_MIN, RETRY_MS_MAX, this.failures);
    this.retryAtMs = this.failures === 0 ? 0 : nowMs + waitMs;
    this.failures++;
    return Math.max(0, this.retryAtMs - nowMs);
  }

  onLoaded(leftOutKeys: number): void {
    this.hasGaps = leftOutKeys > 0;
    if (this.hasGaps) this.note(leftOutText(leftOutKeys));
  }

  onLinkUp(nowMs: number): void {
    this.linkUpMs ??= nowMs;
    if (!this.hasGaps) this.reason = null;
  }

  /**
   * Resets the retry backoff, for example when the primary changes, because a different primary's data may load
   * successfully.
   */
  endWait(): void {
    this.failures = 0;
    this.retryAtMs = 0;
  }

  /** Clears the state on promotion, because a primary's data is complete by definition. */
  clear(): void {
    this.endWait();
    this.reason = null;
    this.hasGaps = false;
  }
}

export function leftOutText(keys: number): string {
  return `${keys} keys of types that are not available were left out ('rdb-load-unknown skip')`;
}

export const clientWritesText =
  "a client has written to it directly. " +
  "It will get a full sync within a day, or at once if you run CLIENT KILL TYPE master on it";
