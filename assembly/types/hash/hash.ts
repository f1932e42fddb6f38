/** Dispatches the hash commands, and implements those that set or increment fields. */
import { Arg, argc, commandId, now, slot } from "../../base/frame";
import { Command } from "../../command-ids";
import { Database } from "../../keyspace/database";
import { findField, isVisible } from "../../keyspace/field-expiry";
import { Journal } from "../../keyspace/journal";
import { currentDatabase } from "../../keyspace/keyspace";
import { ParseArg } from "../../protocol/arguments";
import { incrByFloatText, isLongDouble, LONG_DOUBLE_TEXT_MAX } from "../../protocol/long-double";
import { parsedInt64, parseInt64, writeInt64 } from "../../protocol/number";
import { replyBulk, replyError, replyInt, replyOk, replyOutOfMemory } from "../../protocol/reply";
import { CurrentHash, HashText, prepareHashGrowth } from "../../structures/hash/fields";
import { clearSeen, markSeen } from "../../structures/listpack-repeats";
import { DirtyCount } from "../dirty";
import {
  beginChange,
  endChange,
  FIRST_BYTES_MAX,
  journalFieldExpiry,
  longestArgument,
  measure,
  packedBytes,
} from "./change";
import { fieldTtl, hexpire, hGetEx, hpersist } from "./expire";
import { hRandField } from "./random";
import {
  HashPart,
  hExists,
  hGet,
  hGetAll,
  hLen,
  hMGet,
  hScan,
  hStrLen,
  openHashForWrite,
  refused,
} from "./read";
import { hDel, hGetDel } from "./remove";
import { hSetEx } from "./set-expiring";

export function runHash(id: u32): void {
  switch (id) {
    case Command.HGet:
      return hGet();
    case Command.HSet:
    case Command.HMSet:
      return hSet();
    case Command.HMGet:
      return hMGet();
    case Command.HGetAll:
      return hGetAll(HashPart.Both);
    case Command.HKeys:
      return hGetAll(HashPart.Fields);
    case Command.HVals:
      return hGetAll(HashPart.Values);
    case Command.HDel:
      return hDel();
    case Command.HGetDel:
      return hGetDel();
    case Command.HGetEx:
      return hGetEx();
    case Command.HLen:
      return hLen();
    case Command.HExists:
      return hExists();
    case Command.HStrLen:
      return hStrLen();
    case Command.HSetEx:
      return hSetEx();
    case Command.HSetNx:
      return hSetNx();
    case Command.HIncrBy:
      return hIncrBy();
    case Command.HIncrByFloat:
      return hIncrByFloat();
    case Command.HRandField:
      return hRandField();
    case Command.HScan:
      return hScan();
    case Command.HExpire:
      return hexpire(now, true, "hexpire");
    case Command.HPExpire:
      return hexpire(now, false, "hpexpire");
    case Command.HExpireAt:
      return hexpire(0, true, "hexpireat");
    case Command.HPExpireAt:
      return hexpire(0, false, "hpexpireat");
    case Command.HTtl:
      return fieldTtl(now, true);
    case Command.HPTtl:
      return fieldTtl(now, false);
    case Command.HExpireTime:
      return fieldTtl(0, true);
    case Command.HPExpireTime:
      return fieldTtl(0, false);
    case Command.HPersist:
      return hpersist();
    default:
      unreachable();
  }
}

/**
 * With at least this many arguments, it is cheaper to mark all existing fields of a small hash as seen once than to
 * search the hash for each new field.
 */
const MARKED_ARGUMENTS_MIN: u32 = 32;

function markFields(): void {
  clearSeen(CurrentHash.count() + argc);
  for (let place = CurrentHash.first(); place != 0; place = CurrentHash.next(place)) {
    CurrentHash.readField(place);
    markSeen(HashText.ptr, HashText.length);
  }
}

function hSet(): void {
  const isHSet = commandId == <u32>Command.HSet;
  if ((argc & 1) != 0) {
    replyError(
      isHSet
        ? "ERR wrong number of arguments for 'hset' command"
        : "ERR wrong number of arguments for 'hmset' command",
    );
    return;
  }
  const database = currentDatabase();
  const known = openHashForWrite(database);
  if (refused) return;
  if (known == 0 || CurrentHash.isPacked()) measure(2, argc);
  const e = beginChange(database, known, <usize>min<u64>(packedBytes, FIRST_BYTES_MAX));
  if (!prepareHashGrowth(packedBytes, longestArgument)) {
    replyOutOfMemory();
    return;
  }
  const isMarked = argc >= MARKED_ARGUMENTS_MIN && CurrentHash.isPacked();
  if (isMarked) markFields();
  let created: u32 = 0;
  for (let i: u32 = 2; i < argc; i += 2) {
    const field = Arg.ptr(i);
    const length = Arg.length(i);
    if (isMarked && CurrentHash.isPacked() && markSeen(field, length)) CurrentHash.found = 0;
    else CurrentHash.find(field, length);
    if (CurrentHash.found == 0 || !isVisible(CurrentHash.found)) created++;
    CurrentHash.put(field, length, Arg.ptr(i + 1), Arg.length(i + 1), false);
  }
  if (known == 0) CurrentHash.trim();
  endChange(database, e, "hset");
  DirtyCount.add((argc - 2) >> 1);
  Journal.verbatim(database.index);
  if (isHSet) replyInt(created);
  else replyOk();
}

