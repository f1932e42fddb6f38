/**
 * Computes the digest with which nodes compare their data, as one of the output formats of a snapshot. The digest
 * depends only on what clients have written, not on encodings, hash table order, access times or the node's clock.
 * Nodes of different releases compare their digests, so changing any hash in this folder requires a new capability in
 * `src/replication/comparison/messages.ts`.
 *
 * Each key belongs to a bucket, by the hash of its name. A bucket has the sum of the hashes of its keys and values.
 *
 *   header   f64 the time up to which keys count as expired, and one bit for each bucket whose keys are to be listed
 *   output   { u64 hash, u32 database, u32 length of the key, the start of the key }, and then u64 for each bucket
 *
 * A snapshot may digest an entry in the middle of a command, so this folder uses no more state than `assembly/rewrite`.
 */
import { DIGEST_BUCKETS, DIGEST_KEY_BYTES_MAX, ValueType } from "../abi";
import { Entry } from "../keyspace/entry";
import { SaveCursor, StepLimits } from "../rdb/save-cursor";
import { RdbWriter } from "../rdb/writer";
import { Json } from "../structures/json/value";
import { digestBytes, digestFilter, digestString } from "./bytes";
import { digestHash, digestList, digestSet, digestSortedSet } from "./collections";
import { combine, Digest, hashBytes } from "./hash";
import { digestSeries } from "./series";
import { digestStream } from "./stream";

const sums: usize = memory.data(DIGEST_BUCKETS * 8, 16);
const listedBuckets: usize = memory.data(DIGEST_BUCKETS / 8, 16);
const wholeCursor: usize = memory.data(64, 16);

/** The state of the big value. Other entries may be digested between two of its steps. */
let bigValue: u64 = 0;
let bigDatabase: u32 = 0;

export class DigestForm {
  /** The database of the next entry. */
  static database: u32 = 0;

  static begin(header: usize): void {
    Digest.expiredAt = <i64>load<f64>(header);
    memory.copy(listedBuckets, header + 8, DIGEST_BUCKETS / 8);
    memory.fill(sums, 0, DIGEST_BUCKETS * 8);
  }

  static addEntry(e: usize): void {
    const cursor = SaveCursor.at(wholeCursor);
    cursor.begin(Entry.type(e), Entry.encoding(e), Entry.pointer(e));
    StepLimits.clear();
    Digest.value = 0;
    while (!digestSome(cursor, e));
    addKey(DigestForm.database, e);
  }

  static beginBig(): void {
    bigValue = 0;
    bigDatabase = DigestForm.database;
  }

  /** Returns whether the entry is complete. */
  static continueBig(e: usize, cursor: SaveCursor): bool {
    Digest.value = bigValue;
    const isComplete = digestSome(cursor, e);
    bigValue = Digest.value;
    if (isComplete) addKey(bigDatabase, e);
    return isComplete;
  }

  static end(): void {
    RdbWriter.bytes(sums, DIGEST_BUCKETS * 8);
  }
}

function digestSome(cursor: SaveCursor, e: usize): bool {
  switch (cursor.type) {
    case ValueType.String:
      return digestString(cursor, e);
    case ValueType.List:
      return digestList(cursor);
    case ValueType.Set:
      return digestSet(cursor);
    case ValueType.SortedSet:
      return digestSortedSet(cursor);
    case ValueType.Hash:
      return digestHash(cursor);
    case ValueType.Stream:
      return digestStream(cursor);
    case ValueType.Json:
      return digestBytes(cursor, cursor.ptr, Json.size(cursor.ptr));
    case ValueType.Series:
      return digestSeries(cursor);
    case ValueType.Bloom:
      return digestFilter(cursor);
    default:
      return unreachable();
  }
}

/** Adds an entry whose value is in `Digest.value`. */
function addKey(database: u32, e: usize): void {
  const expireAt = Entry.expires(e) ? Entry.expireAt(e) : i64.MAX_VALUE;
  const hasOnlyExpiredFields = Entry.type(e) == ValueType.Hash && Digest.value == 0;
  if (expireAt <= Digest.expiredAt || hasOnlyExpiredFields) return;
  const length = Entry.keyLength(e);
  const name = combine(hashBytes(Entry.keyPtr(e), length), database);
  const hash = combine(combine(name, Digest.value), combine(Entry.type(e), expireAt));
  const bucket = <u32>name % <u32>DIGEST_BUCKETS;
  store<u64>(sums + bucket * 8, load<u64>(sums + bucket * 8) + hash);
  if ((<u32>load<u8>(listedBuckets + (bucket >> 3)) & (1 << (bucket & 7))) == 0) return;
  RdbWriter.u64(hash);
  RdbWriter.u64(<u64>database | ((<u64>length) << 32));
  RdbWriter.bytes(Entry.keyPtr(e), min<u32>(length, DIGEST_KEY_BYTES_MAX));
}
