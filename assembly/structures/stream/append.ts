/** Adding entries at the end of a stream. `stream/node.ts` describes their layout. */

import { Arg, Settings } from "../../base/frame";
import { alloc, free, resize, roundedSize, usableSize } from "../../base/memory";
import { Setting } from "../../settings";
import { treeInsert } from "../id-tree/change";
import { TreeCursor, treeFind, treeLast } from "../id-tree/id-tree";
import { bareBytes, encodedSize, lpEquals, writeBare } from "../listpack-element";
import { idBelow } from "./id";
import { ENTRY_FRAME_MAX, EntryFlag, NODE_BYTES_MAX, StreamNode } from "./node";
import { Stream } from "./stream";

/** Finds the last node if it is not known. */
function findTail(stream: Stream): usize {
  if (stream.tail == 0 && treeLast(stream.nodes)) {
    stream.tail = TreeCursor.value;
    stream.tailMs = TreeCursor.high;
    stream.tailSeq = TreeCursor.low;
  }
  return stream.tail;
}

/** Returns the size of the last node: adding an entry may have to copy it. */
export function tailBytes(stream: Stream): usize {
  const tail = findTail(stream);
  return tail == 0 ? 0 : StreamNode.at(tail).bytes;
}

function tailIsFull(tail: StreamNode, argumentBytes: u64): bool {
  const setting = Settings.value(Setting.StreamNodeMaxBytes);
  const bytesMax = setting == 0 || setting > <f64>NODE_BYTES_MAX ? NODE_BYTES_MAX : <u64>setting;
  if (<u64>tail.listpackBytes + argumentBytes >= bytesMax) return true;
  const entriesMax = <i64>Settings.value(Setting.StreamNodeMaxEntries);
  return entriesMax != 0 && <i64>(tail.entries + tail.deleted) >= entriesMax;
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
  let node = findTail(stream);
  let isLast = true;
  if (node != 0 && tailIsFull(StreamNode.at(node), argumentBytes)) {
    const bytes = <usize>StreamNode.at(node).bytes;
    if (roundedSize(bytes) < usableSize(node)) moveTail(stream, resize(node, bytes, bytes));
    node = 0;
  }
  if (node == 0) {
    node = newNode(ms, seq, first, pairs);
    if (!treeInsert(stream.nodes, ms, seq, node)) {
      // Happens only after XSETID has set the last identifier below that of deleted entries.
      stream.length -= StreamNode.at(TreeCursor.value).entries;
      free(TreeCursor.value);
      TreeCursor.setValue(node);
    }
    isLast = stream.nodesCount == 1 || idBelow(stream.tailMs, stream.tailSeq, ms, seq);
    stream.tail = node;
    stream.tailMs = ms;
    stream.tailSeq = seq;
  }
  writeTail(stream, ms, seq, first, pairs);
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

function moveTail(stream: Stream, node: usize): void {
  stream.tail = node;
  treeFind(stream.nodes, stream.tailMs, stream.tailSeq);
  TreeCursor.setValue(node);
}

/** Returns the most bytes that each `step`th argument from `first` to before `end` needs in a node. */
function argumentBytesMax(first: u32, end: u32, step: u32): usize {
  let bytes: usize = 0;
  for (let i = first; i < end; i += step) bytes += Arg.length(i) + (Arg.length(i) < 64 ? 1 : 5);
  return bytes;
}

/** Writes these arguments to the node. Returns the address after them. */
function writeArguments(node: StreamNode, at: usize, first: u32, end: u32, step: u32): usize {
  for (let i = first; i < end; i += step) {
    const bytes = bareBytes(Arg.ptr(i), Arg.length(i));
    writeBare(at, Arg.ptr(i), Arg.length(i));
    node.countElement(bytes);
    at += bytes;
  }
  return at;
}

/** Creates a node with the fields of an entry, and with space for the entry itself. */
function newNode(ms: u64, seq: u64, first: u32, pairs: u32): usize {
  const end = first + (pairs << 1);
  const ptr = alloc(offsetof<StreamNode>() + argumentBytesMax(first, end, 1) + ENTRY_FRAME_MAX);
  const node = StreamNode.at(ptr);
  node.begin(ms, seq, pairs);
  node.endMaster(writeArguments(node, node.master, first, end, 2));
  return ptr;
}

/** Returns whether the entry has the master fields, in the same order. */
function sameFields(node: StreamNode, first: u32, pairs: u32): bool {
  if (node.masterFields != pairs) return false;
  let p = node.master;
  for (let i: u32 = 0; i < pairs; i++) {
    if (!lpEquals(p, Arg.ptr(first + (i << 1)), Arg.length(first + (i << 1)))) return false;
    p += encodedSize(p);
  }
  return true;
}

/** Writes an entry at the end of the last node. */
function writeTail(stream: Stream, ms: u64, seq: u64, first: u32, pairs: u32): void {
  const same = sameFields(StreamNode.at(stream.tail), first, pairs);
  const from = same ? first + 1 : first;
  const end = first + (pairs << 1);
  const step: u32 = same ? 2 : 1;
  const bytes = <usize>StreamNode.at(stream.tail).bytes;
  const wanted = bytes + argumentBytesMax(from, end, step) + ENTRY_FRAME_MAX;
  if (wanted > usableSize(stream.tail)) {
    moveTail(stream, resize(stream.tail, bytes, wanted + (bytes >> 2)));
  }
  const node = StreamNode.at(stream.tail);
  const flags: u32 = same ? EntryFlag.SameFields : 0;
  const at = node.beginEntry(stream.tailMs, stream.tailSeq, ms, seq, flags, pairs);
  node.endEntry(writeArguments(node, at, from, end, step));
}
