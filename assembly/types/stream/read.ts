/** XREAD and XREADGROUP. Behaviour: Redis 7.0 t_stream.c, and blocked.c for clients that are served after blocking. */
import { ValueType } from "../../abi";
import {
  Arg,
  argc,
  closeReplyGap,
  commandId,
  now,
  openReplyGap,
  replyBase,
  replyLost,
  resp3,
} from "../../base/frame";
import { canAllocate } from "../../base/memory";
import { Command } from "../../command-ids";
import {
  blockedIds,
  blockOn,
  mayBlock,
  mayServe,
  parseMillisecondsTimeout,
  runsAgain,
} from "../../keyspace/blocking";
import { Database } from "../../keyspace/database";
import { Entry } from "../../keyspace/entry";
import {
  currentDatabase,
  lookupNoStats,
  lookupRead,
  rejectType,
  slotOf,
} from "../../keyspace/keyspace";
import { beforeQuietWrite, beforeQuietWriteTo } from "../../keyspace/watch";
import { ParseArg } from "../../protocol/arguments";
import {
  replyArray,
  replyBulk,
  replyError,
  replyNullArray,
  replySyntaxError,
} from "../../protocol/reply";
import { treeInsert } from "../../structures/id-tree/change";
import { TreeCursor, treeFind, treeNext, treeSeek } from "../../structures/id-tree/id-tree";
import { entriesUpTo, hasTombstones } from "../../structures/stream/group-lag";
import { idBelow, replyId } from "../../structures/stream/id";
import {
  addNack,
  Consumer,
  findGroup,
  Group,
  moveNack,
  Nack,
  Stream,
} from "../../structures/stream/stream";
import { edgeEntry, findEntry, StreamWalk } from "../../structures/stream/walk";
import { DirtyCount } from "../dirty";
import { journalClaim, journalConsumer, journalGroup, reserveEffect } from "./effects";
import { ID_MAX, isMark, ParsedId, parseId } from "./ids";
import { consumerCreated, consumerOf, parsedCount, replyNoKeyOrGroup, streamOf } from "./lookup";

const DOLLAR: u32 = 36;
const GREATER: u32 = 62;
const MAP: u8 = 37;
/** XREAD_BLOCKED_DEFAULT_COUNT. */
const BLOCKED_COUNT: i64 = 1000;
/** Memory for a delivery in bytes: the record, and a node in each of two trees. */
const DELIVERY_BYTES: usize = 8192;

// The arguments, as parsed last.

let ofGroup: bool = false;
let limit: i64 = 0;
let timeoutMs: f64 = -1;
let groupArgument: u32 = 0;
let noAck: bool = false;
let firstKey: u32 = 0;
let keyCount: u32 = 0;

/** Parses the options and finds the keys. Returns false after an error reply. */
function parseOptions(): bool {
  ofGroup = commandId == <u32>Command.XReadGroup;
  limit = 0;
  timeoutMs = -1;
  groupArgument = 0;
  noAck = false;
  firstKey = 0;
  for (let i: u32 = 1; i < argc && firstKey == 0; i++) {
    const more = argc - i - 1;
    if (more >= 1 && Arg.is(i, "block")) {
      timeoutMs = parseMillisecondsTimeout(++i);
      if (timeoutMs < 0) return false;
    } else if (more >= 1 && Arg.is(i, "count")) {
      if (!ParseArg.integer(++i)) return false;
      limit = parsedCount();
    } else if (more >= 1 && Arg.is(i, "streams")) {
      firstKey = i + 1;
      if ((more & 1) != 0) return unbalanced();
      keyCount = more >> 1;
    } else if (more >= 2 && Arg.is(i, "group")) {
      if (!ofGroup) {
        return refuse(
          "ERR The GROUP option is only supported by XREADGROUP. You called XREAD instead.",
        );
      }
      groupArgument = i + 1;
      i += 2;
    } else if (Arg.is(i, "noack")) {
      if (!ofGroup) {
        return refuse(
          "ERR The NOACK option is only supported by XREADGROUP. You called XREAD instead.",
        );
      }
      noAck = true;
    } else {
      replySyntaxError();
      return false;
    }
  }
  if (firstKey == 0) {
    replySyntaxError();
    return false;
  }
  return !ofGroup || groupArgument != 0 || refuse("ERR Missing GROUP option for XREADGROUP");
}

