/** Adding entries at the end of a stream. `stream/node.ts` describes their layout. */

import { Arg, Settings } from "../../base/frame";
import { alloc, free, resize, roundedSize, usableSize } from "../../base/memory";
import { Setting } from "../../settings";
import { treeInsert } from "../id-tree/change";
import { TreeCursor, treeFind, treeLast } from "../id-tree/id-tree";
import { LP_EMPTY, LP_HEADER, lpBytes, lpFirst, lpNext, lpReplaceInteger } from "../listpack";
import {
  integerBytes,
  lpEntryBytes,
  lpEquals,
  writeIntegerElement,
  writePlanned,
} from "../listpack-element";
import { idBelow } from "./id";
import { EntryFlag, entriesOf, integerAt, NODE_BYTES_MAX } from "./node";
import { Stream } from "./stream";

const LP_COUNT_UNKNOWN: u32 = 0xffff;

/** Returns the size of an integer as an element, with its backlen. */
function integerElementBytes(value: i64): u32 {
  return integerBytes(value) + 1;
}

function writeInteger(at: usize, value: i64): usize {
  const bytes = integerElementBytes(value);
  writeIntegerElement(at, bytes - 1, value);
  return at + bytes;
}

/** Writes a text as an element and returns its size. There must be enough space. */
function writeText(at: usize, ptr: usize, length: u32): u32 {
  const bytes = lpEntryBytes(ptr, length);
  writePlanned(at, ptr, length);
  return bytes;
}

/** Finds the last listpack if it is not known. */
function findTail(stream: Stream): usize {
  if (stream.tail == 0 && treeLast(stream.nodes)) {
    stream.tail = TreeCursor.value;
    stream.tailMs = TreeCursor.high;
    stream.tailSeq = TreeCursor.low;
  }
  return stream.tail;
}

/** Returns the size of the last listpack: adding an entry may have to copy it. */
export function tailBytes(stream: Stream): usize {
  const tail = findTail(stream);
  return tail == 0 ? 0 : lpBytes(tail);
}

function tailIsFull(tail: usize, argumentBytes: u64): bool {
  const setting = Settings.value(Setting.StreamNodeMaxBytes);
  const bytesMax = setting == 0 || setting > <f64>NODE_BYTES_MAX ? NODE_BYTES_MAX : <u64>setting;
  if (<u64>lpBytes(tail) + argumentBytes >= bytesMax) return true;
  const entriesMax = <i64>Settings.value(Setting.StreamNodeMaxEntries);
  if (entriesMax == 0) return false;
  const first = lpFirst(tail);
  return integerAt(first) + integerAt(lpNext(tail, first)) >= entriesMax;
}

/**
 * Adds an entry at the end: `pairs` fields and values, beginning with argument `first`. `argumentBytes` is their
 * total size. The identifier must be above all others.
 */
export function appendEntry(
  stream: Stream,
  ms: u64,
  seq: u64,
  first: u32,
  pairs: u32,
  argumentBytes: u64,
): void {
  let lp = findTail(stream);
  let isLast = true;
  if (lp != 0 && tailIsFull(lp, argumentBytes)) {
    const bytes = lpBytes(lp);
    if (roundedSize(bytes) < usableSize(lp)) {
      treeFind(stream.nodes, stream.tailMs, stream.tailSeq);
      TreeCursor.setValue(resize(lp, bytes, bytes));
    }
    lp = 0;
  }
  if (lp == 0) {
    lp = newNode(first, pairs, argumentBytes);
    if (!treeInsert(stream.nodes, ms, seq, lp)) {
      // Happens only after XSETID has set the last identifier below that of deleted entries.
      stream.length -= <u64>entriesOf(TreeCursor.value);
      free(TreeCursor.value);
      TreeCursor.setValue(lp);
    }
    isLast = stream.nodesCount == 1 || idBelow(stream.tailMs, stream.tailSeq, ms, seq);
    stream.tail = lp;
    stream.tailMs = ms;
    stream.tailSeq = seq;
  } else {
    const p = lpFirst(lp);
    const target = lpReplaceInteger(lp, p, integerAt(p) + 1);
    if (target != lp) moveTail(stream, target);
    lp = target;
  }
  writeTail(stream, lp, ms - stream.tailMs, seq - stream.tailSeq, first, pairs);
  if (!isLast) stream.tail = 0;
  stream.length++;
  stream.entriesAdded++;
  stream.lastMs = ms;
  stream.lastSeq = seq;
  if (stream.length == 1) {
    stream.firstMs = ms;
    stream.firstSeq = seq;
  }
}

