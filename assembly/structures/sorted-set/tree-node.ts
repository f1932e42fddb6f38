/**
 * Members in the order of (score, bytes), with ranks: a B+ tree. Leaves hold only the addresses of records: a second
 * copy of each score would add a quarter to the set's memory. An inner node holds for each child its smallest {score,
 * record}, its address, and the number of records below it. Records are allocations of the caller; the tree only points
 * to them:
 *
 *   record   u32 member length | f64 score | member bytes
 *
 * All nodes of one kind have the same size, so an operation moves at most a kilobyte per level. Nodes with few
 * entries are merged with a neighbour. Nodes that are split at their end stay full, so that members which are added
 * in order fill them.
 */
import { alloc } from "../../base/memory";

/*
 *  Node header, 16 bytes; then in a leaf      u32 records[60]
 *                       and in an inner node  f64 scores[50], u32 records[50], u32 children[50], u32 counts[50]
 */
@unmanaged
export class MemberNode {
  count: u32;
  /** 0: a leaf. */
  level: u32;
  /** The neighbours of a leaf. */
  previous: usize;
  next: usize;

  @inline static at(ptr: usize): MemberNode {
    return changetype<MemberNode>(ptr);
  }
}

const SCORES: usize = 16;
export const LEAF_MAX: u32 = 60;
export const INNER_MAX: u32 = 50;
const LEAF_RECORDS: usize = 16;
export const LEAF_BYTES: usize = 256;
const INNER_RECORDS: usize = SCORES + 50 * 8;
const CHILDREN: usize = INNER_RECORDS + 50 * 4;
const COUNTS: usize = CHILDREN + 50 * 4;
export const INNER_BYTES: usize = 1024;
if (offsetof<MemberNode>() != 16) ERROR("the arrays of a node begin after its header");

export const RECORD_SCORE: usize = 4;
export const RECORD_MEMBER: usize = 12;

/* OrderedSet, 8 bytes */
@unmanaged
export class OrderedSet {
  root: usize;
  count: u32;

  @inline static at(ptr: usize): OrderedSet {
    return changetype<OrderedSet>(ptr);
  }
}

export class MemberRecord {
  @inline static length(record: usize): u32 {
    return load<u32>(record);
  }
  @inline static score(record: usize): f64 {
    return load<f64>(record, RECORD_SCORE);
  }
  @inline static member(record: usize): usize {
    return record + RECORD_MEMBER;
  }
}

export class NodeEntry {
  /** Only for inner nodes. */
  @inline static score(node: usize, at: u32): f64 {
    return load<f64>(node + ((<usize>at) << 3), SCORES);
  }
  @inline static leafRecord(leaf: usize, at: u32): usize {
    return load<usize>(leaf + ((<usize>at) << 2), LEAF_RECORDS);
  }
  @inline static innerRecord(node: usize, at: u32): usize {
    return load<usize>(node + ((<usize>at) << 2), INNER_RECORDS);
  }
  @inline static child(node: usize, at: u32): usize {
    return load<usize>(node + ((<usize>at) << 2), CHILDREN);
  }
  /** These two return where the address of a record or a child is stored. */
  @inline static leafPlace(leaf: usize, at: u32): usize {
    return leaf + ((<usize>at) << 2) + LEAF_RECORDS;
  }
  @inline static childPlace(node: usize, at: u32): usize {
    return node + ((<usize>at) << 2) + CHILDREN;
  }
  @inline static below(node: usize, at: u32): u32 {
    return load<u32>(node + ((<usize>at) << 2), COUNTS);
  }
  @inline static setBelow(node: usize, at: u32, count: u32): void {
    store<u32>(node + ((<usize>at) << 2), count, COUNTS);
  }
}

export function newMemberNode(level: u32): usize {
  const ptr = alloc(level == 0 ? LEAF_BYTES : INNER_BYTES);
  const node = MemberNode.at(ptr);
  node.count = 0;
  node.level = level;
  node.previous = 0;
  node.next = 0;
  return ptr;
}

