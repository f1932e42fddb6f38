/** Consumer groups and their consumers. `stream/deliveries.ts` changes their pending entries. */
import { bytesEqual, writeText } from "../../base/bytes";
import { alloc, free } from "../../base/memory";
import { treePop } from "../id-tree/change";
import { treeInit } from "../id-tree/id-tree";
import { findName, insertName, Names, nameCopy, removeName } from "./names";
import { Stream } from "./stream";

/** `entriesRead` of a group whose counter is not known (SCG_INVALID_ENTRIES_READ). */
export const ENTRIES_READ_UNKNOWN: i64 = -1;

@unmanaged
export class Group {
  nameLength: u32;
  name: usize;
  lastMs: u64;
  lastSeq: u64;
  entriesRead: i64;
  pendingRoot: usize;
  pendingCount: u32;
  consumers: usize;
  consumersCount: u32;
  releasedRoot: usize;
  releasedCount: u32;
  byTimeRoot: usize;
  byTimeCount: u32;
  /** The last `Nack.turn`. */
  turns: u32;
  /** Whether the group was ever read with CLAIM, and whether `byTime` is up to date, which only CLAIM needs. */
  claimed: bool;
  timed: bool;
  /** See `isHiddenName`. */
  isHidden: bool;

  @inline static at(ptr: usize): Group {
    return changetype<Group>(ptr);
  }
  /** Entries that were delivered but not acknowledged: a map from identifier to `Nack`. */
  @inline get pending(): usize {
    return changetype<usize>(this) + offsetof<Group>("pendingRoot");
  }
  /** The pending entries without a consumer, in the order of XNACK: see stream/deliveries.ts. */
  @inline get released(): usize {
    return changetype<usize>(this) + offsetof<Group>("releasedRoot");
  }
  /** The pending entries with a consumer, in the order of their last delivery. */
  @inline get byTime(): usize {
    return changetype<usize>(this) + offsetof<Group>("byTimeRoot");
  }
  @inline get names(): usize {
    return changetype<usize>(this) + offsetof<Group>("consumers");
  }
}

@unmanaged
export class Consumer {
  nameLength: u32;
  name: usize;
  seenTime: i64;
  /** When it last received a new or claimed entry; -1: never. */
  activeTime: i64;
  pendingRoot: usize;
  pendingCount: u32;

  @inline static at(ptr: usize): Consumer {
    return changetype<Consumer>(ptr);
  }
  /** The consumer's part of the group's `pending`, with the same records. */
  @inline get pending(): usize {
    return changetype<usize>(this) + offsetof<Consumer>("pendingRoot");
  }
}

/** An entry that was delivered but not acknowledged. */
@unmanaged
export class Nack {
  deliveredAt: i64;
  deliveries: u64;
  /** 0: released with XNACK. Then `deliveredAt` is 0. */
  consumer: usize;
  /** Orders deliveries of the same time. */
  turn: u32;

  @inline static at(ptr: usize): Nack {
    return changetype<Nack>(ptr);
  }
}
if (offsetof<Group>("pendingCount") != offsetof<Group>("pendingRoot") + 4)
  ERROR("tree of two words");

// Groups.

const hiddenPrefix: usize = memory.data(16, 16);

/**
 * The uplink stores its progress in groups with such names. They are saved and replicated like any other group, but
 * only a command that names one can see it.
 */
export function isHiddenName(ptr: usize, length: u32): bool {
  const prefixLength = writeText(hiddenPrefix, "atoll-uplink:");
  return length >= prefixLength && bytesEqual(ptr, hiddenPrefix, prefixLength);
}

/**
 * Sets the last delivered ID. A hidden group gets 0-0 instead of the highest ID, which it has in files of release
 * 0.3.0. A Redis that loads our files shows the group, and that ID would break Java clients and make cleanup jobs trim
 * the whole stream.
 */
export function setGroupId(group: Group, ms: u64, seq: u64): void {
  const isReplaced = group.isHidden && ms == u64.MAX_VALUE && seq == u64.MAX_VALUE;
  group.lastMs = isReplaced ? 0 : ms;
  group.lastSeq = isReplaced ? 0 : seq;
}

export function findGroup(stream: Stream, ptr: usize, length: u32): usize {
  return findName(stream.names, ptr, length);
}

/** Creates a group whose name `findGroup` has just not found. */
export function addGroup(
  stream: Stream,
  ptr: usize,
  length: u32,
  ms: u64,
  seq: u64,
  entriesRead: i64,
): Group {
  const group = Group.at(alloc(offsetof<Group>()));
  memory.fill(changetype<usize>(group), 0, offsetof<Group>());
  group.nameLength = length;
  group.name = nameCopy(ptr, length);
  group.isHidden = isHiddenName(ptr, length);
  setGroupId(group, ms, seq);
  group.entriesRead = entriesRead;
  insertName(stream.names, changetype<usize>(group));
  return group;
}

/** Removes the group that `findGroup` has just found, with all its content. */
export function removeGroup(stream: Stream, group: Group): void {
  removeName(stream.names);
  freeGroupSome(group, u32.MAX_VALUE);
}

/**
 * Frees up to `budget` parts of a group and returns how many. A result below `budget` means that the whole group is
 * freed.
 */
export function freeGroupSome(group: Group, budget: u32): u32 {
  let freed: u32 = 0;
  while (freed < budget) {
    let record = treePop(group.pending);
    if (record == 0) record = treePop(group.released);
    if (record == 0) record = treePop(group.byTime);
    if (record == 0) break;
    free(record);
    freed++;
  }
  const names = Names.at(group.names);
  while (freed < budget && names.count > 0) {
    const consumer = Consumer.at(names.item(names.count - 1));
    // The records were already freed with the group's list. Only the nodes of the tree remain.
    if (treePop(consumer.pending) == 0) {
      names.count--;
      free(consumer.name);
      free(changetype<usize>(consumer));
    }
    freed++;
  }
  if (freed == budget) return freed;
  free(names.ptr);
  free(group.name);
  free(changetype<usize>(group));
  return freed;
}

// Consumers.

export function findConsumer(group: Group, ptr: usize, length: u32): usize {
  return findName(group.names, ptr, length);
}

/** Creates a consumer whose name `findConsumer` has just not found. */
export function addConsumer(group: Group, ptr: usize, length: u32, seenTime: i64): Consumer {
  const consumer = Consumer.at(alloc(offsetof<Consumer>()));
  consumer.nameLength = length;
  consumer.name = nameCopy(ptr, length);
  consumer.seenTime = seenTime;
  consumer.activeTime = -1;
  treeInit(consumer.pending);
  insertName(group.names, changetype<usize>(consumer));
  return consumer;
}

/** Removes the consumer that `findConsumer` has just found. It must have no pending entries. */
export function removeConsumer(group: Group, consumer: Consumer): void {
  removeName(group.names);
  free(consumer.name);
  free(changetype<usize>(consumer));
}
