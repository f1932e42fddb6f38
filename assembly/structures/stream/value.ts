/** Implements the generic value operations (count, size, free, copy) for streams. A stream has only one encoding. */
import { canAllocate, free, usableSize } from "../../base/memory";
import { treeInsert, treePop } from "../id-tree/change";
import { checkTree } from "../id-tree/check";
import {
  TreeCursor,
  treeBytes,
  treeCount,
  treeFind,
  treeFirst,
  treeNext,
} from "../id-tree/id-tree";
import { addNack, assignNack, isQueued, QUEUED_BYTES, QueuedId } from "./deliveries";
import {
  addConsumer,
  addGroup,
  Consumer,
  findConsumer,
  findGroup,
  freeGroupSome,
  Group,
  Nack,
} from "./group";
import { Names } from "./names";
import { copyNode, entriesOf } from "./node";
import { checkProducers, clearProducers, copyProducers, Producers } from "./producers";
import { checkStreamNode } from "./redis-listpack";
import { newStream, Stream } from "./stream";
import { StreamWalk } from "./walk";

const GROUP_BYTES: usize = 120;
const CONSUMER_BYTES: usize = 64;
const NACK_BYTES: usize = 24;
/** One cell in the group's tree and one in the consumer's. */
const NACK_CELLS: usize = 48;

/**
 * Returns how many parts must be freed: listpacks, messages of producers, groups, consumers and pending entries. Counts
 * the content of at most 64 groups.
 */
export function streamCount(_encoding: u32, ptr: usize): u32 {
  const stream = Stream.at(ptr);
  const groups = Names.at(stream.names);
  let count = stream.nodesCount + groups.count;
  if (stream.producers != 0) count += Producers.at(stream.producers).messages;
  for (let i: u32 = 0; i < groups.count && i < 64; i++) {
    const group = Group.at(groups.item(i));
    count += group.pendingCount + group.consumersCount;
  }
  return count;
}

/**
 * Returns the bytes allocated for the value. For large values, estimates them from the first `samples` listpacks (0:
 * all).
 */
export function streamBytes(_encoding: u32, ptr: usize, samples: u32): usize {
  const stream = Stream.at(ptr);
  let bytes = usableSize(ptr) + treeBytes(stream.nodes);
  let nodes: usize = 0;
  let seen: u32 = 0;
  for (let more = treeFirst(stream.nodes); more; more = treeNext()) {
    nodes += usableSize(TreeCursor.value);
    if (++seen == samples) break;
  }
  if (seen != 0) bytes += <usize>((<u64>nodes * <u64>stream.nodesCount) / <u64>seen);
  if (stream.producers != 0) {
    bytes += usableSize(stream.producers) + Producers.at(stream.producers).bytes;
  }
  const groups = Names.at(stream.names);
  for (let i: u32 = 0; i < groups.count; i++) {
    const group = Group.at(groups.item(i));
    bytes += GROUP_BYTES + group.nameLength;
    bytes += <usize>group.pendingCount * (NACK_BYTES + NACK_CELLS);
    bytes += <usize>(group.releasedCount + group.byTimeCount) * QUEUED_BYTES;
    const consumers = Names.at(group.names);
    for (let j: u32 = 0; j < consumers.count; j++) {
      bytes += CONSUMER_BYTES + Consumer.at(consumers.item(j)).nameLength;
    }
  }
  return bytes;
}

/** Frees up to `budget` parts and returns how many. A result below `budget` means that the whole value is freed. */
export function streamFreeSome(_encoding: u32, ptr: usize, budget: u32): u32 {
  const stream = Stream.at(ptr);
  let freed: u32 = 0;
  while (freed < budget) {
    const lp = treePop(stream.nodes);
    if (lp == 0) break;
    free(lp);
    freed++;
  }
  const groups = Names.at(stream.names);
  while (freed < budget && groups.count > 0) {
    const left = budget - freed;
    const some = freeGroupSome(Group.at(groups.item(groups.count - 1)), left);
    freed += some;
    if (some == left) return freed;
    groups.count--;
    freed++;
  }
  if (stream.producers != 0 && freed < budget) {
    freed += clearProducers(Producers.at(stream.producers), budget - freed);
  }
  if (freed >= budget) return budget;
  free(stream.producers);
  free(groups.ptr);
  free(ptr);
  return freed;
}

/** Returns a deep copy, or 0 when memory is short. */
export function streamCopy(encoding: u32, ptr: usize): usize {
  const bytes = streamBytes(encoding, ptr, 0);
  if (!canAllocate(bytes + (bytes >> 2))) return 0;
  const source = Stream.at(ptr);
  const target = newStream();
  memory.copy(changetype<usize>(target), ptr, offsetof<Stream>("nodesRoot"));
  for (let more = treeFirst(source.nodes); more;) {
    const leaf = TreeCursor.leaf;
    const index = TreeCursor.index;
    treeInsert(target.nodes, TreeCursor.high, TreeCursor.low, copyNode(TreeCursor.value));
    TreeCursor.leaf = leaf;
    TreeCursor.index = index;
    more = treeNext();
  }
  const groups = Names.at(source.names);
  for (let i: u32 = 0; i < groups.count; i++) copyGroup(target, Group.at(groups.item(i)));
  if (source.producers != 0) target.producers = copyProducers(Producers.at(source.producers));
  return changetype<usize>(target);
}

