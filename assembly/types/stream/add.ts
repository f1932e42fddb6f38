/** XADD and XTRIM. Behaviour: Redis 7.0 t_stream.c. */
import { ClientFlag, Encoding, Notify, ValueType } from "../../abi";
import { equalsWord } from "../../base/bytes";
import { Arg, argc, clientFlags, now, Settings, slot } from "../../base/frame";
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
import { ParseArg } from "../../protocol/arguments";
import { parsedInt64 } from "../../protocol/number";
import {
  replyError,
  replyInt,
  replyNull,
  replyOutOfMemory,
  replySyntaxError,
} from "../../protocol/reply";
import { Setting } from "../../settings";
import { appendEntry, tailBytes } from "../../structures/stream/append";
import { idBelow, replyId } from "../../structures/stream/id";
import { NODE_BYTES_MAX } from "../../structures/stream/node";
import { newStream, Stream } from "../../structures/stream/stream";
import { TrimOptions, trimStream } from "../../structures/stream/trim";
import { edgeEntry, StreamWalk } from "../../structures/stream/walk";
import { DirtyCount } from "../dirty";
import { journalId } from "./effects";
import { ID_MAX, isMark, ParsedId, parseId, parseNewId } from "./ids";
import { streamOf } from "./lookup";
import { lookupRemoval, noteRemoval } from "./removal";

const STAR: u32 = 42;
const TILDE: u32 = 126;
const EQUALS: u32 = 61;

/** Listpacks of up to this many bytes are covered by the memory that is reserved for every write. */
const RESERVED_BYTES: usize = 4096;

// The options, as parsed last.

let noMakeStream: bool = false;
let idGiven: bool = false;
let trims: bool = false;
/** Index of the argument with the threshold for trimming. */
let trimArgument: u32 = 0;

/**
 * Parses the options, beginning at argument 2. Returns the index of the identifier (XADD) or `argc` (XTRIM), and 0
 * after an error reply.
 */
function parseOptions(adds: bool): u32 {
  noMakeStream = false;
  idGiven = false;
  trims = false;
  TrimOptions.approximate = false;
  TrimOptions.limit = 0;
  let limitGiven = false;
  let i: u32 = 2;
  for (; i < argc; i++) {
    const ptr = Arg.ptr(i);
    const length = Arg.length(i);
    const more = i + 1 < argc;
    if (adds && length == 1 && isMark(i, STAR)) break;
    if (more && equalsWord(ptr, length, "maxlen")) {
      i = parseThreshold(i, true);
      if (i == 0) return 0;
    } else if (more && equalsWord(ptr, length, "minid")) {
      i = parseThreshold(i, false);
      if (i == 0) return 0;
    } else if (more && equalsWord(ptr, length, "limit")) {
      if (!ParseArg.integer(++i)) return 0;
      TrimOptions.limit = parsedInt64();
      if (TrimOptions.limit < 0) return refuse("ERR The LIMIT argument must be >= 0.");
      limitGiven = true;
    } else if (adds && equalsWord(ptr, length, "nomkstream")) noMakeStream = true;
    else if (adds) {
      if (!parseNewId(i)) return 0;
      idGiven = true;
      break;
    } else {
      replySyntaxError();
      return 0;
    }
  }
  return isValidLimit(adds, limitGiven) ? i : 0;
}

function refuse(text: string): u32 {
  replyError(text);
  return 0;
}

/** Parses MAXLEN or MINID at argument `i`. Returns the index of its last argument, or 0 after an error reply. */
function parseThreshold(i: u32, byLength: bool): u32 {
  if (trims) {
    return refuse("ERR syntax error, MAXLEN and MINID options at the same time are not compatible");
  }
  TrimOptions.approximate = false;
  if (i + 2 < argc) {
    if (isMark(i + 1, TILDE)) {
      TrimOptions.approximate = true;
      i++;
    } else if (isMark(i + 1, EQUALS)) i++;
  }
  i++;
  if (byLength) {
    if (!ParseArg.integer(i)) return 0;
    if (parsedInt64() < 0) return refuse("ERR The MAXLEN argument must be >= 0.");
    TrimOptions.lengthMax = <u64>parsedInt64();
  } else {
    if (!parseId(i)) return 0;
    TrimOptions.ms = ParsedId.ms;
    TrimOptions.seq = ParsedId.seq;
  }
  trims = true;
  TrimOptions.byLength = byLength;
  trimArgument = i;
  return i;
}

/** Checks LIMIT, and sets the default when it is missing. Returns false after an error reply. */
function isValidLimit(adds: bool, given: bool): bool {
  if (TrimOptions.limit != 0 && !trims) {
    replyError("ERR syntax error, LIMIT cannot be used without specifying a trimming strategy");
    return false;
  }
  if (!adds && !trims) {
    replyError("ERR syntax error, XTRIM must be called with at least one trimming strategy");
    return false;
  }
  if ((clientFlags & ClientFlag.Primary) != 0) {
    TrimOptions.limit = 0;
    return true;
  }
  if (given) {
    if (TrimOptions.approximate) return true;
    replyError("ERR syntax error, LIMIT cannot be used without the special ~ option");
    return false;
  }
  if (!TrimOptions.approximate) return true;
  const perNode = <i64>Settings.value(Setting.StreamNodeMaxEntries);
  TrimOptions.limit = perNode <= 0 ? 10000 : min<i64>(perNode * 100, 1000000);
  return true;
}

export function xAdd(): void {
  const idArgument = parseOptions(true);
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
  if (!chooseId(e) || !entryFits(e, bytes)) return;
  const stream = e != 0 ? streamOf(e) : createStream(database, key, keyLength);
  if (e != 0) willChange(database, slot, e);
  appendEntry(stream, ParsedId.ms, ParsedId.seq, first, (argc - first) >> 1, bytes);
  replyId(ParsedId.ms, ParsedId.seq);
  notify(Notify.Stream, "xadd", database.index, key, keyLength);
  DirtyCount.increment();
  if (trims && trimStream(stream) > 0) {
    notify(Notify.Stream, "xtrim", database.index, key, keyLength);
  }
  const autoId = !idGiven || !ParsedId.seqGiven;
  journalTrimming(database, stream, autoId ? idArgument : 0);
  signalReady(database.index, ValueType.Stream, key, keyLength);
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
  if (parseOptions(false) == 0) return;
  const e = lookupRemoval();
  if (e == 0) return;
  // WATCH counts only actual deletions, and whether there are any is known only after trimming.
  const database = currentDatabase();
  beforeQuietWrite(database, slot, e);
  const stream = streamOf(e);
  const deleted = trimStream(stream);
  if (deleted > 0) {
    noteRemoval(e, <u32>deleted, "xtrim");
    journalTrimming(database, stream, 0);
  }
  replyInt(deleted);
}
