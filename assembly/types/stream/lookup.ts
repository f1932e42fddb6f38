/** Finds streams, groups and consumers for stream commands, and replies errors when they do not exist. */

import { Notify, ValueType } from "../../abi";
import { Arg, now, slot } from "../../base/frame";
import { canAllocate } from "../../base/memory";
import { reportsAtLeast } from "../../base/reported-version";
import { Database } from "../../keyspace/database";
import { Entry } from "../../keyspace/entry";
import { isReplayed } from "../../keyspace/import-mode";
import { currentDatabase, lookupRead, rejectType, slotOf } from "../../keyspace/keyspace";
import { notify } from "../../keyspace/notify";
import { beforeQuietWriteTo } from "../../keyspace/watch";
import { parsedInt64 } from "../../protocol/number";
import { beginError, cTextLength, endError, errorBytes, errorText } from "../../protocol/reply";
import { Redis } from "../../settings";
import {
  addConsumer,
  Consumer,
  findConsumer,
  findGroup,
  Group,
} from "../../structures/stream/group";
import { Stream } from "../../structures/stream/stream";
import { DirtyCount } from "../dirty";
import { journalConsumer, reserveEffect } from "./effects";

export function streamOf(e: usize): Stream {
  return Stream.at(Entry.pointer(e));
}

/** The last `groupOf` has replied an error. */
export let refused: bool = false;

/**
 * Returns the group named by argument 2 in the stream at argument 1. Returns 0 when it does not exist, or after an
 * error reply (`refused`).
 */
export function groupOf(database: Database): usize {
  refused = false;
  const e = lookupRead(database, slot, Arg.ptr(1), Arg.length(1));
  if (e == 0) return 0;
  if (rejectType(e, ValueType.Stream)) {
    refused = true;
    return 0;
  }
  return findGroup(streamOf(e), Arg.ptr(2), Arg.length(2));
}

/** Appends an argument to the error, up to its first zero byte, as `%s` does in Redis. */
export function errorArgument(index: u32): void {
  errorBytes(Arg.ptr(index), cTextLength(Arg.ptr(index), Arg.length(index)));
}

export function replyNoKeyOrGroup(key: u32, group: u32, end: string): void {
  beginError();
  errorText("NOGROUP No such key '");
  errorArgument(key);
  errorText("' or consumer group '");
  errorArgument(group);
  errorText("'");
  errorText(end);
  endError();
}

export function replyNoGroup(key: u32, group: u32): void {
  beginError();
  errorText("NOGROUP No such consumer group '");
  errorArgument(group);
  errorText("' for key name '");
  errorArgument(key);
  errorText("'");
  endError();
}

export function replyWrongSubcommand(help: string): void {
  beginError();
  errorText("ERR unknown subcommand or wrong number of arguments for '");
  errorBytes(Arg.ptr(1), min(cTextLength(Arg.ptr(1), Arg.length(1)), 128));
  errorText("'. Try ");
  errorText(help);
  errorText(" HELP.");
  endError();
}

/** Returns the integer that was parsed last, with 0 for negative numbers. */
export function parsedCount(): i64 {
  return max<i64>(parsedInt64(), 0);
}

/** Whether the last `consumerOf` has created the consumer. */
export let consumerCreated: bool = false;

/**
 * Returns the consumer named by the argument, and updates the time when it was last seen. Creates it if it does not
 * exist.
 */
export function consumerOf(
  database: Database,
  group: Group,
  index: u32,
  key: usize,
  keyLength: u32,
): Consumer {
  const ptr = Arg.ptr(index);
  const length = Arg.length(index);
  const found = findConsumer(group, ptr, length);
  consumerCreated = found == 0;
  if (found != 0) {
    Consumer.at(found).seenTime = now;
    return Consumer.at(found);
  }
  const consumer = addConsumer(group, ptr, length, now);
  DirtyCount.increment();
  if (!group.isHidden)
    notify(Notify.Stream, "xgroup-createconsumer", database.index, key, keyLength);
  return consumer;
}

/**
 * From Redis 7.2 on, an attempt that gets no entry also creates its consumer, and counts as a sign of life. `name` and
 * `key` are arguments. When memory is short, a later attempt creates it.
 */
export function noteAttempt(database: Database, group: Group, name: u32, key: u32): void {
  // The first run has journaled the consumer, if it has created one.
  if (!reportsAtLeast(Redis.V7_2) || isReplayed()) return;
  const keyPtr = Arg.ptr(key);
  const keyLength = Arg.length(key);
  const nameLength = Arg.length(name);
  // A snapshot may save either time of an existing consumer, so only a new one counts as a write.
  if (findConsumer(group, Arg.ptr(name), nameLength) == 0) {
    beforeQuietWriteTo(database, slotOf(keyPtr, keyLength), keyPtr, keyLength);
    // The list of consumers may double.
    const bytes = <usize>nameLength + group.consumersCount * 8 + CONSUMER_BYTES;
    if (!reserveEffect(keyLength, group, nameLength) || !canAllocate(bytes)) return;
  }
  const consumer = consumerOf(database, group, name, keyPtr, keyLength);
  if (consumerCreated) journalConsumer(database, keyPtr, keyLength, group, consumer);
}

/** Enough for a consumer without its name. */
const CONSUMER_BYTES: usize = 256;

/** Returns the group named by arguments 1 and 2, or 0 after an error reply. */
export function findGroupOrReply(): usize {
  return groupOrReply(lookupRead(currentDatabase(), slot, Arg.ptr(1), Arg.length(1)));
}

/** Returns the group named by argument 2 in the stream of the entry (0: no entry), or 0 after an error reply. */
export function groupOrReply(e: usize): usize {
  if (rejectType(e, ValueType.Stream)) return 0;
  const group: usize = e == 0 ? 0 : findGroup(streamOf(e), Arg.ptr(2), Arg.length(2));
  if (group == 0) {
    replyNoKeyOrGroup(1, 2, "");
    return 0;
  }
  foundStream = changetype<usize>(streamOf(e));
  return group;
}

/** The stream of the group that `groupOrReply` has found. */
export let foundStream: usize = 0;
