/**
 * Finds the arguments of a command that are keys. Most commands have their positions in the command table; for the
 * others this file examines the arguments. Behaviour: Redis 7.0 db.c, getKeysFromCommand. Invalid arguments mean no
 * keys.
 */

import { isBlank } from "../base/bytes";
import { Arg, argc } from "../base/frame";
import { Command, CommandFlag } from "../command-ids";
import { CommandRow } from "../command-table";

/** Returns the index of the last key. A negative `lastKey` in the row counts from the end. */
export function lastKeyOf(row: CommandRow): i32 {
  return row.lastKey < 0 ? <i32>argc + row.lastKey : row.lastKey;
}

/** The keys of the current command: every `step`-th argument from `first` to `last`, and the one at `extra`. */
export class Keys {
  /** The index of the first key, or 0 if the range is empty. */
  static first: i32 = 0;
  static last: i32 = 0;
  static step: i32 = 1;
  /** The index of a key outside the range, such as the destination of SORT ... STORE, or 0 if there is none. */
  static extra: i32 = 0;

  static of(row: CommandRow): void {
    Keys.extra = 0;
    Keys.range(row.firstKey, lastKeyOf(row));
    Keys.step = row.step;
    if ((row.flags & CommandFlag.MovableKeys) != 0) Keys.movable(row.id);
  }

  static range(first: i32, last: i32): void {
    Keys.first = first;
    Keys.last = min<i32>(last, <i32>argc - 1);
    Keys.step = 1;
  }

  static movable(id: u32): void {
    switch (id) {
      case Command.LMPop:
      case Command.ZMPop:
      case Command.SInterCard:
      case Command.ZUnion:
      case Command.ZInter:
      case Command.ZDiff:
      case Command.ZInterCard:
        Keys.counted(1);
        return;
      case Command.MSetEx:
        Keys.counted(1, 2);
        return;
      case Command.BLMPop:
      case Command.BZMPop:
      case Command.Eval:
      case Command.Eval_Ro:
      case Command.EvalSha:
      case Command.EvalSha_Ro:
      case Command.FCall:
      case Command.FCall_Ro:
        Keys.counted(2);
        return;
      case Command.ZUnionStore:
      case Command.ZInterStore:
      case Command.ZDiffStore:
        Keys.counted(2);
        if (Keys.first > 0) Keys.extra = 1;
        return;
      case Command.XRead:
      case Command.XReadGroup:
        Keys.streams();
        return;
      case Command.Sort:
        Keys.range(1, 1);
        Keys.extra = sortTarget();
        return;
      case Command.Migrate:
        Keys.migrated();
        return;
      case Command.GeoRadius:
        Keys.range(1, 1);
        Keys.extra = radiusTarget(6);
        return;
      case Command.GeoRadiusByMember:
        Keys.range(1, 1);
        Keys.extra = radiusTarget(5);
        return;
      default:
        return;
    }
  }

  /** Sets the range for a command that has the number of keys at argument `at`, followed by the keys, `step` apart. */
  static counted(at: u32, step: i32 = 1): void {
    Keys.range(0, 0);
    if (at >= argc) return;
    const count = leadingNumber(Arg.ptr(at), Arg.length(at));
    if (count < 1 || <u32>count * <u32>step > argc - at - 1) return;
    Keys.range(<i32>at + 1, <i32>at + 1 + (count - 1) * step);
    Keys.step = step;
  }

  /** Sets the range for MIGRATE. The key is argument 3; if that argument is empty, the keys follow the KEYS option. */
  static migrated(): void {
    Keys.range(3, 3);
    if (argc <= 3 || Arg.length(3) != 0) return;
    for (let i: u32 = 6; i < argc; i++) {
      if (Arg.is(i, "auth")) i++;
      else if (Arg.is(i, "auth2")) i += 2;
      else if (Arg.is(i, "keys")) {
        Keys.range(<i32>i + 1, <i32>argc - 1);
        return;
      }
    }
  }

  /**
   * Sets the range for XREAD and XREADGROUP: the first half of the arguments after STREAMS. Options are skipped
   * together with their values, because a group may have the name "streams".
   */
  static streams(): void {
    Keys.range(0, 0);
    for (let i: u32 = 1; i < argc; i++) {
      if (Arg.is(i, "block") || Arg.is(i, "count") || Arg.is(i, "claim")) i++;
      else if (Arg.is(i, "group")) i += 2;
      else if (Arg.is(i, "streams")) {
        const after = argc - i - 1;
        if (after > 0 && (after & 1) == 0) Keys.range(<i32>i + 1, <i32>(i + after / 2));
        return;
      } else if (!Arg.is(i, "noack")) return;
    }
  }
}

/**
 * Parses a number as C's atoi does with a 64-bit long: blanks, a sign, then digits. A value out of range becomes the
 * nearest possible one. The result is its lower 32 bits: -9223372036854775807 gives 1.
 */
function leadingNumber(ptr: usize, length: u32): i32 {
  let at: u32 = 0;
  while (at < length && isBlank(load<u8>(ptr + at))) at++;
  const sign = at < length ? <u32>load<u8>(ptr + at) : 0;
  if (sign == 43 || sign == 45) at++;
  const most: u64 = sign == 45 ? 0x8000000000000000 : 0x7fffffffffffffff;
  let value: u64 = 0;
  for (; at < length; at++) {
    const digit = <u32>load<u8>(ptr + at) - 48;
    if (digit > 9) break;
    value = value > (most - digit) / 10 ? most : value * 10 + digit;
    if (value == most) break;
  }
  return <i32>(sign == 45 ? 0 - value : value);
}

/** Returns the index of the key that follows the last STORE, or 0. */
function sortTarget(): i32 {
  let target: i32 = 0;
  for (let i: u32 = 2; i < argc; i++) {
    if (Arg.is(i, "limit")) i += 2;
    else if (Arg.is(i, "get") || Arg.is(i, "by")) i++;
    else if (Arg.is(i, "store") && i + 1 < argc) target = <i32>++i;
  }
  return target;
}

/** Returns the index of the key that follows the last STORE or STOREDIST from argument `from` on, or 0. */
function radiusTarget(from: u32): i32 {
  let target: i32 = 0;
  for (let i = from; i + 1 < argc; i++) {
    if (Arg.is(i, "store") || Arg.is(i, "storedist")) {
      target = <i32>++i;
    }
  }
  return target;
}
