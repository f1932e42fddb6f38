/**
 * A stream: entries in nodes (stream/node.ts), each stored under the identifier of its first entry, and consumer
 * groups (stream/group.ts). An identifier is (milliseconds, sequence), 128 bits. Fields and their meaning: Redis 7.0
 * stream.h.
 */
import { alloc } from "../../base/memory";
import { TREE_BYTES } from "../id-tree/id-tree";

@unmanaged
export class Stream {
  length: u64;
  lastMs: u64;
  lastSeq: u64;
  firstMs: u64;
  firstSeq: u64;
  maxDeletedMs: u64;
  maxDeletedSeq: u64;
  entriesAdded: u64;
  nodesRoot: usize;
  nodesCount: u32;
  groups: usize;
  groupsCount: u32;
  /** The last node and its key, so that appending needs no search; 0: not known. */
  tail: usize;
  /** `Producers`; 0: the stream has never had an idempotent producer, or settings for one. */
  producers: usize;
  tailMs: u64;
  tailSeq: u64;

  @inline static at(ptr: usize): Stream {
    return changetype<Stream>(ptr);
  }
  @inline get nodes(): usize {
    return changetype<usize>(this) + offsetof<Stream>("nodesRoot");
  }
  @inline get names(): usize {
    return changetype<usize>(this) + offsetof<Stream>("groups");
  }
}

if (offsetof<Stream>("nodesCount") != offsetof<Stream>("nodesRoot") + 4)
  ERROR("a tree is two words");
if (TREE_BYTES != 8) ERROR("a tree is two words");

export function newStream(): Stream {
  const ptr = alloc(offsetof<Stream>());
  memory.fill(ptr, 0, offsetof<Stream>());
  return Stream.at(ptr);
}
