/** Shared by the commands that delete entries. Behaviour: Redis 7.0 t_stream.c. */
import { Notify, ValueType } from "../../abi";
import { Arg, slot } from "../../base/frame";
import { currentDatabase, lookupWrite, rejectType, willChange } from "../../keyspace/keyspace";
import { notify } from "../../keyspace/notify";
import { replyInt } from "../../protocol/reply";
import { idBelow } from "../../structures/stream/id";
import { Stream } from "../../structures/stream/stream";
import { removeCurrentEntry, updateFirstId } from "../../structures/stream/trim";
import { findEntry } from "../../structures/stream/walk";
import { DirtyCount } from "../dirty";

/** Returns the entry of the stream from which the command deletes. Returns 0 after a reply, when there is none. */
export function lookupRemoval(): usize {
  const e = lookupWrite(currentDatabase(), slot, Arg.ptr(1), Arg.length(1));
  if (e == 0) {
    replyInt(0);
    return 0;
  }
  return rejectType(e, ValueType.Stream) ? 0 : e;
}

/**
 * Counts `deleted` (more than 0) removed entries, and notifies WATCH and subscribers. The caller journals the command.
 */
export function noteRemoval(e: usize, deleted: u32, event: string): void {
  const database = currentDatabase();
  willChange(database, slot, e);
  notify(Notify.Stream, event, database.index, Arg.ptr(1), Arg.length(1));
  DirtyCount.add(deleted);
}

/** Deletes an entry as XDEL does. Returns false when it does not exist. */
export function deleteEntry(stream: Stream, ms: u64, seq: u64): bool {
  if (!findEntry(stream, ms, seq)) return false;
  removeCurrentEntry(stream);
  if (idBelow(stream.maxDeletedMs, stream.maxDeletedSeq, ms, seq)) {
    stream.maxDeletedMs = ms;
    stream.maxDeletedSeq = seq;
  }
  if (stream.length == 0 || (ms == stream.firstMs && seq == stream.firstSeq)) updateFirstId(stream);
  return true;
}
