/** INCR and related commands. Behaviour: Redis 7.0 t_string.c. */
import { Encoding, Notify, ValueType } from "../../abi";
import { Arg, slot } from "../../base/frame";
import { Entry } from "../../keyspace/entry";
import { Journal } from "../../keyspace/journal";
import {
  currentDatabase,
  expiryOf,
  lookupWrite,
  rejectType,
  willChange,
} from "../../keyspace/keyspace";
import { notify } from "../../keyspace/notify";
import {
  StringView,
  setInteger,
  setStringBytes,
  viewInteger,
  viewString,
} from "../../keyspace/string-value";
import { ParseArg } from "../../protocol/arguments";
import { incrByFloatText, LONG_DOUBLE_TEXT_MAX } from "../../protocol/long-double";
import { parsedInt64 } from "../../protocol/number";
import { replyBulk, replyError, replyInt, replyNotInteger } from "../../protocol/reply";
import { DirtyCount } from "../dirty";

export function incrBy(amount: i64): void {
  const database = currentDatabase();
  const e = lookupWrite(database, slot, Arg.ptr(1), Arg.length(1));
  let value: i64 = 0;
  if (e != 0) {
    if (rejectType(e, ValueType.String)) return;
    if (Entry.encoding(e) == Encoding.Int) value = Entry.integer(e);
    else if (viewInteger(e)) value = parsedInt64();
    else {
      replyNotInteger();
      return;
    }
  }
  const sum = value + amount;
  if (amount < 0 ? sum > value : sum < value) {
    replyError("ERR increment or decrement would overflow");
    return;
  }
  if (e != 0 && Entry.encoding(e) == Encoding.Int) {
    willChange(database, slot, e);
    store<i64>(Entry.payload(e), sum);
  } else {
    setInteger(database, slot, Arg.ptr(1), Arg.length(1), e, sum, e == 0 ? -1 : expiryOf(e));
  }
  notify(Notify.String, "incrby", database.index, Arg.ptr(1), Arg.length(1));
  DirtyCount.increment();
  Journal.verbatim(database.index);
  replyInt(sum);
}

/** INCRBY, or DECRBY with `negative`. */
export function incrByArgument(negative: bool): void {
  if (!ParseArg.integer(2)) return;
  const amount = parsedInt64();
  if (!negative) {
    incrBy(amount);
    return;
  }
  if (amount == i64.MIN_VALUE) {
    replyError("ERR decrement would overflow");
    return;
  }
  incrBy(-amount);
}

const floatText: usize = memory.data(8192, 16);

export function incrByFloat(): void {
  const database = currentDatabase();
  const e = lookupWrite(database, slot, Arg.ptr(1), Arg.length(1));
  if (rejectType(e, ValueType.String)) return;
  // A key that does not exist counts as 0.
  store<u8>(floatText, 48);
  StringView.ptr = floatText;
  StringView.length = 1;
  if (e != 0) viewString(e, 0);
  const length = incrByFloatText(
    StringView.ptr,
    <i32>StringView.length,
    Arg.ptr(2),
    <i32>Arg.length(2),
    floatText + 64,
  );
  if (length == -1 || length == -2) {
    replyError("ERR value is not a valid float");
    return;
  }
  if (length < 0) {
    replyError("ERR increment would produce NaN or Infinity");
    return;
  }
  const expireAt = e == 0 ? <i64>-1 : expiryOf(e);
  setStringBytes(
    database,
    slot,
    Arg.ptr(1),
    Arg.length(1),
    e,
    floatText + 64,
    <u32>length,
    expireAt,
  );
  notify(Notify.String, "incrbyfloat", database.index, Arg.ptr(1), Arg.length(1));
  DirtyCount.increment();
  if (Journal.begin(database.index, 4)) {
    Journal.word("SET");
    Journal.bytes(Arg.ptr(1), Arg.length(1));
    Journal.bytes(floatText + 64, <u32>length);
    Journal.word("KEEPTTL");
  }
  replyBulk(floatText + 64, <u32>length);
}

if (LONG_DOUBLE_TEXT_MAX + 64 > 8192) ERROR("floatText is too small");
