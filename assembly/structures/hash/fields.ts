/**
 * Reads and changes the hash that the current command works on. `CurrentHash.open` selects the hash by its encoding and
 * address. The other functions may reallocate or convert it, so after a change the key's entry must be updated from
 * `CurrentHash.encoding` and `CurrentHash.ptr` (`setPointer`). `find` remembers the field for the functions with
 * "found" in their names. The encodings are described in hash/value.ts.
 */
import { Encoding } from "../../abi";
import { copyBytes } from "../../base/bytes";
import { Settings } from "../../base/frame";
import { canAllocate } from "../../base/memory";
import { nextRandom64, randomBelow } from "../../base/random";
import { replyBulk } from "../../protocol/reply";
import { Setting } from "../../settings";
import {
  dictFind,
  dictInsertSearched,
  dictNew,
  dictRemoveFound,
  dictReplaceFound,
} from "../dict/dict";
import { Dict } from "../dict/layout";
import { dictRandom } from "../dict/random";
import { dictNext } from "../dict/walk";
import {
  LP_EMPTY,
  LpWhere,
  lpDelete,
  lpFind,
  lpFirst,
  lpInsert,
  lpSafeToAdd,
  lpSeek,
  lpTrim,
  newListpack,
} from "../listpack";
import { LpElement, lpEquals, lpRead, replyElement } from "../listpack-element";
import { ExpiringTable } from "./expiring-fields";
import {
  expireRecord,
  FieldRecord,
  freeRecord,
  newFieldRecord,
  RECORD_FIELD,
  rewriteRecord,
} from "./record";
import {
  elementsPerField,
  expiredListpack,
  expirePacked,
  freePacked,
  isPacked,
  Packed,
  plainBytesMax,
  releaseFieldName,
  widen,
  widenedField,
} from "./small-hash";
import { dictOf, hashCount, hashExpires } from "./value";

/** A listpack of up to this many bytes is converted without a check for memory. */
const SMALL_LISTPACK: usize = 65536;

/** The field or value that was read last. The text of an integer is valid only until the next read. */
export class HashText {
  static ptr: usize = 0;
  static length: u32 = 0;
}

/** The current value. */
export class CurrentHash {
  /** `Encoding`, as in the value's entry. */
  static encoding: u32 = 0;
  static ptr: usize = 0;
  /** The field that was found: its element in the listpack, or its record. */
  static found: usize = 0;

  static open(encoding: u32, ptr: usize): void {
    CurrentHash.encoding = encoding;
    CurrentHash.ptr = ptr;
  }

  /** Creates a new small value with space for `bytes` of entries. */
  static create(bytes: usize): void {
    CurrentHash.encoding = Encoding.Listpack;
    CurrentHash.ptr = newListpack(bytes + LP_EMPTY);
  }

  /** Frees the unused space of a new value. */
  static trim(): void {
    if (isPacked(CurrentHash.encoding)) CurrentHash.ptr = lpTrim(CurrentHash.ptr);
  }

  static count(): u32 {
    return hashCount(CurrentHash.encoding, CurrentHash.ptr);
  }

  static find(field: usize, length: u32): bool {
    if (isPacked(CurrentHash.encoding)) {
      const skip = elementsPerField(CurrentHash.encoding) - 1;
      CurrentHash.found = lpFind(CurrentHash.ptr, lpFirst(CurrentHash.ptr), field, length, skip);
    } else
      CurrentHash.found = dictFind(dictOf(CurrentHash.encoding, CurrentHash.ptr), field, length);
    return CurrentHash.found != 0;
  }

  /** As `find`, but looks only at the field after the one that was found, and only in a listpack. */
  static findNext(field: usize, length: u32): bool {
    if (!isPacked(CurrentHash.encoding)) return false;
    const next = CurrentHash.next(CurrentHash.found);
    CurrentHash.found = next != 0 && lpEquals(next, field, length) ? next : 0;
    return CurrentHash.found != 0;
  }

  /**
   * Restores the result of `find` after `willChange`, which may search other dicts. A place in a listpack stays valid.
   */
  static findAgain(field: usize, length: u32): void {
    if (!isPacked(CurrentHash.encoding)) CurrentHash.find(field, length);
  }

  // Reading a field: the one that was found, or any other `place` of a walk.

  static readField(place: usize): void {
    if (isPacked(CurrentHash.encoding)) {
      lpRead(place);
      HashText.ptr = LpElement.ptr;
      HashText.length = LpElement.length;
      return;
    }
    HashText.ptr = FieldRecord.fieldPtr(place);
    HashText.length = FieldRecord.fieldLength(place);
  }

  static readValue(place: usize): void {
    if (isPacked(CurrentHash.encoding)) {
      lpRead(Packed.value(CurrentHash.ptr, place));
      HashText.ptr = LpElement.ptr;
      HashText.length = LpElement.length;
      return;
    }
    HashText.ptr = FieldRecord.valuePtr(place);
    HashText.length = FieldRecord.valueLength(place);
  }

