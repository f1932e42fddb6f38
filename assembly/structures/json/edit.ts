/**
 * Applies any number of edits to a JSON document atomically: either all take effect or none does.
 *
 * 1. The command collects edits without changing the document. Two edits of the same string or container must either be
 *    identical or not overlap.
 * 2. `planEdits` converts the edits to byte splices, including those that update the enclosing headers. It drops
 *    duplicate edits, and edits inside a range that another edit removes. It adjusts the lookup indexes (`outline.ts`)
 *    immediately, so these are discarded after an error.
 * 3. `applyEdits` allocates the memory, and then moves each range between two splices once.
 */

import { copyBytes } from "../../base/bytes";
import { canAllocate, resize, roundedSize, usableSize } from "../../base/memory";
import { NO_MEMORY } from "../../protocol/reply";
import { Build } from "./build";
import { documentBytes, keptOutline, Shelf } from "./document";
import { Match } from "./find";
import { Outline } from "./outline";
import { Fault, Scratch, sortedTable, Work } from "./scratch";
import { HEADER_BYTES_MAX, Json } from "./value";

@unmanaged
class Edit {
  /** The string or container whose body changes. */
  owner: usize;
  start: usize;
  end: usize;
  /** The new bytes, in `Scratch.values`. */
  source: u32;
  length: u32;
  addedCount: i32;
}

/** It has offsets, because the document may move. */
@unmanaged
class Splice {
  start: u32;
  end: u32;
  source: u32;
  length: u32;
}

/** A larger document grows with room to spare, so that appending seldom copies it. */
const TIGHT_BYTES_MAX: u32 = 64 << 10;

let document: usize = 0;
let order: u32 = 0;
let dropsRepeats: bool = true;
let nextEdit: u32 = 0;
let growth: i64 = 0;
let nextSplice: u32 = 0;
let shiftSoFar: i32 = 0;

export class Edits {
  /** How many the last plan has kept. */
  static plannedCount: u32 = 0;

  @inline static get count(): u32 {
    return Scratch.edits.length / <u32>offsetof<Edit>();
  }

  static insert(owner: usize, at: usize, source: u32, length: u32, count: u32): void {
    addEdit(owner, at, at, source, length, count);
  }

  static remove(owner: usize, start: usize, end: usize, count: u32): void {
    addEdit(owner, start, end, 0, 0, -count);
  }

  static replace(match: Match, source: u32): void {
    Edits.replaceValue(match.parent, match.value, source);
  }

  /** `parent` is 0 for the root. */
  static replaceValue(parent: usize, value: usize, source: u32): void {
    if (!Fault.any) addEdit(parent, value, Json.end(value), source, Json.size(Build.at(source)), 0);
  }
}

function addEdit(
  owner: usize,
  start: usize,
  end: usize,
  source: u32,
  length: u32,
  count: i32,
): void {
  const ptr = Scratch.edits.take(<u32>offsetof<Edit>());
  if (ptr == 0) return;
  const edit = changetype<Edit>(ptr);
  edit.owner = owner;
  edit.start = start;
  edit.end = end;
  edit.source = source;
  edit.length = length;
  edit.addedCount = count;
}

export function editAt(index: u32): Edit {
  return changetype<Edit>(Scratch.edits.base + index * offsetof<Edit>());
}

function spliceAt(offset: u32): Splice {
  return changetype<Splice>(Scratch.splices.base + offset);
}

/** Where an inner container ends, its edits come before those of the outer one. */
function compareEdits(leftIndex: u32, rightIndex: u32): i32 {
  const left = editAt(leftIndex);
  const right = editAt(rightIndex);
  if (left.start != right.start) return <i32>(left.start - right.start);
  if (left.owner != right.owner) return <i32>(right.owner - left.owner);
  return left.end != right.end ? <i32>(left.end - right.end) : <i32>(leftIndex - rightIndex);
}

/** Returns the offset of the new splice. */
function addSplice(start: usize, end: usize, source: u32, length: u32): u32 {
  const offset = Scratch.splices.length;
  if (Scratch.splices.take(<u32>offsetof<Splice>()) == 0) return 0;
  const splice = spliceAt(offset);
  splice.start = <u32>(start - document);
  splice.end = <u32>(end - document);
  splice.source = source;
  splice.length = length;
  return offset;
}

/** Returns by how many bytes the edit grows the document. */
function keepEdit(edit: Edit): i64 {
  Edits.plannedCount++;
  addSplice(edit.start, edit.end, edit.source, edit.length);
  return <i64>edit.length - <i64>(edit.end - edit.start);
}

