import type { Configuration } from "../../config/configuration.ts";

/**
 * Slows loading and saving down as `key-load-delay`, `rdb-key-save-delay` and `loading-process-events-interval-bytes`
 * say. These directives are for tests that need a long load or save, such as those of Redis.
 */
export class Pace {
  /** Accumulates delays until they add up to a whole millisecond. */
  private owedMs = 0;

  constructor(
    private readonly configuration: Configuration,
    private readonly system: {
      after(milliseconds: number, action: () => void): void;
      sleepSync(milliseconds: number): void;
    },
  ) {}

  /** Returns how many bytes to load before checking the clock again, at most `usual`. */
  loadBytes(usual: number): number {
    return Math.min(usual, this.configuration.get("loading-process-events-interval-bytes"));
  }

  /** Sleeps for the `key-load-delay` of this many loaded keys or commands. */
  afterLoading(keys: number): void {
    const milliseconds = this.delayMs(this.configuration.get("key-load-delay"), keys);
    if (milliseconds > 0) this.system.sleepSync(milliseconds);
  }

  /** True if `rdb-key-save-delay` adds a delay for each saved key. */
  get savesSlowly(): boolean {
    return this.configuration.get("rdb-key-save-delay") !== 0;
  }

  /**
   * Applies the `rdb-key-save-delay` of this many saved keys: sleeps, or schedules `next` after the delay if it is
   * given. Returns false, without calling `next`, if no delay is due.
   */
  afterSaving(keys: number, next?: () => void): boolean {
    const milliseconds = this.delayMs(this.configuration.get("rdb-key-save-delay"), keys);
    if (milliseconds === 0) return false;
    if (next === undefined) this.system.sleepSync(milliseconds);
    else this.system.after(milliseconds, next);
    return true;
  }

  /** A negative delay of -n stands for one microsecond after every n-th key (`debugDelay` in Redis). */
  private delayMs(microseconds: number, keys: number): number {
    this.owedMs += (microseconds < 0 ? keys / -microseconds : keys * microseconds) / 1000;
    const dueMs = Math.floor(this.owedMs);
    this.owedMs -= dueMs;
    return dueMs;
  }
}
