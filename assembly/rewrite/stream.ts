/**
 * Writes a stream as the commands that recreate it: entries, metadata, consumer groups, then idempotent producers
 * (rewriteStreamObject in Redis's aof.c). For Valkey, entries released by XNACK are assigned to a consumer with an
 * empty name, and producers are omitted.
 */
import { Family } from "../abi";
import { SaveCursor, StepLimits } from "../rdb/save-cursor";
import { RdbWriter } from "../rdb/writer";
import { TreeCursor, treeFind, treeFirst, treeNext } from "../structures/id-tree/id-tree";
import { QueuedId } from "../structures/stream/deliveries";
import { Consumer, Group, Nack } from "../structures/stream/group";
import { idBelow } from "../structures/stream/id";
import { Names } from "../structures/stream/names";
import { Message, Producer, Producers } from "../structures/stream/producers";
import { Stream } from "../structures/stream/stream";
import { findEntry, StreamWalk } from "../structures/stream/walk";
import { CommandWriter } from "./command-writer";

/** The next part to write. */
enum Part {
  Entries = 0,
  Facts = 1,
  Group = 2,
  Consumer = 3,
  Pending = 4,
  Released = 5,
  Producer = 6,
}

export function rewriteStream(cursor: SaveCursor): bool {
  const stream = Stream.at(cursor.ptr);
  const groups = Names.at(stream.names);
  while (true) {
    switch (cursor.step) {
      case Part.Entries:
        if (!writeEntries(cursor, stream)) return false;
        cursor.step = Part.Facts;
        break;
      case Part.Facts:
        writeFacts(stream);
        cursor.step = Part.Group;
        break;
      case Part.Group:
        if (cursor.group == groups.count) {
          if (stream.producers == 0 || RdbWriter.family == Family.Valkey) return true;
          writeSettings(Producers.at(stream.producers));
          cursor.index = 0;
          cursor.step = Part.Producer;
          break;
        }
        writeGroup(Group.at(groups.item(cursor.group)));
        cursor.consumer = 0;
        cursor.step = Part.Consumer;
        break;
      case Part.Consumer:
        writeConsumer(cursor, Group.at(groups.item(cursor.group)));
        break;
      case Part.Producer:
        if (cursor.index == Producers.at(stream.producers).count) return true;
        writeProducer(Producers.at(stream.producers).item(cursor.index++));
        break;
      case Part.Released:
        writeReleased(cursor, Group.at(groups.item(cursor.group)));
        break;
      default:
        writePending(cursor, Group.at(groups.item(cursor.group)));
    }
    if (StepLimits.countElement()) return false;
  }
}

/** Continues after the entry in `cursor.at` and `cursor.soonest`; commands change a stream only before they walk it. */
function writeEntries(cursor: SaveCursor, stream: Stream): bool {
  const ms = cursor.at;
  const seq = <u64>cursor.soonest;
  StreamWalk.begin(stream, ms, seq, u64.MAX_VALUE, u64.MAX_VALUE, false);
  let more = StreamWalk.step();
  // The cursor has the last entry that was written; there is no entry 0-0.
  if (more && StreamWalk.ms == ms && StreamWalk.seq == seq) more = StreamWalk.step();
  while (more) {
    writeEntry();
    cursor.at = StreamWalk.ms;
    cursor.soonest = <i64>StreamWalk.seq;
    if (StepLimits.countElement()) return false;
    more = StreamWalk.step();
  }
  return true;
}

function writeEntry(): void {
  CommandWriter.keyed("XADD");
  CommandWriter.id(StreamWalk.ms, StreamWalk.seq);
  StreamWalk.fieldsBegin();
  for (let i: u32 = 0; i < StreamWalk.fields; i++) {
    CommandWriter.listpackElement(StreamWalk.field);
    CommandWriter.listpackElement(StreamWalk.value);
    StreamWalk.fieldsNext();
  }
  CommandWriter.end();
}

function writeFacts(stream: Stream): void {
  if (stream.length == 0) {
    // Creates an empty stream.
    CommandWriter.keyed("XADD");
    CommandWriter.word("MAXLEN");
    CommandWriter.int(0);
    CommandWriter.id(0, 1);
    CommandWriter.word("x");
    CommandWriter.word("y");
    CommandWriter.end();
  }
  // XSETID refuses a mark above its identifier, so that takes two commands: see `journalLowerMark`.
  const belowMark = idBelow(
    stream.lastMs,
    stream.lastSeq,
    stream.maxDeletedMs,
    stream.maxDeletedSeq,
  );
  CommandWriter.keyed("XSETID");
  if (belowMark) CommandWriter.id(stream.maxDeletedMs, stream.maxDeletedSeq);
  else CommandWriter.id(stream.lastMs, stream.lastSeq);
  CommandWriter.word("ENTRIESADDED");
  CommandWriter.int(<i64>stream.entriesAdded);
  CommandWriter.word("MAXDELETEDID");
  CommandWriter.id(stream.maxDeletedMs, stream.maxDeletedSeq);
  if (belowMark) {
    CommandWriter.word("MAXDELETEDID");
    CommandWriter.id(stream.lastMs, stream.lastSeq);
    CommandWriter.end();
    CommandWriter.keyed("XSETID");
    CommandWriter.id(stream.lastMs, stream.lastSeq);
  }
  CommandWriter.end();
}

