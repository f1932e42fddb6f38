/**
 * Writes stream values to RDB files, and computes their digests (debug.c). The format is described in read-stream.ts.
 */
import { writeUint64 } from "../protocol/number";
import { mix } from "../snapshot/digest-sum";
import { TreeCursor, treeFirst, treeNext } from "../structures/id-tree/id-tree";
import { LpElement, lpRead } from "../structures/listpack-element";
import { Consumer, Group, Nack, Names, Stream } from "../structures/stream/stream";
import { StreamWalk } from "../structures/stream/walk";
import { RdbType } from "./format";
import { SaveCursor, StepLimits } from "./save-cursor";
import { saveStreamNode } from "./stream-node";
import { RdbWriter } from "./writer";

const ID_BYTES: u32 = 16;

const idBytes: usize = memory.data(16, 16);
const scratch: usize = memory.data(48, 16);

/** Returns the RDB type of the value. */
export function streamRdbType(_encoding: u32, _ptr: usize): u32 {
  return RdbType.StreamListpacks2;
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
}

/** Continues writing the value with `RdbWriter`. Returns whether all of it is written; see `SaveCursor`. */
export function saveStream(cursor: SaveCursor): bool {
  const stream = Stream.at(cursor.ptr);
  const groups = Names.at(stream.names);
  while (true) {
    switch (cursor.step) {
      case Part.Begin:
        RdbWriter.length(stream.nodesCount);
        enterTree(cursor, stream.nodes, Part.Nodes, Part.Facts);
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
        if (cursor.group == groups.count) return true;
        saveGroup(cursor, Group.at(groups.item(cursor.group)));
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
      RdbWriter.length(consumers.count);
      cursor.consumer = 0;
      cursor.step = Part.Consumer;
      return;
    case Part.Consumer:
      if (cursor.consumer == consumers.count) {
        cursor.group++;
        cursor.step = Part.Group;
      } else saveConsumer(cursor, Consumer.at(consumers.item(cursor.consumer++)));
      return;
    case Part.Owned:
      packId(TreeCursor.high, TreeCursor.low);
      RdbWriter.bytes(idBytes, ID_BYTES);
      stepInTree(cursor, Part.Consumer);
      return;
    default:
      unreachable();
  }
}

function saveConsumer(cursor: SaveCursor, consumer: Consumer): void {
  RdbWriter.string(consumer.name, consumer.nameLength);
  RdbWriter.u64(<u64>consumer.seenTime);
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