function moveTail(stream: Stream, lp: usize): void {
  stream.tail = lp;
  treeFind(stream.nodes, stream.tailMs, stream.tailSeq);
  TreeCursor.setValue(lp);
}

/** Creates a listpack with the master entry for an entry with these fields. The entry itself is not written yet. */
function newNode(first: u32, pairs: u32, argumentBytes: u64): usize {
  let bytes: usize = LP_EMPTY + 6 + integerElementBytes(pairs);
  for (let i: u32 = 0; i < pairs; i++) {
    bytes += lpEntryBytes(Arg.ptr(first + (i << 1)), Arg.length(first + (i << 1)));
  }
  const lp = alloc(bytes + <usize>argumentBytes + 16);
  let at = writeInteger(lp + LP_HEADER, 1);
  at = writeInteger(at, 0);
  at = writeInteger(at, pairs);
  for (let i: u32 = 0; i < pairs; i++) {
    at += writeText(at, Arg.ptr(first + (i << 1)), Arg.length(first + (i << 1)));
  }
  at = writeInteger(at, 0);
  store<u8>(at, 0xff);
  store<u32>(lp, <u32>bytes);
  const elements = <u64>pairs + 4;
  store<u16>(lp, <u16>min<u64>(elements, LP_COUNT_UNKNOWN), 4);
  return lp;
}

/** Returns whether the entry has the fields of the master entry, in the same order. */
function sameFields(lp: usize, first: u32, pairs: u32): bool {
  let p = lpFirst(lp);
  p = lpNext(lp, p);
  p = lpNext(lp, p);
  if (integerAt(p) != <i64>pairs) return false;
  for (let i: u32 = 0; i < pairs; i++) {
    p = lpNext(lp, p);
    if (!lpEquals(p, Arg.ptr(first + (i << 1)), Arg.length(first + (i << 1)))) return false;
  }
  return true;
}

/** Writes an entry at the end of the last listpack. */
function writeTail(
  stream: Stream,
  lp: usize,
  msDelta: u64,
  seqDelta: u64,
  first: u32,
  pairs: u32,
): void {
  const same = sameFields(lp, first, pairs);
  const step: u32 = same ? 2 : 1;
  const end = first + (pairs << 1);
  const elements = <u64>(same ? pairs + 3 : (pairs << 1) + 4);
  let added: usize =
    2 +
    integerElementBytes(msDelta) +
    integerElementBytes(seqDelta) +
    integerElementBytes(elements);
  if (!same) added += integerElementBytes(pairs);
  for (let i = same ? first + 1 : first; i < end; i += step) {
    added += lpEntryBytes(Arg.ptr(i), Arg.length(i));
  }
  const bytes = lpBytes(lp);
  if (bytes + added > usableSize(lp)) {
    lp = resize(lp, bytes, bytes + added + (bytes >> 2));
    moveTail(stream, lp);
  }
  let at = lp + bytes - 1;
  at = writeInteger(at, same ? EntryFlag.SameFields : 0);
  at = writeInteger(at, msDelta);
  at = writeInteger(at, seqDelta);
  if (!same) at = writeInteger(at, pairs);
  for (let i = same ? first + 1 : first; i < end; i += step) {
    at += writeText(at, Arg.ptr(i), Arg.length(i));
  }
  at = writeInteger(at, elements);
  store<u8>(at, 0xff);
  store<u32>(lp, <u32>(bytes + added));
  const known = <u64>load<u16>(lp, 4);
  store<u16>(lp, <u16>min<u64>(known + elements + 1, LP_COUNT_UNKNOWN), 4);
}
