/** XCLAIM and XAUTOCLAIM. Behaviour: Redis 7.4 t_stream.c. */
import {
  Arg,
  argc,
  ByteStream,
  closeReplyGap,
  ensureLongReplySpace,
  now,
  openReplyGap,
  replyAt,
  replyBase,
  replyLost,
  setReplyAt,
  slot,
} from "../../base/frame";
import { canAllocate } from "../../base/memory";
import { Database } from "../../keyspace/database";
import { isFromPrimary, isRecreating } from "../../keyspace/import-mode";
import { Journal } from "../../keyspace/journal";
import { currentDatabase, lookupRead } from "../../keyspace/keyspace";
import { beforeQuietWrite, beforeQuietWriteTo } from "../../keyspace/watch";
import { ParseArg } from "../../protocol/arguments";
import { parsedInt64 } from "../../protocol/number";
import {
  beginError,
  endError,
  errorText,
  replyArray,
  replyError,
  replySyntaxError,
} from "../../protocol/reply";
import { TreeCursor, treeFind, treeSeek } from "../../structures/id-tree/id-tree";
import {
  addNack,
  assignNack,
  countDelivery,
  DELIVERY_BYTES,
  isIdle,
  removeNack,
} from "../../structures/stream/deliveries";
import { Consumer, Group, Nack } from "../../structures/stream/group";
import { idBelow, replyId } from "../../structures/stream/id";
import { Stream } from "../../structures/stream/stream";
import { findEntry, StreamWalk } from "../../structures/stream/walk";
import { DirtyCount } from "../dirty";
import { signalClaimers } from "./claimable";
import { journalAck, journalClaim, journalGroup, reserveEffect } from "./effects";
import { ParsedId, parseId, parseStart, readId } from "./ids";
import {
  consumerOf,
  errorArgument,
  findGroupOrReply,
  foundStream,
  groupOrReply,
  noteAttempt,
} from "./lookup";

let minIdle: i64 = 0;

// XCLAIM.

let force: bool = false;
/** Whether the entry need not exist: see `writeForce` in rewrite/stream.ts. */
let forcesMissing: bool = false;
/**
 * The journal gets the command as it is. A replica may have another time and count for the delivery than its primary.
 */
let isVerbatim: bool = false;
let justId: bool = false;
let retryCount: i64 = -1;
let deliveredAt: i64 = -1;
let lastMs: u64 = 0;
let lastSeq: u64 = 0;

function isId(index: u32): bool {
  return readId(Arg.ptr(index), Arg.length(index), 0, true, false);
}

/** Parses the options, beginning at argument `i`. Returns false after an error reply. */
function parseClaim(i: u32): bool {
  force = false;
  forcesMissing = false;
  justId = false;
  retryCount = -1;
  deliveredAt = -1;
  lastMs = 0;
  lastSeq = 0;
  for (; i < argc; i++) {
    const more = i + 1 < argc;
    if (Arg.is(i, "force")) {
      forcesMissing = force && justId && isRecreating();
      force = true;
    } else if (Arg.is(i, "justid")) justId = true;
    else if (more && Arg.is(i, "idle")) {
      if (!ParseArg.integerOr(++i, "ERR Invalid IDLE option argument for XCLAIM")) return false;
      deliveredAt = now - parsedInt64();
    } else if (more && Arg.is(i, "time")) {
      if (!ParseArg.integerOr(++i, "ERR Invalid TIME option argument for XCLAIM")) return false;
      deliveredAt = parsedInt64();
    } else if (more && Arg.is(i, "retrycount")) {
      if (!ParseArg.integerOr(++i, "ERR Invalid RETRYCOUNT option argument for XCLAIM"))
        return false;
      retryCount = parsedInt64();
    } else if (more && Arg.is(i, "lastid")) {
      if (!parseId(++i)) return false;
      lastMs = ParsedId.ms;
      lastSeq = ParsedId.seq;
    } else {
      beginError();
      errorText("ERR Unrecognized XCLAIM option '");
      errorArgument(i);
      errorText("'");
      endError();
      return false;
    }
  }
  return true;
}

