/** Writes streams as the commands that create them: entries, facts, then groups (rewriteStreamObject in Redis's aof.c). */
import { SaveCursor, StepLimits } from "../rdb/save-cursor";
import { TreeCursor, treeFirst, treeNext } from "../structures/id-tree/id-tree";
import { Consumer, Group, Nack, Names, Stream } from "../structures/stream/stream";
import { StreamWalk } from "../structures/stream/walk";
import { CommandWriter } from "./command-writer";

/** The next part to write. */
enum Part {
  Entries = 0,
  Facts = 1,
  Group = 2,
  Consumer = 3,
  Pending = 4,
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
        if (cursor.group == groups.count) return true;
        writeGroup(Group.at(groups.item(cursor.group)));
        cursor.consumer = 0;
        cursor.step = Part.Consumer;
        break;
      case Part.Consumer:
        writeConsumer(cursor, Group.at(groups.item(cursor.group)));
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
  CommandWriter.keyed("XSETID");
  CommandWriter.id(stream.lastMs, stream.lastSeq);
  CommandWriter.word("ENTRIESADDED");
  CommandWriter.int(<i64>stream.entriesAdded);
  CommandWriter.word("MAXDELETEDID");
  CommandWriter.id(stream.maxDeletedMs, stream.maxDeletedSeq);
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
    cursor.group++;
    cursor.step = Part.Group;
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
  const nack = Nack.at(TreeCursor.value);
  CommandWriter.keyed("XCLAIM");
  CommandWriter.bytes(group.name, group.nameLength);
  CommandWriter.bytes(consumer.name, consumer.nameLength);
  CommandWriter.int(0);
  CommandWriter.id(TreeCursor.high, TreeCursor.low);
  CommandWriter.word("TIME");
  CommandWriter.int(nack.deliveredAt);
  CommandWriter.word("RETRYCOUNT");
  CommandWriter.int(<i64>nack.deliveries);
  CommandWriter.word("JUSTID");
  CommandWriter.word("FORCE");
  CommandWriter.end();
  const more = treeNext();
  cursor.node = TreeCursor.leaf;
  cursor.index = TreeCursor.index;
  if (more) return;
  cursor.consumer++;
  cursor.step = Part.Consumer;
}
