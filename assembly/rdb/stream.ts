/**
 * Writes stream values to RDB files, and computes their digests (debug.c). The format is described in read-stream.ts.
 */
import { Family } from "../abi";
import { writeUint64 } from "../protocol/number";
import { mix } from "../snapshot/digest-sum";
import { TreeCursor, treeFirst, treeNext } from "../structures/id-tree/id-tree";
import { LpElement, lpRead } from "../structures/listpack-element";
import { QueuedId } from "../structures/stream/deliveries";
import { Consumer, Group, Nack } from "../structures/stream/group";
import { Names } from "../structures/stream/names";
import { entriesOf } from "../structures/stream/node";
import { Stream } from "../structures/stream/stream";
import { StreamWalk } from "../structures/stream/walk";
import { RdbType } from "./format";
import { SaveCursor, StepLimits } from "./save-cursor";
import { saveStreamNode } from "./stream-node";
import { saveProducersPart } from "./stream-producers";
import { RdbWriter } from "./writer";

const ID_BYTES: u32 = 16;

const idBytes: usize = memory.data(16, 16);
const scratch: usize = memory.data(48, 16);

/**
 * Returns the oldest RDB type that holds the value. The times when consumers were active do not count. Valkey has no
 * type with producers or released entries: it gets these entries as those of a consumer with the empty name.
 */
export function streamRdbType(_encoding: u32, ptr: usize): u32 {
  if (RdbWriter.family == Family.Valkey) return RdbType.StreamListpacks2;
  const stream = Stream.at(ptr);
  const groups = Names.at(stream.names);
  for (let i: u32 = 0; i < groups.count; i++) {
    if (Group.at(groups.item(i)).releasedCount != 0) return RdbType.StreamListpacks5;
  }
  return stream.producers != 0 ? RdbType.StreamListpacks4 : RdbType.StreamListpacks2;
}

/** `saveStream` keeps the RDB type in this field of the cursor. */
function typeOf(cursor: SaveCursor): u32 {
  return <u32>cursor.soonest;
}

// Writing.

function packId(ms: u64, seq: u64): void {
  store<u64>(idBytes, bswap<u64>(ms));
  store<u64>(idBytes, bswap<u64>(seq), 8);
}

function saveId(ms: u64, seq: u64): void {
  RdbWriter.length64(ms);
  RdbWriter.length64(seq);
}

/** The next part to write. */
enum Part {
  Begin = 0,
  Nodes = 1,
  Facts = 2,
  Group = 3,
  Pending = 4,
  Consumers = 5,
  Consumer = 6,
  Owned = 7,
  Released = 8,
  GroupEnd = 9,
  Producers = 10,
}

/** Continues writing the value with `RdbWriter`. Returns whether all of it is written; see `SaveCursor`. */
export function saveStream(cursor: SaveCursor): bool {
  const stream = Stream.at(cursor.ptr);
  const groups = Names.at(stream.names);
  while (true) {
    switch (cursor.step) {
      case Part.Begin:
        cursor.soonest = streamRdbType(cursor.encoding, cursor.ptr);
        beginNodes(cursor, stream);
        break;
      case Part.Nodes:
        TreeCursor.leaf = cursor.node;
        TreeCursor.index = cursor.index;
        packId(TreeCursor.high, TreeCursor.low);
        RdbWriter.string(idBytes, ID_BYTES);
        saveStreamNode(TreeCursor.value, TreeCursor.high, TreeCursor.low);
        stepInTree(cursor, Part.Facts);
        break;
      case Part.Facts:
        saveFacts(stream, groups.count);
        cursor.step = Part.Group;
        break;
      case Part.Group:
        if (cursor.group < groups.count) saveGroup(cursor, Group.at(groups.item(cursor.group)));
        else if (typeOf(cursor) == <u32>RdbType.StreamListpacks2) return true;
        else {
          cursor.index = 0;
          cursor.step = Part.Producers;
        }
        break;
      case Part.Producers:
        if (saveProducersPart(stream, cursor.index++)) return true;
        break;
      default:
        saveOfGroup(cursor, Group.at(groups.item(cursor.group)));
    }
    if (StepLimits.countElement()) return false;
  }
}

/**
 * Moves the cursor to the first cell of a tree, which the part `step` writes. If the tree is empty, continues with
 * the part `following`.
 */
function enterTree(cursor: SaveCursor, tree: usize, step: Part, following: Part): void {
  const any = treeFirst(tree);
  cursor.node = TreeCursor.leaf;
  cursor.index = TreeCursor.index;
  cursor.step = any ? step : following;
}

/** Moves the cursor to the next cell. At the end of the tree, continues with the part `following`. */
function stepInTree(cursor: SaveCursor, following: Part): void {
  TreeCursor.leaf = cursor.node;
  TreeCursor.index = cursor.index;
  if (!treeNext()) cursor.step = following;
  cursor.node = TreeCursor.leaf;
  cursor.index = TreeCursor.index;
}

/** Trimming by MINID may leave the first node without entries. It is left out, because Redis 8 refuses it. */
function beginNodes(cursor: SaveCursor, stream: Stream): void {
  enterTree(cursor, stream.nodes, Part.Nodes, Part.Facts);
  const skips = stream.nodesCount != 0 && entriesOf(TreeCursor.value) == 0;
  if (skips) stepInTree(cursor, Part.Facts);
  RdbWriter.length(stream.nodesCount - (skips ? 1 : 0));
}

