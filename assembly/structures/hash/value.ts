/**
 * Hash values. A small hash is a listpack of fields and values; fields that many hashes have in common are names
 * (field-names.ts). With `ListpackEx` it has field, value and expiry time (0: none), sorted by expiry time, with the
 * fields that do not expire at the end. A large hash is a dict of records (hash/record.ts). With `HashTableEx` it is
 * a table of the dict and the state of its expiring fields (hash/expiring-fields.ts). A large hash never becomes
 * small again. `CurrentHash` (hash/fields.ts) reads and changes one hash; this file has the functions that every type
 * of value has.
 */
import { Encoding } from "../../abi";
import { canAllocate, usableSize } from "../../base/memory";
import {
  dictBytes,
  dictFind,
  dictFree,
  dictInsertSearched,
  dictNew,
  dictTakeAny,
} from "../dict/dict";
import { Dict, dictCount } from "../dict/layout";
import { dictNext, dictRecordBytes } from "../dict/walk";
import { lpBytes, lpCount, lpFirst } from "../listpack";
import { ExpiringTable, NEVER } from "./expiring-fields";
import { FieldRecord, freeRecord, newFieldRecord, outlineBytes, RECORD_FIELD } from "./record";
import { copyPacked, elementsPerField, freePacked, isPacked, Packed } from "./small-hash";

export function dictOf(encoding: u32, ptr: usize): usize {
  return encoding == <u32>Encoding.HashTableEx ? ExpiringTable.at(ptr).dict : ptr;
}

/** Returns whether fields of the value may expire. */
export function hashExpires(encoding: u32): bool {
  return encoding == <u32>Encoding.ListpackEx || encoding == <u32>Encoding.HashTableEx;
}

/** Returns a time before which no field of the value expires, in milliseconds since 1970; `NEVER`: no field expires. */
export function hashNextExpiry(encoding: u32, ptr: usize): i64 {
  if (encoding == <u32>Encoding.HashTableEx) return ExpiringTable.at(ptr).next;
  if (encoding != <u32>Encoding.ListpackEx) return NEVER;
  const first = lpFirst(ptr);
  if (first == 0) return NEVER;
  const at = Packed.expiry(ptr, first);
  return at == 0 ? NEVER : at;
}

/** Returns the number of fields. */
export function hashCount(encoding: u32, ptr: usize): u32 {
  if (isPacked(encoding)) return lpCount(ptr) / elementsPerField(encoding);
  return dictCount(dictOf(encoding, ptr));
}

/**
 * Returns the bytes allocated for the value. For large values, estimates them from the first `samples` elements (0:
 * all).
 */
export function hashBytes(encoding: u32, ptr: usize, samples: u32): usize {
  if (isPacked(encoding)) return usableSize(ptr);
  const dict = dictOf(encoding, ptr);
  const head = encoding == <u32>Encoding.HashTableEx ? ExpiringTable.at(ptr).bytes : 0;
  const fixed = dictBytes(dict) + head;
  if (samples == 0) return fixed + dictRecordBytes(dict, outlineBytes);
  const count = dictCount(dict);
  let bytes: f64 = 0;
  let examined: u32 = 0;
  let at: u64 = 0;
  while (examined < samples) {
    const record = dictNext(dict, at);
    if (record == 0) break;
    at = Dict.at;
    bytes += <f64>(usableSize(record) + outlineBytes(record));
    examined++;
  }
  if (examined > 0) bytes *= <f64>count / <f64>examined;
  return fixed + <usize>bytes;
}

/** Frees up to `budget` elements and returns how many. A result below `budget` means that the whole value is freed. */
export function hashFreeSome(encoding: u32, ptr: usize, budget: u32): u32 {
  if (isPacked(encoding)) {
    freePacked(ptr, elementsPerField(encoding));
    return 0;
  }
  const dict = dictOf(encoding, ptr);
  for (let freed: u32 = 0; freed < budget; freed++) {
    const record = dictTakeAny(dict);
    if (record == 0) {
      dictFree(dict);
      if (dict != ptr) ExpiringTable.at(ptr).release();
      return freed;
    }
    freeRecord(record);
  }
  return budget;
}

/** Returns a deep copy, or 0 when memory is short. */
export function hashCopy(encoding: u32, ptr: usize): usize {
  if (isPacked(encoding)) {
    return canAllocate(lpBytes(ptr)) ? copyPacked(ptr, elementsPerField(encoding)) : 0;
  }
  const bytes = hashBytes(encoding, ptr, 0);
  if (!canAllocate(bytes + (bytes >> 1))) return 0;
  const source = dictOf(encoding, ptr);
  const dict = dictNew(RECORD_FIELD);
  const isExpiring = encoding == <u32>Encoding.HashTableEx;
  const result = isExpiring ? changetype<usize>(ExpiringTable.of(dict)) : dict;
  let record = dictNext(source, 0);
  while (record != 0) {
    const at = Dict.at;
    const field = FieldRecord.fieldPtr(record);
    dictFind(dict, field, FieldRecord.fieldLength(record));
    const copy = newFieldRecord(
      field,
      FieldRecord.fieldLength(record),
      FieldRecord.valuePtr(record),
      FieldRecord.valueLength(record),
      FieldRecord.expireAt(record),
    );
    dictInsertSearched(dict, copy);
    if (FieldRecord.expires(copy)) {
      ExpiringTable.at(result).expiring++;
      ExpiringTable.at(result).noteFound(FieldRecord.expireAt(copy));
    }
    record = dictNext(source, at);
  }
  return result;
}
