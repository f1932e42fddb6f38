/** TS.MARK and TS.MARKS, with which a tool that forwards a series learns which samples were written late. */
import { HoldCause } from "../../abi";
import { Arg, argc, closeReplyGap, openReplyGap } from "../../base/frame";
import { Journal } from "../../keyspace/journal";
import { currentDatabase } from "../../keyspace/keyspace";
import { replyArray, replyBulk, replyInt, replyNull, replySyntaxError } from "../../protocol/reply";
import { keptRetention, retainedFrom, visibleFrom } from "../../structures/series/change";
import { Sample } from "../../structures/series/chunk";
import { isAdjacent } from "../../structures/series/late";
import { isMark, MARKS_BYTES_MAX, MARKS_MAX, Marks } from "../../structures/series/marks";
import { Series } from "../../structures/series/series";
import { countSamples, firstSample, Walk } from "../../structures/series/walk";
import { DirtyCount } from "../dirty";
import {
  boundAt,
  changeQuietly,
  ensureRoom,
  findSeries,
  naturalAt,
  refuse,
  seriesOf,
  shownFrom,
} from "./common";
import { isOwnWrite } from "./hiding";
import { replyValue } from "./replies";

/** SAMPLES replies in one step, so it returns at most this many. */
const PAGE_MAX: i64 = 16384;

/** Returns the earliest time of a sample that is visible, or hidden by a jump, a shorter retention or the clock. */
function hiddenFrom(series: Series): i64 {
  let from = retainedFrom(series, keptRetention(series));
  for (let index: u32 = 0; index < series.holdCount; index++) {
    const hold = series.holdAt(index);
    if (hold.cause == HoldCause.Jump) from = min(from, hold.from);
  }
  return from;
}

/** Counts the samples before `from`, which are mostly few, so that the length of the series does not matter. */
function countFrom(series: Series, from: i64): i64 {
  return series.count - countSamples(series, 0, from - 1);
}

/** Returns the offset of the mark that argument 3 names, or 0. */
function findNamedMark(series: Series): u32 {
  return series.marks == 0 ? 0 : Marks.at(series.marks).find(Arg.ptr(3), Arg.length(3));
}

export function mark(): void {
  const isAdd = Arg.is(2, "add");
  const isDel = Arg.is(2, "del");
  const hasCount = isAdd && argc == 6 && !isOwnWrite() && naturalAt(5) >= 0;
  if (isDel ? argc != 4 : !(isAdd || Arg.is(2, "set")) || (argc != 5 && !hasCount))
    return replySyntaxError();
  if (!isMark(Arg.ptr(3), Arg.length(3), isDel ? 0 : Arg.ptr(4), isDel ? 0 : Arg.length(4))) {
    refuse(
      "a mark's name must be 1 to 64 bytes long and its note at most 160, using only A-Z a-z 0-9 _ . : -",
    );
    return;
  }
  const e = findSeries(1, true);
  if (e == 0) return;
  const known = seriesOf(e);
  const offset = findNamedMark(known);
  if (isAdd == (offset != 0)) return replyInt(0);
  if (isAdd && known.marks != 0 && Marks.at(known.marks).count == MARKS_MAX) {
    refuse("a series can have at most 64 marks");
    return;
  }
  if (!ensureRoom(MARKS_BYTES_MAX, known.copyBytes)) return;
  const series = changeQuietly(e);
  if (series.marks == 0) beginMarks(series);
  else Journal.verbatim(currentDatabase().index);
  const marks = Marks.at(series.marks);
  if (isAdd) series.marks = marks.add(Arg.ptr(3), Arg.length(3), Arg.ptr(4), Arg.length(4)).ptr;
  else if (!isDel) series.marks = marks.setNote(offset, Arg.ptr(4), Arg.length(4)).ptr;
  else if (marks.count > 1) series.marks = marks.remove(offset).ptr;
  else series.dropMarks();
  DirtyCount.increment();
  replyInt(1);
}

