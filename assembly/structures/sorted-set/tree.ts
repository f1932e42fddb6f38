/** Adding and removing members of the B+ tree of sorted-set/tree-node.ts. */
import { free } from "../../base/memory";
import {
  closeGap,
  firstRecord,
  INNER_BYTES,
  INNER_MAX,
  indexInLeaf,
  LEAF_BYTES,
  LEAF_MAX,
  MemberNode,
  MemberRecord,
  moveEntries,
  NodeEntry,
  newMemberNode,
  OrderedSet,
  putChild,
  putLeaf,
  recordCount,
  split,
  unlinkLeaf,
  updateFirst,
} from "./tree-node";
import {
  descendToRank,
  descendToRecord,
  isBeforeBound,
  leafCountBeforeBound,
  Path,
  setBoundToRecord,
  TreePlace,
} from "./tree-search";

/** Adds a record that is not in the set. The record contains its score. */
export function insertRecord(set: OrderedSet, record: usize): void {
  set.count++;
  if (set.root == 0) {
    set.root = newMemberNode(0);
    putLeaf(set.root, 0, record);
    return;
  }
  const leaf = descendToRecord(set.root, record, false);
  const at = leafCountBeforeBound(leaf);
  let right: usize = 0;
  if (MemberNode.at(leaf).count < LEAF_MAX) putLeaf(leaf, at, record);
  else {
    let keep = LEAF_MAX >> 1;
    if (at == LEAF_MAX && MemberNode.at(leaf).next == 0) keep = LEAF_MAX;
    else if (at == 0 && MemberNode.at(leaf).previous == 0) keep = 0;
    right = split(leaf, keep);
    if (at > keep || keep == LEAF_MAX) putLeaf(right, at - keep, record);
    else putLeaf(leaf, at, record);
  }
  grow(set, leaf, right);
}

/** Updates the nodes on the path after an insertion below `child`, which may have a new right neighbour. */
function grow(set: OrderedSet, child: usize, right: usize): void {
  while (Path.depth > 0) {
    Path.depth--;
    const node = Path.node(Path.depth);
    const index = Path.index(Path.depth);
    updateFirst(node, index, child);
    if (right == 0) NodeEntry.setBelow(node, index, NodeEntry.below(node, index) + 1);
    else {
      NodeEntry.setBelow(node, index, recordCount(child));
      let target = node;
      let at = index + 1;
      let added: usize = 0;
      if (MemberNode.at(node).count == INNER_MAX) {
        const keep = at == INNER_MAX ? INNER_MAX : INNER_MAX >> 1;
        added = split(node, keep);
        if (at > keep || keep == INNER_MAX) {
          target = added;
          at -= keep;
        }
      }
      putChild(target, at, right);
      right = added;
    }
    child = node;
  }
  if (right == 0) return;
  const root = newMemberNode(MemberNode.at(child).level + 1);
  putChild(root, 0, child);
  putChild(root, 1, right);
  set.root = root;
}

// Removing.

/** Removes a record from the set, but does not free it. */
export function removeRecord(set: OrderedSet, record: usize): void {
  const leaf = descendToRecord(set.root, record, true);
  removeAt(set, leaf, indexInLeaf(leaf, record));
}

/** Removes the record with this rank from the set and returns it. */
export function removeRank(set: OrderedSet, rank: u32): usize {
  const at = descendToRank(set.root, rank);
  const leaf = TreePlace.leaf;
  const record = NodeEntry.leafRecord(leaf, at);
  removeAt(set, leaf, at);
  return record;
}

/** Removes an entry of the leaf at the end of the path, then updates the nodes above. */
function removeAt(set: OrderedSet, leaf: usize, at: u32): void {
  set.count--;
  closeGap(leaf, at);
  let child = leaf;
  while (Path.depth > 0) {
    Path.depth--;
    const node = Path.node(Path.depth);
    const index = Path.index(Path.depth);
    if (MemberNode.at(child).count == 0) {
      if (MemberNode.at(child).level == 0) unlinkLeaf(child);
      free(child);
      closeGap(node, index);
    } else {
      NodeEntry.setBelow(node, index, NodeEntry.below(node, index) - 1);
      updateFirst(node, index, child);
      mergeLow(node, index, child);
    }
    child = node;
  }
  shrinkRoot(set);
}

/** Merges the child with a neighbour if the child has few entries and both together leave a quarter of a node free. */
function mergeLow(node: usize, index: u32, child: usize): void {
  const most: u32 = MemberNode.at(child).level == 0 ? LEAF_MAX : INNER_MAX;
  const count = MemberNode.at(child).count;
  if (count > most >> 2) return;
  const countMax = most - (most >> 2);
  if (index + 1 < MemberNode.at(node).count) {
    if (count + MemberNode.at(NodeEntry.child(node, index + 1)).count <= countMax) {
      mergeRight(node, index);
      return;
    }
  }
  if (index > 0 && count + MemberNode.at(NodeEntry.child(node, index - 1)).count <= countMax) {
    mergeRight(node, index - 1);
  }
}

