/**
 * Keys and hash fields with an expiry time that clients of a writable replica have written. A replica leaves expired
 * data to its primary. The primary does not know these keys, so the replica deletes them itself (expireSlaveKeys in
 * Redis's expire.c). When the primary writes such a key, its record is removed.
 */
import { ClientFlag, Stat } from "../abi";
import { copyBytes } from "../base/bytes";
import { clientFlags } from "../base/frame";
import { alloc, canAllocate, free } from "../base/memory";
import { Stats } from "../base/stats";
import {
  dictFind,
  dictFree,
  dictInsertSearched,
  dictNew,
  dictRemoveFound,
  dictTakeAny,
} from "../structures/dict/dict";
import { Dict, dictCount } from "../structures/dict/layout";
import { DICT_SCAN_MAX, dictScan } from "../structures/dict/walk";
import { Database } from "./database";

/** Whether a record refers to a key or to hash fields. These bits share a word with the database's index. */
export enum ReplicaExpiry {
  Key = 0,
  /** One field of a hash. */
  Field = 1 << 30,
  /** All fields of a hash that a client has created as a whole (RESTORE, RENAME, COPY, MOVE). */
  AllFields = 1 << 31,
}
const KIND_MASK: u32 = 0xc0000000;

/** Layout of a record: u32 length of the rest, u32 kind and database, u32 length of the key, key, field. */
const RECORD_DATABASE: usize = 4;
const RECORD_KEY_LENGTH: usize = 8;
const RECORD_KEY: usize = 12;

let records: usize = 0;
/** Position at which the cycle continues. */
let cursor: u64 = 0;
const scanned: usize = memory.data(<i32>DICT_SCAN_MAX * 4, 16);

export class ReplicaKey {
  @inline static kind(record: usize): ReplicaExpiry {
    return load<u32>(record, RECORD_DATABASE) & KIND_MASK;
  }
  @inline static database(record: usize): u32 {
    return load<u32>(record, RECORD_DATABASE) & ~KIND_MASK;
  }
  @inline static ptr(record: usize): usize {
    return record + RECORD_KEY;
  }
  @inline static length(record: usize): u32 {
    return load<u32>(record, RECORD_KEY_LENGTH);
  }
  @inline static fieldPtr(record: usize): usize {
    return record + RECORD_KEY + load<u32>(record, RECORD_KEY_LENGTH);
  }
  @inline static fieldLength(record: usize): u32 {
    return load<u32>(record) - 8 - load<u32>(record, RECORD_KEY_LENGTH);
  }
}

/** Registers a key that has received an expiry time. */
export function noteReplicaKey(database: Database, key: usize, length: u32): void {
  note(ReplicaExpiry.Key, database, key, length, 0, 0);
}

/** Registers a hash that was stored as a whole and whose fields may expire. */
export function noteReplicaHash(database: Database, key: usize, length: u32): void {
  note(ReplicaExpiry.AllFields, database, key, length, 0, 0);
}

/** Registers a hash field that has received an expiry time. */
export function noteReplicaField(
  database: Database,
  key: usize,
  length: u32,
  field: usize,
  fieldLength: u32,
): void {
  const isPrimary = (clientFlags & ClientFlag.Primary) != 0;
  // The primary now controls a field of this hash, so remove the record that lets the replica expire all its fields.
  if (isPrimary) note(ReplicaExpiry.AllFields, database, key, length, 0, 0);
  note(ReplicaExpiry.Field, database, key, length, field, fieldLength);
}

function note(
  kind: ReplicaExpiry,
  database: Database,
  key: usize,
  length: u32,
  field: usize,
  fieldLength: u32,
): void {
  const isPrimary = (clientFlags & ClientFlag.Primary) != 0;
  if (isPrimary && records == 0) return;
  const size = <usize>length + <usize>fieldLength;
  if (!canAllocate((size << 1) + 65536)) return;
  const record = alloc(RECORD_KEY + size);
  const rest = 8 + <u32>size;
  store<u32>(record, rest);
  store<u32>(record, database.index | <u32>kind, RECORD_DATABASE);
  store<u32>(record, length, RECORD_KEY_LENGTH);
  copyBytes(record + RECORD_KEY, key, length);
  copyBytes(record + RECORD_KEY + length, field, fieldLength);
  if (records == 0) records = dictNew(<u32>RECORD_DATABASE);
  const known = dictFind(records, record + RECORD_DATABASE, rest);
  if (known == 0 && !isPrimary) {
    dictInsertSearched(records, record);
    countRecords();
    return;
  }
  free(record);
  if (known != 0 && isPrimary) removeFound();
}

/**
 * Reads the next records, and returns their number. `replicaKeyAt` returns them. `isRoundOver` is true after the last
 * ones.
 */
export function nextReplicaKeys(): u32 {
  if (records == 0) return 0;
  const count = dictScan(records, cursor, scanned);
  cursor = Dict.cursor;
  return count;
}

export function isRoundOver(): bool {
  return cursor == 0;
}

export function replicaKeyAt(index: u32): usize {
  return load<usize>(scanned + ((<usize>index) << 2));
}

export function forgetReplicaKey(record: usize): void {
  dictFind(records, record + RECORD_DATABASE, load<u32>(record));
  removeFound();
}

function removeFound(): void {
  free(dictRemoveFound(records));
  countRecords();
  if (dictCount(records) == 0) forgetReplicaKeys();
}

/** Removes all records, because the data was replaced, or this node is no longer a replica. */
export function forgetReplicaKeys(): void {
  if (records == 0) return;
  for (let record = dictTakeAny(records); record != 0; record = dictTakeAny(records)) free(record);
  dictFree(records);
  records = 0;
  cursor = 0;
  countRecords();
}

function countRecords(): void {
  Stats.set(Stat.ReplicaKeys, records == 0 ? 0 : <f64>dictCount(records));
}
