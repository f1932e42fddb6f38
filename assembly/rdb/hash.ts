/**
 * Writes hash values to RDB files, and computes their digests (debug.c). The formats are described in read-hash.ts. A
 * format of Redis 7.4 or Valkey 9 is used only if a field expires, so that Redis 7.0 can read all other hashes.
 */
import { Encoding, Family } from "../abi";
import { writeText } from "../base/bytes";
import { canBorrow, free } from "../base/memory";
import { mix, xor } from "../snapshot/digest-sum";
import { ExpiringTable } from "../structures/hash/expiring-fields";
import { CurrentHash, HashText } from "../structures/hash/fields";
import { FieldRecord } from "../structures/hash/record";
import { hasNames, plainBytesMax, plainListpack } from "../structures/hash/small-hash";
import { dictOf, hashCount, hashExpires, hashNextExpiry } from "../structures/hash/value";
import { lpBytes, lpFirst, lpNext } from "../structures/listpack";
import { LpElement, lpRead } from "../structures/listpack-element";
import { RdbType } from "./format";
import { SaveCursor, StepLimits } from "./save-cursor";
import { RdbWriter } from "./writer";

// Writing. This may run in the middle of a command, so it uses no state that commands use, except `LpElement`, which
// commands read again.

/** Returns the RDB type of the value. */
export function hashRdbType(encoding: u32, ptr: usize): u32 {
  if (needsValkeyHash(encoding, ptr)) return RdbType.ValkeyHash;
  switch (encoding) {
    case Encoding.Listpack:
      return RdbType.HashListpack;
    case Encoding.ListpackEx:
      return anyExpires(encoding, ptr) ? RdbType.HashListpackEx : RdbType.Hash;
    case Encoding.HashTableEx:
      return anyExpires(encoding, ptr) ? RdbType.HashMetadata : RdbType.Hash;
    default:
      return RdbType.Hash;
  }
}

function needsValkeyHash(encoding: u32, ptr: usize): bool {
  return RdbWriter.family == Family.Valkey && hashExpires(encoding) && anyExpires(encoding, ptr);
}

/** Returns whether a field of the value expires. The encoding must allow expiry times. */
function anyExpires(encoding: u32, ptr: usize): bool {
  if (encoding == <u32>Encoding.HashTableEx) return ExpiringTable.at(ptr).expiring > 0;
  return hashNextExpiry(encoding, ptr) != i64.MAX_VALUE;
}

/** Steps of saving a table. */
enum Saving {
  Begin = 0,
  /** Finding the soonest expiry time. */
  Soonest = 1,
  Fields = 2,
}

/** Continues writing the value with `RdbWriter`. Returns whether all of it is written; see `SaveCursor`. */
export function saveHash(cursor: SaveCursor): bool {
  if (needsValkeyHash(cursor.encoding, cursor.ptr)) return saveValkeyHash(cursor);
  if (cursor.encoding == <u32>Encoding.Listpack) {
    saveListpack(cursor.ptr, 2);
    return true;
  }
  if (cursor.encoding == <u32>Encoding.ListpackEx) {
    saveExpiringListpack(cursor.ptr);
    return true;
  }
  const dict = dictOf(cursor.encoding, cursor.ptr);
  if (cursor.step == Saving.Begin) {
    const expiring = cursor.encoding == <u32>Encoding.HashTableEx;
    if (expiring && ExpiringTable.at(cursor.ptr).expiring > 0) {
      cursor.step = Saving.Soonest;
      cursor.soonest = i64.MAX_VALUE;
    } else beginFields(cursor, dict);
  }
  if (cursor.step == Saving.Soonest && !seekSoonest(cursor, dict)) return false;
  return saveFields(cursor, dict);
}

function seekSoonest(cursor: SaveCursor, dict: usize): bool {
  for (let record = cursor.next(dict); record != 0; record = cursor.next(dict)) {
    if (FieldRecord.expires(record)) {
      cursor.soonest = min(cursor.soonest, FieldRecord.expireAt(record));
    }
    if (StepLimits.countElement()) return false;
  }
  RdbWriter.u64(<u64>cursor.soonest);
  beginFields(cursor, dict);
  return true;
}

