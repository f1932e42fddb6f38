/**
 * XREAD and XREADGROUP. Behaviour: t_stream.c and blocked.c of the reported version; Redis 8.8 for `+` and CLAIM.
 */
import { ValueType } from "../../abi";
import { Arg, closeReplyGap, openReplyGap, replyBase, replyLost, resp3 } from "../../base/frame";
import { reportsAtLeast } from "../../base/reported-version";
import {
  blockedIds,
  blockOn,
  isReadyKey,
  mayBlock,
  retryBlockedIn,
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
import {
  replyArray,
  replyBulk,
  replyError,
  replyNullArray,
  replyOutOfMemory,
} from "../../protocol/reply";
import { Redis } from "../../settings";
import { orderByTime } from "../../structures/stream/deliveries";
import { Consumer, findGroup, Group } from "../../structures/stream/group";
import { idBelow } from "../../structures/stream/id";
import { Stream } from "../../structures/stream/stream";
import { edgeEntry, StreamWalk } from "../../structures/stream/walk";
import { DirtyCount } from "../dirty";
import { claimableInMs, hasClaimers } from "./claimable";
import { deliver, replyHistory } from "./deliver";
import { journalConsumer, reserveEffect } from "./effects";
import { ID_MAX, isMark, ParsedId, parseId, refuse } from "./ids";
import { consumerCreated, consumerOf, noteAttempt, replyNoKeyOrGroup, streamOf } from "./lookup";
import {
  claimIdleMs,
  firstKey,
  groupArgument,
  keyCount,
  limit,
  noAck,
  ofGroup,
  parseReadOptions,
  timeoutMs,
} from "./read-options";

const DOLLAR: u32 = 36;
const PLUS: u32 = 43;
const GREATER: u32 = 62;
const MAP: u8 = 37;
/** XREAD_BLOCKED_DEFAULT_COUNT. */
const BLOCKED_COUNT: i64 = 1000;

function slotOfKey(index: u32): u32 {
  return slotOf(Arg.ptr(index), Arg.length(index));
}

function keyAt(database: Database, index: u32): usize {
  return lookupRead(database, slotOfKey(index), Arg.ptr(index), Arg.length(index));
}

export function xRead(): void {
  if (!parseReadOptions()) return;
  const database = currentDatabase();
  if (runsAgain && !reportsAtLeast(Redis.V7_2)) {
    serveAgain(database);
    return;
  }
  // XREAD continues to wait when its stream is deleted or replaced.
  if (runsAgain && !ofGroup && !hasReadyStream(database)) {
    block(database);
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
  if (!ofGroup && !runsAgain && !keepIds(database)) {
    replyNullArray();
    return;
  }
  block(database);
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
      "ERR The $ ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by \
specifying a proper ID, or use the > ID to get new messages. The $ ID would just return an empty result set.",
    );
  }
  if (isMark(id, PLUS)) {
    if (!ofGroup) return true;
    return refuse(
      "ERR The + ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by \
specifying a proper ID, or use the > ID to get new messages. The + ID would just return an empty result set.",
    );
  }
  if (claimIdleMs >= 0 && !prepareClaim(Group.at(groupIn(e)))) return false;
  if (isMark(id, GREATER)) {
    if (ofGroup) return true;
    return refuse(
      "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.",
    );
  }
  return parseId(id);
}

/** Returns false after an error reply. */
function prepareClaim(group: Group): bool {
  if (orderByTime(group)) return true;
  replyOutOfMemory();
  return false;
}

function hasIdleEntry(stream: Stream, group: Group): bool {
  return claimIdleMs >= 0 && claimableInMs(stream, group, claimIdleMs) == 0;
}

/** Returns whether the stream has an entry after `ParsedId`. */
function hasLaterEntry(stream: Stream): bool {
  return (
    stream.length != 0 &&
    edgeEntry(stream, false, false) &&
    idBelow(ParsedId.ms, ParsedId.seq, StreamWalk.ms, StreamWalk.seq)
  );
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
    // The XCLAIM of a delivery creates the consumer on replicas. Reading the history journals none.
    if (ofGroup && (!found || history))
      noteAttempt(database, Group.at(groupIn(e)), groupArgument + 1, index);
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
  if (runsAgain && !isMark(index + keyCount, PLUS)) {
    recallId(index);
    return hasLaterEntry(stream);
  }
  if (isMark(index + keyCount, DOLLAR) || stream.length == 0) return false;
  if (isMark(index + keyCount, PLUS)) {
    edgeEntry(stream, false, false);
    ParsedId.set(StreamWalk.ms, StreamWalk.seq);
    ParsedId.decrement();
    return true;
  }
  parseId(index + keyCount);
  return hasLaterEntry(stream);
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
  ParsedId.set(group.lastMs, group.lastSeq);
  return hasLaterEntry(stream) || hasIdleEntry(stream, group);
}

