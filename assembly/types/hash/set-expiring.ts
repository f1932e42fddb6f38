/**
 * HSETEX, as in Redis 8.8. Redis 8 and Valkey 9 also write HINCRBYFLOAT in this form to their replicas and append-only
 * files.
 */
import { Notify } from "../../abi";
import { Arg, argc, isReplica, now, slot } from "../../base/frame";
import { Database, noteFieldExpiry } from "../../keyspace/database";
import { deleteEmptyHash, findField, isVisible } from "../../keyspace/field-expiry";
import { Journal } from "../../keyspace/journal";
import { currentDatabase } from "../../keyspace/keyspace";
import { notify } from "../../keyspace/notify";
import { noteReplicaField } from "../../keyspace/writable-replica-keys";
import { parsedInt64, parseInt64 } from "../../protocol/number";
import {
  beginError,
  endError,
  errorBytes,
  errorText,
  replyError,
  replyInt,
  replyOutOfMemory,
} from "../../protocol/reply";
import { CurrentHash, prepareHashGrowth } from "../../structures/hash/fields";
import { DirtyCount } from "../dirty";
import {
  beginChange,
  endChange,
  FIRST_BYTES_MAX,
  longestArgument,
  measure,
  packedBytes,
} from "./change";
import { hasPassed, parseTime } from "./expire";
import { openHashForWrite, refused } from "./read";

/** The arguments from `first` to before `end` are fields and values. */
let first: u32 = 0;
let end: u32 = 0;
/** FNX and FXX. */
let onlyNew: bool = false;
let onlyExisting: bool = false;
let keepsExpiry: bool = false;
/** Milliseconds since 1970; 0 if no time is given. */
let expireAt: i64 = 0;

function refuse(error: string): u32 {
  replyError(error);
  return 0;
}

// Each parser returns the position after its option, or 0 after an error reply.

function parseFields(at: u32): u32 {
  if (first != 0) return refuse("ERR FIELDS keyword specified multiple times");
  if (at + 2 >= argc) return refuse("ERR wrong number of arguments for 'hsetex' command");
  if (!parseInt64(Arg.ptr(at + 1), <i32>Arg.length(at + 1)) || parsedInt64() < 1) {
    return refuse("ERR invalid number of fields");
  }
  first = at + 2;
  if (parsedInt64() > <i64>((argc - first) >> 1)) return refuse("ERR wrong number of arguments");
  end = first + 2 * <u32>parsedInt64();
  return end;
}

function parseOption(at: u32): u32 {
  if (Arg.is(at, "fields")) return parseFields(at);
  if (Arg.is(at, "fnx") || Arg.is(at, "fxx")) {
    if (onlyNew || onlyExisting) {
      return refuse("ERR Only one of FXX or FNX arguments can be specified");
    }
    onlyNew = Arg.is(at, "fnx");
    onlyExisting = !onlyNew;
    return at + 1;
  }
  const isRelative = Arg.is(at, "ex") || Arg.is(at, "px");
  const hasTime = isRelative || Arg.is(at, "exat") || Arg.is(at, "pxat");
  if (!hasTime && !Arg.is(at, "keepttl")) {
    beginError();
    errorText("ERR unknown argument: ");
    errorBytes(Arg.ptr(at), min<u32>(Arg.length(at), 128));
    endError();
    return 0;
  }
  if (keepsExpiry || expireAt != 0) {
    return refuse("ERR Only one of EX, PX, EXAT, PXAT or KEEPTTL arguments can be specified");
  }
  keepsExpiry = !hasTime;
  if (keepsExpiry) return at + 1;
  if (at + 1 == argc) return refuse("ERR missing expire time");
  const seconds = Arg.is(at, "ex") || Arg.is(at, "exat");
  expireAt = parseTime(at + 1, isRelative ? now : 0, seconds, "hsetex");
  return expireAt < 0 ? 0 : at + 2;
}