export function xClaim(): void {
  const ptr = findGroupOrReply();
  if (ptr == 0) return;
  const group = Group.at(ptr);
  const stream = Stream.at(foundStream);
  if (!ParseArg.integerOr(4, "ERR Invalid min-idle-time argument for XCLAIM")) return;
  minIdle = max<i64>(parsedInt64(), 0);
  let end: u32 = 5;
  while (end < argc && isId(end)) end++;
  if (!parseClaim(end)) return;
  // A rewrite has one command for each entry.
  if (end != 6) forcesMissing = false;
  isVerbatim = forcesMissing || (end == 6 && isFromPrimary());
  const database = currentDatabase();
  beforeQuietWriteTo(database, slot, Arg.ptr(1), Arg.length(1));
  let moved = idBelow(group.lastMs, group.lastSeq, lastMs, lastSeq);
  if (moved) {
    group.lastMs = lastMs;
    group.lastSeq = lastSeq;
  }
  // Invalid times count as the current time, because the client's clock may be wrong. A replayed time was
  // valid on the clock that it comes from.
  const sound = deliveredAt >= 0 && (deliveredAt <= now || isRecreating());
  if (!sound) deliveredAt = now;
  const gap = openReplyGap();
  let count: u32 = 0;
  claimingConsumer = 0;
  for (let i: u32 = 5; i < end && !replyLost; i++) {
    isId(i);
    const outcome = claim(database, stream, group, ParsedId.ms, ParsedId.seq, i);
    if (outcome == Claim.Skipped) continue;
    moved = false;
    if (outcome == Claim.Moved) count++;
  }
  if (moved) {
    journalGroup(database, Arg.ptr(1), Arg.length(1), group);
    DirtyCount.increment();
  }
  if (count == 0) noteAttempt(database, group, 3, 1);
  closeReplyGap(gap, count);
}

enum Claim {
  Skipped = 0,
  /** The entry no longer exists, so its delivery was removed. */
  Dropped = 1,
  /** The delivery belongs to the consumer now, and was replied. */
  Moved = 2,
}

/** The consumer named by argument 3; 0: not looked up yet. */
let claimingConsumer: usize = 0;

/**
 * Assigns one delivery to the consumer named by argument 3, according to the options. The text of the identifier is at
 * argument `index`; 0: there is none.
 */
function claim(
  database: Database,
  stream: Stream,
  group: Group,
  ms: u64,
  seq: u64,
  index: u32,
): Claim {
  const key = Arg.ptr(1);
  const length = Arg.length(1);
  const idPtr: usize = index != 0 ? Arg.ptr(index) : 0;
  const idLength: u32 = index != 0 ? Arg.length(index) : 0;
  let known = treeFind(group.pending, ms, seq);
  const owner: usize = known != 0 ? Nack.at(known).consumer : 0;
  const names = max(owner != 0 ? Consumer.at(owner).nameLength : 0, Arg.length(3)) + idLength;
  if (!reserveEffect(length, group, names) || !canAllocate(DELIVERY_BYTES)) return Claim.Skipped;
  if (!forcesMissing && !findEntry(stream, ms, seq)) {
    if (known == 0) return Claim.Skipped;
    if (isVerbatim) Journal.verbatim(database.index);
    else if (owner == 0) journalAck(database, group, ms, seq);
    else journalClaim(database, key, length, group, Nack.at(known), ms, seq, idPtr, idLength);
    DirtyCount.increment();
    removeNack(group, ms, seq);
    return Claim.Dropped;
  }
  if (known == 0 && !force) return Claim.Skipped;
  if (known != 0 && !isIdle(Nack.at(known), minIdle)) return Claim.Skipped;
  if (claimingConsumer == 0)
    claimingConsumer = changetype<usize>(consumerOf(database, group, 3, key, length));
  Consumer.at(claimingConsumer).activeTime = now;
  const nack = known != 0 ? Nack.at(known) : addNack(group, ms, seq, now, 1);
  assignNack(group, nack, claimingConsumer, ms, seq, deliveredAt);
  signalClaimers(database, group, nack, key, length);
  if (retryCount >= 0) nack.deliveries = <u64>retryCount;
  else if (!justId) countDelivery(nack);
  if (justId) replyId(ms, seq);
  else StreamWalk.reply();
  if (isVerbatim) Journal.verbatim(database.index);
  else journalClaim(database, key, length, group, nack, ms, seq, idPtr, idLength);
  DirtyCount.increment();
  return Claim.Moved;
}

// XAUTOCLAIM.

let wanted: i64 = 0;
let fromMs: u64 = 0;
let fromSeq: u64 = 0;

/** LONG_MAX / 16. */
const COUNT_MAX: i64 = 576460752303423487;
/** Redis first allocates 16 bytes for each identifier, which fails from this count on (an address space of 128 TiB). */
const COUNT_WITH_ROOM: i64 = 8796093022208;
const ATTEMPTS_FACTOR: i64 = 10;

