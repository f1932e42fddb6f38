/**
 * The pending entries of a consumer group. Each is in the group's list, and in the list of its consumer if it has one.
 *
 * XREADGROUP CLAIM takes them in the order of two queues: first `Group.released`, then `Group.byTime`. A queue is a
 * tree from (time of delivery, turn) to a `QueuedId`. `byTime` is built when CLAIM is first used, so other groups do
 * not pay for it. It may lack the deliveries of deleted entries, which nobody can claim.
 */
import { now } from "../../base/frame";
import { alloc, canAllocate, free } from "../../base/memory";
import { treeInsert, treeRemove } from "../id-tree/change";
import { TreeCursor, treeCount, treeFind, treeFirst, treeLast, treeNext } from "../id-tree/id-tree";
import { Consumer, Group, Nack } from "./group";

/** Memory for a delivery in bytes: its records, and a node in each of three trees. */
export const DELIVERY_BYTES: usize = 12288;
/** Memory for an item of a queue in bytes, with its share of nodes that are half full. */
export const QUEUED_BYTES: usize = 64;
/** XNACK FATAL sets this number of deliveries, and no delivery raises it. */
export const DELIVERIES_MAX: u64 = <u64>i64.MAX_VALUE;

@unmanaged
export class QueuedId {
  ms: u64;
  seq: u64;

  @inline static at(ptr: usize): QueuedId {
    return changetype<QueuedId>(ptr);
  }
}

function queueOf(group: Group, nack: Nack): usize {
  return nack.consumer == 0 ? group.released : group.byTime;
}

/** A file may have any time, but the keys of a tree have no sign. */
function queueTime(nack: Nack): u64 {
  return <u64>max<i64>(nack.deliveredAt, 0);
}

/** Returns whether the delivery is in its queue. */
export function isQueued(group: Group, nack: Nack, ms: u64, seq: u64): bool {
  const id = treeFind(queueOf(group, nack), queueTime(nack), nack.turn);
  return id != 0 && QueuedId.at(id).ms == ms && QueuedId.at(id).seq == seq;
}

function enqueue(group: Group, nack: Nack, ms: u64, seq: u64): void {
  if (nack.consumer != 0 && !group.timed) return;
  const id = alloc(offsetof<QueuedId>());
  QueuedId.at(id).ms = ms;
  QueuedId.at(id).seq = seq;
  // A turn can be taken only after the counter has wrapped around.
  while (!treeInsert(queueOf(group, nack), queueTime(nack), nack.turn, id)) nack.turn++;
}

/** Removes the delivery from its queue. */
export function dequeue(group: Group, nack: Nack, ms: u64, seq: u64): void {
  const queue = queueOf(group, nack);
  if (treeCount(queue) == 0 || !isQueued(group, nack, ms, seq)) return;
  free(treeRemove(queue, queueTime(nack), nack.turn));
}

/** Builds or completes `Group.byTime`. Returns false when memory is short. */
export function orderByTime(group: Group): bool {
  if (group.timed) return true;
  const bytes = <u64>group.pendingCount * QUEUED_BYTES + DELIVERY_BYTES;
  if (bytes > 0xf0000000 || !canAllocate(<usize>bytes)) return false;
  group.claimed = true;
  group.timed = true;
  for (let more = treeFirst(group.pending); more; more = treeNext()) {
    const leaf = TreeCursor.leaf;
    const index = TreeCursor.index;
    const nack = Nack.at(TreeCursor.value);
    const ms = TreeCursor.high;
    const seq = TreeCursor.low;
    if (!isQueued(group, nack, ms, seq)) enqueue(group, nack, ms, seq);
    TreeCursor.leaf = leaf;
    TreeCursor.index = index;
  }
  return true;
}

/**
 * Adds the record of a delivery to the group's list, which must not have the identifier yet. The caller passes it to
 * `assignNack`.
 */
export function addNack(group: Group, ms: u64, seq: u64, deliveredAt: i64, deliveries: u64): Nack {
  const nack = Nack.at(alloc(offsetof<Nack>()));
  nack.deliveredAt = deliveredAt;
  nack.deliveries = deliveries;
  nack.consumer = 0;
  nack.turn = 0;
  treeInsert(group.pending, ms, seq, changetype<usize>(nack));
  return nack;
}

/** Gives a delivery to a consumer, as delivered at `time`. With the consumer 0 and the time 0, releases it. */
export function assignNack(
  group: Group,
  nack: Nack,
  consumer: usize,
  ms: u64,
  seq: u64,
  time: i64,
): void {
  dequeue(group, nack, ms, seq);
  if (nack.consumer != consumer) {
    if (nack.consumer != 0) treeRemove(Consumer.at(nack.consumer).pending, ms, seq);
    if (consumer != 0) treeInsert(Consumer.at(consumer).pending, ms, seq, changetype<usize>(nack));
    nack.consumer = consumer;
  }
  nack.deliveredAt = time;
  nack.turn = ++group.turns;
  enqueue(group, nack, ms, seq);
}

/** Returns whether the last delivery is at least `idleMin` milliseconds old. A released entry always is. */
export function isIdle(nack: Nack, idleMin: i64): bool {
  return idleMin == 0 || nack.consumer == 0 || now - nack.deliveredAt >= idleMin;
}

export function countDelivery(nack: Nack): void {
  if (nack.deliveries != DELIVERIES_MAX) nack.deliveries++;
}

/** Removes a delivery from all lists. Returns false when there is none. */
export function removeNack(group: Group, ms: u64, seq: u64): bool {
  const ptr = treeRemove(group.pending, ms, seq);
  if (ptr == 0) return false;
  const nack = Nack.at(ptr);
  dequeue(group, nack, ms, seq);
  if (nack.consumer != 0) treeRemove(Consumer.at(nack.consumer).pending, ms, seq);
  free(ptr);
  return true;
}

export function removeNacksOf(group: Group, consumer: Consumer): void {
  while (treeLast(consumer.pending)) removeNack(group, TreeCursor.high, TreeCursor.low);
}