function saveFacts(stream: Stream, groupCount: u32): void {
  RdbWriter.length64(stream.length);
  saveId(stream.lastMs, stream.lastSeq);
  saveId(stream.firstMs, stream.firstSeq);
  saveId(stream.maxDeletedMs, stream.maxDeletedSeq);
  RdbWriter.length64(stream.entriesAdded);
  RdbWriter.length(groupCount);
}

function saveGroup(cursor: SaveCursor, group: Group): void {
  RdbWriter.string(group.name, group.nameLength);
  saveId(group.lastMs, group.lastSeq);
  RdbWriter.length64(<u64>group.entriesRead);
  RdbWriter.length(group.pendingCount);
  enterTree(cursor, group.pending, Part.Pending, Part.Consumers);
}

/** Writes one part of the current group. */
function saveOfGroup(cursor: SaveCursor, group: Group): void {
  const consumers = Names.at(group.names);
  TreeCursor.leaf = cursor.node;
  TreeCursor.index = cursor.index;
  switch (cursor.step) {
    case Part.Pending: {
      const nack = Nack.at(TreeCursor.value);
      packId(TreeCursor.high, TreeCursor.low);
      RdbWriter.bytes(idBytes, ID_BYTES);
      RdbWriter.u64(<u64>nack.deliveredAt);
      RdbWriter.length64(nack.deliveries);
      stepInTree(cursor, Part.Consumers);
      return;
    }
    case Part.Consumers:
      beginConsumers(cursor, group);
      return;
    case Part.Consumer:
      if (cursor.consumer < consumers.count) {
        saveConsumer(cursor, Consumer.at(consumers.item(cursor.consumer++)));
      } else endConsumers(cursor, group);
      return;
    case Part.Owned:
      packId(TreeCursor.high, TreeCursor.low);
      RdbWriter.bytes(idBytes, ID_BYTES);
      stepInTree(cursor, Part.Consumer);
      return;
    case Part.Released:
      packId(QueuedId.at(TreeCursor.value).ms, QueuedId.at(TreeCursor.value).seq);
      RdbWriter.bytes(idBytes, ID_BYTES);
      stepInTree(cursor, Part.GroupEnd);
      return;
    case Part.GroupEnd:
      if (lendsReleased(cursor, group)) saveOwnOfNameless(group);
      cursor.group++;
      cursor.step = Part.Group;
      return;
    default:
      unreachable();
  }
}

/** Returns whether the RDB type has no place for the group's released entries. */
function lendsReleased(cursor: SaveCursor, group: Group): bool {
  return group.releasedCount != 0 && typeOf(cursor) != <u32>RdbType.StreamListpacks5;
}

/** Returns the consumer with the empty name, which is the first if it exists, or 0. */
function namelessOf(group: Group): usize {
  if (group.consumersCount == 0) return 0;
  const first = Names.at(group.names).item(0);
  return Consumer.at(first).nameLength == 0 ? first : 0;
}

/** The consumer that takes the released entries is written last. */
function beginConsumers(cursor: SaveCursor, group: Group): void {
  const lends = lendsReleased(cursor, group);
  cursor.consumer = lends && namelessOf(group) != 0 ? 1 : 0;
  RdbWriter.length(group.consumersCount - cursor.consumer + (lends ? 1 : 0));
  cursor.step = Part.Consumer;
}

function endConsumers(cursor: SaveCursor, group: Group): void {
  if (lendsReleased(cursor, group)) {
    const nameless = namelessOf(group);
    RdbWriter.length(0);
    RdbWriter.u64(nameless != 0 ? <u64>Consumer.at(nameless).seenTime : 0);
    RdbWriter.length(
      group.releasedCount + (nameless != 0 ? Consumer.at(nameless).pendingCount : 0),
    );
  } else if (typeOf(cursor) == <u32>RdbType.StreamListpacks5) RdbWriter.length(group.releasedCount);
  enterTree(cursor, group.released, Part.Released, Part.GroupEnd);
}

function saveOwnOfNameless(group: Group): void {
  const nameless = namelessOf(group);
  if (nameless == 0) return;
  for (let more = treeFirst(Consumer.at(nameless).pending); more; more = treeNext()) {
    packId(TreeCursor.high, TreeCursor.low);
    RdbWriter.bytes(idBytes, ID_BYTES);
  }
}

function saveConsumer(cursor: SaveCursor, consumer: Consumer): void {
  RdbWriter.string(consumer.name, consumer.nameLength);
  RdbWriter.u64(<u64>consumer.seenTime);
  if (typeOf(cursor) != <u32>RdbType.StreamListpacks2) RdbWriter.u64(<u64>consumer.activeTime);
  RdbWriter.length(consumer.pendingCount);
  enterTree(cursor, consumer.pending, Part.Owned, Part.Consumer);
}

// Digest.

/** Mixes the elements into the digest at `sum`. */
export function digestStream(sum: usize, _encoding: u32, ptr: usize): void {
  StreamWalk.begin(Stream.at(ptr), 0, 0, u64.MAX_VALUE, u64.MAX_VALUE, false);
  while (StreamWalk.step()) {
    let length = <u32>writeUint64(scratch, StreamWalk.ms);
    store<u8>(scratch + length, 46);
    length += 1 + <u32>writeUint64(scratch + length + 1, StreamWalk.seq);
    mix(sum, scratch, length);
    StreamWalk.fieldsBegin();
    for (let i: u32 = 0; i < StreamWalk.fields; i++) {
      mixElement(sum, StreamWalk.field);
      mixElement(sum, StreamWalk.value);
      StreamWalk.fieldsNext();
    }
  }
}

function mixElement(sum: usize, p: usize): void {
  lpRead(p);
  mix(sum, LpElement.ptr, LpElement.length);
}