function refuse(text: string): bool {
  replyError(text);
  return false;
}

function unbalanced(): bool {
  return refuse(
    "ERR Unbalanced XREAD list of streams: for each stream key an ID or '$' must be specified.",
  );
}

function slotOfKey(index: u32): u32 {
  return slotOf(Arg.ptr(index), Arg.length(index));
}

function keyAt(database: Database, index: u32): usize {
  return lookupRead(database, slotOfKey(index), Arg.ptr(index), Arg.length(index));
}

export function xRead(): void {
  if (!parseOptions()) return;
  const database = currentDatabase();
  if (runsAgain) {
    serveAgain(database);
    return;
  }
  for (let i: u32 = 0; i < keyCount; i++) {
    if (!checkPair(database, firstKey + i)) return;
  }
  if (serveAll(database)) return;
  if (timeoutMs < 0 || !mayBlock()) {
    replyNullArray();
    return;
  }
  if (!ofGroup && !keepIds(database)) {
    replyNullArray();
    return;
  }
  blockOn(ValueType.Stream, firstKey, keyCount, timeoutMs);
}

/** Checks a key and its identifier. Returns false after an error reply. */
function checkPair(database: Database, index: u32): bool {
  const e = keyAt(database, index);
  if (rejectType(e, ValueType.Stream)) return false;
  if (ofGroup && (e == 0 || groupIn(e) == 0)) {
    replyNoKeyOrGroup(index, groupArgument, " in XREADGROUP with GROUP option");
    return false;
  }
  const id = index + keyCount;
  if (isMark(id, DOLLAR)) {
    if (!ofGroup) return true;
    return refuse(
      "ERR The $ ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by specifying a proper ID, or use the > ID to get new messages. The $ ID would just return an empty result set.",
    );
  }
  if (isMark(id, GREATER)) {
    if (ofGroup) return true;
    return refuse(
      "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.",
    );
  }
  return parseId(id);
}

function groupIn(e: usize): usize {
  return findGroup(streamOf(e), Arg.ptr(groupArgument), Arg.length(groupArgument));
}

/** Replies the available entries of all keys. Returns false, without a reply, when there are none. */
function serveAll(database: Database): bool {
  let gap: usize = 0;
  let served: u32 = 0;
  for (let i: u32 = 0; i < keyCount && !replyLost; i++) {
    const index = firstKey + i;
    const e = keyAt(database, index);
    if (e == 0) continue;
    const stream = streamOf(e);
    const found = ofGroup
      ? chooseInGroup(stream, Group.at(groupIn(e)), index)
      : choose(stream, index);
    if (!found) continue;
    let consumer: usize = 0;
    if (ofGroup) {
      beforeQuietWrite(database, slotOfKey(index), e);
      consumer = findOrCreateConsumer(database, Group.at(groupIn(e)), index);
    }
    if (served == 0) gap = openReplyGap();
    served++;
    serve(database, stream, ofGroup ? groupIn(e) : 0, consumer, index, limit);
  }
  if (served == 0) return false;
  closeStreams(gap, served);
  return true;
}

/** Completes the reply: a map of streams in RESP3, an array of pairs in RESP2. */
function closeStreams(gap: usize, count: u32): void {
  closeReplyGap(gap, count);
  if (resp3 && !replyLost) store<u8>(replyBase + gap, MAP);
}

/** Whether the entries come from the consumer's history. */
let history: bool = false;

/** For XREAD: sets `ParsedId` to the identifier after which entries are read. Returns false when there are none. */
function choose(stream: Stream, index: u32): bool {
  history = false;
  if (isMark(index + keyCount, DOLLAR) || stream.length == 0) return false;
  parseId(index + keyCount);
  return (
    edgeEntry(stream, false, false) &&
    idBelow(ParsedId.ms, ParsedId.seq, StreamWalk.ms, StreamWalk.seq)
  );
}

/**
 * As `choose`, for XREADGROUP. With an identifier instead of `>`, the consumer's history is read, even if it is empty.
 */
function chooseInGroup(stream: Stream, group: Group, index: u32): bool {
  history = !isMark(index + keyCount, GREATER);
  if (history) {
    parseId(index + keyCount);
    // Redis treats the largest identifier like `>` (streamReplyWithRange).
    if (ParsedId.ms != ID_MAX || ParsedId.seq != ID_MAX) return true;
    history = false;
  }
  if (stream.length == 0 || !edgeEntry(stream, false, false)) return false;
  ParsedId.set(group.lastMs, group.lastSeq);
  return idBelow(group.lastMs, group.lastSeq, StreamWalk.ms, StreamWalk.seq);
}