  static replyField(place: usize): void {
    if (isPacked(CurrentHash.encoding)) replyElement(place);
    else replyBulk(FieldRecord.fieldPtr(place), FieldRecord.fieldLength(place));
  }

  static replyValue(place: usize): void {
    if (isPacked(CurrentHash.encoding)) replyElement(Packed.value(CurrentHash.ptr, place));
    else replyBulk(FieldRecord.valuePtr(place), FieldRecord.valueLength(place));
  }

  /** Returns when the field expires, in milliseconds since 1970; 0: never. */
  static expiry(place: usize): i64 {
    if (!hashExpires(CurrentHash.encoding)) return 0;
    if (CurrentHash.encoding == <u32>Encoding.ListpackEx)
      return Packed.expiry(CurrentHash.ptr, place);
    return FieldRecord.expireAt(place);
  }

  // Changing. The caller must check first that there is enough memory; see `prepareHashGrowth`.

  /**
   * Sets the value of the field that was searched last, and adds the field if it is missing. `keepExpiry` keeps the
   * field's expiry time; otherwise the field no longer expires.
   */
  static put(
    field: usize,
    fieldLength: u32,
    value: usize,
    valueLength: u32,
    keepExpiry: bool,
  ): void {
    if (isPacked(CurrentHash.encoding)) {
      const most = Settings.value(Setting.HashMaxListpackValue);
      if (<f64>fieldLength > most || <f64>valueLength > most) {
        hashToTable();
        CurrentHash.find(field, fieldLength);
      }
    }
    if (isPacked(CurrentHash.encoding))
      putPacked(field, fieldLength, value, valueLength, keepExpiry);
    else putRecord(field, fieldLength, value, valueLength, keepExpiry);
  }

  static removeFound(): void {
    if (isPacked(CurrentHash.encoding)) {
      releaseFieldName(CurrentHash.found);
      CurrentHash.ptr = lpDelete(
        CurrentHash.ptr,
        CurrentHash.found,
        elementsPerField(CurrentHash.encoding),
      );
      return;
    }
    const record = dictRemoveFound(dictOf(CurrentHash.encoding, CurrentHash.ptr));
    if (FieldRecord.expires(record)) ExpiringTable.at(CurrentHash.ptr).expiring--;
    freeRecord(record);
  }

  /** Sets the expiry time of the field that was found; 0 removes it. */
  static expireFound(at: i64): void {
    if (at != 0) makeExpiring();
    if (CurrentHash.encoding == <u32>Encoding.ListpackEx) {
      CurrentHash.found = expirePacked(CurrentHash.ptr, CurrentHash.found, at);
      CurrentHash.ptr = expiredListpack;
    }
    if (CurrentHash.encoding == <u32>Encoding.HashTableEx) expireInTable(at);
  }

  // Walking: `first`, then `next` of each place, until 0. The value must not change meanwhile.

  /** Where a walk over a dict continues. */
  static walkAt: u64 = 0;

  static first(): usize {
    if (isPacked(CurrentHash.encoding)) return lpFirst(CurrentHash.ptr);
    CurrentHash.walkAt = 0;
    return CurrentHash.next(0);
  }

  static next(place: usize): usize {
    if (isPacked(CurrentHash.encoding))
      return Packed.next(CurrentHash.ptr, place, elementsPerField(CurrentHash.encoding));
    const record = dictNext(dictOf(CurrentHash.encoding, CurrentHash.ptr), CurrentHash.walkAt);
    CurrentHash.walkAt = Dict.at;
    return record;
  }

  /** Returns a random field, all equally likely. */
  static random(): usize {
    if (isPacked(CurrentHash.encoding)) {
      return lpSeek(
        CurrentHash.ptr,
        randomBelow(CurrentHash.count()) * elementsPerField(CurrentHash.encoding),
      );
    }
    return dictRandom(dictOf(CurrentHash.encoding, CurrentHash.ptr), nextRandom64());
  }

  /** Returns the dict of a large hash. */
  static dict(): usize {
    return dictOf(CurrentHash.encoding, CurrentHash.ptr);
  }

  @inline static isPacked(): bool {
    return isPacked(CurrentHash.encoding);
  }
}

function putPacked(
  field: usize,
  fieldLength: u32,
  value: usize,
  valueLength: u32,
  keepExpiry: bool,
): void {
  const width = elementsPerField(CurrentHash.encoding);
  if (CurrentHash.found != 0) {
    const kept = keepExpiry || CurrentHash.expiry(CurrentHash.found) == 0;
    if (kept) {
      const offset = CurrentHash.found - CurrentHash.ptr;
      const place = Packed.value(CurrentHash.ptr, CurrentHash.found);
      CurrentHash.ptr = lpInsert(CurrentHash.ptr, place, value, valueLength, LpWhere.Replace);
      CurrentHash.found = CurrentHash.ptr + offset;
      return;
    }
    // Fields without an expiry time are at the end.
    releaseFieldName(CurrentHash.found);
    CurrentHash.ptr = lpDelete(CurrentHash.ptr, CurrentHash.found, width);
  }
  CurrentHash.ptr = Packed.append(CurrentHash.ptr, field, fieldLength, value, valueLength, width);
  if (CurrentHash.found != 0) return;
  if (<f64>CurrentHash.count() > Settings.value(Setting.HashMaxListpackEntries)) hashToTable();
}

