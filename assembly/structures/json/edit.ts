/**
 * Changes a document at any number of places, or not at all.
 *
 *   1. The command adds edits, while the document stays as it is. Two of one owner are the same, or do not overlap.
 *   2. `planEdits` turns them into splices of bytes, also for the headers around them. It drops an
 *      edit that is repeated, or that lies in what another one removes.
 *   3. `applyEdits` takes the memory, and then moves each part between two splices once.
 */
import { copyBytes } from "../../base/bytes";
import { canAllocate, resize, roundedSize, usableSize } from "../../base/memory";
import { NO_MEMORY } from "../../protocol/reply";
import { Build } from "./build";
import { Match } from "./find";
import { Fault, Scratch, sortedTable } from "./scratch";
import { Json } from "./value";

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
let nextEdit: u32 = 0;
let growth: i64 = 0;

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
    if (Fault.any) return;
    addEdit(
      match.parent,
      match.value,
      Json.end(match.value),
      source,
      Json.size(Build.at(source)),
      0,
    );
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

function editAt(index: u32): Edit {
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
  return <i32>(left.owner != right.owner ? right.owner - left.owner : left.end - right.end);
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
  let length = <i64>(end - body);
  let count = Json.isContainer(value) ? Json.count(value) : 0;
  let child = body;
  let doneUpTo: usize = 0;
  while (nextEdit < Edits.count && !Fault.any) {
    const edit = editAt(load<u32>(Scratch.tables.word(order, nextEdit)));
    if (edit.owner < value || edit.owner >= end) break;
    if (edit.owner != value && edit.owner >= doneUpTo) {
      for (let next = Json.end(child); next <= edit.owner; next = Json.end(child)) child = next;
      length += planInside(child);
      continue;
    }
    nextEdit++;
    if (edit.end <= doneUpTo) continue;
    assert(edit.owner == value && edit.start >= doneUpTo);
    length += keepEdit(edit);
    count += edit.addedCount;
    doneUpTo = edit.end;
  }
  const source = Build.offset;
  Build.header(Json.kind(value), <u32>min<i64>(length, u32.MAX_VALUE), count);
  spliceAt(header).source = source;
  spliceAt(header).length = Build.offset - source;
  return length + spliceAt(header).length - <i64>(end - value);
}

/** Needs at least one edit. Returns false after a fault. */
export function planEdits(root: usize): bool {
  document = root;
  nextEdit = 0;
  Edits.plannedCount = 0;
  order = sortedTable(Edits.count, compareEdits);
  // A path that matches the root matches nothing else.
  growth = editAt(0).owner == 0 ? keepEdit(editAt(0)) : planInside(root);
  Scratch.tables.length = order;
  return !Fault.any;
}

/** Returns the document, which may have moved. After a fault it is unchanged. */
export function applyEdits(root: usize): usize {
  const oldSize = Json.size(root);
  const size = oldSize + <u32>growth;
  const spare: u32 = size > TIGHT_BYTES_MAX ? size >> 5 : 0;
  if (<usize>size > usableSize(root)) {
    if (canAllocate(size + spare)) root = resize(root, oldSize, size + spare);
    else Fault.set(NO_MEMORY);
  }
  if (Fault.any) return root;
  applySplices(root);
  const isLoose = growth < 0 && usableSize(root) > roundedSize(size + spare * 2);
  return isLoose && canAllocate(size) ? resize(root, size, size) : root;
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
