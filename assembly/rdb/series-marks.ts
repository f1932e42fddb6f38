/**
 * Saves and loads the marks (TS.MARK) of a time series. Redis's RDB format has no field for them, so they are stored as
 * the value of an extra label:
 *
 *   high/added/   and for each mark   name/note/from/to/
 *
 * If there are late intervals, a second label follows, whose name is the same in upper case:
 *
 *   late/count/   and for each interval   from/to/generation/
 */
import { equalsWord, writeText } from "../base/bytes";
import { free } from "../base/memory";
import { deriveLate } from "../structures/series/late";
import { isMark, LATE_MAX, MARKS_LABEL, MARKS_MAX, Marks } from "../structures/series/marks";
import { Series } from "../structures/series/series";
import { countSamples, decoded } from "../structures/series/walk";
import { WriteItem } from "./module-items";
import { Fields, readNumber, skipField, writeField, writeNumber } from "./series-fields";

const LATE_LABEL = "__ATOLL_MARKS__";

/** Returns how many labels the marks of a series take in a file. */
export function countMarkLabels(series: Series): u32 {
  if (series.marks == 0) return 0;
  return Marks.at(series.marks).lateCount == 0 ? 1 : 2;
}

/** The longest text has 17 KB, so it fits the buffer for a chunk's samples. */
export function saveMarks(marks: Marks): void {
  WriteItem.string(decoded, writeText(decoded, MARKS_LABEL));
  let at = writeNumber(writeNumber(decoded, marks.high), marks.added);
  for (let mark = marks.first; mark.ptr < marks.end; mark = mark.next) {
    at = writeField(writeField(at, mark.name, mark.nameLength), mark.note, mark.noteLength);
    at = writeNumber(writeNumber(at, mark.from), mark.to);
  }
  WriteItem.string(decoded, <u32>(at - decoded));
  if (marks.lateCount > 0) saveLate(marks);
}

function saveLate(marks: Marks): void {
  WriteItem.string(decoded, writeText(decoded, LATE_LABEL));
  let at = writeNumber(decoded + writeText(decoded, "late/"), marks.lateCount);
  for (let index = 0; index < <i32>marks.lateCount; index++) {
    const interval = marks.lateAt(index);
    at = writeNumber(writeNumber(at, interval.from), interval.to);
    at = writeNumber(at, interval.generation);
  }
  WriteItem.string(decoded, <u32>(at - decoded));
}

/**
 * Returns the address of new `Marks`; 0 if the text is malformed. The caller has checked for twice `MARKS_BYTES_MAX`.
 */
export function parseMarks(text: usize, length: u32): usize {
  Fields.begin(text, length);
  const high = readNumber();
  let marks = Marks.make(high, readNumber());
  let isValid = high >= -1 && marks.added >= 0 && Fields.next < Fields.end;
  while (isValid && Fields.next < Fields.end) {
    const name = Fields.next;
    const nameLength = skipField();
    const note = Fields.next;
    const noteLength = skipField();
    const from = readNumber();
    const to = readNumber();
    const isInterval = from < 0 ? from == -1 && to == -1 : from <= to;
    isValid = isInterval && isMark(name, nameLength, note, noteLength);
    isValid = isValid && marks.count < MARKS_MAX && marks.find(name, nameLength) == 0;
    if (!isValid) break;
    const offset = marks.size;
    marks = marks.add(name, nameLength, note, noteLength);
    marks.markAt(offset).from = from;
    marks.markAt(offset).to = to;
  }
  if (isValid) return deriveLate(marks).ptr;
  free(marks.ptr);
  return 0;
}

/**
 * Reads the second label, and returns the new address of the marks. If it is malformed, each mark keeps its one
 * interval.
 */
export function parseLate(marks: Marks, text: usize, length: u32): usize {
  Fields.begin(text, length);
  if (!equalsWord(text, skipField(), "late")) return marks.ptr;
  const count = readNumber();
  if (count < 1 || count > <i64>LATE_MAX) return marks.ptr;
  marks.lateCount = 0;
  let previous: i64 = 0;
  for (let index = 0; index < <i32>count; index++) {
    const from = readNumber();
    const to = readNumber();
    const generation = readNumber();
    if (from < previous || to < from || generation < 1 || generation > <i64>marks.count)
      return deriveLate(marks).ptr;
    marks = marks.insertLate(index, from, to, <u8>generation);
    previous = from;
  }
  return Fields.next == Fields.end ? marks.ptr : deriveLate(marks).ptr;
}

/** Called when the samples are loaded. A Redis keeps the label as it is while it adds samples. */
export function resumeMarks(series: Series, marks: Marks): void {
  if (series.count == 0 || series.newest <= marks.high) return;
  marks.added += countSamples(series, marks.high + 1, series.newest);
  marks.high = series.newest;
}
