/**
 * Records the time intervals of a series that received late (out-of-order) writes, for TS.MARKS LATE. The intervals are
 * sorted by start time and may overlap. Each new mark (TS.MARK) starts a new generation, and only intervals of the same
 * generation are merged, so a mark never reports late writes from before its creation.
 */
import { LATE_MAX, Marks } from "./marks";
import { Series } from "./series";
import { hasSamples } from "./walk";

/**
 * Records a late write. Samples before `visibleFrom` must not affect the result, because a replica may not have them.
 */
export function recordLate(series: Series, from: i64, to: i64, visibleFrom: i64): void {
  let marks = Marks.at(series.marks);
  marks.widen(from, to);
  const generation = <u8>marks.count;
  let previous = -1;
  let index = 0;
  for (; index < <i32>marks.lateCount && marks.lateAt(index).from <= from; index++) {
    if (marks.lateAt(index).generation != generation) continue;
    if (marks.lateAt(index).to >= to) return;
    previous = index;
  }
  marks = marks.insertLate(index, from, to, generation);
  series.marks = marks.ptr;
  // A run of consecutive samples takes only one interval, in whichever order it is written.
  const next = nextOfGeneration(marks, index);
  if (next >= 0 && isAdjacent(series, to, marks.lateAt(next).from, visibleFrom))
    merge(marks, index, next);
  if (previous >= 0 && isAdjacent(series, marks.lateAt(previous).to, from, visibleFrom))
    merge(marks, previous, index);
  if (<u32>marks.lateCount > LATE_MAX) mergeLeastUseful(marks);
}

/** Returns whether no visible sample lies between the end of one interval and the start of the next. */
export function isAdjacent(series: Series, end: i64, start: i64, visibleFrom: i64): bool {
  return start <= end || !hasSamples(series, max(end + 1, visibleFrom), start - 1);
}

/** Replaces the intervals by the single interval of each mark. This is for files that have no details. */
export function deriveLate(marks: Marks): Marks {
  marks.lateCount = 0;
  let offset: u32 = offsetof<Marks>();
  for (let generation: u8 = 1; offset < marks.size; generation++) {
    const mark = marks.markAt(offset);
    offset = <u32>(mark.next.ptr - marks.ptr);
    if (mark.from < 0) continue;
    let index = <i32>marks.lateCount;
    while (index > 0 && marks.lateAt(index - 1).from > mark.from) index--;
    marks = marks.insertLate(index, mark.from, mark.to, generation);
  }
  return marks;
}

/** Returns the index of the next interval with the same generation, or -1. */
function nextOfGeneration(marks: Marks, index: i32): i32 {
  for (let next = index + 1; next < <i32>marks.lateCount; next++) {
    if (marks.lateAt(next).generation == marks.lateAt(index).generation) return next;
  }
  return -1;
}

function merge(marks: Marks, first: i32, second: i32): void {
  marks.lateAt(first).to = max(marks.lateAt(first).to, marks.lateAt(second).to);
  marks.removeLate(second);
}

/**
 * Merges the closest pair in the oldest generation that has a pair. One exists, since there are more intervals than
 * marks. The two newest generations rank equally, because the uplink usually asks about its second newest mark, which
 * sees both.
 */
function mergeLeastUseful(marks: Marks): void {
  let best = 0;
  let bestRank = i32.MAX_VALUE;
  let bestGap: i64 = 0;
  for (let index = 0; index < <i32>marks.lateCount; index++) {
    const next = nextOfGeneration(marks, index);
    if (next < 0) continue;
    const rank = min(<i32>marks.lateAt(index).generation, <i32>marks.count - 1);
    const gap = marks.lateAt(next).from - marks.lateAt(index).to;
    if (rank > bestRank || (rank == bestRank && gap >= bestGap)) continue;
    best = index;
    bestRank = rank;
    bestGap = gap;
  }
  merge(marks, best, nextOfGeneration(marks, best));
}
