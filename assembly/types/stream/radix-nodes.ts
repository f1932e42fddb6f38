/**
 * Calculates the number of radix tree nodes that Redis would use to store a stream's listpacks, because XINFO reports
 * that number.
 */
import { TreeCursor, treeFirst, treeNext } from "../../structures/id-tree/id-tree";
import { Stream } from "../../structures/stream/stream";

const KEY_BYTES: u32 = 16;

/** Depths of the branching nodes on the path to the current key. */
const branchings: usize = memory.data(32 * 4, 16);

/**
 * Returns the number of nodes in a radix tree (rax.c) with the keys of the listpacks, 16 bytes each. There is one node
 * per leaf and per branching. There is another one for the bytes between two of these, or between the root and the
 * first, if any.
 */
export function radixNodes(stream: Stream): i64 {
  if (!treeFirst(stream.nodes)) return 1;
  let nodes: i64 = 0;
  let open: u32 = 0;
  let ms = TreeCursor.high;
  let seq = TreeCursor.low;
  let before: i32 = -1;
  let more = true;
  while (more) {
    more = treeNext();
    let shared: i32 = -1;
    if (more) {
      shared = <i32>sharedBytes(ms, seq, TreeCursor.high, TreeCursor.low);
      ms = TreeCursor.high;
      seq = TreeCursor.low;
    }
    // The parent of the leaf is the deeper one of the branchings before and after it.
    const parent = max(before, shared);
    nodes += 1 + run(parent, KEY_BYTES);
    before = shared;
    // Branchings deeper than the common part with the next key are complete.
    let deepest: i32 = open > 0 ? load<i32>(branchings + ((open - 1) << 2)) : -1;
    while (open > 0 && deepest > shared) {
      open--;
      const above = open > 0 ? load<i32>(branchings + ((open - 1) << 2)) : -1;
      nodes += 1 + run(max(above, shared), deepest);
      deepest = above;
    }
    if (more && deepest != shared) {
      store<i32>(branchings + (open << 2), shared);
      open++;
    }
  }
  return nodes;
}

/** Returns 1 if there are bytes between a branching at depth `parent` (-1: none) and a node at `depth`, else 0. */
function run(parent: i32, depth: i32): i64 {
  // A branching uses one byte to distinguish its children.
  return depth - (parent + 1) > 0 ? 1 : 0;
}

/** Returns how many bytes two keys have in common at the beginning. */
function sharedBytes(ms: u64, seq: u64, otherMs: u64, otherSeq: u64): u32 {
  if (ms != otherMs) return <u32>(clz<u64>(ms ^ otherMs) >> 3);
  return 8 + <u32>(clz<u64>(seq ^ otherSeq) >> 3);
}
