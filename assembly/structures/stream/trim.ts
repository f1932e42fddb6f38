/** Removing entries of a stream: single ones, and from the front. `stream/node.ts` describes their layout. */
import { free } from "../../base/memory";
import { treeRemove } from "../id-tree/change";
import { TreeCursor, treeFirst } from "../id-tree/id-tree";
import { idBelow } from "./id";
import { EntryFlag, StreamNode } from "./node";
import { Stream } from "./stream";
import { edgeEntry, StreamWalk } from "./walk";

/** Removes the current entry of the walk. The walk must not continue afterwards. */
export function removeCurrentEntry(stream: Stream): void {
  const node = StreamNode.at(StreamWalk.node);
  stream.length--;
  if (node.entries == 1) dropNode(stream, StreamWalk.masterMs, StreamWalk.masterSeq);
  else node.deleteEntry(StreamWalk.start);
}

function dropNode(stream: Stream, ms: u64, seq: u64): void {
  free(treeRemove(stream.nodes, ms, seq));
  stream.tail = 0;
}

/** Updates the stream's first identifier after entries were removed from the front. */
export function updateFirstId(stream: Stream): void {
  const found = stream.length != 0 && edgeEntry(stream, true, false);
  stream.firstMs = found ? StreamWalk.ms : 0;
  stream.firstSeq = found ? StreamWalk.seq : 0;
}

/** The options of a trim. */
export class TrimOptions {
  static byLength: bool = false;
  static lengthMax: u64 = 0;
  static ms: u64 = 0;
  static seq: u64 = 0;
  /** Remove only whole nodes. */
  static approximate: bool = false;
  /** The most entries to remove; 0: no limit. */
  static limit: i64 = 0;
}

/** Removes entries from the front as far as `TrimOptions` says. Returns how many. */
export function trimStream(stream: Stream): i64 {
  let deleted: i64 = 0;
  while (treeFirst(stream.nodes)) {
    if (TrimOptions.byLength && stream.length <= TrimOptions.lengthMax) break;
    const node = StreamNode.at(TreeCursor.value);
    const entries = <i64>node.entries;
    if (TrimOptions.limit != 0 && deleted + entries > TrimOptions.limit) break;
    if (removesWholeNode(stream, node)) {
      dropNode(stream, TreeCursor.high, TreeCursor.low);
      stream.length -= <u64>entries;
      deleted += entries;
      continue;
    }
    if (!TrimOptions.approximate) deleted += trimNode(stream);
    break;
  }
  if (stream.length == 0 || deleted > 0) updateFirstId(stream);
  return deleted;
}

/** Returns whether the whole node must be removed. */
function removesWholeNode(stream: Stream, node: StreamNode): bool {
  if (TrimOptions.byLength) return stream.length - node.entries >= TrimOptions.lengthMax;
  return idBelow(node.lastMs, node.lastSeq, TrimOptions.ms, TrimOptions.seq);
}

/** Flags entries at the front of the first node as deleted. Returns how many. */
function trimNode(stream: Stream): i64 {
  StreamWalk.begin(stream, 0, 0, u64.MAX_VALUE, u64.MAX_VALUE, false);
  let deleted: i64 = 0;
  while (StreamWalk.decode()) {
    const stop = TrimOptions.byLength
      ? stream.length <= TrimOptions.lengthMax
      : !idBelow(StreamWalk.ms, StreamWalk.seq, TrimOptions.ms, TrimOptions.seq);
    if (stop) break;
    if ((StreamWalk.flags & EntryFlag.Deleted) != 0) continue;
    StreamNode.at(StreamWalk.node).deleteEntry(StreamWalk.start);
    deleted++;
    stream.length--;
  }
  return deleted;
}
