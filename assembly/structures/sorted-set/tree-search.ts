/** Searching the B+ tree of members (sorted-set/tree-node.ts): by score, by member, by rank. */
import { compareBytes } from "../../base/bytes";
import {
  indexInLeaf,
  MemberNode,
  MemberRecord,
  NodeEntry,
  OrderedSet,
  RECORD_MEMBER,
} from "./tree-node";

/** The path of the last descent: the nodes from the root on, and the index that was taken in each. */
const DEPTH_MAX: u32 = 16;
const pathNodes: usize = memory.data(16 * 4, 16);
const pathIndexes: usize = memory.data(16 * 4, 16);
export class Path {
  static depth: u32 = 0;

  @inline static node(at: u32): usize {
    return load<usize>(pathNodes + ((<usize>at) << 2));
  }
  @inline static index(at: u32): u32 {
    return load<u32>(pathIndexes + ((<usize>at) << 2));
  }
  static push(node: usize, index: u32): void {
    if (Path.depth == DEPTH_MAX) unreachable();
    store<usize>(pathNodes + ((<usize>Path.depth) << 2), node);
    store<u32>(pathIndexes + ((<usize>Path.depth) << 2), index);
    Path.depth++;
  }
}

// The bound of a search: the search skips all entries that are before it.

enum Bound {
  /** Compares the score, then the bytes of the member. */
  Member = 0,
  Score = 1,
  /** Compares only the bytes of the member; useful when all scores are equal. */
  Lex = 2,
}

let boundKind: Bound = Bound.Member;
let boundScore: f64 = 0;
let boundPtr: usize = 0;
let boundLength: u32 = 0;
/** Whether entries that equal the bound count as before it. */
let boundPassesEqual: bool = false;

export function isBeforeBound(score: f64, record: usize): bool {
  if (boundKind != Bound.Lex) {
    if (score < boundScore) return true;
    if (score > boundScore) return false;
    if (boundKind == Bound.Score) return boundPassesEqual;
  }
  const order = compareBytes(record + RECORD_MEMBER, load<u32>(record), boundPtr, boundLength);
  return order < 0 || (order == 0 && boundPassesEqual);
}

