/** Iterates over the samples of a time series within a time range. Only one iteration can be active at a time. */
import { SAMPLE, SAMPLES_BYTES, Sample } from "./chunk";
import { Series } from "./series";
import { Summary } from "./summary";

/** The samples of the current chunk. Changes of a series use the buffer, too. */
export const decoded: usize = memory.data(SAMPLES_BYTES, 16);

export class Walk {
  private static series: usize = 0;
  private static earliest: i64 = 0;
  private static latest: i64 = 0;
  /** The chunk to decode next. */
  private static index: u32 = 0;
  /** The next sample, the place after the last one of this chunk, and the distance between two: negative in reverse. */
  private static at: usize = 0;
  private static end: usize = 0;
  private static step: isize = 0;

  /** Both ends are included. */
  static begin(series: Series, from: i64, to: i64, isReverse: bool = false): void {
    Walk.series = series.ptr;
    Walk.earliest = from;
    Walk.latest = to;
    Walk.at = Walk.end = 0;
    Walk.step = isReverse ? -(<isize>SAMPLE) : <isize>SAMPLE;
    if (from > to) Walk.index = u32.MAX_VALUE;
    else if (!isReverse) Walk.index = series.chunkFrom(from);
    else Walk.index = to >= series.newest ? series.chunkCount - 1 : series.chunkFrom(to);
  }

  /** Returns the address of the next sample, or 0. */
  @inline static next(): usize {
    if (Walk.at == Walk.end && !Walk.decodeNext()) return 0;
    const at = Walk.at;
    Walk.at = at + Walk.step;
    return at;
  }

  /** Returns the sample that follows this one in the current chunk, or 0. The walk does not advance. */
  @inline static peekAfter(at: usize): usize {
    return at + Walk.step == Walk.end ? 0 : at + Walk.step;
  }

  /** Passes the next samples of the current chunk, as far as `Summary.addRun` takes them. Returns their count. */
  static addRunTo(summary: Summary, from: i64, to: i64, hasVariance: bool, hasLine: bool): i32 {
    const start = Walk.at;
    Walk.at = summary.addRun(start, Walk.end, Walk.step, from, to, hasVariance, hasLine);
    return abs(<i32>(Walk.at - start)) / SAMPLE;
  }

  private static decodeNext(): bool {
    const series = Series.at(Walk.series);
    const isReverse = Walk.step < 0;
    while (Walk.index < series.chunkCount) {
      const chunk = series.chunkAt(Walk.index);
      if (isReverse ? chunk.lastTime < Walk.earliest : chunk.firstTime > Walk.latest) return false;
      Walk.index += isReverse ? -1 : 1;
      const all = chunk.decode(decoded);
      const first = firstFrom(Walk.earliest, all);
      const end = firstAfter(Walk.latest, all);
      if (first == end) continue;
      Walk.at = isReverse ? end - SAMPLE : first;
      Walk.end = isReverse ? first - SAMPLE : end;
      return true;
    }
    return false;
  }
}

/** Returns the first of the decoded samples that is later than `time`, or `end`. */
export function firstAfter(time: i64, end: usize): usize {
  let low = decoded;
  while (low < end) {
    const middle = low + (((end - low) >> 1) & ~(SAMPLE - 1));
    if (Sample.at(middle).time <= time) low = middle + SAMPLE;
    else end = middle;
  }
  return low;
}

export function firstFrom(time: i64, end: usize): usize {
  return time <= 0 ? decoded : firstAfter(time - 1, end);
}

/** Returns the first sample of a walk, or 0. It is valid until the next walk or change. */
export function firstSample(series: Series, from: i64, to: i64, isReverse: bool = false): usize {
  Walk.begin(series, from, to, isReverse);
  return Walk.next();
}

/** A search for a number gives up after so many NaNs, because it is done in one step. */
const NAN_RUN_MAX: u32 = 16384;

/** As `firstSample`, but skips NaN. */
export function firstNumber(series: Series, from: i64, to: i64, isReverse: bool): usize {
  Walk.begin(series, from, to, isReverse);
  for (let skipped: u32 = 0; skipped < NAN_RUN_MAX; skipped++) {
    const at = Walk.next();
    if (at == 0 || !F64.isNaN(Sample.at(at).value)) return at;
  }
  return 0;
}

export function numberAfter(series: Series, time: i64): usize {
  return time >= series.newest ? 0 : firstNumber(series, time + 1, series.newest, false);
}

/** Both ends are included. Decodes at most two chunks. */
export function countSamples(series: Series, from: i64, to: i64): i64 {
  let count: i64 = 0;
  for (let index = series.chunkFrom(from); index < series.chunkCount && from <= to; index++) {
    const chunk = series.chunkAt(index);
    if (chunk.firstTime > to) break;
    if (chunk.firstTime >= from && chunk.lastTime <= to) count += chunk.count;
    else {
      const end = chunk.decode(decoded);
      count += (firstAfter(to, end) - firstFrom(from, end)) / SAMPLE;
    }
  }
  return count;
}

/** Both ends are included. Decodes at most one chunk. */
export function hasSamples(series: Series, from: i64, to: i64): bool {
  const index = series.chunkFrom(from);
  if (index == series.chunkCount) return false;
  return series.chunkAt(index).lastTime <= to || countSamples(series, from, to) > 0;
}