/**
 * Prepares for the first mark, and journals the command. The count begins with the hidden samples, which a replica or a
 * file may not have. So if there are any, the journal gets the count as one more argument.
 */
function beginMarks(series: Series): void {
  const visible = countFrom(series, visibleFrom(series));
  let added = argc == 6 ? naturalAt(5) : visible;
  if (isOwnWrite()) added = countFrom(series, hiddenFrom(series));
  series.marks = Marks.make(series.count == 0 ? -1 : series.newest, added).ptr;
  if (!Journal.begin(currentDatabase().index, added == visible ? 5 : 6)) return;
  for (let index: u32 = 0; index < 5; index++) Journal.bytes(Arg.ptr(index), Arg.length(index));
  if (added != visible) Journal.int(added);
}

export function listMarks(): void {
  if (argc == 4 && Arg.is(2, "late")) return listLate();
  if (argc == 6 && Arg.is(2, "samples")) return listSamples();
  const withHidden = argc > 2 && Arg.is(argc - 1, "hidden");
  const others = withHidden ? argc - 1 : argc;
  const after: i64 = others == 2 ? -1 : naturalAt(2);
  if (others > 3 || (others == 3 && after < 0)) return replySyntaxError();
  const e = findSeries(1, false);
  if (e == 0) return;
  const series = seriesOf(e);
  const marks = Marks.at(series.marks);
  const from = max(withHidden ? hiddenFrom(series) : shownFrom(series), after + 1);
  const count = after == i64.MAX_VALUE ? 0 : countFrom(series, from);
  replyArray(5);
  replyInt(series.marks == 0 ? count : marks.added);
  replyInt(count);
  if (count == 0) replyInt(-1);
  else if (count == series.count) replyInt(series.chunkAt(0).firstTime);
  else replyInt(Sample.at(firstSample(series, from, series.newest)).time);
  replyInt(count == 0 ? -1 : series.newest);
  if (series.marks == 0) return replyArray(0);
  replyArray(marks.count);
  for (let each = marks.first; each.ptr < marks.end; each = each.next) {
    replyArray(4);
    replyBulk(each.name, each.nameLength);
    replyBulk(each.note, each.noteLength);
    replyInt(each.from);
    replyInt(each.to);
  }
}

/** Replies like TS.RANGE with COUNT, but includes the hidden samples. */
function listSamples(): void {
  const from = boundAt(3, "-");
  const to = boundAt(4, "+");
  const countMax = naturalAt(5);
  if (from < 0 || to < 0 || countMax < 1 || countMax > PAGE_MAX) return replySyntaxError();
  const e = findSeries(1, false);
  if (e == 0) return;
  const series = seriesOf(e);
  const gap = openReplyGap();
  let count: u32 = 0;
  Walk.begin(series, max(from, hiddenFrom(series)), to);
  for (let at = Walk.next(); at != 0 && <i64>count < countMax; at = Walk.next()) {
    replyArray(2);
    replyInt(Sample.at(at).time);
    replyValue(Sample.at(at).value);
    count++;
  }
  closeReplyGap(gap, count);
}

/** Replies the intervals that were written late since a mark was made, and joins those with no sample between them. */
function listLate(): void {
  const e = findSeries(1, false);
  if (e == 0) return;
  const series = seriesOf(e);
  const offset = findNamedMark(series);
  if (offset == 0) return replyNull();
  const marks = Marks.at(series.marks);
  const older = marks.countBefore(offset);
  const gap = openReplyGap();
  let count: u32 = 0;
  let end: i64 = -1;
  for (let index = 0; index < <i32>marks.lateCount; index++) {
    const interval = marks.lateAt(index);
    if (interval.generation <= older) continue;
    if (count == 0 || !isAdjacent(series, end, interval.from, shownFrom(series))) {
      if (count > 0) replyInt(end);
      replyInt(interval.from);
      count++;
    }
    end = max(end, interval.to);
  }
  if (count > 0) replyInt(end);
  closeReplyGap(gap, 2 * count);
}