/** Returns the consumer named by argument `groupArgument + 1`, and creates it if necessary. */
function findOrCreateConsumer(database: Database, group: Group, index: u32): usize {
  const length = Arg.length(index);
  const consumer = consumerOf(database, group, groupArgument + 1, Arg.ptr(index), length);
  if (consumerCreated && noAck && reserveEffect(length, group, consumer.nameLength)) {
    journalConsumer(database, Arg.ptr(index), length, group, consumer);
  }
  return changetype<usize>(consumer);
}

/** Replies a key and its entries after `ParsedId`. */
function serve(
  database: Database,
  stream: Stream,
  group: usize,
  consumer: usize,
  index: u32,
  count: i64,
): void {
  const ms = ParsedId.ms;
  const seq = ParsedId.seq;
  if (!resp3) replyArray(2);
  replyBulk(Arg.ptr(index), Arg.length(index));
  ParsedId.set(ms, seq);
  // There is nothing after the largest identifier, but in Redis the increment overflows to the smallest.
  if (!ParsedId.increment()) ParsedId.set(0, 0);
  if (group == 0) replyEntries(stream, count);
  else {
    if (history) replyHistory(stream, Consumer.at(consumer), count);
    else deliver(database, stream, Group.at(group), Consumer.at(consumer), index, count);
    DirtyCount.increment();
  }
}

/** Replies the entries from `ParsedId` on. */
function replyEntries(stream: Stream, count: i64): void {
  StreamWalk.begin(stream, ParsedId.ms, ParsedId.seq, ID_MAX, ID_MAX, false);
  const gap = openReplyGap();
  let done: u32 = 0;
  while ((count == 0 || <i64>done < count) && !replyLost && StreamWalk.step()) {
    StreamWalk.reply();
    done++;
  }
  closeReplyGap(gap, done);
}

/**
 * Replies the entries from `ParsedId` on that the consumer has received but not acknowledged. Deleted entries have no
 * fields.
 */
function replyHistory(stream: Stream, consumer: Consumer, count: i64): void {
  const gap = openReplyGap();
  let done: u32 = 0;
  let more = treeSeek(consumer.pending, ParsedId.ms, ParsedId.seq);
  while (more && (count == 0 || <i64>done < count) && !replyLost) {
    const leaf = TreeCursor.leaf;
    const index = TreeCursor.index;
    const nack = Nack.at(TreeCursor.value);
    const ms = TreeCursor.high;
    const seq = TreeCursor.low;
    if (findEntry(stream, ms, seq)) {
      StreamWalk.reply();
      nack.deliveredAt = now;
      nack.deliveries++;
    } else {
      replyArray(2);
      replyId(ms, seq);
      replyNullArray();
    }
    done++;
    TreeCursor.leaf = leaf;
    TreeCursor.index = index;
    more = treeNext();
  }
  closeReplyGap(gap, done);
}

/** Delivers entries from `ParsedId` on to the consumer. */
function deliver(
  database: Database,
  stream: Stream,
  group: Group,
  consumer: Consumer,
  index: u32,
  count: i64,
): void {
  const key = Arg.ptr(index);
  const length = Arg.length(index);
  const gap = openReplyGap();
  let done: u32 = 0;
  let moved = false;
  StreamWalk.begin(stream, ParsedId.ms, ParsedId.seq, ID_MAX, ID_MAX, false);
  while ((count == 0 || <i64>done < count) && !replyLost && StreamWalk.step()) {
    // When memory is short, the remaining entries are delivered by a later command.
    if (!reserveEffect(length, group, consumer.nameLength) || !canAllocate(DELIVERY_BYTES)) break;
    const ms = StreamWalk.ms;
    const seq = StreamWalk.seq;
    if (idBelow(group.lastMs, group.lastSeq, ms, seq)) {
      advance(stream, group, ms, seq);
      moved = true;
    }
    StreamWalk.reply();
    done++;
    if (noAck) continue;
    const nack = take(group, consumer, ms, seq);
    journalClaim(database, key, length, group, nack, ms, seq, 0, 0);
  }
  if (moved && propagatesGroup()) journalGroup(database, key, length, group);
  closeReplyGap(gap, done);
}

