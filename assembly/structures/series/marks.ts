/**
 * The marks of a time series, which TS.MARK creates. Each mark records the range of timestamps that have received late
 * (out-of-order) writes since it was created. All marks of a series share one allocation:
 *
 *   │ Marks │ Mark │ name │ note │ Mark │ name │ note │ ... │ LateInterval │ LateInterval │ ...
 *
 * The marks are in the order of their creation. `late.ts` maintains the intervals, which describe the spans in more
 * detail.
 */
import { bytesEqual, copyBytes } from "../../base/bytes";
import { alloc, free, usableSize } from "../../base/memory";

export const MARKS_MAX: u32 = 64;
export const MARK_NAME_MAX: u32 = 64;
export const NOTE_MAX: u32 = 160;
/** The most late intervals of a series. It must be at least `MARKS_MAX`. One more exists while a write is recorded. */
export const LATE_MAX: u32 = 64;
const LATE_BYTES: u32 = offsetof<LateInterval>();
export const LATE_BYTES_MAX: u32 = (LATE_MAX + 1) * LATE_BYTES;
export const MARKS_BYTES_MAX: u32 =
  offsetof<Marks>() + MARKS_MAX * (offsetof<Mark>() + MARK_NAME_MAX + NOTE_MAX) + LATE_BYTES_MAX;
/** Files have the marks as a label with this name. No series has such a label. */
export const MARKS_LABEL = "__atoll_marks__";

@unmanaged
export class Mark {
  /** Both ends are included. Both are -1 if the interval is empty. */
  from: i64;
  to: i64;
  nameLength: u8;
  noteLength: u8;

  @inline get ptr(): usize {
    return changetype<usize>(this);
  }
  @inline get name(): usize {
    return this.ptr + offsetof<Mark>();
  }
  @inline get note(): usize {
    return this.name + this.nameLength;
  }
  @inline get next(): Mark {
    return changetype<Mark>(this.note + this.noteLength);
  }
}

@unmanaged
export class LateInterval {
  /** Both ends are included. */
  from: i64;
  to: i64;
  /** How many of the marks are older than the interval. It applies to those marks only. */
  generation: u8;
}

/** A method that returns `Marks` may have moved them. Its caller has checked for `MARKS_BYTES_MAX`. */
@unmanaged
export class Marks {
  /** The highest time that was written, also if it is deleted; -1: none. */
  high: i64;
  /** Grows with each new sample, but not with a new value for an old one. */
  added: i64;
  /** The size without the late intervals, in bytes. */
  size: u32;
  count: u16;
  lateCount: u16;

  @inline static at(ptr: usize): Marks {
    return changetype<Marks>(ptr);
  }

  static make(high: i64, added: i64): Marks {
    const marks = Marks.at(alloc(offsetof<Marks>()));
    marks.high = high;
    marks.added = added;
    marks.size = offsetof<Marks>();
    marks.count = 0;
    marks.lateCount = 0;
    return marks;
  }

  @inline get ptr(): usize {
    return changetype<usize>(this);
  }
  @inline get first(): Mark {
    return changetype<Mark>(this.ptr + offsetof<Marks>());
  }
  @inline get end(): usize {
    return this.ptr + this.size;
  }
  @inline get totalSize(): u32 {
    return this.size + <u32>this.lateCount * LATE_BYTES;
  }
  @inline lateAt(index: i32): LateInterval {
    return changetype<LateInterval>(this.end + <u32>index * LATE_BYTES);
  }

  /** Called for each sample that is stored. Returns whether it is late. */
  record(time: i64, isNew: bool): bool {
    if (isNew) this.added++;
    if (time <= this.high) return true;
    this.high = time;
    return false;
  }

  /** Extends the span of every mark to include these times. */
  widen(from: i64, to: i64): void {
    for (let mark = this.first; mark.ptr < this.end; mark = mark.next) {
      mark.from = mark.from < 0 ? from : min(mark.from, from);
      mark.to = max(mark.to, to);
    }
  }

