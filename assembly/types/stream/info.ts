/**
 * XINFO. Behaviour: Redis 7.0 t_stream.c, plus the fields of Redis 7.4. The fields of Redis 8.8 appear only for a
 * stream that uses the corresponding features, because go-redis rejected unknown fields until 2026. Both sets of fields
 * are omitted if the node reports an older Redis version.
 */
import { ValueType } from "../../abi";
import { Arg, argc, closeReplyGap, now, openReplyGap, replyLost, slot } from "../../base/frame";
import { reportsAtLeast } from "../../base/reported-version";
import { currentDatabase, lookupNoTouch, lookupRead, rejectType } from "../../keyspace/keyspace";
import { ParseArg } from "../../protocol/arguments";
import { parsedInt64 } from "../../protocol/number";
import {
  replyArray,
  replyBulk,
  replyBulkText,
  replyError,
  replyInt,
  replyMap,
  replyNull,
  replySimple,
} from "../../protocol/reply";
import { Redis } from "../../settings";
import { TreeCursor, treeFirst, treeNext } from "../../structures/id-tree/id-tree";
import { Consumer, findGroup, Group, isHiddenName, Nack } from "../../structures/stream/group";
import { entriesUpTo, hasNoGaps, hasTombstones } from "../../structures/stream/group-lag";
import { idBelow, replyId } from "../../structures/stream/id";
import { Names } from "../../structures/stream/names";
import { Producers } from "../../structures/stream/producers";
import { Stream } from "../../structures/stream/stream";
import { edgeEntry, StreamWalk } from "../../structures/stream/walk";
import { replyWalk, walkAll } from "./entries";
import { replyNoGroup, replyWrongSubcommand, streamOf } from "./lookup";
import { replyOwner } from "./pending";
import { radixNodes } from "./radix-nodes";
import { groupAt } from "./references";

/** Default number of entries and deliveries that XINFO STREAM FULL shows. */
const FULL_COUNT: i64 = 10;

export function xInfo(): void {
  if (Arg.is(1, "help")) {
    help();
    return;
  }
  const isHidden = Arg.is(1, "consumers") && isHiddenName(Arg.ptr(3), Arg.length(3));
  const e = isHidden
    ? lookupNoTouch(currentDatabase(), slot, Arg.ptr(2), Arg.length(2))
    : lookupRead(currentDatabase(), slot, Arg.ptr(2), Arg.length(2));
  if (e == 0) {
    replyError("ERR no such key");
    return;
  }
  if (rejectType(e, ValueType.Stream)) return;
  const stream = streamOf(e);
  if (Arg.is(1, "consumers")) consumers(stream);
  else if (Arg.is(1, "groups")) groups(stream);
  else streamInfo(stream);
}

function consumers(stream: Stream): void {
  const ptr = findGroup(stream, Arg.ptr(3), Arg.length(3));
  if (ptr == 0) {
    replyNoGroup(2, 3);
    return;
  }
  const names = Names.at(Group.at(ptr).names);
  replyArray(names.count);
  for (let i: u32 = 0; i < names.count && !replyLost; i++) {
    const consumer = Consumer.at(names.item(i));
    replyMap(reportsAtLeast(Redis.V7_2) ? 4 : 3);
    replyBulkText("name");
    replyBulk(consumer.name, consumer.nameLength);
    replyBulkText("pending");
    replyInt(consumer.pendingCount);
    replyBulkText("idle");
    replyInt(max<i64>(now - consumer.seenTime, 0));
    if (!reportsAtLeast(Redis.V7_2)) continue;
    replyBulkText("inactive");
    replyInt(consumer.activeTime == -1 ? -1 : max<i64>(now - consumer.activeTime, 0));
  }
}

function countVisibleGroups(stream: Stream): u32 {
  let count: u32 = 0;
  for (let i: u32 = 0; i < stream.groupsCount; i++) {
    if (!groupAt(stream, i).isHidden) count++;
  }
  return count;
}

function groups(stream: Stream): void {
  const names = Names.at(stream.names);
  replyArray(countVisibleGroups(stream));
  for (let i: u32 = 0; i < names.count && !replyLost; i++) {
    const group = Group.at(names.item(i));
    if (group.isHidden) continue;
    replyMap(6);
    replyBulkText("name");
    replyBulk(group.name, group.nameLength);
    replyBulkText("consumers");
    replyInt(group.consumersCount);
    replyBulkText("pending");
    replyInt(group.pendingCount);
    replyProgress(stream, group);
  }
}

/** Replies the group's position, as three pairs of a map. */
function replyProgress(stream: Stream, group: Group): void {
  replyBulkText("last-delivered-id");
  replyId(group.lastMs, group.lastSeq);
  replyBulkText("entries-read");
  if (group.entriesRead == -1) replyNull();
  else replyInt(group.entriesRead);
  replyBulkText("lag");
  replyLag(stream, group);
}

/** Replies how many entries the group has not read, or null when this is unknown (streamReplyWithCGLag). */
function replyLag(stream: Stream, group: Group): void {
  const added = <i64>stream.entriesAdded;
  if (added == 0 || stream.length == 0) {
    replyInt(0);
    return;
  }
  // The group has read none of the existing entries.
  if (hasNoGaps(stream) && idBelow(group.lastMs, group.lastSeq, stream.firstMs, stream.firstSeq)) {
    replyInt(<i64>stream.length);
    return;
  }
  let read = group.entriesRead;
  if (read == -1 || hasTombstones(stream, group.lastMs, group.lastSeq)) {
    read = entriesUpTo(stream, group.lastMs, group.lastSeq);
    if (read == -1) {
      replyNull();
      return;
    }
  }
  replyInt(added - read);
}

