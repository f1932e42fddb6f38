/**
 * Writes the reply of XREADGROUP for one stream: new entries, claimed entries, or the consumer's history of pending
 * entries.
 */
import {
  Arg,
  closeReplyGap,
  isReplyNearLimit,
  now,
  openReplyGap,
  replyAt,
  replyBase,
  replyLost,
} from "../../base/frame";
import { canAllocate } from "../../base/memory";
import { Database } from "../../keyspace/database";
import { replyArray, replyInt, replyNullArray } from "../../protocol/reply";
import { TreeCursor, treeFind, treeNext, treeSeek } from "../../structures/id-tree/id-tree";
import {
  addNack,
  assignNack,
  countDelivery,
  DELIVERY_BYTES,
  isIdle,
} from "../../structures/stream/deliveries";
import { Consumer, Group, Nack } from "../../structures/stream/group";
import { entriesUpTo, hasTombstones } from "../../structures/stream/group-lag";
import { idBelow, replyId } from "../../structures/stream/id";
import { Stream } from "../../structures/stream/stream";
import { findEntry, StreamWalk } from "../../structures/stream/walk";
import { Claimable, signalClaimers } from "./claimable";
import { journalClaim, journalGroup, reserveEffect } from "./effects";
import { ID_MAX, ParsedId } from "./ids";
import { claimIdleMs, noAck } from "./read-options";

const FOUR: u8 = 52;

/**
 * Replies the entries from `ParsedId` on that the consumer has received but not acknowledged. Deleted entries have no
 * fields.
 */
export function replyHistory(stream: Stream, group: Group, consumer: Consumer, count: i64): void {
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
      if (group.timed && !canAllocate(DELIVERY_BYTES)) break;
      StreamWalk.reply();
      assignNack(group, nack, changetype<usize>(consumer), ms, seq, now);
      countDelivery(nack);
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

/** Delivers entries to the consumer: with CLAIM first the idle ones, then new ones. */
export function deliver(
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
  let done = claimIdleMs < 0 ? 0 : deliverIdle(database, stream, group, consumer, index, count);
  let moved = false;
  ParsedId.set(group.lastMs, group.lastSeq);
  const any = ParsedId.increment();
  StreamWalk.begin(stream, ParsedId.ms, ParsedId.seq, ID_MAX, ID_MAX, false);
  while (any && (count == 0 || <i64>done < count) && !replyLost && StreamWalk.step()) {
    // When memory is short, the remaining entries are delivered by a later command.
    if (done > 0 && isReplyNearLimit()) break;
    if (!reserveEffect(length, group, consumer.nameLength) || !canAllocate(DELIVERY_BYTES)) break;
    const ms = StreamWalk.ms;
    const seq = StreamWalk.seq;
    if (idBelow(group.lastMs, group.lastSeq, ms, seq)) {
      advance(stream, group, ms, seq);
      moved = true;
    }
    if (claimIdleMs < 0) StreamWalk.reply();
    else replyWithHistory(0, 0);
    done++;
    if (noAck) continue;
    const nack = take(group, consumer, ms, seq);
    signalClaimers(database, group, nack, key, length);
    journalClaim(database, key, length, group, nack, ms, seq, 0, 0);
  }
  // XCLAIM contains the group's position, but not the counter that its lag is computed from.
  if (moved && reserveEffect(length, group, 0)) journalGroup(database, key, length, group);
  closeReplyGap(gap, done);
}

/** Delivers up to `count` (0: all) pending entries that are idle enough, and returns how many. */
function deliverIdle(
  database: Database,
  stream: Stream,
  group: Group,
  consumer: Consumer,
  index: u32,
  count: i64,
): u32 {
  const length = Arg.length(index);
  const turnsBefore = group.turns;
  let done: u32 = 0;
  Claimable.begin();
  while ((count == 0 || <i64>done < count) && !replyLost && Claimable.next(stream, group)) {
    const nack = Nack.at(Claimable.nack);
    // With CLAIM 0, the entries that this command has delivered are idle enough again.
    const isAgain = nack.turn - turnsBefore - 1 < done;
    if (isAgain || !isIdle(nack, claimIdleMs)) break;
    if (!reserveEffect(length, group, consumer.nameLength) || !canAllocate(DELIVERY_BYTES)) break;
    const ms = StreamWalk.ms;
    const seq = StreamWalk.seq;
    replyWithHistory(max<i64>(now - nack.deliveredAt, 0), <i64>nack.deliveries);
    assignNack(group, nack, changetype<usize>(consumer), ms, seq, now);
    countDelivery(nack);
    consumer.activeTime = now;
    journalClaim(database, Arg.ptr(index), length, group, nack, ms, seq, 0, 0);
    done++;
  }
  return done;
}

/** Replies the current entry of the walk, with the time since its last delivery and the number of earlier ones. */
function replyWithHistory(idleMs: i64, deliveries: i64): void {
  const start = replyAt - replyBase;
  StreamWalk.reply();
  replyInt(idleMs);
  replyInt(deliveries);
  // The entry's array begins with `*2`.
  if (!replyLost) store<u8>(replyBase + start + 1, FOUR);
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
  const nack = known != 0 ? Nack.at(known) : addNack(group, ms, seq, now, 1);
  assignNack(group, nack, changetype<usize>(consumer), ms, seq, now);
  nack.deliveries = 1;
  consumer.activeTime = now;
  return nack;
}
