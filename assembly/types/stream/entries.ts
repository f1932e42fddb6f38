/** XLEN, XRANGE, XREVRANGE, XDEL and XSETID. Behaviour: Redis 7.0 t_stream.c. */
import { Notify, ValueType } from "../../abi";
import { Arg, argc, closeReplyGap, openReplyGap, replyLost, slot } from "../../base/frame";
import { refusesSince } from "../../base/reported-version";
import { Database } from "../../keyspace/database";
import { isFromPrimary } from "../../keyspace/import-mode";
import { Journal } from "../../keyspace/journal";
import { currentDatabase, lookupRead, lookupWrite, rejectType } from "../../keyspace/keyspace";
import { notify } from "../../keyspace/notify";
import { beforeQuietWrite } from "../../keyspace/watch";
import { ParseArg } from "../../protocol/arguments";
import { parsedInt64 } from "../../protocol/number";
import {
  replyArray,
  replyError,
  replyInt,
  replyNullArray,
  replyOk,
  replySyntaxError,
} from "../../protocol/reply";
import { Redis } from "../../settings";
import { Group } from "../../structures/stream/group";
import { idBelow } from "../../structures/stream/id";
import { Names } from "../../structures/stream/names";
import { Stream } from "../../structures/stream/stream";
import { edgeEntry, StreamWalk } from "../../structures/stream/walk";
import { DirtyCount } from "../dirty";
import { beginEffect, journalId } from "./effects";
import { ID_MAX, ParsedId, parseEnd, parseId, parseStart } from "./ids";
import { parsedCount, streamOf } from "./lookup";
import { deleteEntry, lookupRemoval, noteRemoval } from "./removal";

export function xLen(): void {
  const e = lookupRead(currentDatabase(), slot, Arg.ptr(1), Arg.length(1));
  if (e == 0) replyInt(0);
  else if (!rejectType(e, ValueType.Stream)) replyInt(<i64>streamOf(e).length);
}

export function xRange(reverse: bool): void {
  if (!parseStart(reverse ? 3 : 2)) return;
  const fromMs = ParsedId.ms;
  const fromSeq = ParsedId.seq;
  if (!parseEnd(reverse ? 2 : 3)) return;
  const toMs = ParsedId.ms;
  const toSeq = ParsedId.seq;
  let count: i64 = -1;
  for (let i: u32 = 4; i < argc; i++) {
    if (i + 1 == argc || !Arg.is(i, "count")) {
      replySyntaxError();
      return;
    }
    if (!ParseArg.integer(++i)) return;
    count = parsedCount();
  }
  const e = lookupRead(currentDatabase(), slot, Arg.ptr(1), Arg.length(1));
  if (e == 0) {
    replyArray(0);
    return;
  }
  if (rejectType(e, ValueType.Stream)) return;
  if (count == 0) {
    replyNullArray();
    return;
  }
  StreamWalk.begin(streamOf(e), fromMs, fromSeq, toMs, toSeq, reverse);
  replyWalk(count);
}

/** Replies the entries of the walk that has begun, at most `limit` (0 or less: all). */
export function replyWalk(limit: i64): void {
  const gap = openReplyGap();
  let count: u32 = 0;
  while ((limit <= 0 || <i64>count < limit) && !replyLost && StreamWalk.step()) {
    StreamWalk.reply();
    count++;
  }
  closeReplyGap(gap, count);
}

export function xDel(): void {
  const e = lookupRemoval();
  if (e == 0) return;
  for (let i: u32 = 2; i < argc; i++) {
    if (!parseId(i)) return;
  }
  // WATCH counts only actual deletions, and whether there are any is known only afterwards.
  const database = currentDatabase();
  beforeQuietWrite(database, slot, e);
  const deleted = deleteEntries(streamOf(e));
  if (deleted > 0) {
    noteRemoval(e, deleted, "xdel");
    Journal.verbatim(database.index);
  }
  replyInt(deleted);
}

/** Deletes the entries named by the arguments from 2 on, which are valid. Returns how many existed. */
function deleteEntries(stream: Stream): u32 {
  let deleted: u32 = 0;
  for (let i: u32 = 2; i < argc; i++) {
    parseId(i);
    if (deleteEntry(stream, ParsedId.ms, ParsedId.seq)) deleted++;
  }
  return deleted;
}

// XSETID.

let entriesAdded: i64 = -1;
let deletedMs: u64 = 0;
let deletedSeq: u64 = 0;
/** MAXDELETEDID 0-0 changes nothing, unless it follows another MAXDELETEDID: see `journalDeletedMark`. */
let setsDeleted: bool = false;

