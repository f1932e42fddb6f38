/** XDELEX and XACKDEL. They are journaled as XACK and XDEL. Behaviour: Redis 8.8 t_stream.c. */
import { ValueType } from "../../abi";
import { Arg, argc, slot } from "../../base/frame";
import { Database } from "../../keyspace/database";
import { currentDatabase, lookupRead, lookupWrite, rejectType } from "../../keyspace/keyspace";
import { beforeQuietWrite } from "../../keyspace/watch";
import {
  replyArray,
  replyError,
  replyInt,
  replyOutOfMemory,
  replySyntaxError,
} from "../../protocol/reply";
import { removeNack } from "../../structures/stream/deliveries";
import { findGroup, Group } from "../../structures/stream/group";
import { Stream } from "../../structures/stream/stream";
import { DirtyCount } from "../dirty";
import { journalAck, journalDelete, removalBytes, reserveRemovals } from "./effects";
import { IdList, ParsedId, parseId } from "./ids";
import { streamOf } from "./lookup";
import {
  deleteReferences,
  isPending,
  isUnread,
  References,
  referencesAt,
  referencesBytes,
} from "./references";
import { deleteEntry, noteRemoval } from "./removal";

/** The reply for each identifier. */
enum Outcome {
  Missing = -1,
  Deleted = 1,
  Referenced = 2,
}

let references: References = References.NotGiven;
/** Entries that the current command has deleted. */
let deleted: u32 = 0;

/** Parses the options, beginning at argument `i`. Returns false after an error reply. */
function parseOptions(i: u32): bool {
  references = References.NotGiven;
  IdList.first = 0;
  for (; i < argc; i++) {
    if (references == References.NotGiven && referencesAt(i) != References.NotGiven) {
      references = referencesAt(i);
    } else if (i + 1 < argc && Arg.is(i, "ids")) {
      const parsed = IdList.parse(
        i,
        i64.MAX_VALUE,
        "ERR Number of IDs must be a positive integer",
        "ERR The `numids` parameter must match the number of arguments",
      );
      if (!parsed) return false;
      i = IdList.end - 1;
    } else {
      replySyntaxError();
      return false;
    }
  }
  if (IdList.first == 0) replyError("ERR IDS option is required");
  return IdList.first != 0;
}

export function xDelEx(): void {
  const e = lookupWrite(currentDatabase(), slot, Arg.ptr(1), Arg.length(1));
  if (rejectType(e, ValueType.Stream) || !parseOptions(2)) return;
  if (e == 0) replyAllMissing();
  else deleteAll(e, 0);
}

export function xAckDel(): void {
  const e = lookupRead(currentDatabase(), slot, Arg.ptr(1), Arg.length(1));
  if (rejectType(e, ValueType.Stream) || !parseOptions(3)) return;
  const group: usize = e == 0 ? 0 : findGroup(streamOf(e), Arg.ptr(2), Arg.length(2));
  if (group == 0) replyAllMissing();
  else deleteAll(e, group);
}

function replyAllMissing(): void {
  replyArray(IdList.end - IdList.first);
  for (let i = IdList.first; i < IdList.end; i++) replyInt(Outcome.Missing);
}

/** Deletes the entries of `IdList`. With a group (0: none), only those that are pending there. */
function deleteAll(e: usize, group: usize): void {
  const database = currentDatabase();
  const stream = streamOf(e);
  let bytes: u64 = 0;
  for (let i = IdList.first; i < IdList.end; i++) {
    if (!parseId(i)) return;
    bytes += removalBytes(0);
    if (group != 0) bytes += removalBytes(Arg.length(2));
    if (references == References.Delete)
      bytes += referencesBytes(stream, ParsedId.ms, ParsedId.seq);
  }
  if (!reserveRemovals(bytes)) {
    replyOutOfMemory();
    return;
  }
  // WATCH counts only actual deletions, and whether there are any is known only afterwards.
  beforeQuietWrite(database, slot, e);
  deleted = 0;
  replyArray(IdList.end - IdList.first);
  for (let i = IdList.first; i < IdList.end; i++) {
    parseId(i);
    replyInt(deleteOne(database, stream, group, ParsedId.ms, ParsedId.seq));
  }
  if (deleted > 0) noteRemoval(e, deleted, "xdel");
}

function deleteOne(database: Database, stream: Stream, group: usize, ms: u64, seq: u64): Outcome {
  if (group != 0) {
    if (!removeNack(Group.at(group), ms, seq)) return Outcome.Missing;
    journalAck(database, Group.at(group), ms, seq);
    DirtyCount.increment();
  }
  if (references == References.Delete) deleteReferences(database, stream, ms, seq);
  if (references == References.Acked && (isUnread(stream, ms, seq) || isPending(stream, ms, seq))) {
    return Outcome.Referenced;
  }
  // For XACKDEL, a pending entry that was deleted before counts as deleted.
  if (!deleteEntry(stream, ms, seq)) return group != 0 ? Outcome.Deleted : Outcome.Missing;
  journalDelete(database, ms, seq);
  deleted++;
  return Outcome.Deleted;
}