/** Returns the consumer named by argument `groupArgument + 1`, and creates it if necessary. */
function findOrCreateConsumer(database: Database, group: Group, index: u32): usize {
  const length = Arg.length(index);
  const consumer = consumerOf(database, group, groupArgument + 1, Arg.ptr(index), length);
  if (consumerCreated && (noAck || history) && reserveEffect(length, group, consumer.nameLength)) {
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
    if (history) replyHistory(stream, Group.at(group), Consumer.at(consumer), count);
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
    } else if (isMark(index + keyCount, PLUS)) ParsedId.set(0, 0);
    else parseId(index + keyCount);
    const at = ids + ((<usize>i) << 4);
    store<u64>(at, ParsedId.ms);
    store<u64>(at, ParsedId.seq, 8);
  }
  return true;
}

/** Sets `ParsedId` to what `keepIds` has stored for the key at this argument. */
function recallId(index: u32): void {
  const at = blockedIds(keyCount) + ((<usize>(index - firstKey)) << 4);
  ParsedId.set(load<u64>(at), load<u64>(at, 8));
}

function hasReadyStream(database: Database): bool {
  for (let index = firstKey; index < firstKey + keyCount; index++) {
    if (!isReadyKey(index)) continue;
    const e = lookupNoStats(database, slotOfKey(index), Arg.ptr(index), Arg.length(index));
    if (e != 0 && Entry.type(e) == <u32>ValueType.Stream) return true;
  }
  return false;
}

/**
 * Replies the entries of the key that has become ready, or blocks again. From Redis 7.2 on, the whole command runs
 * instead.
 */
function serveAgain(database: Database): void {
  for (let i: u32 = 0; i < keyCount; i++) {
    const index = firstKey + i;
    if (!isReadyKey(index)) continue;
    const e = keyAt(database, index);
    if (e == 0 || Entry.type(e) != <u32>ValueType.Stream) {
      if (!ofGroup) continue;
      replyError("UNBLOCKED the stream key no longer exists");
      return;
    }
    if (serveOne(database, streamOf(e), i)) return;
  }
  block(database);
}

/** Blocks the client. With CLAIM, the command runs again when the first pending entry is idle enough. */
function block(database: Database): void {
  blockOn(ValueType.Stream, firstKey, keyCount, timeoutMs);
  if (claimIdleMs < 0) return;
  let delayMs: f64 = Infinity;
  for (let index = firstKey; index < firstKey + keyCount; index++) {
    const e = lookupNoStats(database, slotOfKey(index), Arg.ptr(index), Arg.length(index));
    if (e == 0 || Entry.type(e) != <u32>ValueType.Stream || groupIn(e) == 0) continue;
    const group = Group.at(groupIn(e));
    if (group.timed) delayMs = min(delayMs, claimableInMs(streamOf(e), group, claimIdleMs));
  }
  retryBlockedIn(delayMs);
}

/**
 * Returns whether a blocked client gets a reply for what was added after `ParsedId`. As in Redis 7.0, that reply is
 * empty when the entries are deleted already. This does not apply to `+`, or where a key may be ready without news.
 */
function hasNews(stream: Stream, index: u32): bool {
  if (!idBelow(ParsedId.ms, ParsedId.seq, stream.lastMs, stream.lastSeq)) return false;
  if (!isMark(index + keyCount, PLUS) && !hasClaimers(stream)) return true;
  return hasLaterEntry(stream);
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
    if (claimIdleMs >= 0 && !prepareClaim(Group.at(group))) return true;
    ParsedId.set(Group.at(group).lastMs, Group.at(group).lastSeq);
  } else recallId(index);
  if (!hasNews(stream, index) && !hasIdleEntry(stream, Group.at(group))) return false;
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
