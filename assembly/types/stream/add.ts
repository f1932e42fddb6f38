/** XADD and XTRIM. Behaviour: Redis 7.0 t_stream.c. */
import { Encoding, Notify, ValueType } from "../../abi";
import { Arg, argc, now, slot } from "../../base/frame";
import { canAllocate } from "../../base/memory";
import { signalReady } from "../../keyspace/blocking";
import { Database } from "../../keyspace/database";
import { Entry } from "../../keyspace/entry";
import { Journal } from "../../keyspace/journal";
import {
  addEntry,
  currentDatabase,
  lookupWrite,
  rejectType,
  willChange,
} from "../../keyspace/keyspace";
import { notify } from "../../keyspace/notify";
import { beforeQuietWrite } from "../../keyspace/watch";
import { replyError, replyInt, replyNull, replyOutOfMemory } from "../../protocol/reply";
import { appendEntry, tailBytes } from "../../structures/stream/append";
import { idBelow, replyId } from "../../structures/stream/id";
import { NODE_BYTES_MAX } from "../../structures/stream/node";
import { newStream, Stream } from "../../structures/stream/stream";
import { TrimOptions, trimStream } from "../../structures/stream/trim";
import { edgeEntry, StreamWalk } from "../../structures/stream/walk";
import { DirtyCount } from "../dirty";
import {
  idGiven,
  noMakeStream,
  parseAddOptions,
  producerArgument,
  references,
  trimArgument,
  trims,
} from "./add-options";
import { beginEffect, journalId } from "./effects";
import { isNewMessage, recordMessage } from "./idempotence";
import { ID_MAX, ParsedId } from "./ids";
import { streamOf } from "./lookup";
import { References } from "./references";
import { lookupRemoval, noteRemoval } from "./removal";
import { trimInSteps } from "./trim-references";

/** Listpacks of up to this many bytes are covered by the memory that is reserved for every write. */
const RESERVED_BYTES: usize = 4096;

export function xAdd(): void {
  const idArgument = parseAddOptions(true);
  if (idArgument == 0) return;
  const first = idArgument + 1;
  if (first + 2 > argc || ((argc - first) & 1) != 0) {
    replyError("ERR wrong number of arguments for 'xadd' command");
    return;
  }
  if (idGiven && ParsedId.seqGiven && ParsedId.ms == 0 && ParsedId.seq == 0) {
    replyError("ERR The ID specified in XADD must be greater than 0-0");
    return;
  }
  const database = currentDatabase();
  const key = Arg.ptr(1);
  const keyLength = Arg.length(1);
  const e = lookupWrite(database, slot, key, keyLength);
  if (rejectType(e, ValueType.Stream)) return;
  if (e == 0 && noMakeStream) {
    replyNull();
    return;
  }
  let bytes: u64 = 0;
  for (let i = first; i < argc; i++) bytes += Arg.length(i);
  if (producerArgument != 0 && !isNewMessage(database, e, first)) return;
  if (!chooseId(e) || !entryFits(e, bytes)) return;
  const stream = e != 0 ? streamOf(e) : createStream(database, key, keyLength);
  if (e != 0) willChange(database, slot, e);
  appendEntry(stream, ParsedId.ms, ParsedId.seq, first, (argc - first) >> 1, bytes);
  replyId(ParsedId.ms, ParsedId.seq);
  notify(Notify.Stream, "xadd", database.index, key, keyLength);
  DirtyCount.increment();
  let trimmed: i64 = 0;
  if (references == References.NotGiven && producerArgument == 0) {
    if (trims) trimmed = trimStream(stream);
    journalTrimming(database, stream, !idGiven || !ParsedId.seqGiven ? idArgument : 0);
  } else trimmed = completeInSteps(database, stream, first);
  if (trimmed > 0) notify(Notify.Stream, "xtrim", database.index, key, keyLength);
  signalReady(database.index, ValueType.Stream, key, keyLength);
}

/**
 * Completes an XADD with options that Redis 7.0 lacks, and journals each step as a command of its own. The fields begin
 * at argument `first`. Returns how many entries were trimmed.
 */
