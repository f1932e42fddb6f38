/** Prepares time series for the chart: marks gaps, aligns the series on common timestamps, and computes the axes. */
import { countText } from "../../../base/text/format.ts";
import type { Drawing } from "../parts/drawing.ts";
import { byTime, type Curve, type Curves, dayMs, type Point } from "./series.ts";
import { exactTtlText } from "./whole-key.ts";

/** A pause of more than so many usual steps is a gap. */
const gapSteps = 5;
const datesEndMs = Date.UTC(9999, 0);

/** Returns the points, and one without a value in each gap and at the end. */
export function withGaps({ points, bucket }: Curve): Point[] {
  const pauses = points.slice(1).map(({ time }, at) => Number(time - points[at]!.time));
  const steps = pauses.map((pause, at) => pause / points[at]!.count).sort((a, b) => a - b);
  const pauseMax = Number(bucket) + gapSteps * (steps[(steps.length - 1) >> 1] ?? 0);
  return points.flatMap((point, at) =>
    (pauses[at] ?? Infinity) > pauseMax
      ? [point, { time: point.time + (bucket || 1n), low: NaN, high: NaN, count: 0, last: NaN }]
      : [point],
  );
}

/** Times before 1971 or from the year 9999 are in another unit, or just count. */
export function hasDates(newest: bigint): boolean {
  return newest >= 365 * dayMs && newest < datesEndMs;
}

/** `2026-03-01 14:05:09` in the browser's time zone, and milliseconds if there are any. */
function dateText(timeMs: number): string {
  const local = new Date(timeMs - new Date(timeMs).getTimezoneOffset() * 60_000);
  return local
    .toISOString()
    .replace("T", " ")
    .replace(/(\.000)?Z/, "");
}

export function timeText(time: bigint, isDate: boolean): string {
  return isDate ? dateText(Number(time)) : `${time}`;
}

export function lengthText(lengthMs: number): string {
  return lengthMs % 1000 === 0 ? exactTtlText(lengthMs) : `${countText(lengthMs)} ms`;
}

/** The part of a date that tells ticks apart. Midnight shows its day. */
function dateTickText(seconds: number, step: number): string {
  const [day = "", clock = ""] = dateText(Math.round(seconds * 1000)).split(" ");
  if (step >= 86_400 || clock === "00:00:00") return day;
  return step < 60 ? clock : clock.slice(0, 5);
}

/** Drops the noise of arithmetic, and writes long rows of zeros as a power. */
function tickNumberText(value: number): string {
  const round = Number(value.toPrecision(14));
  return /0{7}/.test(`${round}`) && `${round}`.length > round.toExponential().length
    ? round.toExponential()
    : `${round}`;
}

/** Returns a round step. The `count` multiples of it from the `first` enclose the values. */
export function scaleOf(values: readonly number[]): { step: number; first: number; count: number } {
  const [low, high] = values.length === 0 ? [0, 1] : [Math.min(...values), Math.max(...values)];
  const size = Math.max(-low, high);
  // The difference of two doubles may overflow, or be too small for the digits of a tick.
  const least = Math.max(low === high ? size / 10 || 1 : high / 6 - low / 6, size / 1e12, 1e-300);
  const power = 10 ** Math.floor(Math.log10(least));
  const step = power * ([1, 2, 5].find((factor) => factor * power >= least) ?? 10);
  const margin = low === high ? 0.5 : 0;
  const first = Math.floor(low / step - margin);
  return { step, first, count: Math.max(2, Math.ceil(high / step + margin) - first + 1) };
}

export function numbersIn({ points }: Curve): number[] {
  return points.flatMap(({ low, high }) => [low, high]).filter(Number.isFinite);
}

export interface Layout {
  /** Each curve has two columns: its highest values, and its lowest. */
  readonly drawing: Drawing;
  /** One for each row of the drawing. */
  readonly times: readonly bigint[];
  /** For each curve, its points and gaps. */
  readonly lines: readonly (readonly Point[])[];
}

/**
 * uPlot fails on numbers that are huge or very close. So it gets values in ticks, and huge times from their beginning.
 */
export function layoutOf(all: Curves): Layout {
  const { curves, from, to } = all;
  const lines = curves.map(withGaps);
  const starts = new Set(lines.flat().map(({ time }) => time));
  const times = [...starts].filter((time) => time <= to).sort(byTime);
  const isTime = hasDates(to);
  const origin = to < datesEndMs ? 0n : from;
  const placeOf = (time: bigint): number => Number(time - origin) / (isTime ? 1000 : 1);
  const countTickText = (at: number): string =>
    Number.isInteger(at) && at >= 0 ? `${origin > 0 ? "+" : ""}${tickNumberText(at)}` : "";
  const { step, first, count } = scaleOf(curves.flatMap(numbersIn));
  const heightOf = (value: number): number | null =>
    Number.isFinite(value) ? value / step - first : null;
  const columns = lines.flatMap((line) =>
    (["high", "low"] as const).map((side) => {
      const heights = new Map(line.map((point) => [point.time, heightOf(point[side])]));
      return times.map((time) => heights.get(time));
    }),
  );
  const texts = Array.from({ length: count }, (_, at) => tickNumberText((first + at) * step));
  const margin = from === to ? 1 : 0;
  const drawing: Drawing = {
    times: times.map(placeOf),
    columns,
    timeRange: [placeOf(from) - margin, placeOf(to) + margin],
    timeText: isTime ? dateTickText : countTickText,
    ticks: [...texts.keys()],
    tickText: (tick) => texts[tick] ?? "",
    tickWidth: 30 + 7 * Math.max(...texts.map(({ length }) => length)),
  };
  return { drawing, times, lines };
}