/** Plans the next edits, as far as they are inside this value. Returns by how many bytes it grows. */
function planInside(value: usize): i64 {
  const body = Json.body(value);
  const end = Json.end(value);
  const header = addSplice(value, body, 0, 0);
  const oldCount = Json.isContainer(value) ? Json.count(value) : 0;
  const outline = Outline.at(keptOutline(document, value));
  const hasMarks = changetype<usize>(outline) != 0;
  let grown: i64 = 0;
  let added: i32 = 0;
  /** The first mark that is not shifted yet. */
  let mark: u32 = 0;
  let child = body;
  let doneFrom: usize = 0;
  let doneUpTo: usize = 0;
  while (nextEdit < Edits.count && !Fault.any) {
    const edit = editAt(load<u32>(Scratch.tables.word(order, nextEdit)));
    if (edit.owner < value || edit.owner >= end) break;
    const isOwn = edit.owner == value;
    const place = isOwn ? edit.start : edit.owner;
    const isRepeat = dropsRepeats && isOwn && edit.start == doneFrom && edit.end == doneUpTo;
    if (place < doneUpTo || isRepeat) {
      assert(edit.end <= doneUpTo);
      nextEdit++;
      continue;
    }
    if (hasMarks) {
      const next = outline.markAfter(mark, <u32>(place - body));
      if (next > mark) child = body + outline.offsetAt(next - 1);
      outline.shift(mark, next, <i32>grown, added);
      mark = next;
      // It would take a walk to find the child at which that mark belongs now.
      if (isOwn && mark < outline.markCount && body + outline.offsetAt(mark) < edit.end)
        outline.isWorn = true;
    }
    if (isOwn) {
      nextEdit++;
      grown += keepEdit(edit);
      added += edit.addedCount;
      doneFrom = edit.start;
      doneUpTo = edit.end;
    } else {
      for (; Json.end(child) <= place && Work.spend(1);) child = Json.end(child);
      grown += planInside(child);
    }
  }
  const count = oldCount + added;
  const length = <i64>(end - body) + grown;
  if (hasMarks) {
    outline.shift(mark, outline.markCount, <i32>grown, added);
    outline.trim();
    if (!outline.suits(count)) outline.isWorn = true;
  }
  const source = Build.offset;
  Build.header(Json.kind(value), <u32>min<i64>(length, u32.MAX_VALUE), count);
  spliceAt(header).source = source;
  spliceAt(header).length = Build.offset - source;
  return length + spliceAt(header).length - <i64>(end - value);
}

/**
 * Needs at least one edit. Returns false after a fault. With `areDistinct`, several insertions at one place are all
 * kept, in their order.
 */
export function planEdits(root: usize, areDistinct: bool = false): bool {
  dropsRepeats = !areDistinct;
  document = root;
  nextEdit = 0;
  Edits.plannedCount = 0;
  order = sortedTable(Edits.count, compareEdits);
  // A path that matches the root matches nothing else.
  growth = editAt(0).owner == 0 ? keepEdit(editAt(0)) : planInside(root);
  Scratch.tables.length = order;
  if (!Fault.any) Work.move(movedBytes(Json.size(root)) + Shelf.countOf(root) * 256);
  if (Fault.any) Shelf.drop(root);
  return !Fault.any;
}

/** Counts from the first splice that changes a length. */
function movedBytes(size: u32): u32 {
  for (let at: u32 = 0; at < Scratch.splices.length; at += <u32>offsetof<Splice>()) {
    const splice = spliceAt(at);
    if (splice.length != splice.end - splice.start) return size - splice.end;
  }
  return 0;
}

/** Returns the document, which may have moved. After a fault it is unchanged. */
export function applyEdits(root: usize): usize {
  const oldSize = documentBytes(Json.size(root));
  const size = documentBytes(Json.size(root) + <u32>growth);
  const spare: u32 = size > TIGHT_BYTES_MAX ? size >> 5 : 0;
  if (<usize>size > usableSize(root)) {
    if (!canAllocate(size + spare)) {
      Fault.set(NO_MEMORY);
      Shelf.drop(root);
      return root;
    }
    root = resize(root, oldSize, size + spare);
  }
  const shelf = Shelf.of(root);
  nextSplice = 0;
  shiftSoFar = 0;
  Shelf.rearrange(shelf, offsetAfterSplices);
  applySplices(root);
  Shelf.give(root, shelf);
  const isLoose = growth < 0 && usableSize(root) > roundedSize(size + spare * 2);
  return isLoose && canAllocate(size) ? resize(root, size, size) : root;
}

/** Takes the offsets of large containers in their order. Returns -1 for one that is replaced or removed. */
function offsetAfterSplices(offset: u32): i32 {
  for (; nextSplice < Scratch.splices.length; nextSplice += <u32>offsetof<Splice>()) {
    const splice = spliceAt(nextSplice);
    const replaced = splice.end - splice.start;
    if (splice.end > offset)
      return splice.start <= offset && replaced > HEADER_BYTES_MAX ? -1 : offset + shiftSoFar;
    shiftSoFar += splice.length - replaced;
  }
  return offset + shiftSoFar;
}

function applySplices(root: usize): void {
  const total = Scratch.splices.length;
  const step = <u32>offsetof<Splice>();
  const oldSize = Json.size(root);
  let shift: i32 = 0;
  // Parts that move down go first to last, the others last to first. So none overwrites one that has yet to move.
  for (let at: u32 = 0; at < total; at += step) {
    const splice = spliceAt(at);
    const partEnd = at + step < total ? spliceAt(at + step).start : oldSize;
    shift += splice.length - (splice.end - splice.start);
    if (shift < 0) memory.copy(root + splice.end + shift, root + splice.end, partEnd - splice.end);
  }
  let partEnd = oldSize;
  for (let at = total; at > 0; at -= step) {
    const splice = spliceAt(at - step);
    if (shift > 0) memory.copy(root + splice.end + shift, root + splice.end, partEnd - splice.end);
    shift -= splice.length - (splice.end - splice.start);
    copyBytes(root + splice.start + shift, Build.at(splice.source), splice.length);
    partEnd = splice.start;
  }
  Scratch.edits.length = 0;
  Scratch.splices.length = 0;
}