/** Returns false after an error reply. The arity is too high for valid options without FIELDS. */
function parseOptions(): bool {
  first = 0;
  onlyNew = false;
  onlyExisting = false;
  keepsExpiry = false;
  expireAt = 0;
  let at: u32 = 2;
  while (at != 0 && at < argc) at = parseOption(at);
  return at != 0;
}

function meetsCondition(e: usize): bool {
  if (!onlyNew && !onlyExisting) return true;
  for (let i = first; i < end; i += 2) {
    const exists =
      e != 0 && CurrentHash.find(Arg.ptr(i), Arg.length(i)) && isVisible(CurrentHash.found);
    if (exists == onlyNew) return false;
  }
  return true;
}

export function hSetEx(): void {
  if (!parseOptions()) return;
  const database = currentDatabase();
  const known = openHashForWrite(database);
  if (refused) return;
  if (!meetsCondition(known)) {
    replyInt(0);
    return;
  }
  // An expired field has no time to keep. The search deletes it.
  for (let i = first; keepsExpiry && known != 0 && i < end; i += 2) {
    findField(database, slot, known, Arg.ptr(i), Arg.length(i), true);
  }
  measure(first, end);
  const e = beginChange(database, known, <usize>min<u64>(packedBytes, FIRST_BYTES_MAX));
  if (!prepareHashGrowth(packedBytes, longestArgument)) {
    replyOutOfMemory();
    return;
  }
  const passed = expireAt != 0 && hasPassed(expireAt);
  if (passed) deleteFields(database);
  else storeFields(database);
  if (known == 0) CurrentHash.trim();
  endChange(database, e, "hset");
  if (expireAt != 0) {
    notify(Notify.Hash, passed ? "hdel" : "hexpire", database.index, Arg.ptr(1), Arg.length(1));
  }
  DirtyCount.add((end - first) >> 1);
  if (CurrentHash.count() == 0) deleteEmptyHash(database, slot, e);
  replyInt(1);
}

function deleteFields(database: Database): void {
  for (let i = first; i < end; i += 2) {
    if (CurrentHash.find(Arg.ptr(i), Arg.length(i))) CurrentHash.removeFound();
  }
  if (!Journal.begin(database.index, 2 + ((end - first) >> 1))) return;
  Journal.word("HDEL");
  Journal.bytes(Arg.ptr(1), Arg.length(1));
  for (let i = first; i < end; i += 2) Journal.bytes(Arg.ptr(i), Arg.length(i));
}

function storeFields(database: Database): void {
  let expires = expireAt != 0;
  for (let i = first; i < end; i += 2) {
    const field = Arg.ptr(i);
    const length = Arg.length(i);
    const exists = CurrentHash.find(field, length);
    if (exists && keepsExpiry && CurrentHash.expiry(CurrentHash.found) != 0) expires = true;
    CurrentHash.put(field, length, Arg.ptr(i + 1), Arg.length(i + 1), keepsExpiry);
    if (expireAt == 0) continue;
    CurrentHash.find(field, length);
    CurrentHash.expireFound(expireAt);
    if (isReplica) noteReplicaField(database, Arg.ptr(1), Arg.length(1), field, length);
  }
  if (expireAt != 0) noteFieldExpiry(database, slot, expireAt);
  journalFields(database, expires);
}

/** Unless a field `expires`, the command is HSET, which Redis 7.0 knows. */
function journalFields(database: Database, expires: bool): void {
  const optionCount: u32 = expires ? (keepsExpiry ? 3 : 4) : 0;
  if (!Journal.begin(database.index, 2 + optionCount + end - first)) return;
  Journal.word(expires ? "HSETEX" : "HSET");
  Journal.bytes(Arg.ptr(1), Arg.length(1));
  if (expires) {
    Journal.word(keepsExpiry ? "KEEPTTL" : "PXAT");
    if (!keepsExpiry) Journal.int(expireAt);
    Journal.word("FIELDS");
    Journal.int((end - first) >> 1);
  }
  for (let i = first; i < end; i++) Journal.bytes(Arg.ptr(i), Arg.length(i));
}