/** Moves all entries of the child after `index` to the child at `index`. */
function mergeRight(node: usize, index: u32): void {
  const left = NodeEntry.child(node, index);
  const right = NodeEntry.child(node, index + 1);
  moveEntries(left, MemberNode.at(left).count, right, 0, MemberNode.at(right).count);
  MemberNode.at(left).count += MemberNode.at(right).count;
  NodeEntry.setBelow(node, index, NodeEntry.below(node, index) + NodeEntry.below(node, index + 1));
  if (MemberNode.at(right).level == 0) unlinkLeaf(right);
  free(right);
  closeGap(node, index + 1);
}

function shrinkRoot(set: OrderedSet): void {
  let root = set.root;
  while (MemberNode.at(root).level != 0 && MemberNode.at(root).count == 1) {
    const child = NodeEntry.child(root, 0);
    free(root);
    root = child;
  }
  if (MemberNode.at(root).count == 0) {
    free(root);
    root = 0;
  }
  set.root = root;
}

// The whole set.

/**
 * Removes and returns the last record, for freeing the set; 0: none is left. After the first call, no other function
 * may use the set.
 */
export function takeLast(set: OrderedSet): usize {
  if (set.root == 0) return 0;
  Path.depth = 0;
  let node = set.root;
  while (MemberNode.at(node).level != 0) {
    Path.push(node, 0);
    node = NodeEntry.child(node, MemberNode.at(node).count - 1);
  }
  const leaf = MemberNode.at(node);
  leaf.count--;
  set.count--;
  const record = NodeEntry.leafRecord(node, leaf.count);
  while (MemberNode.at(node).count == 0) {
    free(node);
    if (Path.depth == 0) {
      set.root = 0;
      break;
    }
    Path.depth--;
    node = Path.node(Path.depth);
    MemberNode.at(node).count--;
  }
  return record;
}

function nodeBytes(node: usize): usize {
  const header = MemberNode.at(node);
  if (header.level == 0) return LEAF_BYTES;
  if (header.level == 1) return INNER_BYTES + <usize>header.count * LEAF_BYTES;
  let bytes = INNER_BYTES;
  for (let i: u32 = 0; i < header.count; i++) bytes += nodeBytes(NodeEntry.child(node, i));
  return bytes;
}

/** Returns the bytes allocated for the nodes. */
export function orderedBytes(set: OrderedSet): usize {
  return set.root == 0 ? 0 : nodeBytes(set.root);
}

let lastSeen: usize = 0;

/** Returns the number of records below the node, or -1 when something is wrong. */
function checkNode(node: usize, level: u32): i64 {
  const header = MemberNode.at(node);
  const most: u32 = level == 0 ? LEAF_MAX : INNER_MAX;
  if (header.level != level || header.count == 0 || header.count > most) return -1;
  if (level == 0) {
    for (let i: u32 = 0; i < header.count; i++) {
      const record = NodeEntry.leafRecord(node, i);
      if (lastSeen != 0) {
        setBoundToRecord(MemberRecord.score(record), record);
        if (!isBeforeBound(MemberRecord.score(lastSeen), lastSeen)) return -1;
      }
      lastSeen = record;
    }
    return header.count;
  }
  let sum: i64 = 0;
  for (let i: u32 = 0; i < header.count; i++) {
    const child = NodeEntry.child(node, i);
    if (MemberNode.at(child).level != level - 1 || MemberNode.at(child).count == 0) return -1;
    if (firstRecord(child) != NodeEntry.innerRecord(node, i)) return -1;
    if (MemberRecord.score(firstRecord(child)) != NodeEntry.score(node, i)) return -1;
    const below = checkNode(child, level - 1);
    if (below != <i64>NodeEntry.below(node, i)) return -1;
    sum += below;
  }
  return sum;
}

/** Checks the whole tree: order, counts, smallest entries, links between leaves. */
export function checkOrdered(set: OrderedSet): bool {
  if (set.root == 0) return set.count == 0;
  lastSeen = 0;
  if (checkNode(set.root, MemberNode.at(set.root).level) != <i64>set.count) return false;
  let node = set.root;
  while (MemberNode.at(node).level != 0) node = NodeEntry.child(node, 0);
  let linked: u32 = 0;
  let previous: usize = 0;
  for (; node != 0; node = MemberNode.at(node).next) {
    if (MemberNode.at(node).previous != previous) return false;
    linked += MemberNode.at(node).count;
    previous = node;
  }
  return linked == set.count;
}