function putRecord(
  field: usize,
  fieldLength: u32,
  value: usize,
  valueLength: u32,
  keepExpiry: bool,
): void {
  const dict = dictOf(CurrentHash.encoding, CurrentHash.ptr);
  if (CurrentHash.found == 0) {
    dictInsertSearched(dict, newFieldRecord(field, fieldLength, value, valueLength, 0));
    return;
  }
  const had = FieldRecord.expireAt(CurrentHash.found);
  const expireAt = keepExpiry ? had : 0;
  if (had != 0 && expireAt == 0) ExpiringTable.at(CurrentHash.ptr).expiring--;
  CurrentHash.found = rewriteRecord(CurrentHash.found, value, valueLength, expireAt);
  dictReplaceFound(dict, CurrentHash.found);
}

// Expiry times.

/** Converts the value to an encoding that can store expiry times. The field that was found remains found. */
function makeExpiring(): void {
  if (CurrentHash.encoding == <u32>Encoding.HashTable) {
    CurrentHash.ptr = changetype<usize>(ExpiringTable.of(CurrentHash.ptr));
    CurrentHash.encoding = Encoding.HashTableEx;
  } else if (CurrentHash.encoding == <u32>Encoding.Listpack) {
    CurrentHash.ptr = widen(CurrentHash.ptr, CurrentHash.found);
    CurrentHash.found = widenedField;
    CurrentHash.encoding = Encoding.ListpackEx;
  }
}

function expireInTable(at: i64): void {
  const table = ExpiringTable.at(CurrentHash.ptr);
  const had = FieldRecord.expires(CurrentHash.found);
  if (had && at == 0) table.expiring--;
  else if (!had && at != 0) table.expiring++;
  CurrentHash.found = expireRecord(CurrentHash.found, at);
  dictReplaceFound(table.dict, CurrentHash.found);
  if (at != 0) table.noteFound(at);
}

// Converting.

/** Converts a listpack to a dict. */
export function hashToTable(): void {
  const lp = CurrentHash.ptr;
  const dict = dictNew(RECORD_FIELD);
  const expiring = CurrentHash.encoding == <u32>Encoding.ListpackEx;
  const table = expiring ? ExpiringTable.of(dict) : changetype<ExpiringTable>(0);
  const width = elementsPerField(CurrentHash.encoding);
  for (let p = lpFirst(lp); p != 0; p = Packed.next(lp, p, width)) {
    const expireAt = expiring ? Packed.expiry(lp, p) : 0;
    addPair(dict, lp, p, expireAt);
    if (expireAt == 0) continue;
    table.expiring++;
    table.noteFound(expireAt);
  }
  freePacked(lp, width);
  CurrentHash.ptr = expiring ? changetype<usize>(table) : dict;
  CurrentHash.encoding = expiring ? Encoding.HashTableEx : Encoding.HashTable;
}

const fieldText: usize = memory.data(32, 16);

/** Adds a field of a listpack to the dict. Returns false when the dict already has it. */
function addPair(dict: usize, lp: usize, field: usize, expireAt: i64): bool {
  lpRead(field);
  let ptr = LpElement.ptr;
  const length = LpElement.length;
  if (LpElement.isInteger) {
    // The value may be an integer as well, and the texts of both use the same buffer.
    copyBytes(fieldText, ptr, length);
    ptr = fieldText;
  }
  if (dictFind(dict, ptr, length) != 0) return false;
  lpRead(Packed.value(lp, field));
  dictInsertSearched(dict, newFieldRecord(ptr, length, LpElement.ptr, LpElement.length, expireAt));
  return true;
}

/**
 * Prepares the current value for new fields and values of `bytes` in total, the longest of them `longest` bytes long:
 * converts it first when necessary (hashTypeTryConversion). Returns false when memory is short.
 */
export function prepareHashGrowth(bytes: u64, longest: u32): bool {
  if (!isPacked(CurrentHash.encoding)) return true;
  const have = plainBytesMax(CurrentHash.ptr, elementsPerField(CurrentHash.encoding));
  if (have > SMALL_LISTPACK && !canAllocate(have * 8)) return false;
  const tooLong = <f64>longest > Settings.value(Setting.HashMaxListpackValue);
  if (tooLong || !lpSafeToAdd(CurrentHash.ptr, bytes)) hashToTable();
  return true;
}
