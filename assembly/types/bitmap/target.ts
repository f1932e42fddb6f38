/** Helpers for the bitmap commands: parsing bit offsets, and opening a string value to read or write its bits. */
import { ClientFlag, Encoding, ValueType } from "../../abi";
import { Arg, clientFlags, Settings, slot } from "../../base/frame";
import { canAllocate } from "../../base/memory";
import { Database, find } from "../../keyspace/database";
import {
  addEntry,
  currentDatabase,
  deleteFound,
  lookupRead,
  lookupWrite,
  rejectType,
  willChange,
} from "../../keyspace/keyspace";
import {
  growString,
  makeRaw,
  StringView,
  stringLength,
  viewString,
} from "../../keyspace/string-value";
import { parsedInt64, parseInt64 } from "../../protocol/number";
import { replyError, replyOutOfMemory } from "../../protocol/reply";
import { Setting } from "../../settings";
import { LENGTH_MAX } from "../string/string";

const HASH: u32 = 0x23;

/** Result of the last successful `parseBitOffset`. */
export let bitOffset: i64 = 0;

/**
 * Parses argument `index` as a bit offset. If `width` is not 0, `#n` means n times `width`. Returns false after an
 * error reply.
 */
export function parseBitOffset(index: u32, width: u32): bool {
  let ptr = Arg.ptr(index);
  let length = Arg.length(index);
  const scaled = width != 0 && length > 0 && <u32>load<u8>(ptr) == HASH;
  if (scaled) {
    ptr++;
    length--;
  }
  if (parseInt64(ptr, <i32>length)) {
    const offset = scaled ? parsedInt64() * <i64>width : parsedInt64();
    const obeys = (clientFlags & (ClientFlag.Primary | ClientFlag.Internal)) != 0;
    const most = Settings.value(Setting.ProtoMaxBulkLength);
    if (offset >= 0 && (obeys || <f64>(offset >> 3) < most)) {
      bitOffset = offset;
      return true;
    }
  }
  replyError("ERR bit offset is not an integer or out of range");
  return false;
}

/** Sets `StringView` to the string under the command's first key; empty when the key does not exist. */
export class SourceBits {
  /** Whether the key exists. */
  static found: bool = false;

  /** Returns false after an error reply, when the value is not a string. */
  static read(): bool {
    const e = lookupRead(currentDatabase(), slot, Arg.ptr(1), Arg.length(1));
    SourceBits.found = e != 0;
    StringView.ptr = 0;
    StringView.length = 0;
    if (e == 0) return true;
    if (rejectType(e, ValueType.String)) return false;
    viewString(e, 0);
    return true;
  }
}

/** The string under the command's first key, opened to write bits. */
export class TargetBits {
  static database: Database = changetype<Database>(0);
  static entry: usize = 0;
  /** Address of the first byte. */
  static ptr: usize = 0;
  static length: u32 = 0;
  /** The key is new, or the string has been extended. The command then counts as a change, whatever it writes. */
  static grown: bool = false;

  /** Opens the string and extends it to include byte `last`. Returns false after an error reply. */
  static open(last: i64): bool {
    const database = currentDatabase();
    const key = Arg.ptr(1);
    const keyLength = Arg.length(1);
    TargetBits.database = database;
    let e = lookupWrite(database, slot, key, keyLength);
    if (rejectType(e, ValueType.String)) return false;
    if (<f64>last >= LENGTH_MAX) {
      replyOutOfMemory();
      return false;
    }
    const wanted = <u32>last + 1;
    const had: u32 = e == 0 ? 0 : stringLength(e);
    TargetBits.grown = e == 0 || had < wanted;
    TargetBits.length = max(had, wanted);
    if (!TargetBits.grown) {
      e = makeRaw(database, slot, e);
      viewString(e, 0);
      TargetBits.entry = e;
      TargetBits.ptr = StringView.ptr;
      return true;
    }
    if (!canAllocate(<usize>wanted * 2)) {
      replyOutOfMemory();
      return false;
    }
    const isNew = e == 0;
    if (isNew) {
      const type = ValueType.String;
      addEntry(database, slot, key, keyLength, type, Encoding.InlineRaw, -1, 0);
      // `lookupWrite` would update the access clock a second time.
      e = find(database, slot, key, keyLength);
    }
    TargetBits.ptr = growString(database, slot, e, wanted);
    if (TargetBits.ptr != 0) return true;
    if (isNew) deleteFound(database, slot, e);
    replyOutOfMemory();
    return false;
  }

  /** Must be called before each write that changes bits. */
  static willWrite(): void {
    if (!TargetBits.grown) willChange(TargetBits.database, slot, TargetBits.entry);
  }
}