/** Identifiers of deliveries whose entries no longer exist, 16 bytes each. */
const droppedPointer: usize = memory.data(16, 16);

/** Parses the options, beginning at argument 6. Returns false after an error reply. */
function parseAuto(): bool {
  wanted = 100;
  justId = false;
  for (let i: u32 = 6; i < argc; i++) {
    if (i + 1 < argc && Arg.is(i, "count")) {
      if (!ParseArg.integerOr(++i, "ERR COUNT must be > 0")) return false;
      wanted = parsedInt64();
      if (wanted < 1 || wanted > COUNT_MAX) {
        replyError("ERR COUNT must be > 0");
        return false;
      }
    } else if (Arg.is(i, "justid")) justId = true;
    else {
      replySyntaxError();
      return false;
    }
  }
  return true;
}

export function xAutoClaim(): void {
  // Redis looks up the key first, which affects its counters.
  const e = lookupRead(currentDatabase(), slot, Arg.ptr(1), Arg.length(1));
  if (!ParseArg.integerOr(4, "ERR Invalid min-idle-time argument for XAUTOCLAIM")) return;
  minIdle = max<i64>(parsedInt64(), 0);
  if (!parseStart(5)) return;
  fromMs = ParsedId.ms;
  fromSeq = ParsedId.seq;
  if (!parseAuto()) return;
  const ptr = groupOrReply(e);
  if (ptr == 0) return;
  if (wanted >= COUNT_WITH_ROOM) {
    replyError("ERR Insufficient memory, failed allocating transient memory, COUNT too high.");
    return;
  }
  force = false;
  forcesMissing = false;
  isVerbatim = false;
  retryCount = -1;
  deliveredAt = now;
  const database = currentDatabase();
  beforeQuietWrite(database, slot, e);
  replyArray(3);
  const start = replyAt - replyBase;
  const dropped = changetype<ByteStream>(droppedPointer);
  dropped.length = 0;
  const count = claimFrom(database, Stream.at(foundStream), Group.at(ptr), dropped);
  if (count == 0) noteAttempt(database, Group.at(ptr), 3, 1);
  prependCursor(start, count);
  replyArray(<i64>(dropped.length >> 4));
  for (let at: usize = 0; at < dropped.length && !replyLost; at += 16) {
    replyId(load<u64>(dropped.base + at), load<u64>(dropped.base + at, 8));
  }
  dropped.clear();
}

/**
 * Claims deliveries from (fromMs, fromSeq) on until there are enough, and sets these variables to the position for the
 * next call. Deliveries whose entries no longer exist are removed, and count towards the limit. Returns how many were
 * claimed.
 */
function claimFrom(database: Database, stream: Stream, group: Group, dropped: ByteStream): u32 {
  let attempts = wanted * ATTEMPTS_FACTOR;
  let left = wanted;
  let count: u32 = 0;
  claimingConsumer = 0;
  let more = treeSeek(group.pending, fromMs, fromSeq);
  while (more && attempts > 0 && left > 0 && !replyLost) {
    attempts--;
    const ms = TreeCursor.high;
    const seq = TreeCursor.low;
    if (!dropped.reserve(16)) break;
    const outcome = claim(database, stream, group, ms, seq, 0);
    if (outcome == Claim.Moved) {
      count++;
      left--;
    } else if (outcome == Claim.Dropped) {
      const at = dropped.spaceFor(16);
      store<u64>(at, ms);
      store<u64>(at, seq, 8);
      dropped.length += 16;
      left--;
    }
    // Claiming changes the tree, so the search continues from the next identifier.
    ParsedId.set(ms, seq);
    more = ParsedId.increment() && treeSeek(group.pending, ParsedId.ms, ParsedId.seq);
  }
  fromMs = more ? TreeCursor.high : 0;
  fromSeq = more ? TreeCursor.low : 0;
  return count;
}

/** Inserts the cursor (fromMs, fromSeq) and an array header before everything that was replied since `start`. */
function prependCursor(start: usize, count: u32): void {
  if (!ensureLongReplySpace(128)) return;
  const body = replyAt - replyBase - start;
  replyId(fromMs, fromSeq);
  replyArray(count);
  if (replyLost) return;
  const header = replyAt - replyBase - start - body;
  const base = replyBase + start;
  memory.copy(headerBytes, base + body, header);
  memory.copy(base + header, base, body);
  memory.copy(base, headerBytes, header);
  setReplyAt(base + header + body);
}

const headerBytes: usize = memory.data(128, 16);
