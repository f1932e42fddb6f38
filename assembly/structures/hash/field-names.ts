/**
 * Field names that many small hashes have in common. Each name is stored here once. A listpack in memory holds only
 * its number, in an element that Redis does not have (`NAME` in listpack-element.ts): 2 or 4 bytes instead of the text.
 * Only listpacks of hashes have such elements, and only for fields. Files and payloads get the texts
 * (`plainListpack`).
 *
 *   record     u32 length | u32 uses | u32 number | text     found by its text in a dict
 *   directory  by number: u32 record, or (next free number << 1 | 1)
 *
 * A text becomes a name when it was seen as a new field several times, so that sharing it saves memory. A small table
 * of hashes remembers the recent texts. A name that no hash uses any more is deleted.
 */
import { copyBytes } from "../../base/bytes";
import { hash32, hashSeed } from "../../base/hash";
import { alloc, canAllocate, free, resize } from "../../base/memory";
import { parseInt64 } from "../../protocol/number";
import { dictFind, dictFree, dictInsertSearched, dictNew, dictRemoveFound } from "../dict/dict";
import { Dict, dictCount } from "../dict/layout";
import { dictNext } from "../dict/walk";

/** Shorter texts may need less space than the element of a name. Longer ones have another encoding in a listpack. */
const NAME_MIN: u32 = 2;
export const NAME_MAX: u32 = 63;
const NUMBER_MAX: u32 = 0xffff;
/** How often a text must be seen before it becomes a name: a name takes about as much memory as three fields. */
const SEEN_MIN: u32 = 3;
const SEEN_MASK: u32 = 3;

const RECORD_USES: usize = 4;
const RECORD_NUMBER: usize = 8;
const RECORD_TEXT: usize = 12;

/**
 * Hashes of the recent texts. The lowest two bits of each are the number of times it was seen. A bucket has four cells,
 * the newest first. With only one, two fields of the same hashes could evict each other for ever.
 */
const SEEN_BUCKETS: u32 = 512;
const BUCKET_BYTES: usize = 16;
const seenHashes: usize = memory.data(SEEN_BUCKETS * <i32>BUCKET_BYTES, 16);

/** A dict from texts to records; 0: there are no names. */
let names: usize = 0;
let directory: usize = 0;
let capacity: u32 = 0;
/** Numbers start at 1. */
let numbersUsed: u32 = 0;
let freeNumber: u32 = 0;

export class Name {
  @inline static record(number: u32): usize {
    return load<usize>(directory + ((<usize>number) << 2));
  }
  @inline static exists(number: u32): bool {
    return number <= numbersUsed && (Name.record(number) & 1) == 0;
  }
  @inline static text(number: u32): usize {
    return Name.record(number) + RECORD_TEXT;
  }
  @inline static length(number: u32): u32 {
    return load<u32>(Name.record(number));
  }
}

function addUse(record: usize): void {
  store<u32>(record, load<u32>(record, RECORD_USES) + 1, RECORD_USES);
}

/**
 * Returns the number to store for a new field, and counts a use of the name. Returns 0 when the listpack must hold
 * the text itself.
 */
export function acquireName(field: usize, length: u32): u32 {
  if (length < NAME_MIN || length > NAME_MAX) return 0;
  // A listpack stores texts of integers as integers.
  if (load<u8>(field) <= 0x39 && parseInt64(field, <i32>length)) return 0;
  let mark: u32;
  if (names != 0) {
    const record = dictFind(names, field, length);
    if (record != 0) {
      addUse(record);
      return load<u32>(record, RECORD_NUMBER);
    }
    // The position serves as well as the hash that it was computed from.
    mark = Dict.position;
  } else mark = hash32(field, <i32>length, hashSeed);
  return seenOften(mark) ? newName(field, length) : 0;
}

/** Counts one more use of a name: a listpack that contains it was copied. */
export function addNameUse(number: u32): void {
  addUse(Name.record(number));
}

/** Records that the text with this hash was seen. Returns whether it was seen often recently. */
function seenOften(hash: u32): bool {
  const bucket = seenHashes + ((<usize>hash >> 2) & (SEEN_BUCKETS - 1)) * BUCKET_BYTES;
  for (let cell = bucket; cell < bucket + BUCKET_BYTES; cell += 4) {
    const known = load<u32>(cell);
    if (((known ^ hash) & ~SEEN_MASK) != 0) continue;
    if ((known & SEEN_MASK) >= SEEN_MIN) return true;
    store<u32>(cell, known + 1);
    return false;
  }
  store<u32>(bucket, load<u32>(bucket, 8), 12);
  store<u64>(bucket, load<u64>(bucket), 4);
  store<u32>(bucket, (hash & ~SEEN_MASK) | 1);
  return false;
}

function newName(field: usize, length: u32): u32 {
  if (freeNumber == 0 && numbersUsed == NUMBER_MAX) return 0;
  if (!canAllocate(1 << 19)) return 0;
  if (names == 0) names = dictNew(<u32>RECORD_TEXT);
  const number = takeNumber();
  const record = alloc(RECORD_TEXT + <usize>length);
  store<u32>(record, length);
  store<u32>(record, 1, RECORD_USES);
  store<u32>(record, number, RECORD_NUMBER);
  copyBytes(record + RECORD_TEXT, field, length);
  store<usize>(directory + ((<usize>number) << 2), record);
  dictFind(names, field, length);
  dictInsertSearched(names, record);
  return number;
}

function takeNumber(): u32 {
  if (freeNumber != 0) {
    const number = freeNumber;
    freeNumber = <u32>Name.record(number) >> 1;
    return number;
  }
  numbersUsed++;
  if (numbersUsed >= capacity) {
    const wanted: u32 = capacity == 0 ? 16 : capacity << 1;
    const size = (<usize>wanted) << 2;
    directory = capacity == 0 ? alloc(size) : resize(directory, (<usize>capacity) << 2, size);
    capacity = wanted;
  }
  return numbersUsed;
}

/** Counts one use less of a name: a listpack no longer contains it. Frees a name without uses. */
export function releaseName(number: u32): void {
  const record = Name.record(number);
  const uses = load<u32>(record, RECORD_USES) - 1;
  store<u32>(record, uses, RECORD_USES);
  if (uses != 0) return;
  dictFind(names, record + RECORD_TEXT, load<u32>(record));
  dictRemoveFound(names);
  free(record);
  store<u32>(directory + ((<usize>number) << 2), (freeNumber << 1) | 1);
  freeNumber = number;
  if (dictCount(names) == 0) forget();
}

/** Frees the tables after the last name was deleted. */
function forget(): void {
  dictFree(names);
  free(directory);
  names = 0;
  directory = 0;
  capacity = 0;
  numbersUsed = 0;
  freeNumber = 0;
}

/** For tests: returns the uses of all names, or -1 when a name and the directory do not agree. */
export function countNameUses(): i32 {
  if (names == 0) return directory == 0 ? 0 : -1;
  let uses: u32 = 0;
  for (let record = dictNext(names, 0); record != 0; record = dictNext(names, Dict.at)) {
    const number = load<u32>(record, RECORD_NUMBER);
    if (number == 0 || number > numbersUsed || Name.record(number) != record) return -1;
    if (load<u32>(record, RECORD_USES) == 0) return -1;
    uses += load<u32>(record, RECORD_USES);
  }
  return <i32>uses;
}
