/** The node's clock. Code under `src/node` reads the time only through this interface. */
export interface Clock {
  /** Milliseconds with a fraction, which nobody can set. They begin far above 0, which stands for "long ago". */
  monotonicMs(): number;
  /** The time for timeouts: the whole milliseconds of `monotonicMs`. */
  steadyMs(): number;
  /** The wall clock time minus `steadyMs`. */
  readonly wallOffsetMs: number;
  /** Converts a reading of `monotonicMs` to wall clock time: whole milliseconds since 1970. */
  wallMs(monotonicMs: number): number;
  /** Returns the wall clock time: whole milliseconds since 1970. */
  nowMs(): number;
  /** Returns the wall clock time: whole microseconds since 1970. */
  nowMicroseconds(): number;
  /** Returns the system's wall clock as it is, with all its jumps. Unlike `steadyMs`, it runs on during a suspend. */
  systemMs(): number;
  /** Adjusts to a system clock that was changed. Called by the cron. */
  resync(): void;
  /**
   * From now on, the wall clock is that of a site, by which the machine has started at `bootMs`. It ignores jumps of
   * the system's. Returns how far the system's clock is ahead, or undefined if that cannot be found now.
   */
  follow(bootMs: number): number | undefined;
  /** Returns when the machine has started by the present wall clock, or undefined if that cannot be found. */
  bootMs(): number | undefined;
}
