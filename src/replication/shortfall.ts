import { backOff } from "../base/backoff.ts";
import { printable } from "../base/text/printable.ts";
import { RETRY_MS_MAX, RETRY_MS_MIN, SHORTFALL_TEXT_MAX } from "./limits.ts";

/**
 * Why a replica knows that it lacks data of its primary, and when it tries again to get them. Such a replica must not
 * take over. A replica that is only behind, because its link is down, has no shortfall.
 *
 * Each attempt costs the primary a snapshot, and the cause of a failure is usually still there. So the waits double,
 * until a link has lasted as long as the longest of them.
 */
export class Shortfall {
  /** One line of printable text, for the log and INFO. Null: nothing is known to be missing. */
  reason: string | null = null;
  /** True if keys were left out of the last data set. The stream does not bring them. */
  hasGaps = false;
  failures = 0;
  retryAtMs = 0;
  private linkUpMs: number | null = null;

  note(reason: string): void {
    this.reason = printable(reason.slice(0, SHORTFALL_TEXT_MAX), (found) =>
      "?".repeat(found.length),
    );
  }

  /** Notes a failed attempt. Returns how many milliseconds the next one waits; 0 after the first. */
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

  /** Another primary may have other data. */
  endWait(): void {
    this.failures = 0;
    this.retryAtMs = 0;
  }

  /** The data of a primary is complete by definition. */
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
  "a client has written to it. It gets all data within a day, or at once after CLIENT KILL TYPE master";
