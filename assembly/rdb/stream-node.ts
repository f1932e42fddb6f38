/** Writes and reads the nodes of a stream, which are listpacks in RDB files. */
import { alloc, canAllocate, free } from "../base/memory";
import { StreamNode } from "../structures/stream/node";
import { nodeBytesMax, nodeOfListpack, writeListpack } from "../structures/stream/redis-listpack";
import { RdbReader, RdbString } from "./reader";
import { RdbWriter } from "./writer";

/** The allocator always has this many bytes left. */
const UNCHECKED_BYTES: u32 = 65536;
const ALLOCATION_MAX: u64 = 0xf0000000;

/** Writes the listpack of the node with this key. */
export function saveStreamNode(ptr: usize, ms: u64, seq: u64): void {
  const node = StreamNode.at(ptr);
  const bytes = node.listpackBytes;
  // Compressing needs a copy, and the output may grow to twice its size.
  if (bytes <= UNCHECKED_BYTES || canAllocate(<usize>min(<u64>bytes * 3, ALLOCATION_MAX))) {
    const lp = alloc(bytes);
    RdbWriter.string(lp, writeListpack(lp, node, ms, seq));
    free(lp);
    return;
  }
  RdbWriter.length(bytes);
  const at = RdbWriter.spaceFor(bytes);
  if (at != 0) RdbWriter.advance(writeListpack(at, node, ms, seq));
}

/**
 * Returns a new node for the listpack in `RdbString`, or 0 after an error. Also checks that there is memory for `more`
 * bytes.
 */
export function readStreamNode(ms: u64, seq: u64, more: usize): usize {
  const bytes = nodeBytesMax(RdbString.ptr, RdbString.length) + more;
  if (bytes > ALLOCATION_MAX || !canAllocate(<usize>bytes)) {
    RdbReader.outOfMemory();
    return 0;
  }
  const node = nodeOfListpack(RdbString.ptr, RdbString.length, ms, seq);
  if (node == 0) RdbReader.corrupt();
  return node;
}
