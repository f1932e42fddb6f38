/** Walks over the entries of a stream, in either direction. `stream/node.ts` describes their layout. */
import { replyArray } from "../../protocol/reply";
import { TreeCursor, treeFirst, treeNext, treePrevious, treeSeekBack } from "../id-tree/id-tree";
import { encodedSize, entryBefore, replyElement } from "../listpack-element";
import { replyId } from "./id";
import { EntryFlag, StoredEntry, StreamNode } from "./node";
import { Stream } from "./stream";

/** The current entry of the walk, and the state of the walk. */
export class StreamWalk {
  static ms: u64 = 0;
  static seq: u64 = 0;
  static fields: u32 = 0;
  static flags: u32 = 0;
  static node: usize = 0;
  /** The entry's first byte. */
  static start: usize = 0;
  /** The entry's first field, or its first value when it has the master fields. */
  static body: usize = 0;
  /** Key of the node. */
  static masterMs: u64 = 0;
  static masterSeq: u64 = 0;
  /** The boundary between two entries that the walk has reached, and the identifier of the entry before it. */
  static next: usize = 0;
  static beforeMs: u64 = 0;
  static beforeSeq: u64 = 0;
  static leaf: usize = 0;
  static index: u32 = 0;
  static reverse: bool = false;
  static tombstones: bool = false;
  static fromMs: u64 = 0;
  static fromSeq: u64 = 0;
  static toMs: u64 = 0;
  static toSeq: u64 = 0;

  /**
   * Begins a walk over the entries from one identifier to another, both included. The first `step` moves to the first
   * entry.
   */
  static begin(
    stream: Stream,
    fromMs: u64,
    fromSeq: u64,
    toMs: u64,
    toSeq: u64,
    reverse: bool,
  ): void {
    StreamWalk.reverse = reverse;
    StreamWalk.tombstones = false;
    StreamWalk.fromMs = fromMs;
    StreamWalk.fromSeq = fromSeq;
    StreamWalk.toMs = toMs;
    StreamWalk.toSeq = toSeq;
    const nodes = stream.nodes;
    const found = reverse
      ? treeSeekBack(nodes, toMs, toSeq)
      : treeSeekBack(nodes, fromMs, fromSeq) || treeFirst(nodes);
    if (found) StreamWalk.enter();
    else StreamWalk.leaf = 0;
  }

  /** Enters the node that `TreeCursor` points to. */
  static enter(): void {
    StreamWalk.leaf = TreeCursor.leaf;
    StreamWalk.index = TreeCursor.index;
    StreamWalk.masterMs = TreeCursor.high;
    StreamWalk.masterSeq = TreeCursor.low;
    StreamWalk.node = TreeCursor.value;
    const node = StreamNode.at(TreeCursor.value);
    const reverse = StreamWalk.reverse;
    StreamWalk.next = reverse ? node.end : node.first;
    StreamWalk.beforeMs = reverse ? node.lastMs : TreeCursor.high;
    StreamWalk.beforeSeq = reverse ? node.lastSeq : TreeCursor.low;
  }

  static nextNode(): bool {
    if (StreamWalk.leaf == 0) return false;
    TreeCursor.leaf = StreamWalk.leaf;
    TreeCursor.index = StreamWalk.index;
    if (!(StreamWalk.reverse ? treePrevious() : treeNext())) {
      StreamWalk.leaf = 0;
      return false;
    }
    StreamWalk.enter();
    return true;
  }

  /** Moves to the next entry. Returns false when there is none. */
  static step(): bool {
    while (StreamWalk.leaf != 0) {
      if (!StreamWalk.decode()) {
        if (!StreamWalk.nextNode()) return false;
        continue;
      }
      if ((StreamWalk.flags & EntryFlag.Deleted) != 0 && !StreamWalk.tombstones) continue;
      const ms = StreamWalk.ms;
      const seq = StreamWalk.seq;
      const early = ms < StreamWalk.fromMs || (ms == StreamWalk.fromMs && seq < StreamWalk.fromSeq);
      const late = ms > StreamWalk.toMs || (ms == StreamWalk.toMs && seq > StreamWalk.toSeq);
      if (!early && !late) return true;
      if (early == StreamWalk.reverse) {
        StreamWalk.leaf = 0;
        return false;
      }
    }
    return false;
  }

  /** Reads the entry next to `next` and moves past it. Returns false when the node has no more entries. */
  static decode(): bool {
    const node = StreamNode.at(StreamWalk.node);
    const reverse = StreamWalk.reverse;
    if (StreamWalk.next == (reverse ? node.first : node.end)) return false;
    const start = reverse ? entryBefore(StreamWalk.next) : StreamWalk.next;
    StoredEntry.read(node, start, StreamWalk.beforeMs, StreamWalk.beforeSeq, reverse);
    StreamWalk.ms = reverse ? StreamWalk.beforeMs : StoredEntry.ms;
    StreamWalk.seq = reverse ? StreamWalk.beforeSeq : StoredEntry.seq;
    StreamWalk.beforeMs = StoredEntry.ms;
    StreamWalk.beforeSeq = StoredEntry.seq;
    StreamWalk.start = start;
    StreamWalk.flags = StoredEntry.flags;
    StreamWalk.fields = StoredEntry.fields;
    StreamWalk.body = StoredEntry.body;
    StreamWalk.next = reverse ? start : StoredEntry.after(start);
    return true;
  }

  /** The current field and its value, for `fieldsBegin` and `fieldsNext`. */
  static field: usize = 0;
  static value: usize = 0;

  static fieldsBegin(): void {
    const same = (StreamWalk.flags & EntryFlag.SameFields) != 0;
    const body = StreamWalk.body;
    StreamWalk.field = same ? StreamNode.at(StreamWalk.node).master : body;
    StreamWalk.value = same ? body : body + encodedSize(body);
  }

  /** After the last value this reads the entry's backlen, whose first byte counts as an element of one byte. */
  static fieldsNext(): void {
    const next = StreamWalk.value + encodedSize(StreamWalk.value);
    if ((StreamWalk.flags & EntryFlag.SameFields) != 0) {
      StreamWalk.field += encodedSize(StreamWalk.field);
      StreamWalk.value = next;
    } else {
      StreamWalk.field = next;
      StreamWalk.value = next + encodedSize(next);
    }
  }

  /** Replies with the entry: its identifier, and an array of fields and values. */
  static reply(): void {
    replyArray(2);
    replyId(StreamWalk.ms, StreamWalk.seq);
    replyArray((<i64>StreamWalk.fields) << 1);
    StreamWalk.fieldsBegin();
    for (let i: u32 = 0; i < StreamWalk.fields; i++) {
      replyElement(StreamWalk.field);
      replyElement(StreamWalk.value);
      StreamWalk.fieldsNext();
    }
  }
}

/** Returns whether the entry exists. If it does, it is the current entry of a new walk. */
export function findEntry(stream: Stream, ms: u64, seq: u64): bool {
  StreamWalk.begin(stream, ms, seq, ms, seq, false);
  return StreamWalk.step();
}

/** Moves to the first or the last entry of the stream. Returns false when there is none. */
export function edgeEntry(stream: Stream, first: bool, tombstones: bool): bool {
  StreamWalk.begin(stream, 0, 0, u64.MAX_VALUE, u64.MAX_VALUE, !first);
  StreamWalk.tombstones = tombstones;
  return StreamWalk.step();
}