function copyGroup(stream: Stream, source: Group): void {
  const name = source.name;
  const length = source.nameLength;
  findGroup(stream, name, length);
  const target = addGroup(stream, name, length, source.lastMs, source.lastSeq, source.entriesRead);
  const consumers = Names.at(source.names);
  for (let i: u32 = 0; i < consumers.count; i++) {
    const consumer = Consumer.at(consumers.item(i));
    findConsumer(target, consumer.name, consumer.nameLength);
    const copy = addConsumer(target, consumer.name, consumer.nameLength, consumer.seenTime);
    copy.activeTime = consumer.activeTime;
  }
  for (let more = treeFirst(source.pending); more; more = treeNext()) {
    const leaf = TreeCursor.leaf;
    const index = TreeCursor.index;
    copyNack(target, Nack.at(TreeCursor.value), TreeCursor.high, TreeCursor.low);
    TreeCursor.leaf = leaf;
    TreeCursor.index = index;
  }
  target.turns = source.turns;
}

function copyNack(group: Group, source: Nack, ms: u64, seq: u64): void {
  const owner = Consumer.at(source.consumer);
  const consumer: usize =
    source.consumer == 0 ? 0 : findConsumer(group, owner.name, owner.nameLength);
  // The copy gets the same turn.
  group.turns = source.turn - 1;
  const nack = addNack(group, ms, seq, 0, source.deliveries);
  assignNack(group, nack, consumer, ms, seq, source.deliveredAt);
}

/** Checks the invariants, for tests: trees, listpacks, order of identifiers, counts, and the owner of each delivery. */
export function checkStream(ptr: usize): bool {
  const stream = Stream.at(ptr);
  if (!checkTree(stream.nodes)) return false;
  let entries: u64 = 0;
  for (let more = treeFirst(stream.nodes); more; more = treeNext()) {
    if (!checkStreamNode(TreeCursor.value, TreeCursor.high, TreeCursor.low)) return false;
    entries += <u64>entriesOf(TreeCursor.value);
    if (stream.tail != 0 && stream.tailMs == TreeCursor.high && stream.tailSeq == TreeCursor.low) {
      if (stream.tail != TreeCursor.value) return false;
    }
  }
  if (entries != stream.length) return false;
  StreamWalk.begin(stream, 0, 0, u64.MAX_VALUE, u64.MAX_VALUE, false);
  let seen: u64 = 0;
  while (StreamWalk.step()) seen++;
  if (seen != stream.length) return false;
  const groups = Names.at(stream.names);
  for (let i: u32 = 0; i < groups.count; i++) {
    if (!checkGroup(Group.at(groups.item(i)))) return false;
  }
  return stream.producers == 0 || checkProducers(Producers.at(stream.producers));
}

function checkGroup(group: Group): bool {
  if (!checkTree(group.pending)) return false;
  let owned: u32 = 0;
  const consumers = Names.at(group.names);
  for (let i: u32 = 0; i < consumers.count; i++) {
    const consumer = Consumer.at(consumers.item(i));
    if (!checkTree(consumer.pending)) return false;
    owned += treeCount(consumer.pending);
    for (let more = treeFirst(consumer.pending); more;) {
      const leaf = TreeCursor.leaf;
      const index = TreeCursor.index;
      const nack = TreeCursor.value;
      if (Nack.at(nack).consumer != changetype<usize>(consumer)) return false;
      if (treeFind(group.pending, TreeCursor.high, TreeCursor.low) != nack) return false;
      TreeCursor.leaf = leaf;
      TreeCursor.index = index;
      more = treeNext();
    }
  }
  if (!checkQueue(group, group.released, true) || !checkQueue(group, group.byTime, false))
    return false;
  return owned + group.releasedCount == group.pendingCount;
}

function checkQueue(group: Group, queue: usize, released: bool): bool {
  if (!checkTree(queue)) return false;
  for (let more = treeFirst(queue); more; more = treeNext()) {
    const leaf = TreeCursor.leaf;
    const index = TreeCursor.index;
    const id = QueuedId.at(TreeCursor.value);
    const nack = treeFind(group.pending, id.ms, id.seq);
    if (nack == 0 || (Nack.at(nack).consumer == 0) != released) return false;
    if (!isQueued(group, Nack.at(nack), id.ms, id.seq)) return false;
    if (TreeCursor.leaf != leaf || TreeCursor.index != index) return false;
  }
  return true;
}
