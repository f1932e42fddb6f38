/** XNACK: releases pending entries, so that any consumer can claim them at once. Behaviour: Redis 8.8 t_stream.c. */
import { Arg, argc, slot } from "../../base/frame";
import { canAllocate } from "../../base/memory";
import { Database } from "../../keyspace/database";
import { isRecreating } from "../../keyspace/import-mode";
import { Journal } from "../../keyspace/journal";
import { currentDatabase, lookupWrite } from "../../keyspace/keyspace";
import { beforeQuietWrite } from "../../keyspace/watch";
import { ParseArg } from "../../protocol/arguments";
import { parsedInt64 } from "../../protocol/number";
import { beginError, endError, errorText, replyInt, replyOutOfMemory } from "../../protocol/reply";
import { treeFind } from "../../structures/id-tree/id-tree";
import {
  addNack,
  assignNack,
  DELIVERIES_MAX,
  DELIVERY_BYTES,
  QUEUED_BYTES,
} from "../../structures/stream/deliveries";
import { Group, Nack } from "../../structures/stream/group";
import { Stream } from "../../structures/stream/stream";
import { findEntry } from "../../structures/stream/walk";
import { DirtyCount } from "../dirty";
import { signalClaimers } from "./claimable";
import { IdList, ParsedId, parseId, refuse } from "./ids";
import { isolateLaterEffect } from "./later-effects";
import { errorArgument, groupOrReply, streamOf } from "./lookup";

/** What happens to the count of deliveries. */
enum Mode {
  /** The last delivery does not count. */
  Silent = 0,
  Fail = 1,
  /** The count becomes the highest possible. */
  Fatal = 2,
}

let mode: Mode = Mode.Fail;
let forceCount: i32 = 0;
/** -1: not given. */
let retryCount: i64 = -1;

function parseMode(): bool {
  if (Arg.is(3, "silent")) mode = Mode.Silent;
  else if (Arg.is(3, "fail")) mode = Mode.Fail;
  else if (Arg.is(3, "fatal")) mode = Mode.Fatal;
  else return refuse("ERR mode must be SILENT, FAIL, or FATAL");
  return true;
}

/** Parses what follows the mode. Returns false after an error reply. */
function parseOptions(): bool {
  forceCount = 0;
  retryCount = -1;
  IdList.first = 0;
  for (let i: u32 = 4; i < argc; i++) {
    const more = i + 1 < argc;
    if (more && Arg.is(i, "ids")) {
      const parsed = IdList.parse(
        i,
        i32.MAX_VALUE,
        "ERR numids must be a positive integer",
        "ERR number of IDs doesn't match numids",
      );
      if (!parsed) return false;
      i = IdList.end - 1;
    } else if (Arg.is(i, "force")) forceCount++;
    else if (more && Arg.is(i, "retrycount")) {
      if (!ParseArg.integer(++i)) return false;
      retryCount = parsedInt64();
      if (retryCount < 0) return refuse("ERR Invalid RETRYCOUNT value, must be >= 0");
    } else {
      beginError();
      errorText("ERR Unrecognized XNACK option '");
      errorArgument(i);
      errorText("'");
      endError();
      return false;
    }
  }
  return IdList.first != 0 || refuse("ERR syntax error, expected IDS keyword");
}

export function xNack(): void {
  const database = currentDatabase();
  const e = lookupWrite(database, slot, Arg.ptr(1), Arg.length(1));
  const group = groupOrReply(e);
  if (group == 0 || !parseMode() || !parseOptions()) return;
  for (let i = IdList.first; i < IdList.end; i++) {
    if (!parseId(i)) return;
  }
  // With FORCE, an identifier needs a record and a cell in the group's list, too.
  const bytes = <u64>(IdList.end - IdList.first) * QUEUED_BYTES * 3 + DELIVERY_BYTES;
  if (bytes > 0xf0000000 || !canAllocate(<usize>bytes)) {
    replyOutOfMemory();
    return;
  }
  beforeQuietWrite(database, slot, e);
  let count: u32 = 0;
  for (let i = IdList.first; i < IdList.end; i++) {
    parseId(i);
    if (release(database, streamOf(e), Group.at(group), ParsedId.ms, ParsedId.seq)) count++;
  }
  if (count > 0) {
    DirtyCount.add(count);
    isolateLaterEffect();
    journalRelease(database);
    isolateLaterEffect();
  }
  replyInt(count);
}

/** Journals the command. If a client has repeated FORCE, that is left out, because it would mean more in a replay. */
function journalRelease(database: Database): void {
  let surplus = isRecreating() ? 0 : max(forceCount - 1, 0);
  if (!Journal.begin(database.index, argc - <u32>surplus)) return;
  for (let i: u32 = 0; i < argc; i++) {
    if (surplus > 0 && i >= 4 && Arg.is(i, "force")) surplus--;
    else Journal.bytes(Arg.ptr(i), Arg.length(i));
  }
}

/** Returns false when the entry is not pending, and FORCE does not make it so. */
function release(database: Database, stream: Stream, group: Group, ms: u64, seq: u64): bool {
  const known = treeFind(group.pending, ms, seq);
  // See `writeForce` in rewrite/stream.ts.
  const forcesMissing = forceCount > 1 && isRecreating();
  if (known == 0 && !forcesMissing && !(forceCount > 0 && findEntry(stream, ms, seq))) return false;
  const nack = known != 0 ? Nack.at(known) : addNack(group, ms, seq, 0, 0);
  if (retryCount >= 0) nack.deliveries = <u64>retryCount;
  else if (mode == Mode.Fatal) nack.deliveries = DELIVERIES_MAX;
  else if (mode == Mode.Silent && nack.deliveries > 0) nack.deliveries--;
  assignNack(group, nack, 0, ms, seq, 0);
  signalClaimers(database, group, nack, Arg.ptr(1), Arg.length(1));
  return true;
}