function hSetNx(): void {
  const database = currentDatabase();
  const known = openHashForWrite(database);
  if (refused) return;
  const field = Arg.ptr(2);
  const length = Arg.length(2);
  if (known != 0 && findField(database, slot, known, field, length, true)) {
    replyInt(0);
    return;
  }
  measure(2, 4);
  const e = beginChange(database, known, <usize>min<u64>(packedBytes, FIRST_BYTES_MAX));
  if (!prepareHashGrowth(packedBytes, longestArgument)) {
    replyOutOfMemory();
    return;
  }
  CurrentHash.find(field, length);
  CurrentHash.put(field, length, Arg.ptr(3), Arg.length(3), false);
  if (known == 0) CurrentHash.trim();
  endChange(database, e, "hset");
  DirtyCount.increment();
  Journal.verbatim(database.index);
  replyInt(1);
}

// Numeric commands.

const numberText: usize = memory.data(8192, 16);
if (LONG_DOUBLE_TEXT_MAX > 8192) ERROR("numberText is too small");

/** Stores the number in `numberText`. Returns false after an error reply, when memory is short. */
function storeNumber(database: Database, known: usize, length: u32, event: string): bool {
  const field = Arg.ptr(2);
  const fieldLength = Arg.length(2);
  const bytes = <usize>fieldLength + length + 16;
  const e = beginChange(database, known, <usize>min<u64>(bytes, FIRST_BYTES_MAX));
  if (!prepareHashGrowth(bytes, 0)) {
    replyOutOfMemory();
    return false;
  }
  CurrentHash.find(field, fieldLength);
  CurrentHash.put(field, fieldLength, numberText, length, true);
  endChange(database, e, event);
  DirtyCount.increment();
  return true;
}

function hIncrBy(): void {
  if (!ParseArg.integer(3)) return;
  const amount = parsedInt64();
  const database = currentDatabase();
  const e = openHashForWrite(database);
  if (refused) return;
  let value: i64 = 0;
  if (e != 0 && findField(database, slot, e, Arg.ptr(2), Arg.length(2), true)) {
    CurrentHash.readValue(CurrentHash.found);
    if (!parseInt64(HashText.ptr, <i32>HashText.length)) {
      replyError("ERR hash value is not an integer");
      return;
    }
    value = parsedInt64();
  }
  const sum = value + amount;
  if (amount < 0 ? sum > value : sum < value) {
    replyError("ERR increment or decrement would overflow");
    return;
  }
  if (!storeNumber(database, e, <u32>writeInt64(numberText, sum), "hincrby")) return;
  Journal.verbatim(database.index);
  replyInt(sum);
}

/** Returns whether the argument is infinite, which `isLongDouble` accepts. */
function isInfinite(ptr: usize, length: u32): bool {
  return incrByFloatText(0, -1, ptr, <i32>length, numberText) < 0;
}

function hIncrByFloat(): void {
  const amount = Arg.ptr(3);
  const amountLength = Arg.length(3);
  if (!isLongDouble(amount, <i32>amountLength)) {
    replyError("ERR value is not a valid float");
    return;
  }
  if (isInfinite(amount, amountLength)) {
    replyError("ERR value is NaN or Infinity");
    return;
  }
  const database = currentDatabase();
  const e = openHashForWrite(database);
  if (refused) return;
  let value: usize = 0;
  let valueLength: i32 = -1;
  let expireAt: i64 = 0;
  if (e != 0 && findField(database, slot, e, Arg.ptr(2), Arg.length(2), true)) {
    expireAt = CurrentHash.expiry(CurrentHash.found);
    CurrentHash.readValue(CurrentHash.found);
    value = HashText.ptr;
    valueLength = <i32>HashText.length;
    if (!isLongDouble(value, valueLength)) {
      replyError("ERR hash value is not a float");
      return;
    }
  }
  const length = incrByFloatText(value, valueLength, amount, <i32>amountLength, numberText);
  if (length < 0) {
    replyError("ERR increment would produce NaN or Infinity");
    return;
  }
  if (!storeNumber(database, e, <u32>length, "hincrbyfloat")) return;
  journalFloat(database, <u32>length, expireAt);
  replyBulk(numberText, <u32>length);
}

/**
 * Journals the result instead of the increment, so that replicas need not calculate it. HSET removes the expiry time of
 * the field, so that follows.
 */
function journalFloat(database: Database, length: u32, expireAt: i64): void {
  if (!Journal.begin(database.index, 4)) return;
  Journal.word("HSET");
  Journal.bytes(Arg.ptr(1), Arg.length(1));
  Journal.bytes(Arg.ptr(2), Arg.length(2));
  Journal.bytes(numberText, length);
  if (expireAt != 0) journalFieldExpiry(database, expireAt, 2, 4);
}