  /** Returns the offset of the mark with this name, or 0. */
  find(name: usize, length: u32): u32 {
    for (let mark = this.first; mark.ptr < this.end; mark = mark.next) {
      if (<u32>mark.nameLength == length && bytesEqual(mark.name, name, length))
        return <u32>(mark.ptr - this.ptr);
    }
    return 0;
  }

  @inline markAt(offset: u32): Mark {
    return changetype<Mark>(this.ptr + offset);
  }

  /** Returns how many marks are older than the one at this offset. */
  countBefore(offset: u32): u8 {
    let count: u8 = 0;
    for (let mark = this.first; mark.ptr < this.ptr + offset; mark = mark.next) count++;
    return count;
  }

  /** The new mark is the last one, and has an empty interval. */
  add(name: usize, nameLength: u32, note: usize, noteLength: u32): Marks {
    const offset = this.size;
    const marks = this.splice(offset, 0, offsetof<Mark>() + nameLength + noteLength);
    const mark = marks.markAt(offset);
    mark.from = mark.to = -1;
    mark.nameLength = <u8>nameLength;
    mark.noteLength = <u8>noteLength;
    copyBytes(mark.name, name, nameLength);
    copyBytes(mark.note, note, noteLength);
    marks.count++;
    return marks;
  }

  setNote(offset: u32, note: usize, length: u32): Marks {
    const old = this.markAt(offset);
    const marks = this.splice(<u32>(old.note - this.ptr), old.noteLength, length);
    marks.markAt(offset).noteLength = <u8>length;
    copyBytes(marks.markAt(offset).note, note, length);
    return marks;
  }

  remove(offset: u32): Marks {
    const older = this.countBefore(offset);
    for (let index = <i32>this.lateCount - 1; index >= 0; index--) {
      const interval = this.lateAt(index);
      if (interval.generation > older) interval.generation--;
      if (interval.generation == 0) this.removeLate(index);
    }
    this.count--;
    return this.splice(offset, <u32>(this.markAt(offset).next.ptr - this.ptr) - offset, 0);
  }

  insertLate(index: i32, from: i64, to: i64, generation: u8): Marks {
    let marks = Marks.at(this.ptr);
    if (usableSize(this.ptr) < this.totalSize + LATE_BYTES) {
      marks = this.copy(LATE_BYTES);
      free(this.ptr);
    }
    const interval = marks.lateAt(index);
    const at = changetype<usize>(interval);
    memory.copy(at + LATE_BYTES, at, marks.ptr + marks.totalSize - at);
    marks.lateCount++;
    interval.from = from;
    interval.to = to;
    interval.generation = generation;
    return marks;
  }

  removeLate(index: i32): void {
    const at = changetype<usize>(this.lateAt(index));
    this.lateCount--;
    memory.copy(at, at + LATE_BYTES, this.ptr + this.totalSize - at);
  }

  copy(spareBytes: u32 = 0): Marks {
    const copy = alloc(this.totalSize + spareBytes);
    memory.copy(copy, this.ptr, this.totalSize);
    return Marks.at(copy);
  }

  /** Replaces `removed` bytes at `offset` by room for `inserted`. */
  private splice(offset: u32, removed: u32, inserted: u32): Marks {
    const size = this.size - removed + inserted;
    const marks = Marks.at(alloc(this.totalSize - removed + inserted));
    const rest = offset + removed;
    memory.copy(marks.ptr, this.ptr, offset);
    memory.copy(marks.ptr + offset + inserted, this.ptr + rest, this.totalSize - rest);
    marks.size = size;
    free(this.ptr);
    return marks;
  }
}

/** Returns whether a mark may have this name and this note. */
export function isMark(name: usize, nameLength: u32, note: usize, noteLength: u32): bool {
  if (nameLength == 0 || nameLength > MARK_NAME_MAX || noteLength > NOTE_MAX) return false;
  return isPlain(name, nameLength) && isPlain(note, noteLength);
}

/** Letters, digits, and `_.:-`. */
function isPlain(text: usize, length: u32): bool {
  for (let at = text; at < text + length; at++) {
    const byte = <u32>load<u8>(at);
    const isLetter = (byte | 32) - 97 < 26;
    if (!isLetter && byte != 95 && (byte < 45 || byte > 58 || byte == 47)) return false;
  }
  return true;
}
