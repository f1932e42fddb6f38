/**
 * Adds and deletes the samples of a time series. The caller must have checked that `Series.changeBytes` of memory are
 * available, and must hold the only reference to the series.
 *
 * Retention has two limits, which both follow from the samples, the rules and the holds alone:
 *
 *   visibleFrom   the newest timestamp minus the retention. Reads hide older samples.
 *   keptFrom      the second newest timestamp minus the retention, so that one sample from a wrong clock can be
 *                 deleted without loss. With compaction rules, it is rounded down to the start of its bucket, so
 *                 that a late sample can be aggregated with all other samples of that bucket.
 *
 * A hold (`holds.ts`) either makes `keptFrom` use an earlier, longer retention, or keeps a span of time before it.
 *
 * Other samples before `keptFrom` are freed in whole chunks, and a replica's chunk boundaries differ from ours. So no
 * result may depend on these samples: any operation that can move `keptFrom` back calls `dropOutdated` first.
 */

import { HoldCause, Stat } from "../../abi";
import { resize, usableSize } from "../../base/memory";
import { Stats } from "../../base/stats";
import { Appended, Chunk, encodeChunk, SAMPLE, SAMPLES_MAX, Sample } from "./chunk";
import { recordLate } from "./late";
import { Marks } from "./marks";
import { Rule } from "./rule";
import { Series } from "./series";
import { decoded, firstAfter, firstFrom, firstSample, hasSamples } from "./walk";

/** A chunk with so many samples grows no more. It only fills its allocation. */
const FULL: u32 = 1024;
const GROWTH_MIN: u32 = 24;

/** A retention of 0 is the longest. */
export function isShorter(retention: i64, other: i64): bool {
  return retention != 0 && (other == 0 || retention < other);
}

/** Returns the earliest time that this retention would show. */
export function retainedFrom(series: Series, retention: i64): i64 {
  return retention == 0 ? 0 : max<i64>(series.newest - retention, 0);
}

export function visibleFrom(series: Series): i64 {
  return retainedFrom(series, series.retention);
}

/** Returns the longest retention that the series can still return to. */
export function keptRetention(series: Series): i64 {
  let longest = series.retention;
  for (let index: u32 = 0; index < series.holdCount; index++) {
    const hold = series.holdAt(index);
    if (hold.cause == HoldCause.Retention && isShorter(longest, hold.retention))
      longest = hold.retention;
  }
  return longest;
}

export function keptFrom(series: Series): i64 {
  return keptFromWith(series, keptRetention(series));
}

/** Returns what `keptFrom` would be without holds. A replica that knows no holds has the same samples from there on. */
export function ordinarilyKeptFrom(series: Series): i64 {
  return keptFromWith(series, series.retention);
}

/** Tells the host that a result depends on hidden samples, so that replicas without them get a full copy. */
export function noteRepair(): void {
  Stats.set(Stat.SeriesRepaired, 1);
}

/** Called after a change to a series that had holds, with the two limits from before that change. */
export function noteReturned(series: Series, wasKept: i64, wasVisible: i64): void {
  const kept = ordinarilyKeptFrom(series);
  const visible = visibleFrom(series);
  if (kept < wasKept && hasSamples(series, kept, wasKept - 1)) noteRepair();
  if (visible < wasVisible && hasSamples(series, visible, wasVisible - 1)) noteRepair();
}

function keptFromWith(series: Series, retention: i64): i64 {
  if (retention == 0) return 0;
  const second = firstSample(series, 0, series.newest - 1, true);
  const time: i64 = second == 0 ? 0 : max<i64>(Sample.at(second).time - retention, 0);
  let from = time;
  for (let at = series.rules; at != 0; at = Rule.at(at).next) {
    from = min(from, Rule.at(at).bucketOf(time));
  }
  return max<i64>(from, 0);
}

export function dropOutdated(series: Series): void {
  forEachOutdatedSpan(series, removeSamples);
}

/** Frees only whole chunks, and so needs no memory. */
export function dropOutdatedChunks(series: Series): void {
  forEachOutdatedSpan(series, removeWholeChunks);
}

function forEachOutdatedSpan(
  series: Series,
  visit: (series: Series, from: i64, to: i64) => void,
): void {
  const kept = keptFrom(series);
  for (let from: i64 = 0; from < kept;) {
    let heldFrom = kept;
    let heldEnd = kept;
    for (let index: u32 = 0; index < series.holdCount; index++) {
      const hold = series.holdAt(index);
      if (hold.after <= from || hold.from >= heldFrom) continue;
      heldFrom = hold.from;
      heldEnd = hold.after;
    }
    if (from < heldFrom) visit(series, from, heldFrom - 1);
    from = heldEnd;
  }
}

function removeWholeChunks(series: Series, from: i64, to: i64): void {
  let first = series.chunkFrom(from);
  const end = series.chunkFrom(to + 1);
  if (first < end && series.chunkAt(first).firstTime < from) first++;
  series.removeChunks(first, end);
}

/** Adds a sample, or replaces the one with this time. */
export function putSample(series: Series, time: i64, value: f64): void {
  const count = series.count;
  const isNewest = count == 0 || time > series.newest;
  if (isNewest) append(series, time, value);
  else putAmongOthers(series, time, value);
  if (series.marks != 0) markWritten(series, time, isNewest || series.count > count);
  if (time < series.newest) return;
  series.newest = time;
  series.newestValue = value;
}

/** Gives an existing sample another value, without telling the marks. */
export function replaceValue(series: Series, time: i64, value: f64): void {
  putAmongOthers(series, time, value);
  if (time == series.newest) series.newestValue = value;
}

/** The series must have marks. */
export function markWritten(series: Series, time: i64, isNew: bool): void {
  if (Marks.at(series.marks).record(time, isNew))
    recordLate(series, time, time, visibleFrom(series));
}

