/** XGROUP and XACK. Behaviour: Redis 7.0 t_stream.c. */
import { Notify, ValueType } from "../../abi";
import { Arg, argc, now, slot } from "../../base/frame";
import { signalReady } from "../../keyspace/blocking";
import { Database } from "../../keyspace/database";
import { Journal } from "../../keyspace/journal";
import {
  currentDatabase,
  lookupWrite,
  lookupWriteNoTouch,
  rejectType,
} from "../../keyspace/keyspace";
import { notify } from "../../keyspace/notify";
import { beforeQuietWrite, beforeQuietWriteTo } from "../../keyspace/watch";
import { ParseArg } from "../../protocol/arguments";
import { parsedInt64 } from "../../protocol/number";
import { replyArray, replyError, replyInt, replyOk, replySimple } from "../../protocol/reply";
import { removeNack, removeNacksOf } from "../../structures/stream/deliveries";
import {
  addConsumer,
  addGroup,
  Consumer,
  ENTRIES_READ_UNKNOWN,
  findConsumer,
  findGroup,
  Group,
  isHiddenName,
  removeConsumer,
  removeGroup,
  setGroupId,
} from "../../structures/stream/group";
import { Stream } from "../../structures/stream/stream";
import { DirtyCount } from "../dirty";
import { createStream } from "./add";
import { journalId } from "./effects";
import { isMark, ParsedId, parseAnyId, parseId } from "./ids";
import { groupOf, refused, replyNoGroup, replyWrongSubcommand, streamOf } from "./lookup";

enum Sub {
  Create = 0,
  SetId = 1,
  Destroy = 2,
  CreateConsumer = 3,
  DelConsumer = 4,
}

const DOLLAR: u32 = 36;

let isHidden: bool = false;
let makeStream: bool = false;
let entriesRead: i64 = -1;

function subcommand(): Sub {
  if (Arg.is(1, "create")) return Sub.Create;
  if (Arg.is(1, "setid")) return Sub.SetId;
  if (Arg.is(1, "destroy")) return Sub.Destroy;
  if (Arg.is(1, "createconsumer")) return Sub.CreateConsumer;
  return Sub.DelConsumer;
}

/** Parses the options after the identifier. Returns false after an error reply. */
function parseOptions(sub: Sub): bool {
  makeStream = false;
  entriesRead = ENTRIES_READ_UNKNOWN;
  for (let i: u32 = 5; i < argc; i++) {
    if (sub == Sub.Create && Arg.is(i, "mkstream")) makeStream = true;
    else if (sub <= Sub.SetId && i + 1 < argc && Arg.is(i, "entriesread")) {
      if (!ParseArg.integer(++i)) return false;
      entriesRead = parsedInt64();
      if (entriesRead < 0 && entriesRead != ENTRIES_READ_UNKNOWN) {
        replyError("ERR value for ENTRIESREAD must be positive or -1");
        return false;
      }
    } else {
      replyWrongSubcommand("XGROUP");
      return false;
    }
  }
  return true;
}

export function xGroup(): void {
  if (Arg.is(1, "help")) {
    help();
    return;
  }
  const sub = subcommand();
  if (!parseOptions(sub)) return;
  const database = currentDatabase();
  isHidden = isHiddenName(Arg.ptr(3), Arg.length(3));
  const e = isHidden
    ? lookupWriteNoTouch(database, slot, Arg.ptr(2), Arg.length(2))
    : lookupWrite(database, slot, Arg.ptr(2), Arg.length(2));
  if (rejectType(e, ValueType.Stream)) return;
  let group: usize = 0;
  if (!makeStream) {
    if (e == 0) {
      replyError(
        "ERR The XGROUP subcommand requires the key to exist. \
Note that for CREATE you may want to use the MKSTREAM option to create an empty stream automatically.",
      );
      return;
    }
    group = findGroup(streamOf(e), Arg.ptr(3), Arg.length(3));
    if (group == 0 && sub != Sub.Create && sub != Sub.Destroy) {
      replyNoGroup(2, 3);
      return;
    }
  }
  if (e != 0) beforeQuietWrite(database, slot, e);
  switch (sub) {
    case Sub.Create:
      create(database, e);
      return;
    case Sub.SetId:
      setId(database, streamOf(e), Group.at(group));
      return;
    case Sub.Destroy:
      destroy(database, streamOf(e), group);
      return;
    case Sub.CreateConsumer:
      createConsumer(database, Group.at(group));
      return;
    default:
      deleteConsumer(database, Group.at(group));
  }
}

/** Completes a change: counts it, sends the notification and journals the command. `event` must be a literal. */
function done(database: Database, event: string): void {
  DirtyCount.increment();
  if (!isHidden) notify(Notify.Stream, event, database.index, Arg.ptr(2), Arg.length(2));
  Journal.verbatim(database.index);
}

