/**
 * Digests a stream: its entries, its counters, its groups, and which consumer has which pending entry. The times and
 * counts of deliveries, idle consumers and the IDs of idempotent producers are left out, because reads and the clock
 * change them.
 */
import { SaveCursor } from "../rdb/save-cursor";
import { TreeCursor, treeFirst, treeNext } from "../structures/id-tree/id-tree";
import { Consumer, Group, Nack } from "../structures/stream/group";
import { Names } from "../structures/stream/names";
import { Stream } from "../structures/stream/stream";
import { StreamWalk } from "../structures/stream/walk";
import { combine, Digest, hashBytes, hashElement } from "./hash";

export function digestStream(cursor: SaveCursor): bool {
  const stream = Stream.at(cursor.ptr);
  if (cursor.step == 0) {
    if (!digestEntries(cursor, stream)) return false;
    cursor.step = 1;
    Digest.append(combine(stream.length, stream.entriesAdded));
    Digest.append(combine(stream.lastMs, stream.lastSeq));
  }
  const groups = Names.at(stream.names);
  while (cursor.group < groups.count) {
    const hasMore =
      cursor.node == 0 ? beginGroup(Group.at(groups.item(cursor.group))) : digestPending(cursor);
    cursor.node = hasMore ? TreeCursor.leaf : 0;
    cursor.index = TreeCursor.index;
    if (!hasMore) cursor.group++;
    if (Digest.endsStep()) return false;
  }
  return true;
}

function digestEntries(cursor: SaveCursor, stream: Stream): bool {
  StreamWalk.begin(stream, cursor.at, <u64>cursor.soonest, u64.MAX_VALUE, u64.MAX_VALUE, false);
  for (let isFirst = true; StreamWalk.step(); isFirst = false) {
    if (!isFirst && Digest.endsStep()) {
      cursor.at = StreamWalk.ms;
      cursor.soonest = <i64>StreamWalk.seq;
      return false;
    }
    Digest.append(combine(StreamWalk.ms, StreamWalk.seq));
    StreamWalk.fieldsBegin();
    for (let index: u32 = 0; index < StreamWalk.fields; index++) {
      Digest.append(combine(hashElement(StreamWalk.field), hashElement(StreamWalk.value)));
      StreamWalk.fieldsNext();
    }
  }
  return true;
}

/** Moves `TreeCursor` to the group's first pending entry. Returns false if there is none. */
function beginGroup(group: Group): bool {
  Digest.append(hashBytes(group.name, group.nameLength));
  Digest.append(combine(group.lastMs, group.lastSeq));
  return treeFirst(group.pending);
}

/** Moves `TreeCursor` to the next pending entry. Returns false if there is none. */
function digestPending(cursor: SaveCursor): bool {
  TreeCursor.leaf = cursor.node;
  TreeCursor.index = cursor.index;
  Digest.append(combine(TreeCursor.high, TreeCursor.low));
  const owner = Nack.at(TreeCursor.value).consumer;
  // Valkey's files give a released entry to a consumer with the empty name, so the two cases count as equal.
  if (owner != 0 && Consumer.at(owner).nameLength != 0)
    Digest.append(hashBytes(Consumer.at(owner).name, Consumer.at(owner).nameLength));
  return treeNext();
}