function beginFields(cursor: SaveCursor, dict: usize): void {
  cursor.step = Saving.Fields;
  cursor.at = 0;
  RdbWriter.length(hashCount(Encoding.HashTable, dict));
}

/** Writes all fields with their values. If any field expires, each is preceded by its expiry time. */
function saveFields(cursor: SaveCursor, dict: usize): bool {
  const soonest = cursor.soonest;
  for (let record = cursor.next(dict); record != 0; record = cursor.next(dict)) {
    if (soonest != 0) {
      const at = FieldRecord.expireAt(record);
      RdbWriter.length64(at == 0 ? 0 : <u64>(at - soonest) + 1);
    }
    RdbWriter.string(FieldRecord.fieldPtr(record), FieldRecord.fieldLength(record));
    RdbWriter.string(FieldRecord.valuePtr(record), FieldRecord.valueLength(record));
    if (StepLimits.countElement()) return false;
  }
  return true;
}

/** Does the same as `saveHash` for a hash with expiring fields, as `RdbType.ValkeyHash`. */
function saveValkeyHash(cursor: SaveCursor): bool {
  const ptr = cursor.ptr;
  if (cursor.encoding == <u32>Encoding.ListpackEx) {
    RdbWriter.length(hashCount(Encoding.ListpackEx, ptr));
    for (let p = lpFirst(ptr), i = 0; p != 0; p = lpNext(ptr, p), i++) {
      lpRead(p);
      if (i % 3 == 2) writeValkeyExpiry(LpElement.value);
      else RdbWriter.string(LpElement.ptr, LpElement.length);
    }
    return true;
  }
  const dict = dictOf(cursor.encoding, ptr);
  if (cursor.step == Saving.Begin) beginFields(cursor, dict);
  for (let record = cursor.next(dict); record != 0; record = cursor.next(dict)) {
    RdbWriter.string(FieldRecord.fieldPtr(record), FieldRecord.fieldLength(record));
    RdbWriter.string(FieldRecord.valuePtr(record), FieldRecord.valueLength(record));
    writeValkeyExpiry(FieldRecord.expireAt(record));
    if (StepLimits.countElement()) return false;
  }
  return true;
}

function writeValkeyExpiry(atMs: i64): void {
  RdbWriter.u64(<u64>(atMs == 0 ? -1 : atMs));
}

/** Writes a listpack with texts instead of names. */
function saveListpack(lp: usize, width: u32): void {
  if (!hasNames(lp, width)) {
    RdbWriter.string(lp, <u32>lpBytes(lp));
    return;
  }
  if (!canBorrow(plainBytesMax(lp, width))) {
    RdbWriter.failed = true;
    return;
  }
  const plain = plainListpack(lp, width);
  RdbWriter.string(plain, <u32>lpBytes(plain));
  free(plain);
}

function saveExpiringListpack(lp: usize): void {
  if (anyExpires(Encoding.ListpackEx, lp)) {
    RdbWriter.u64(<u64>hashNextExpiry(Encoding.ListpackEx, lp));
    saveListpack(lp, 3);
    return;
  }
  RdbWriter.length(hashCount(Encoding.ListpackEx, lp));
  let p = lpFirst(lp);
  while (p != 0) {
    for (let i = 0; i < 2; i++) {
      lpRead(p);
      RdbWriter.string(LpElement.ptr, LpElement.length);
      p = lpNext(lp, p);
    }
    p = lpNext(lp, p);
  }
}

// Digest.

const elementDigest: usize = memory.data(32, 16);
const markText: usize = memory.data(16, 16);

/** Mixes the elements into the digest at `sum`. */
export function digestHash(sum: usize, encoding: u32, ptr: usize): void {
  CurrentHash.open(encoding, ptr);
  for (let place = CurrentHash.first(); place != 0; place = CurrentHash.next(place)) {
    memory.fill(elementDigest, 0, 20);
    CurrentHash.readField(place);
    mix(elementDigest, HashText.ptr, HashText.length);
    CurrentHash.readValue(place);
    mix(elementDigest, HashText.ptr, HashText.length);
    if (CurrentHash.expiry(place) != 0) {
      xor(elementDigest, markText, writeText(markText, "!!hexpire!!"));
    }
    xor(sum, elementDigest, 20);
  }
}