function writeGroup(group: Group): void {
  beginGroupCommand("CREATE", group);
  CommandWriter.id(group.lastMs, group.lastSeq);
  CommandWriter.word("ENTRIESREAD");
  CommandWriter.int(group.entriesRead);
  CommandWriter.end();
}

function beginGroupCommand(subcommand: string, group: Group): void {
  CommandWriter.begin("XGROUP");
  CommandWriter.word(subcommand);
  CommandWriter.key();
  CommandWriter.bytes(group.name, group.nameLength);
}

/** Begins the next consumer of the group. One without pending entries needs a command of its own. */
function writeConsumer(cursor: SaveCursor, group: Group): void {
  const consumers = Names.at(group.names);
  if (cursor.consumer == consumers.count) {
    continueReleased(cursor, treeFirst(group.released));
    return;
  }
  const consumer = Consumer.at(consumers.item(cursor.consumer));
  if (treeFirst(consumer.pending)) {
    cursor.node = TreeCursor.leaf;
    cursor.index = TreeCursor.index;
    cursor.step = Part.Pending;
    return;
  }
  beginGroupCommand("CREATECONSUMER", group);
  CommandWriter.bytes(consumer.name, consumer.nameLength);
  CommandWriter.end();
  cursor.consumer++;
}

function writePending(cursor: SaveCursor, group: Group): void {
  const consumer = Consumer.at(Names.at(group.names).item(cursor.consumer));
  TreeCursor.leaf = cursor.node;
  TreeCursor.index = cursor.index;
  writeClaim(
    Stream.at(cursor.ptr),
    group,
    consumer.name,
    consumer.nameLength,
    Nack.at(TreeCursor.value),
  );
  TreeCursor.leaf = cursor.node;
  TreeCursor.index = cursor.index;
  const more = treeNext();
  cursor.node = TreeCursor.leaf;
  cursor.index = TreeCursor.index;
  if (more) return;
  cursor.consumer++;
  cursor.step = Part.Consumer;
}

/** Writes the delivery whose identifier is at `TreeCursor`. */
function writeClaim(stream: Stream, group: Group, consumer: usize, length: u32, nack: Nack): void {
  CommandWriter.keyed("XCLAIM");
  CommandWriter.bytes(group.name, group.nameLength);
  CommandWriter.bytes(consumer, length);
  CommandWriter.int(0);
  CommandWriter.id(TreeCursor.high, TreeCursor.low);
  CommandWriter.word("TIME");
  CommandWriter.int(nack.deliveredAt);
  CommandWriter.word("RETRYCOUNT");
  CommandWriter.int(<i64>nack.deliveries);
  CommandWriter.word("JUSTID");
  writeForce(stream, TreeCursor.high, TreeCursor.low);
  CommandWriter.end();
}

/**
 * An entry stays pending when it is deleted or trimmed, but FORCE only applies to entries that exist. A second FORCE
 * lifts that condition in a replay. Other servers ignore the repetition, and drop the delivery. Moves `TreeCursor`.
 */
function writeForce(stream: Stream, ms: u64, seq: u64): void {
  CommandWriter.word("FORCE");
  if (!findEntry(stream, ms, seq)) CommandWriter.word("FORCE");
}

/** Continues with the released entry at `TreeCursor` if there is one, or with the next group. */
function continueReleased(cursor: SaveCursor, more: bool): void {
  cursor.node = TreeCursor.leaf;
  cursor.index = TreeCursor.index;
  cursor.step = more ? Part.Released : Part.Group;
  if (!more) cursor.group++;
}

function writeReleased(cursor: SaveCursor, group: Group): void {
  TreeCursor.leaf = cursor.node;
  TreeCursor.index = cursor.index;
  const stream = Stream.at(cursor.ptr);
  const id = QueuedId.at(TreeCursor.value);
  const nack = Nack.at(treeFind(group.pending, id.ms, id.seq));
  if (RdbWriter.family == Family.Valkey) writeClaim(stream, group, 0, 0, nack);
  else {
    CommandWriter.keyed("XNACK");
    CommandWriter.bytes(group.name, group.nameLength);
    CommandWriter.word("FAIL");
    CommandWriter.word("IDS");
    CommandWriter.int(1);
    CommandWriter.id(id.ms, id.seq);
    CommandWriter.word("RETRYCOUNT");
    CommandWriter.int(<i64>nack.deliveries);
    writeForce(stream, id.ms, id.seq);
    CommandWriter.end();
  }
  TreeCursor.leaf = cursor.node;
  TreeCursor.index = cursor.index;
  continueReleased(cursor, treeNext());
}

function writeSettings(producers: Producers): void {
  CommandWriter.keyed("XCFGSET");
  CommandWriter.word("IDMP-DURATION");
  CommandWriter.int(producers.seconds);
  CommandWriter.word("IDMP-MAXSIZE");
  CommandWriter.int(producers.sizeMax);
  CommandWriter.end();
}

function writeProducer(producer: Producer): void {
  for (let at = producer.oldest; at != 0; at = Message.at(at).next) {
    const message = Message.at(at);
    CommandWriter.keyed("XIDMPRECORD");
    CommandWriter.bytes(producer.name, producer.nameLength);
    CommandWriter.bytes(message.key, message.keyLength);
    CommandWriter.id(message.ms, message.seq);
    CommandWriter.end();
  }
}