function completeInSteps(database: Database, stream: Stream, first: u32): i64 {
  const ms = ParsedId.ms;
  const seq = ParsedId.seq;
  if (beginEffect(database, "XADD", 3 + argc - first)) {
    journalId(ms, seq);
    for (let i = first; i < argc; i++) Journal.bytes(Arg.ptr(i), Arg.length(i));
  }
  if (producerArgument != 0) recordMessage(database, stream, ms, seq);
  return trims ? trimInSteps(database, stream) : 0;
}

/** Sets `ParsedId` to the identifier of the new entry. Returns false after an error reply. */
function chooseId(e: usize): bool {
  let lastMs: u64 = 0;
  let lastSeq: u64 = 0;
  if (e != 0) {
    lastMs = streamOf(e).lastMs;
    lastSeq = streamOf(e).lastSeq;
  }
  if (lastMs == ID_MAX && lastSeq == ID_MAX) {
    replyError("ERR The stream has exhausted the last possible ID, unable to add more items");
    return false;
  }
  let fits = true;
  if (!idGiven) {
    if (<u64>now > lastMs) ParsedId.set(<u64>now, 0);
    else {
      ParsedId.set(lastMs, lastSeq);
      ParsedId.increment();
    }
  } else if (!ParsedId.seqGiven && ParsedId.ms == lastMs) {
    fits = lastSeq != ID_MAX;
    ParsedId.seq = lastSeq + 1;
  }
  if (fits && idBelow(lastMs, lastSeq, ParsedId.ms, ParsedId.seq)) return true;
  replyError("ERR The ID specified in XADD is equal or smaller than the target stream top item");
  return false;
}

/**
 * Returns whether an entry with `bytes` bytes of fields and values can be stored. Returns false after an error reply.
 */
function entryFits(e: usize, bytes: u64): bool {
  if (bytes > NODE_BYTES_MAX) {
    replyError("ERR Elements are too large to be stored");
    return false;
  }
  const tail: usize = e == 0 ? 0 : tailBytes(streamOf(e));
  if (tail + <usize>bytes <= RESERVED_BYTES) return true;
  const wanted = (<u64>tail + bytes + ((<u64>argc) << 4)) << 1;
  if (wanted < 0xf0000000 && canAllocate(<usize>wanted)) return true;
  replyOutOfMemory();
  return false;
}

/** Adds an empty stream under a key that was just looked up and not found. */
export function createStream(database: Database, key: usize, length: u32): Stream {
  const stream = newStream();
  const e = addEntry(database, slot, key, length, ValueType.Stream, Encoding.Stream, -1, 0);
  store<usize>(Entry.payload(e), changetype<usize>(stream));
  return stream;
}

/**
 * Journals the current command with its actual effect. Replaces argument `idArgument` (0: none) by the chosen
 * identifier, and an approximate trim by an exact one.
 */
function journalTrimming(database: Database, stream: Stream, idArgument: u32): void {
  const rewrites = trims && TrimOptions.approximate;
  if (!rewrites && idArgument == 0) {
    Journal.verbatim(database.index);
    return;
  }
  // Searching the first entry changes `StreamWalk`, but not `ParsedId`.
  let ms: u64 = ID_MAX;
  let seq: u64 = ID_MAX;
  if (rewrites && !TrimOptions.byLength && edgeEntry(stream, true, true)) {
    ms = StreamWalk.ms;
    seq = StreamWalk.seq;
  }
  if (!Journal.begin(database.index, argc)) return;
  for (let i: u32 = 0; i < argc; i++) {
    if (i == idArgument && i != 0) journalId(ParsedId.ms, ParsedId.seq);
    else if (rewrites && i == trimArgument - 1) Journal.word("=");
    else if (rewrites && i == trimArgument) {
      if (TrimOptions.byLength) Journal.int(<i64>stream.length);
      else journalId(ms, seq);
    } else Journal.bytes(Arg.ptr(i), Arg.length(i));
  }
}

export function xTrim(): void {
  if (parseAddOptions(false) == 0) return;
  const e = lookupRemoval();
  if (e == 0) return;
  // WATCH counts only actual deletions, and whether there are any is known only after trimming.
  const database = currentDatabase();
  beforeQuietWrite(database, slot, e);
  const stream = streamOf(e);
  const plain = references == References.NotGiven;
  const deleted = plain ? trimStream(stream) : trimInSteps(database, stream);
  if (deleted > 0) {
    noteRemoval(e, <u32>deleted, "xtrim");
    if (plain) journalTrimming(database, stream, 0);
  }
  replyInt(deleted);
}