/** Parses the options after the identifier, which is `ms` and `seq`. Returns false after an error reply. */
function parseCounters(ms: u64, seq: u64): bool {
  entriesAdded = -1;
  deletedMs = 0;
  deletedSeq = 0;
  setsDeleted = false;
  let isSettled = false;
  for (let i: u32 = 3; i < argc; i += 2) {
    const more = i + 1 < argc;
    if (more && Arg.is(i, "entriesadded")) {
      if (!ParseArg.integer(i + 1)) return false;
      entriesAdded = parsedInt64();
      if (entriesAdded < 0) {
        replyError("ERR entries_added must be positive");
        return false;
      }
    } else if (more && Arg.is(i, "maxdeletedid")) {
      if (!parseId(i + 1)) return false;
      if (idBelow(ms, seq, ParsedId.ms, ParsedId.seq)) {
        replyError(
          "ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id",
        );
        return false;
      }
      if (isSettled) continue;
      deletedMs = ParsedId.ms;
      deletedSeq = ParsedId.seq;
      if (deletedMs != 0 || deletedSeq != 0) setsDeleted = true;
      // See `journalLowerMark`.
      isSettled = deletedMs == ms && deletedSeq == seq;
    } else {
      replySyntaxError();
      return false;
    }
  }
  return true;
}

export function xSetId(): void {
  if (!parseId(2)) return;
  const ms = ParsedId.ms;
  const seq = ParsedId.seq;
  if (!parseCounters(ms, seq)) return;
  const database = currentDatabase();
  const key = Arg.ptr(1);
  const length = Arg.length(1);
  const e = lookupWrite(database, slot, key, length);
  if (e == 0) {
    replyError("ERR no such key");
    return;
  }
  if (rejectType(e, ValueType.Stream)) return;
  const stream = streamOf(e);
  if (!maySetId(stream, ms, seq)) return;
  beforeQuietWrite(database, slot, e);
  if (idBelow(ms, seq, stream.maxDeletedMs, stream.maxDeletedSeq) && !isFromPrimary()) {
    journalLowerMark(database, stream, ms, seq);
  }
  if (idBelow(ms, seq, stream.lastMs, stream.lastSeq)) forgetTimeOrder(stream);
  stream.lastMs = ms;
  stream.lastSeq = seq;
  if (entriesAdded != -1) stream.entriesAdded = <u64>entriesAdded;
  if (setsDeleted) {
    stream.maxDeletedMs = deletedMs;
    stream.maxDeletedSeq = deletedSeq;
  }
  replyOk();
  DirtyCount.increment();
  notify(Notify.Stream, "xsetid", database.index, key, length);
  Journal.verbatim(database.index);
}

/**
 * Later servers refuse an XSETID below max-deleted-entry-id, and as replicas they would then refuse new entries, too.
 * This lowers their mark first. Atoll keeps its own: it ignores a MAXDELETEDID after one that equals the identifier.
 */
function journalLowerMark(database: Database, stream: Stream, ms: u64, seq: u64): void {
  if (!beginEffect(database, "XSETID", 7)) return;
  journalId(stream.maxDeletedMs, stream.maxDeletedSeq);
  Journal.word("MAXDELETEDID");
  journalId(stream.maxDeletedMs, stream.maxDeletedSeq);
  Journal.word("MAXDELETEDID");
  journalId(ms, seq);
}

/** Identifiers of deleted entries may be used again, so the queues of the groups must get their deliveries back. */
function forgetTimeOrder(stream: Stream): void {
  const groups = Names.at(stream.names);
  for (let i: u32 = 0; i < groups.count; i++) Group.at(groups.item(i)).timed = false;
}

function maySetId(stream: Stream, ms: u64, seq: u64): bool {
  if (idBelow(ms, seq, stream.maxDeletedMs, stream.maxDeletedSeq) && refusesSince(Redis.V7_2)) {
    replyError("ERR The ID specified in XSETID is smaller than current max_deleted_entry_id");
    return false;
  }
  if (stream.length == 0) return true;
  edgeEntry(stream, false, false);
  if (idBelow(ms, seq, StreamWalk.ms, StreamWalk.seq)) {
    replyError("ERR The ID specified in XSETID is smaller than the target stream top item");
    return false;
  }
  if (entriesAdded != -1 && stream.length > <u64>entriesAdded) {
    replyError(
      "ERR The entries_added specified in XSETID is smaller than the target stream length",
    );
    return false;
  }
  return true;
}

/** Begins a walk through all entries. */
export function walkAll(stream: Stream, reverse: bool): void {
  StreamWalk.begin(stream, 0, 0, ID_MAX, ID_MAX, reverse);
}
