/** XPENDING. Behaviour: Redis 7.0 t_stream.c, and 8.8 for released entries. */
import { Arg, argc, closeReplyGap, now, openReplyGap, replyLost } from "../../base/frame";
import { ParseArg } from "../../protocol/arguments";
import { parsedInt64 } from "../../protocol/number";
import {
  replyArray,
  replyBulk,
  replyBulkInt,
  replyBulkText,
  replyInt,
  replyNull,
  replyNullArray,
  replySyntaxError,
} from "../../protocol/reply";
import {
  TreeCursor,
  treeFirst,
  treeLast,
  treeNext,
  treeSeek,
} from "../../structures/id-tree/id-tree";
import { isIdle } from "../../structures/stream/deliveries";
import { Consumer, findConsumer, Group, Nack } from "../../structures/stream/group";
import { idBelow, replyId } from "../../structures/stream/id";
import { Names } from "../../structures/stream/names";
import { ParsedId, parseEnd, parseStart } from "./ids";
import { findGroupOrReply, parsedCount } from "./lookup";

let minIdle: i64 = 0;
let wanted: i64 = 0;
let fromMs: u64 = 0;
let fromSeq: u64 = 0;
let toMs: u64 = 0;
let toSeq: u64 = 0;
let consumerArgument: u32 = 0;

/** Parses the range after the group. Returns false after an error reply. */
function parseRange(): bool {
  minIdle = 0;
  let at: u32 = 3;
  if (Arg.is(3, "idle")) {
    if (!ParseArg.integer(4)) return false;
    minIdle = parsedInt64();
    if (argc < 8) {
      replySyntaxError();
      return false;
    }
    at = 5;
  }
  if (!ParseArg.integer(at + 2)) return false;
  wanted = parsedCount();
  if (!parseStart(at)) return false;
  fromMs = ParsedId.ms;
  fromSeq = ParsedId.seq;
  if (!parseEnd(at + 1)) return false;
  toMs = ParsedId.ms;
  toSeq = ParsedId.seq;
  consumerArgument = at + 3 < argc ? at + 3 : 0;
  return true;
}

export function xPending(): void {
  if (argc != 3 && (argc < 6 || argc > 9)) {
    replySyntaxError();
    return;
  }
  if (argc > 3 && !parseRange()) return;
  const group = findGroupOrReply();
  if (group == 0) return;
  if (argc == 3) replySummary(Group.at(group));
  else replyPending(Group.at(group));
}

function replySummary(group: Group): void {
  replyArray(4);
  replyInt(group.pendingCount);
  if (!treeFirst(group.pending)) {
    replyNull();
    replyNull();
    replyNullArray();
    return;
  }
  replyId(TreeCursor.high, TreeCursor.low);
  treeLast(group.pending);
  replyId(TreeCursor.high, TreeCursor.low);
  const gap = openReplyGap();
  let count: u32 = 0;
  const consumers = Names.at(group.names);
  for (let i: u32 = 0; i < consumers.count && !replyLost; i++) {
    const consumer = Consumer.at(consumers.item(i));
    if (consumer.pendingCount == 0) continue;
    replyArray(2);
    replyBulk(consumer.name, consumer.nameLength);
    replyBulkInt(consumer.pendingCount);
    count++;
  }
  closeReplyGap(gap, count);
}

function replyPending(group: Group): void {
  let tree = group.pending;
  if (consumerArgument != 0) {
    const owner = findConsumer(group, Arg.ptr(consumerArgument), Arg.length(consumerArgument));
    if (owner == 0) {
      replyArray(0);
      return;
    }
    tree = Consumer.at(owner).pending;
  }
  const gap = openReplyGap();
  let count: u32 = 0;
  let more = treeSeek(tree, fromMs, fromSeq);
  while (
    more &&
    <i64>count < wanted &&
    !replyLost &&
    !idBelow(toMs, toSeq, TreeCursor.high, TreeCursor.low)
  ) {
    const nack = Nack.at(TreeCursor.value);
    if (isIdle(nack, minIdle)) {
      replyArray(4);
      replyId(TreeCursor.high, TreeCursor.low);
      replyOwner(nack);
      replyInt(nack.consumer == 0 ? -1 : max<i64>(now - nack.deliveredAt, 0));
      replyInt(<i64>nack.deliveries);
      count++;
    }
    more = treeNext();
  }
  closeReplyGap(gap, count);
}

/** Replies the name of the entry's consumer. It is empty for a released entry. */
export function replyOwner(nack: Nack): void {
  const owner = Consumer.at(nack.consumer);
  if (nack.consumer == 0) replyBulkText("");
  else replyBulk(owner.name, owner.nameLength);
}