/** Copies `count` entries of one of a node's arrays. */
function moveArray(
  target: usize,
  to: u32,
  source: usize,
  from: u32,
  count: u32,
  array: usize,
  shift: usize,
): void {
  memory.copy(
    target + array + ((<usize>to) << shift),
    source + array + ((<usize>from) << shift),
    (<usize>count) << shift,
  );
}

/** Copies entries within a node, or between nodes of the same level. The caller updates the nodes' counts. */
export function moveEntries(target: usize, to: u32, source: usize, from: u32, count: u32): void {
  if (count == 0) return;
  if (MemberNode.at(source).level == 0) {
    moveArray(target, to, source, from, count, LEAF_RECORDS, 2);
    return;
  }
  moveArray(target, to, source, from, count, SCORES, 3);
  moveArray(target, to, source, from, count, INNER_RECORDS, 2);
  moveArray(target, to, source, from, count, CHILDREN, 2);
  moveArray(target, to, source, from, count, COUNTS, 2);
}

/** Makes space for one entry. */
function openGap(node: usize, at: u32): void {
  const header = MemberNode.at(node);
  moveEntries(node, at + 1, node, at, header.count - at);
  header.count++;
}

/** Splits a full node: moves all entries after the first `keep` to a new node on its right. */
export function split(node: usize, keep: u32): usize {
  const header = MemberNode.at(node);
  const right = newMemberNode(header.level);
  const moved = header.count - keep;
  moveEntries(right, 0, node, keep, moved);
  MemberNode.at(right).count = moved;
  header.count = keep;
  if (header.level == 0) {
    const next = header.next;
    MemberNode.at(right).previous = node;
    MemberNode.at(right).next = next;
    if (next != 0) MemberNode.at(next).previous = right;
    header.next = right;
  }
  return right;
}

export function putLeaf(leaf: usize, at: u32, record: usize): void {
  openGap(leaf, at);
  store<usize>(leaf + ((<usize>at) << 2), record, LEAF_RECORDS);
}

/** Returns the index of a record that is in the leaf. Unlike a search by order, this reads no records. */
export function indexInLeaf(leaf: usize, record: usize): u32 {
  let at: u32 = 0;
  while (NodeEntry.leafRecord(leaf, at) != record) at++;
  return at;
}

export function recordCount(node: usize): u32 {
  const count = MemberNode.at(node).count;
  if (MemberNode.at(node).level == 0) return count;
  let sum: u32 = 0;
  for (let i: u32 = 0; i < count; i++) sum += NodeEntry.below(node, i);
  return sum;
}

export function firstRecord(node: usize): usize {
  return MemberNode.at(node).level == 0
    ? NodeEntry.leafRecord(node, 0)
    : NodeEntry.innerRecord(node, 0);
}

function setFirst(node: usize, at: u32, record: usize): void {
  store<f64>(node + ((<usize>at) << 3), MemberRecord.score(record), SCORES);
  store<usize>(node + ((<usize>at) << 2), record, INNER_RECORDS);
}

/** Updates the smallest entry of a child. A record's score does not change while it is in the tree. */
export function updateFirst(node: usize, at: u32, child: usize): void {
  const record = firstRecord(child);
  if (record != NodeEntry.innerRecord(node, at)) setFirst(node, at, record);
}

export function putChild(node: usize, at: u32, child: usize): void {
  openGap(node, at);
  setFirst(node, at, firstRecord(child));
  store<usize>(node + ((<usize>at) << 2), child, CHILDREN);
  NodeEntry.setBelow(node, at, recordCount(child));
}

export function closeGap(node: usize, at: u32): void {
  const header = MemberNode.at(node);
  header.count--;
  moveEntries(node, at, node, at + 1, header.count - at);
}

export function unlinkLeaf(leaf: usize): void {
  const header = MemberNode.at(leaf);
  if (header.previous != 0) MemberNode.at(header.previous).next = header.next;
  if (header.next != 0) MemberNode.at(header.next).previous = header.previous;
}