/** As `done`, for a command with an ID. If `setGroupId` has replaced that ID, the journal gets the replacement. */
function doneWithId(database: Database, group: Group, event: string): void {
  if (group.lastMs == ParsedId.ms) return done(database, event);
  DirtyCount.increment();
  if (!Journal.begin(database.index, argc)) return;
  for (let i: u32 = 0; i < argc; i++) {
    if (i == 4) journalId(group.lastMs, group.lastSeq);
    else Journal.bytes(Arg.ptr(i), Arg.length(i));
  }
}

function create(database: Database, e: usize): void {
  if (argc > 8) {
    replyWrongSubcommand("XGROUP");
    return;
  }
  if (isMark(4, DOLLAR)) {
    if (e == 0) ParsedId.set(0, 0);
    else ParsedId.set(streamOf(e).lastMs, streamOf(e).lastSeq);
  } else if (!parseId(4)) return;
  const stream = e != 0 ? streamOf(e) : createStream(database, Arg.ptr(2), Arg.length(2));
  if (findGroup(stream, Arg.ptr(3), Arg.length(3)) != 0) {
    replyError("BUSYGROUP Consumer Group name already exists");
    return;
  }
  const group = addGroup(stream, Arg.ptr(3), Arg.length(3), ParsedId.ms, ParsedId.seq, entriesRead);
  replyOk();
  doneWithId(database, group, "xgroup-create");
  if (e == 0) signalReady(database.index, ValueType.Stream, Arg.ptr(2), Arg.length(2));
}

function setId(database: Database, stream: Stream, group: Group): void {
  if (argc != 5 && argc != 7) {
    replyWrongSubcommand("XGROUP");
    return;
  }
  if (isMark(4, DOLLAR)) ParsedId.set(stream.lastMs, stream.lastSeq);
  else if (!parseAnyId(4)) return;
  setGroupId(group, ParsedId.ms, ParsedId.seq);
  group.entriesRead = entriesRead;
  replyOk();
  doneWithId(database, group, "xgroup-setid");
}

function destroy(database: Database, stream: Stream, group: usize): void {
  if (group == 0) {
    replyInt(0);
    return;
  }
  removeGroup(stream, Group.at(group));
  replyInt(1);
  done(database, "xgroup-destroy");
  // Clients that are blocked on the group must receive an error. A hidden group must not wake the readers of others.
  if (!isHidden) signalReady(database.index, ValueType.Stream, Arg.ptr(2), Arg.length(2));
}

function createConsumer(database: Database, group: Group): void {
  if (findConsumer(group, Arg.ptr(4), Arg.length(4)) != 0) {
    replyInt(0);
    return;
  }
  addConsumer(group, Arg.ptr(4), Arg.length(4), now);
  replyInt(1);
  done(database, "xgroup-createconsumer");
}

function deleteConsumer(database: Database, group: Group): void {
  const found = findConsumer(group, Arg.ptr(4), Arg.length(4));
  if (found == 0) {
    replyInt(0);
    return;
  }
  replyInt(Consumer.at(found).pendingCount);
  removeNacksOf(group, Consumer.at(found));
  removeConsumer(group, Consumer.at(found));
  done(database, "xgroup-delconsumer");
}

export function xAck(): void {
  const database = currentDatabase();
  const group = groupOf(database);
  if (group == 0) {
    if (!refused) replyInt(0);
    return;
  }
  for (let i: u32 = 3; i < argc; i++) {
    if (!parseId(i)) return;
  }
  beforeQuietWriteTo(database, slot, Arg.ptr(1), Arg.length(1));
  let count: u32 = 0;
  for (let i: u32 = 3; i < argc; i++) {
    parseId(i);
    if (removeNack(Group.at(group), ParsedId.ms, ParsedId.seq)) count++;
  }
  if (count > 0) {
    DirtyCount.add(count);
    Journal.verbatim(database.index);
  }
  replyInt(count);
}

function help(): void {
  replyArray(17);
  replySimple("XGROUP <subcommand> [<arg> [value] [opt] ...]. Subcommands are:");
  replySimple("CREATE <key> <groupname> <id|$> [option]");
  replySimple("    Create a new consumer group. Options are:");
  replySimple("    * MKSTREAM");
  replySimple("      Create the empty stream if it does not exist.");
  replySimple("    * ENTRIESREAD entries_read");
  replySimple("      Set the group's entries_read counter (internal use).");
  replySimple("CREATECONSUMER <key> <groupname> <consumer>");
  replySimple("    Create a new consumer in the specified group.");
  replySimple("DELCONSUMER <key> <groupname> <consumer>");
  replySimple("    Remove the specified consumer.");
  replySimple("DESTROY <key> <groupname>");
  replySimple("    Remove the specified group.");
  replySimple("SETID <key> <groupname> <id|$> [ENTRIESREAD entries_read]");
  replySimple("    Set the current group ID and entries_read counter.");
  replySimple("HELP");
  replySimple("    Prints this help.");
}
