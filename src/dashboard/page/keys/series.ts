/** Reads time series for drawing. Times are big integers, since a series may count in nanoseconds. */
import { seriesPointsMax } from "../../../base/limits.ts";
import { fieldsOf, type Reply } from "../../../resp/reply.ts";
import { escapedText, unescaped } from "./escapes.ts";
import { inNaturalOrder } from "./search.ts";
import { accepted, type Store } from "./store.ts";

/** A sample, or the samples of a bucket that begins at this time. The values are NaN if none is a number. */
export interface Point {
  readonly time: bigint;
  readonly low: number;
  readonly high: number;
  readonly count: number;
  readonly last: number;
}

export interface Curve {
  readonly key: string;
  /** 0 if the points are single samples. */
  readonly bucket: bigint;
  readonly points: readonly Point[];
}

export interface Extent {
  readonly from: bigint;
  readonly to: bigint;
  /** There are samples in the past, and others far in the future. */
  readonly runsIntoFuture: boolean;
}

export interface Curves extends Extent {
  readonly curves: readonly Curve[];
}

export const dayMs = 86_400_000;

/** A mean would hide spikes. With `countall`, a bucket that has only NaN appears, too. */
const aggregators = "min,max,countall,last";

export function byTime(left: bigint, right: bigint): number {
  return Number(left - right);
}

/**
 * `ends` has the oldest and newest time of each series. A span ends at the newest, so a sensor that has stopped shows
 * its last samples.
 */
export function extentOf(ends: readonly bigint[], spanMs: number, nowMs: number): Extent {
  const sorted = ends.toSorted(byTime);
  const oldest = sorted[0] ?? 0n;
  const newest = sorted.at(-1) ?? 0n;
  const runsIntoFuture = oldest <= nowMs && newest > nowMs + dayMs;
  if (spanMs === Infinity) return { from: oldest, to: newest, runsIntoFuture };
  // One sample from a wrong clock must not push all others out of each span.
  const to = runsIntoFuture ? BigInt(Math.floor(nowMs)) : newest;
  return { from: to > spanMs ? to - BigInt(spanMs) : 0n, to, runsIntoFuture };
}

/** Returns a length that gives few enough buckets, in whole days, hours, minutes or seconds. */
function bucketOf({ from, to }: Extent): bigint {
  const least = (to - from) / BigInt(seriesPointsMax) + 1n;
  const unit = BigInt([dayMs, 3_600_000, 60_000, 1000].find((ms) => ms <= least) ?? 1);
  return ((least + unit - 1n) / unit) * unit;
}

/** Returns undefined if the series have no samples. */
export async function readCurves(
  store: Store,
  keys: readonly string[],
  spanMs: number,
  nowMs: number,
): Promise<Curves | undefined> {
  const ends = (await store.ask(keys.map((key) => ["TS.INFO", key])))
    .map((reply) => fieldsOf(accepted(reply)))
    .filter((info) => info.get("totalSamples")?.text !== "0")
    .flatMap((info) => ["firstTimestamp", "lastTimestamp"].map((name) => info.get(name)))
    .map((time) => BigInt(time?.text ?? 0));
  if (ends.length === 0) return undefined;
  const extent = extentOf(ends, spanMs, nowMs);
  const from = `${extent.from}`;
  const to = `${extent.to}`;
  const read = async (names: readonly string[], ...options: string[]): Promise<Point[][]> =>
    (await store.ask(names.map((key) => ["TS.RANGE", key, from, to, ...options]))).map((reply) =>
      accepted(reply).items.map(pointOf),
    );
  const samples = await read(keys, "COUNT", `${seriesPointsMax + 1}`);
  const dense = keys.filter((_, at) => samples[at]!.length > seriesPointsMax);
  const bucket = bucketOf(extent);
  const buckets = await read(dense, "ALIGN", from, "AGGREGATION", aggregators, `${bucket}`);
  const curves = keys.map((key, at) => {
    const points = buckets[dense.indexOf(key)];
    return points ? { key, bucket, points } : { key, bucket: 0n, points: samples[at]! };
  });
  return { ...extent, curves };
}

function pointOf({ items: [time, low, high = low, count, last = low] }: Reply): Point {
  return {
    time: BigInt(time!.text),
    low: Number(low!.text),
    high: Number(high!.text),
    count: Number(count?.text ?? 1),
    last: Number(last!.text),
  };
}

/**
 * Returns the filter for one label, as a user would type it. Undefined if the syntax of filters cannot name this label.
 */
export function filterFor(name: string, value: string): string | undefined {
  if (/=|!$/.test(name)) return undefined;
  return escapedText(`${name}=${value}`).replaceAll(" ", "\\x20");
}

/** `typed` has filters, separated by spaces. */
export async function findSeries(store: Store, typed: string): Promise<string[]> {
  const filters = (typed.match(/\S+/g) ?? []).map((word) => unescaped(word) ?? "");
  if (!filters.every((word) => word.includes("=")) || !filters.some((word) => /[^!]=./s.test(word)))
    throw new Error(
      "Filters look like room=hall, room=(hall,attic) or unit!=K. At least one must have the form label=value.",
    );
  const { items } = await store.read(["TS.QUERYINDEX", ...filters]);
  return items.map(({ text }) => text).sort(inNaturalOrder);
}
