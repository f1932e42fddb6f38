/** The node's clock. Code under `src/node` reads the time only through this interface. */
export interface Clock {
  /** Milliseconds with a fraction, from an arbitrary start; never decreases. */
  monotonicMs(): number;
  /**
   * The time for timeouts: whole milliseconds of the monotonic clock, which nobody can set. It begins far above 0, which
   * stands for "long ago".
   */
  steadyMs(): number;
  /** The wall clock time minus `steadyMs`. */
  readonly wallOffsetMs: number;
  /** Converts a reading of `monotonicMs` to wall clock time: whole milliseconds since 1970. */
  wallMs(monotonicMs: number): number;
  /** Returns the wall clock time: whole milliseconds since 1970. */
  nowMs(): number;
  /** Returns the wall clock time: whole microseconds since 1970. */
  nowMicroseconds(): number;
  /** Adjusts to a system clock that was changed. Called by the cron. */
  resync(): void;
}