/** Returns whether the group's position must be journaled. Without NOACK, the XCLAIM of each entry contains it. */
function propagatesGroup(): bool {
  return noAck;
}

/** Moves the group to this entry: updates its last identifier and its counter of entries read. */
function advance(stream: Stream, group: Group, ms: u64, seq: u64): void {
  const counts =
    group.entriesRead != -1 &&
    !idBelow(group.lastMs, group.lastSeq, stream.firstMs, stream.firstSeq) &&
    !hasTombstones(stream, group.lastMs, group.lastSeq);
  if (counts) group.entriesRead++;
  else if (stream.entriesAdded != 0) group.entriesRead = entriesUpTo(stream, ms, seq);
  group.lastMs = ms;
  group.lastSeq = seq;
}

/** Records the delivery. An entry that was delivered before is assigned to the new consumer. */
function take(group: Group, consumer: Consumer, ms: u64, seq: u64): Nack {
  const known = treeFind(group.pending, ms, seq);
  if (known != 0) {
    const nack = Nack.at(known);
    moveNack(nack, consumer, ms, seq);
    nack.deliveredAt = now;
    nack.deliveries = 1;
    return nack;
  }
  const nack = addNack(group, changetype<usize>(consumer), ms, seq, now, 1);
  treeInsert(consumer.pending, ms, seq, changetype<usize>(nack));
  return nack;
}

// Blocking.

/**
 * Stores the identifiers that the arguments mean now, for the time when the command runs again. Returns false when
 * memory is short.
 */
function keepIds(database: Database): bool {
  const ids = blockedIds(keyCount);
  if (ids == 0) return false;
  for (let i: u32 = 0; i < keyCount; i++) {
    const index = firstKey + i;
    if (isMark(index + keyCount, DOLLAR)) {
      // `lookupNoStats` does not count the access. The key was looked up twice before, as in Redis.
      const e = lookupNoStats(database, slotOfKey(index), Arg.ptr(index), Arg.length(index));
      ParsedId.set(e == 0 ? 0 : streamOf(e).lastMs, e == 0 ? 0 : streamOf(e).lastSeq);
    } else parseId(index + keyCount);
    const at = ids + ((<usize>i) << 4);
    store<u64>(at, ParsedId.ms);
    store<u64>(at, ParsedId.seq, 8);
  }
  return true;
}

/** Runs after a key has become ready: replies its entries, or blocks again. */
function serveAgain(database: Database): void {
  for (let i: u32 = 0; i < keyCount; i++) {
    const index = firstKey + i;
    if (!mayServe(index)) continue;
    const e = keyAt(database, index);
    if (e == 0 || Entry.type(e) != <u32>ValueType.Stream) {
      if (!ofGroup) continue;
      replyError("UNBLOCKED the stream key no longer exists");
      return;
    }
    if (serveOne(database, streamOf(e), i)) return;
  }
  blockOn(ValueType.Stream, firstKey, keyCount, timeoutMs);
}

/** Replies the entries of one key. Returns false when there are none. */
function serveOne(database: Database, stream: Stream, i: u32): bool {
  const index = firstKey + i;
  let group: usize = 0;
  history = false;
  if (ofGroup) {
    group = findGroup(stream, Arg.ptr(groupArgument), Arg.length(groupArgument));
    if (group == 0) {
      replyError("NOGROUP the consumer group this client was blocked on no longer exists");
      return true;
    }
    ParsedId.set(Group.at(group).lastMs, Group.at(group).lastSeq);
  } else {
    const at = blockedIds(keyCount) + ((<usize>i) << 4);
    ParsedId.set(load<u64>(at), load<u64>(at, 8));
  }
  if (!idBelow(ParsedId.ms, ParsedId.seq, stream.lastMs, stream.lastSeq)) return false;
  let consumer: usize = 0;
  if (group != 0) {
    beforeQuietWriteTo(database, slotOfKey(index), Arg.ptr(index), Arg.length(index));
    const ms = ParsedId.ms;
    const seq = ParsedId.seq;
    consumer = findOrCreateConsumer(database, Group.at(group), index);
    ParsedId.set(ms, seq);
  }
  const gap = openReplyGap();
  serve(database, stream, group, consumer, index, limit == 0 ? BLOCKED_COUNT : limit);
  closeStreams(gap, 1);
  return true;
}