function streamInfo(stream: Stream): void {
  let count = FULL_COUNT;
  const isBrief = argc == 4 && Arg.is(3, "brief");
  const full = argc > 3 && !isBrief;
  if (full) {
    const shaped =
      (argc == 4 || argc == 6) && Arg.is(3, "full") && (argc == 4 || Arg.is(4, "count"));
    if (!shaped) {
      replyWrongSubcommand("XINFO");
      return;
    }
    if (argc == 6) {
      if (!ParseArg.integer(5)) return;
      count = parsedInt64();
      if (count < 0) count = FULL_COUNT;
    }
  }
  const showsProducers = stream.producers != 0 && reportsAtLeast(Redis.V7_4);
  replyMap((full ? 9 : 10) + (showsProducers ? 6 : 0));
  replyBulkText("length");
  replyInt(<i64>stream.length);
  replyBulkText("radix-tree-keys");
  replyInt(stream.nodesCount);
  replyBulkText("radix-tree-nodes");
  replyInt(radixNodes(stream));
  replyBulkText("last-generated-id");
  replyId(stream.lastMs, stream.lastSeq);
  replyBulkText("max-deleted-entry-id");
  replyId(stream.maxDeletedMs, stream.maxDeletedSeq);
  replyBulkText("entries-added");
  replyInt(<i64>stream.entriesAdded);
  replyBulkText("recorded-first-entry-id");
  replyId(stream.firstMs, stream.firstSeq);
  if (showsProducers) replyProducers(Producers.at(stream.producers));
  if (full) {
    replyBulkText("entries");
    walkAll(stream, false);
    replyWalk(count);
    replyBulkText("groups");
    fullGroups(stream, count);
    return;
  }
  replyBulkText("groups");
  replyInt(countVisibleGroups(stream));
  replyBulkText("first-entry");
  replyEdge(stream, true, isBrief);
  replyBulkText("last-entry");
  replyEdge(stream, false, isBrief);
}

function replyProducers(producers: Producers): void {
  replyBulkText("idmp-duration");
  replyInt(producers.seconds);
  replyBulkText("idmp-maxsize");
  replyInt(producers.sizeMax);
  replyBulkText("pids-tracked");
  replyInt(producers.count);
  replyBulkText("iids-tracked");
  replyInt(producers.messages);
  replyBulkText("iids-added");
  replyInt(<i64>producers.added);
  replyBulkText("iids-duplicates");
  replyInt(<i64>producers.duplicates);
}

function replyEdge(stream: Stream, first: bool, isBrief: bool): void {
  if (!edgeEntry(stream, first, false)) return replyNull();
  if (!isBrief) return StreamWalk.reply();
  replyArray(2);
  replyId(StreamWalk.ms, StreamWalk.seq);
  replyArray(0);
}

function fullGroups(stream: Stream, count: i64): void {
  const names = Names.at(stream.names);
  replyArray(countVisibleGroups(stream));
  for (let i: u32 = 0; i < names.count && !replyLost; i++) {
    const group = Group.at(names.item(i));
    if (group.isHidden) continue;
    const showsReleased = group.releasedCount != 0 && reportsAtLeast(Redis.V7_4);
    replyMap(showsReleased ? 8 : 7);
    replyBulkText("name");
    replyBulk(group.name, group.nameLength);
    replyProgress(stream, group);
    replyBulkText("pel-count");
    replyInt(group.pendingCount);
    if (showsReleased) {
      replyBulkText("nacked-count");
      replyInt(group.releasedCount);
    }
    replyBulkText("pending");
    replyDeliveries(group.pending, count, true);
    replyBulkText("consumers");
    fullConsumers(group, count);
  }
}

function fullConsumers(group: Group, count: i64): void {
  const names = Names.at(group.names);
  replyArray(names.count);
  for (let i: u32 = 0; i < names.count && !replyLost; i++) {
    const consumer = Consumer.at(names.item(i));
    replyMap(reportsAtLeast(Redis.V7_2) ? 5 : 4);
    replyBulkText("name");
    replyBulk(consumer.name, consumer.nameLength);
    replyBulkText("seen-time");
    replyInt(consumer.seenTime);
    if (reportsAtLeast(Redis.V7_2)) {
      replyBulkText("active-time");
      replyInt(consumer.activeTime);
    }
    replyBulkText("pel-count");
    replyInt(consumer.pendingCount);
    replyBulkText("pending");
    replyDeliveries(consumer.pending, count, false);
  }
}

/** Replies up to `count` deliveries (0: all). Those of a group include the consumer. */
function replyDeliveries(tree: usize, count: i64, ofGroup: bool): void {
  const gap = openReplyGap();
  let done: u32 = 0;
  for (let more = treeFirst(tree); more && !replyLost; more = treeNext()) {
    if (count != 0 && <i64>done >= count) break;
    const nack = Nack.at(TreeCursor.value);
    replyArray(ofGroup ? 4 : 3);
    replyId(TreeCursor.high, TreeCursor.low);
    if (ofGroup) replyOwner(nack);
    replyInt(nack.deliveredAt);
    replyInt(<i64>nack.deliveries);
    done++;
  }
  closeReplyGap(gap, done);
}

function help(): void {
  replyArray(9);
  replySimple("XINFO <subcommand> [<arg> [value] [opt] ...]. Subcommands are:");
  replySimple("CONSUMERS <key> <groupname>");
  replySimple("    Show consumers of <groupname>.");
  replySimple("GROUPS <key>");
  replySimple("    Show the stream consumer groups.");
  replySimple("STREAM <key> [FULL [COUNT <count>]");
  replySimple("    Show information about the stream.");
  replySimple("HELP");
  replySimple("    Prints this help.");
}