/** Returns how many records of the leaf are before the bound. */
export function leafCountBeforeBound(leaf: usize): u32 {
  let low: u32 = 0;
  let high = MemberNode.at(leaf).count;
  while (low < high) {
    const middle = (low + high) >> 1;
    const record = NodeEntry.leafRecord(leaf, middle);
    if (isBeforeBound(MemberRecord.score(record), record)) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Returns the index of the last child that begins before the bound, or 0. */
function childAtBound(node: usize): u32 {
  let low: u32 = 1;
  let high = MemberNode.at(node).count;
  while (low < high) {
    const middle = (low + high) >> 1;
    const record = NodeEntry.innerRecord(node, middle);
    if (isBeforeBound(NodeEntry.score(node, middle), record)) low = middle + 1;
    else high = middle;
  }
  return low - 1;
}

export function setBoundToRecord(score: f64, record: usize): void {
  boundKind = Bound.Member;
  boundScore = score;
  boundPtr = record + RECORD_MEMBER;
  boundLength = load<u32>(record);
  boundPassesEqual = false;
}

/** Descends to the leaf that contains the bound, and stores the path. */
function descend(root: usize): usize {
  Path.depth = 0;
  let node = root;
  while (MemberNode.at(node).level != 0) {
    const index = childAtBound(node);
    Path.push(node, index);
    node = NodeEntry.child(node, index);
  }
  return node;
}

/**
 * Descends to the leaf where the record is or belongs, and sets the bound to the record. `passEqual` matters when the
 * record is the smallest one below a child: then the descent leads to this child and not to the one before it.
 */
export function descendToRecord(root: usize, record: usize, passEqual: bool): usize {
  setBoundToRecord(MemberRecord.score(record), record);
  boundPassesEqual = passEqual;
  const leaf = descend(root);
  boundPassesEqual = false;
  return leaf;
}

/** Returns how many records lie before the leaf of the last descent. */
function rankOfPath(): u32 {
  let rank: u32 = 0;
  for (let depth: u32 = 0; depth < Path.depth; depth++) {
    const node = Path.node(depth);
    for (let i = Path.index(depth); i > 0; i--) rank += NodeEntry.below(node, i - 1);
  }
  return rank;
}

/** Returns the rank of the first entry that is not before the bound. */
function rankOfBound(root: usize): u32 {
  if (root == 0) return 0;
  const leaf = descend(root);
  return rankOfPath() + leafCountBeforeBound(leaf);
}

/** Returns how many members have a score below `score`, or with `passEqual`, not above it. */
export function rankOfScore(set: OrderedSet, score: f64, passEqual: bool): u32 {
  boundKind = Bound.Score;
  boundScore = score;
  boundPassesEqual = passEqual;
  return rankOfBound(set.root);
}

/** Returns how many members come before the bytes, or with `passEqual`, are equal to them. All scores must be equal. */
export function rankOfLex(set: OrderedSet, ptr: usize, length: u32, passEqual: bool): u32 {
  boundKind = Bound.Lex;
  boundPtr = ptr;
  boundLength = length;
  boundPassesEqual = passEqual;
  return rankOfBound(set.root);
}

/** Returns the rank of a record of the set. */
export function rankOfRecord(set: OrderedSet, record: usize): u32 {
  const leaf = descendToRecord(set.root, record, true);
  return rankOfPath() + indexInLeaf(leaf, record);
}

/** A place in a set, set by `seekRank`. Callers that continue from it later must keep copies. */
export class TreePlace {
  static leaf: usize = 0;
  static index: u32 = 0;

  @inline static record(): usize {
    return NodeEntry.leafRecord(TreePlace.leaf, TreePlace.index);
  }
}

export function descendToRank(root: usize, rank: u32): u32 {
  Path.depth = 0;
  let node = root;
  let rest = rank;
  while (MemberNode.at(node).level != 0) {
    let index: u32 = 0;
    while (rest >= NodeEntry.below(node, index)) {
      rest -= NodeEntry.below(node, index);
      index++;
    }
    Path.push(node, index);
    node = NodeEntry.child(node, index);
  }
  TreePlace.leaf = node;
  return rest;
}

/** Sets `TreePlace` to the member with this rank, which must be below the count. */
export function seekRank(set: OrderedSet, rank: u32): void {
  TreePlace.index = descendToRank(set.root, rank);
}

/** Returns the record at a place. */
export function recordAt(leaf: usize, index: u32): usize {
  return NodeEntry.leafRecord(leaf, index);
}

/** Sets `TreePlace` to the next member. Returns false at the end. */
export function placeAfter(leaf: usize, index: u32): bool {
  if (index + 1 < MemberNode.at(leaf).count) {
    TreePlace.leaf = leaf;
    TreePlace.index = index + 1;
    return true;
  }
  TreePlace.leaf = MemberNode.at(leaf).next;
  TreePlace.index = 0;
  return TreePlace.leaf != 0;
}

export function placeBefore(leaf: usize, index: u32): bool {
  if (index > 0) {
    TreePlace.leaf = leaf;
    TreePlace.index = index - 1;
    return true;
  }
  const previous = MemberNode.at(leaf).previous;
  TreePlace.leaf = previous;
  if (previous == 0) return false;
  TreePlace.index = MemberNode.at(previous).count - 1;
  return true;
}

// A walk from the end that uses no global state: a snapshot may run it in the middle of a command.

/** Returns the leaf with the last records, or 0 when the set is empty. */
export function lastLeaf(set: OrderedSet): usize {
  let node = set.root;
  if (node == 0) return 0;
  while (MemberNode.at(node).level != 0)
    node = NodeEntry.child(node, MemberNode.at(node).count - 1);
  return node;
}

export function leafCount(leaf: usize): u32 {
  return MemberNode.at(leaf).count;
}

export function leafBefore(leaf: usize): usize {
  return MemberNode.at(leaf).previous;
}