function putAmongOthers(series: Series, time: i64, value: f64): void {
  const index = series.chunkFrom(time);
  const chunk = series.chunkAt(index);
  const isInPlace = time == chunk.lastTime && chunk.users == 1 && chunk.replaceLast(value);
  if (!isInPlace) insert(series, index, time, value);
}

function append(series: Series, time: i64, value: f64): void {
  const index = series.chunkCount - 1;
  if (series.count == 0) return beginChunk(series, time, value);
  let chunk = series.chunkAt(index);
  const count = <u32>chunk.count + 1;
  // The codes are chosen anew at 4, 16, 64, 256 and 1 024 samples.
  const isDue = (count & (count - 1)) == 0 && (ctz(count) & 1) == 0;
  if (!isDue && chunk.users == 1 && count <= SAMPLES_MAX) {
    const bytes = usableSize(chunk.ptr);
    let result = chunk.append(time, value, bytes);
    if (result == Appended.NoRoom && count < FULL) {
      chunk = Chunk.at(resize(chunk.ptr, bytes, bytes + (bytes >> 3) + GROWTH_MIN));
      series.setChunk(index, chunk);
      result = chunk.append(time, value, usableSize(chunk.ptr));
    }
    if (result == Appended.Done) {
      series.count++;
      return;
    }
  }
  if (count <= FULL) insert(series, index, time, value);
  else beginChunk(series, time, value);
}

function beginChunk(series: Series, time: i64, value: f64): void {
  dropOutdatedChunks(series);
  Sample.at(decoded).time = time;
  Sample.at(decoded).value = value;
  series.insertChunk(series.chunkCount, encodeChunk(decoded, 1));
}

/**
 * Begins to append many samples, which the caller writes from the returned address on. It is after those of a short
 * last chunk.
 */
export function beginMany(series: Series): usize {
  const last = series.chunkCount - 1;
  if (series.count == 0 || <u32>series.chunkAt(last).count >= FULL >> 1) return decoded;
  const end = series.chunkAt(last).decode(decoded);
  series.removeChunks(last, last + 1);
  return end;
}

/**
 * Appends up to `SAMPLES_MAX` decoded samples. The last few may get a chunk of their own, which `beginMany` takes back.
 */
export function endMany(series: Series, end: usize): void {
  if (end == decoded) return;
  for (let at = decoded; at < end;) {
    const count = <u32>(end - at) / SAMPLE;
    const chunk = encodeChunk(at, count, count >= FULL);
    series.insertChunk(series.chunkCount, chunk);
    at += <u32>chunk.count * SAMPLE;
  }
  series.newest = Sample.at(end - SAMPLE).time;
  series.newestValue = Sample.at(end - SAMPLE).value;
}

function insert(series: Series, index: u32, time: i64, value: f64): void {
  let end = series.chunkAt(index).decode(decoded);
  const at = firstFrom(time, end);
  if (at == end || Sample.at(at).time != time) {
    memory.copy(at + SAMPLE, at, end - at);
    end += SAMPLE;
  }
  Sample.at(at).time = time;
  Sample.at(at).value = value;
  rewrite(series, index, end);
}

/** Replaces a chunk by the decoded samples up to `end`: by two chunks, one or none. */
function rewrite(series: Series, index: u32, end: usize): void {
  const count = <u32>(end - decoded) / SAMPLE;
  const first = count > SAMPLES_MAX ? count >> 1 : count;
  const old = series.chunkAt(index);
  if (count == 0) return series.removeChunks(index, index + 1);
  series.count += <i64>first - old.count;
  old.release();
  series.setChunk(index, encodeChunk(decoded, first));
  if (first < count)
    series.insertChunk(index + 1, encodeChunk(decoded + first * SAMPLE, count - first));
}

/** Both ends are included. */
export function deleteSamples(series: Series, from: i64, to: i64): void {
  if (from > series.newest) return;
  dropOutdated(series);
  const wasVisible = visibleFrom(series);
  const wasKept: i64 = series.holds == 0 ? 0 : ordinarilyKeptFrom(series);
  removeSamples(series, from, to);
  const newest = firstSample(series, 0, i64.MAX_VALUE, true);
  series.newest = newest == 0 ? 0 : Sample.at(newest).time;
  series.newestValue = newest == 0 ? 0 : Sample.at(newest).value;
  markUncovered(series, wasVisible);
  if (series.holds != 0) noteReturned(series, wasKept, wasVisible);
}

/** Marks the samples that a change has brought back into retention as late: a reader may have passed them. */
export function markUncovered(series: Series, wasVisible: i64): void {
  if (series.marks == 0 || series.count == 0 || visibleFrom(series) >= wasVisible) return;
  const first = firstSample(series, visibleFrom(series), wasVisible - 1);
  if (first == 0) return;
  const from = Sample.at(first).time;
  const to = Sample.at(firstSample(series, from, wasVisible - 1, true)).time;
  recordLate(series, from, to, visibleFrom(series));
}

function removeSamples(series: Series, from: i64, to: i64): void {
  if (from > to) return;
  let index = series.chunkFrom(from);
  while (index < series.chunkCount && series.chunkAt(index).firstTime <= to) {
    const chunk = series.chunkAt(index);
    if (chunk.firstTime >= from && chunk.lastTime <= to) {
      series.removeChunks(
        index,
        to == i64.MAX_VALUE ? series.chunkCount : series.chunkFrom(to + 1),
      );
      continue;
    }
    const end = chunk.decode(decoded);
    const gap = firstFrom(from, end);
    const rest = firstAfter(to, end);
    memory.copy(gap, rest, end - rest);
    if (gap != rest) rewrite(series, index, gap + (end - rest));
    index++;
  }
}
