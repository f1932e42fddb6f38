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

const shownUnits = ["d", "h", "min", "s", "ms"] as const;

/** `500 ms`, `1 min 30 s`, `1 d 2 h 5 s`, rounded down to a multiple of `stepMs`. `parseDuration` reads this form. */
export function exactDurationText(ms: number, stepMs = 1): string {
  let restMs = ms - (ms % stepMs);
  const parts = shownUnits.flatMap((unit) => {
    const amount = Math.floor(restMs / unitMs[unit]);
    restMs %= unitMs[unit];
    return amount > 0 ? [`${amount} ${unit}`] : [];
  });
  return parts.join(" ") || "0 s";
}

/** Leaves out the units that are too small to matter: `45 s`, `3 min`, `2 h 5 min`, `4 d 1 h`. */
export function durationText(seconds: number): string {
  const ms = Math.max(0, seconds * 1000);
  const stepMs = ms < unitMs.min ? unitMs.s : ms < dayMs ? unitMs.min : unitMs.h;
  return exactDurationText(ms, stepMs).replace(/^\d{4,}/, (days) =>
    Number(days).toLocaleString("en-US"),
  );
}
