/**
 * Relocates the allocations of a stream, for `values.ts`: its entries, groups and pending entries. The records of
 * idempotent producers, which expire soon, stay in place.
 */
import { mustMove, relocate, relocateAt } from "../base/sparse-slabs";
import {
  descend,
  pathIndexes,
  TreeCursor,
  treeFind,
  treeFirst,
  treeNext,
} from "../structures/id-tree/id-tree";
import { IdTreeNode, TreeCell } from "../structures/id-tree/node";
import { Consumer, Group, Nack } from "../structures/stream/group";
import { Stream } from "../structures/stream/stream";
import { ValueCursor } from "./cursor";

/** Each pending entry points to its consumer, so a consumer with more of them stays in place. */
const PENDING_MAX: u32 = 1024;

enum GroupPart {
  Pending = 0,
  Released = 1,
  ByTime = 2,
  /** Each consumer is a part. */
  FirstConsumer = 3,
}

/** Relocates a value of a tree, and returns its address. */
type Mover = (owner: usize, value: usize, ms: u64, seq: u64) => usize;

/** Continues at the `ValueCursor`. Returns whether the stream is complete. */
export function defragStream(stream: Stream): bool {
  if (ValueCursor.group == 0) {
    if (!defragTree(stream.nodes, changetype<usize>(stream), moveEntries)) return false;
    nextGroup();
  }
  stream.groups = relocate(stream.groups);
  while (ValueCursor.group <= stream.groupsCount) {
    const group = relocateAt(stream.groups + ((ValueCursor.group - 1) << 2));
    if (!defragGroup(Group.at(group))) return false;
    nextGroup();
  }
  return true;
}

function nextGroup(): void {
  ValueCursor.group++;
  ValueCursor.beginPart(0);
}

function defragGroup(group: Group): bool {
  group.name = relocate(group.name);
  group.consumers = relocate(group.consumers);
  while (ValueCursor.part < <u32>GroupPart.FirstConsumer + group.consumersCount) {
    if (!defragPart(group, ValueCursor.part)) return false;
    ValueCursor.beginPart(ValueCursor.part + 1);
    if (ValueCursor.mustPause) return false;
  }
  return true;
}

function defragPart(group: Group, part: u32): bool {
  if (part == <u32>GroupPart.Pending) return defragTree(group.pending, 0, moveNack);
  if (part == <u32>GroupPart.Released) return defragTree(group.released, 0, moveQueued);
  if (part == <u32>GroupPart.ByTime) return defragTree(group.byTime, 0, moveQueued);
  const consumer = moveConsumer(group.consumers + ((part - <u32>GroupPart.FirstConsumer) << 2));
  consumer.name = relocate(consumer.name);
  return defragTree(consumer.pending, 0, keepShared);
}

function moveConsumer(place: usize): Consumer {
  const old = load<usize>(place);
  if (Consumer.at(old).pendingCount > PENDING_MAX || !mustMove(old)) return Consumer.at(old);
  const ptr = relocateAt(place);
  for (let more = treeFirst(Consumer.at(ptr).pending); more; more = treeNext()) {
    Nack.at(TreeCursor.value).consumer = ptr;
  }
  return Consumer.at(ptr);
}

function moveEntries(owner: usize, node: usize, _ms: u64, _seq: u64): usize {
  const ptr = relocate(node);
  if (Stream.at(owner).tail == node) Stream.at(owner).tail = ptr;
  return ptr;
}

function moveNack(_owner: usize, nack: usize, ms: u64, seq: u64): usize {
  const ptr = relocate(nack);
  if (ptr == nack || Nack.at(ptr).consumer == 0) return ptr;
  if (treeFind(Consumer.at(Nack.at(ptr).consumer).pending, ms, seq) != 0) TreeCursor.setValue(ptr);
  return ptr;
}

function moveQueued(_owner: usize, id: usize, _ms: u64, _seq: u64): usize {
  return relocate(id);
}

function keepShared(_owner: usize, nack: usize, _ms: u64, _seq: u64): usize {
  return nack;
}

/** Visits the tree leaf by leaf, from the cursor's ID on. */
function defragTree(tree: usize, owner: usize, move: Mover): bool {
  while (descend(tree, ValueCursor.high, ValueCursor.low)) {
    const ptr = defragPath(tree);
    const leaf = IdTreeNode.at(ptr);
    for (let index: u32 = 0; index < <u32>leaf.count; index++) {
      const ms = TreeCell.high(ptr, index);
      const seq = TreeCell.low(ptr, index);
      TreeCell.put(ptr, index, ms, seq, move(owner, TreeCell.value(ptr, index), ms, seq));
    }
    if (leaf.next == 0) break;
    ValueCursor.high = TreeCell.high(leaf.next, 0);
    ValueCursor.low = TreeCell.low(leaf.next, 0);
    if (ValueCursor.mustPause) return false;
  }
  return true;
}

/** Relocates the nodes of the last descent, and returns its leaf. */
function defragPath(tree: usize): usize {
  let ptr = moveNode(tree);
  for (let depth: usize = 0; IdTreeNode.at(ptr).level != 0; depth++) {
    ptr = moveNode(TreeCell.valuePlace(ptr, load<u32>(pathIndexes + (depth << 2))));
  }
  return ptr;
}

function moveNode(place: usize): usize {
  const ptr = relocateAt(place);
  const node = IdTreeNode.at(ptr);
  if (node.previous != 0) IdTreeNode.at(node.previous).next = ptr;
  if (node.next != 0) IdTreeNode.at(node.next).previous = ptr;
  return ptr;
}
