/**
 * The options KEEPREF, DELREF and ACKED, which control how a deletion treats consumer groups that still refer to the
 * entry. Behaviour: Redis 8.8 t_stream.c. Hidden groups (see `isHiddenName`) are ignored.
 */
import { Arg } from "../../base/frame";
import { Database } from "../../keyspace/database";
import { treeFind } from "../../structures/id-tree/id-tree";
import { removeNack } from "../../structures/stream/deliveries";
import { Group } from "../../structures/stream/group";
import { idBelow } from "../../structures/stream/id";
import { Names } from "../../structures/stream/names";
import { Stream } from "../../structures/stream/stream";
import { DirtyCount } from "../dirty";
import { journalAck, removalBytes } from "./effects";

export enum References {
  /** The command has no such option. It then keeps them. */
  NotGiven = 0,
  Keep = 1,
  /** Removes the entry from the pending entries of all groups. */
  Delete = 2,
  /** Deletes only entries that all groups have read and acknowledged. */
  Acked = 3,
}

/** Returns the option that the argument names. */
export function referencesAt(index: u32): References {
  if (Arg.is(index, "keepref")) return References.Keep;
  if (Arg.is(index, "delref")) return References.Delete;
  return Arg.is(index, "acked") ? References.Acked : References.NotGiven;
}

export function groupAt(stream: Stream, index: u32): Group {
  return Group.at(Names.at(stream.names).item(index));
}

/** Returns whether a group has not read up to the identifier yet. */
export function isUnread(stream: Stream, ms: u64, seq: u64): bool {
  for (let i: u32 = 0; i < stream.groupsCount; i++) {
    const group = groupAt(stream, i);
    if (!group.isHidden && idBelow(group.lastMs, group.lastSeq, ms, seq)) return true;
  }
  return false;
}

function refersTo(group: Group, ms: u64, seq: u64): bool {
  return !group.isHidden && treeFind(group.pending, ms, seq) != 0;
}

export function isPending(stream: Stream, ms: u64, seq: u64): bool {
  for (let i: u32 = 0; i < stream.groupsCount; i++) {
    if (refersTo(groupAt(stream, i), ms, seq)) return true;
  }
  return false;
}

/** Returns the space that `deleteReferences` needs in the journal, in bytes. */
export function referencesBytes(stream: Stream, ms: u64, seq: u64): u64 {
  let bytes: u64 = 0;
  for (let i: u32 = 0; i < stream.groupsCount; i++) {
    const group = groupAt(stream, i);
    if (refersTo(group, ms, seq)) bytes += removalBytes(group.nameLength);
  }
  return bytes;
}

/** Removes the entry from the pending entries of all groups, and journals that as XACK. */
export function deleteReferences(database: Database, stream: Stream, ms: u64, seq: u64): void {
  for (let i: u32 = 0; i < stream.groupsCount; i++) {
    const group = groupAt(stream, i);
    if (group.isHidden || !removeNack(group, ms, seq)) continue;
    journalAck(database, group, ms, seq);
    DirtyCount.increment();
  }
}
