/** The type of the data that the `Chart` component draws. */

/** Null is a gap. The line passes over undefined. */
type Column = readonly (number | null | undefined)[];

export interface Drawing {
  /** Seconds since 1970, or plain numbers. */
  readonly times: readonly number[];
  readonly columns: readonly Column[];
  readonly timeRange: readonly [number, number];
  timeText(time: number, step: number): string;
  /** The axis of values reaches from the first to the last. */
  readonly ticks: readonly number[];
  tickText(value: number): string;
  readonly tickWidth: number;
}
