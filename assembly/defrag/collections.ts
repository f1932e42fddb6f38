/**
 * Relocates the allocations of large lists, sets, hashes and sorted sets, for `values.ts`. Each function continues at
 * the `ValueCursor`, always makes some progress, and returns whether it has reached the end.
 */
import { BUCKET, Bucket } from "../base/bucket";
import { mustMove, relocate, relocateAt } from "../base/sparse-slabs";
import { dictFind, dictReplaceFound } from "../structures/dict/dict";
import { setCells } from "../structures/dict/directory";
import { Dict, SegmentCell } from "../structures/dict/layout";
import { FieldRecord } from "../structures/hash/record";
import { QuickNode } from "../structures/list/node";
import { ListBookmark, Quicklist } from "../structures/list/quicklist";
import {
  MemberNode,
  MemberRecord,
  NodeEntry,
  updateFirst,
} from "../structures/sorted-set/tree-node";
import { descendToRank, Path } from "../structures/sorted-set/tree-search";
import { BigSortedSet } from "../structures/sorted-set/value";
import { ValueCursor } from "./cursor";

export enum Records {
  /** Something else points to the records too, and relocates them. */
  Shared = 0,
  Members = 1,
  Fields = 2,
}

/** The cursor holds the position at which a segment begins, and the index of a bucket. */
export function defragDict(d: usize, records: Records): bool {
  if (Dict.depth(d) > 0) relocateAt(d);
  while (ValueCursor.high <= <u64>u32.MAX_VALUE) {
    const position = <u32>ValueCursor.high;
    const cell = SegmentCell.of(d, position);
    const depth = SegmentCell.depth(cell);
    const count = SegmentCell.count(cell);
    const buckets = relocate(SegmentCell.buckets(cell));
    if (buckets != SegmentCell.buckets(cell)) setCells(d, position, depth, buckets, count);
    while (records != Records.Shared && ValueCursor.low < <u64>count) {
      defragRecords(buckets + <usize>ValueCursor.low * BUCKET, records);
      ValueCursor.low++;
      if (ValueCursor.mustPause) return false;
    }
    ValueCursor.high = <u64>(position | (u32.MAX_VALUE >> depth)) + 1;
    ValueCursor.low = 0;
    if (ValueCursor.mustPause) return false;
  }
  return true;
}

function defragRecords(bucket: usize, records: Records): void {
  for (let taken = Bucket.taken(bucket); taken != 0; taken &= taken - 1) {
    const record = relocateAt(bucket + 16 + ((<usize>ctz(taken)) << 2));
    if (records == Records.Fields && FieldRecord.raw(record) != 0) {
      FieldRecord.setRaw(record, relocate(FieldRecord.raw(record)));
    }
  }
}

/** Finding a node by its index would take too long, so a list continues at the `ListBookmark`. */
export function defragList(list: Quicklist): bool {
  const continues = ValueCursor.part != 0 && ListBookmark.list == changetype<usize>(list);
  let at = continues && ListBookmark.node != 0 ? ListBookmark.node : list.head;
  while (at != 0) {
    const ptr = relocate(at);
    const node = QuickNode.at(ptr);
    if (node.previous == 0) list.head = ptr;
    else QuickNode.at(node.previous).next = ptr;
    if (node.next == 0) list.tail = ptr;
    else QuickNode.at(node.next).previous = ptr;
    const data = relocate(node.data);
    node.listpack += data - node.data;
    node.data = data;
    at = node.next;
    if (ValueCursor.mustPause) break;
  }
  ValueCursor.part = 1;
  ListBookmark.list = changetype<usize>(list);
  ListBookmark.node = at;
  return at == 0;
}

/** Visits the tree by rank, and then the table. */
export function defragSortedSet(set: BigSortedSet): bool {
  set.dict = relocate(set.dict);
  if (ValueCursor.part == 0) {
    while (ValueCursor.high < <u64>set.count) {
      const index = descendToRank(set.root, <u32>ValueCursor.high);
      ValueCursor.high += defragPath(set) - index;
      if (ValueCursor.mustPause) return false;
    }
    ValueCursor.beginPart(1);
  }
  return defragDict(set.dict, Records.Shared);
}

/** Relocates the nodes of the last descent and the records of its leaf. Returns the number of these records. */
function defragPath(set: BigSortedSet): u32 {
  set.root = relocate(set.root);
  return defragBelow(set, set.root, 0);
}

function defragBelow(set: BigSortedSet, ptr: usize, depth: u32): u32 {
  if (depth == Path.depth) return defragLeaf(set.dict, ptr);
  const index = Path.index(depth);
  const child = relocateAt(NodeEntry.childPlace(ptr, index));
  const count = defragBelow(set, child, depth + 1);
  updateFirst(ptr, index, child);
  return count;
}

function defragLeaf(dict: usize, ptr: usize): u32 {
  const leaf = MemberNode.at(ptr);
  if (leaf.previous != 0) MemberNode.at(leaf.previous).next = ptr;
  if (leaf.next != 0) MemberNode.at(leaf.next).previous = ptr;
  for (let index: u32 = 0; index < leaf.count; index++) {
    const record = NodeEntry.leafRecord(ptr, index);
    if (!mustMove(record)) continue;
    dictFind(dict, MemberRecord.member(record), MemberRecord.length(record));
    dictReplaceFound(dict, relocateAt(NodeEntry.leafPlace(ptr, index)));
  }
  return leaf.count;
}
