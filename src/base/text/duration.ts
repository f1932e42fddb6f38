/** Parses and formats durations. */

export const dayMs = 86_400_000;

export const unitMs = { ms: 1, s: 1000, m: 60_000, min: 60_000, h: 3_600_000, d: dayMs } as const;

/** What a number without a unit can mean. */
export type BareUnit = "ms" | "s";

/**
 * Returns the whole milliseconds of a text such as `500ms`, `1.5s` or `1 d 12 h`, or undefined if it is no duration.
 */
export function parseDuration(typed: string, bareUnit: BareUnit): number | undefined {
  const text = /^[\d.]+$/.test(typed) ? typed + bareUnit : typed;
  let sum = 0;
  let length = 0;
  for (const [part, amount, unit] of text.matchAll(/(\d+(?:\.\d+)?)\s*(ms|min|[smhd])\s*/gy)) {
    sum += Number(amount) * unitMs[unit as keyof typeof unitMs];
    length += part.length;
  }
  // Less than a millisecond must not become zero, which often means "no limit".
  const isInRange = (sum === 0 || sum >= 1) && sum <= Number.MAX_SAFE_INTEGER;
  return length > 0 && length === text.length && isInRange ? Math.round(sum) : undefined;
}

/** Writes a duration exactly, as an option takes it: `10ms`, `90s`, `24h`. */
export function shortDuration(ms: number): string {
  const unit = (["h", "m", "s"] as const).find((each) => ms > 0 && ms % unitMs[each] === 0) ?? "ms";
  return `${ms / unitMs[unit]}${unit}`;
}

/** `45 s`, `3 min`, `2 h 5 min`, `4 d 1 h`. */
export function durationText(seconds: number): string {
  const whole = Math.max(0, Math.floor(seconds));
  const minutes = Math.floor(whole / 60);
  const hours = Math.floor(minutes / 60);
  const pair = (first: string, rest: number, unit: string): string =>
    rest === 0 ? first : `${first} ${rest} ${unit}`;
  if (minutes === 0) return `${whole} s`;
  if (hours === 0) return `${minutes} min`;
  if (hours < 24) return pair(`${hours} h`, minutes % 60, "min");
  return pair(`${Math.floor(hours / 24).toLocaleString("en-US")} d`, hours % 24, "h");
}
