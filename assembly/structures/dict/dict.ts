/**
 * A hash table of records, for the members of sets, hashes and sorted sets. A record is an allocation of the table's
 * owner: {u32 key length, ..., key bytes at the table's key offset}. The table stores only addresses.
 *
 * It uses extendible hashing: a directory, indexed by the top bits of a record's position, points to segments. A
 * segment holds up to 1 000 to 2 000 records; each segment has its own limit. A full segment grows and, at its limit,
 * is split in two. The directory doubles when the segment to be split has only one cell in it. So an insert moves the
 * records of at most one segment, and most inserts move none, however large the table is. A small table has a single
 * segment, whose cell is in the table itself.
 *
 * A segment is an array of 64-byte buckets as in keyspace/database.ts: the position determines the home bucket, 12
 * tags are compared at once, and a full bucket passes records on to the next one and counts them. Buckets and
 * segments are ordered by position. `dictScan` relies on this order when the table is resized between its calls. The
 * layouts are in dict/layout.ts.
 *
 * The position is the hash times a number that is different for each table. Otherwise, inserting records in the order
 * of another table would fill this one from one end, with long runs of full buckets.
 */

import { BUCKET, Bucket, OVERFLOW_MAX, WIDTH } from "../../base/bucket";
import { bytesEqual } from "../../base/bytes";
import { alloc, canAllocate, free, usableSize } from "../../base/memory";
import { directoryGrowthBytes } from "./directory";
import { Dict, dictCount, HEADER, SegmentCell } from "./layout";
import { growSegment, MERGE_MAX, mergeSegments, resizeSegment } from "./resize";
import { mustGrow, mustSplit, newBuckets, placeRecord, SEGMENT_LIMIT_MIN } from "./segment";

/** Creates an empty table. The keys of its records begin at `keyOffset` (up to 255). */
export function dictNew(keyOffset: u32): usize {
  const d = alloc(HEADER);
  SegmentCell.set(d, newBuckets(1), 1, 0);
  store<u32>(d, 0, 8);
  store<u32>(d, keyOffset, 12);
  // The salt follows from the first address, and stays when defragmentation moves the table.
  store<u16>(d, <u16>((d >> 4) % 65521) + 1, 14);
  return d;
}

/** Makes space in a small table for so many records, or for those of one segment, if there is memory for it. */
export function dictReserve(d: usize, records: u64): void {
  const count = (<u32>min<u64>(records, SEGMENT_LIMIT_MIN) * 8) / (WIDTH * 7) + 1;
  if (records <= WIDTH || Dict.depth(d) != 0 || count <= SegmentCell.count(d)) return;
  if (canAllocate(<usize>count * BUCKET * 2)) resizeSegment(d, 0, count);
}

/** Returns the record of the key, or 0. */
export function dictFind(d: usize, key: usize, length: u32): usize {
  Dict.locate(d, key, length);
  const cell = SegmentCell.of(d, Dict.position);
  const count = SegmentCell.count(cell);
  const buckets = SegmentCell.buckets(cell);
  const wanted = <u8>Dict.tag;
  let index = SegmentCell.home(Dict.position, SegmentCell.depth(cell), count);
  for (let probes: u32 = 0; probes < count; probes++) {
    const bucket = buckets + <usize>index * BUCKET;
    let matches = Bucket.matching(bucket, wanted);
    while (matches != 0) {
      const place = bucket + 16 + ((<usize>ctz(matches)) << 2);
      const record = load<usize>(place);
      if (load<u32>(record) == length && bytesEqual(Dict.keyPtr(d, record), key, length)) {
        Dict.found = place;
        Dict.bucket = index;
        return record;
      }
      matches &= matches - 1;
    }
    if (load<u8>(bucket, 14) == 0) return 0;
    if (++index == count) index = 0;
  }
  return 0;
}

/** As `dictFind`, but keeps the result of the previous search, which the running command may still need. */
export function dictPeek(d: usize, key: usize, length: u32): usize {
  const position = Dict.position;
  const tag = Dict.tag;
  const found = Dict.found;
  const bucket = Dict.bucket;
  const record = dictFind(d, key, length);
  Dict.position = position;
  Dict.tag = tag;
  Dict.found = found;
  Dict.bucket = bucket;
  return record;
}

/** Replaces the record that was just found with another one of the same key. */
export function dictReplaceFound(_d: usize, record: usize): void {
  store<usize>(Dict.found, record);
}

/** Adds the record of a key that the last search has not found. */
export function dictInsertSearched(d: usize, record: usize): void {
  let cell = SegmentCell.of(d, Dict.position);
  let used = SegmentCell.used(cell);
  while (mustGrow(cell, used) || mustSplit(cell, used, Dict.position)) {
    // When memory is short, a table is used until it has no free place.
    const hasSpace = used < SegmentCell.count(cell) * WIDTH;
    if (
      hasSpace &&
      !canAllocate(<usize>SegmentCell.count(cell) * BUCKET * 2 + directoryGrowthBytes(d, cell))
    )
      break;
    growSegment(d, Dict.position);
    cell = SegmentCell.of(d, Dict.position);
    used = SegmentCell.used(cell);
  }
  placeRecord(cell, record, Dict.position, Dict.tag);
  SegmentCell.setUsed(cell, used + 1);
  store<u32>(d, load<u32>(d, 8) + 1, 8);
}

/** Removes the record that was just found, and returns it. The caller must free it. */
export function dictRemoveFound(d: usize): usize {
  const found = Dict.found;
  const position = Dict.position;
  const record = load<usize>(found);
  const cell = SegmentCell.of(d, position);
  const buckets = SegmentCell.buckets(cell);
  const count = SegmentCell.count(cell);
  const own = buckets + <usize>Dict.bucket * BUCKET;
  store<u8>(own + ((found - own - 16) >> 2), 0);
  let index = SegmentCell.home(position, SegmentCell.depth(cell), count);
  while (index != Dict.bucket) {
    const passed = buckets + <usize>index * BUCKET;
    const overflow = <u32>load<u8>(passed, 14);
    if (overflow < OVERFLOW_MAX) store<u8>(passed, <u8>(overflow - 1), 14);
    if (++index == count) index = 0;
  }
  const used = SegmentCell.used(cell) - 1;
  SegmentCell.setUsed(cell, used);
  store<u32>(d, load<u32>(d, 8) - 1, 8);
  if (used <= MERGE_MAX && SegmentCell.depth(cell) > 0 && mergeSegments(d, position)) return record;
  // Removing must work when memory is short.
  if (count > 2 && used < count * 3 && canAllocate(<usize>count * BUCKET)) {
    resizeSegment(d, position, (count + 1) >> 1);
  }
  return record;
}

/**
 * Removes any record and returns it, or 0 when the table is empty. Takes constant time, for freeing a table in steps:
 * after the first call, only this function, `dictCount` and `dictFree` may be used.
 */
export function dictTakeAny(d: usize): usize {
  const left = dictCount(d);
  if (left == 0) return 0;
  store<u32>(d, left - 1, 8);
  const depth = Dict.depth(d);
  while (true) {
    const progress: usize = depth == 0 ? 0 : load<u32>(d, 4);
    const cell = SegmentCell.first(d) + (progress << 3);
    for (let count = SegmentCell.count(cell); count > 0; count--) {
      const bucket = SegmentCell.buckets(cell) + <usize>(count - 1) * BUCKET;
      const taken = Bucket.taken(bucket);
      if (taken == 0) continue;
      const at = <usize>ctz(taken);
      store<u8>(bucket + at, 0);
      SegmentCell.set(cell, SegmentCell.buckets(cell), count, SegmentCell.depth(cell));
      return load<usize>(bucket + 16 + (at << 2));
    }
    free(SegmentCell.buckets(cell));
    store<u32>(d, <u32>progress + ((<u32>1) << (depth - SegmentCell.depth(cell))), 4);
  }
}

/** Frees a table of one segment together with its records. `dictTakeAny` may have removed some of them. */
export function dictFreeSmall(d: usize): void {
  const end = SegmentCell.buckets(d) + <usize>SegmentCell.count(d) * BUCKET;
  for (let bucket = SegmentCell.buckets(d); bucket < end; bucket += BUCKET) {
    for (let taken = Bucket.taken(bucket); taken != 0; taken &= taken - 1) {
      inline.always(free(load<usize>(bucket + ((<usize>ctz(taken)) << 2), 16)));
    }
  }
  dictFree(d);
}

/** Frees the table, but not its records. `dictTakeAny` may have removed some of them. */
export function dictFree(d: usize): void {
  const depth = Dict.depth(d);
  const cells = SegmentCell.first(d);
  let number: u32 = depth == 0 ? 0 : load<u32>(d, 4);
  while (number < (<u32>1) << depth) {
    const cell = cells + ((<usize>number) << 3);
    free(SegmentCell.buckets(cell));
    number += (<u32>1) << (depth - SegmentCell.depth(cell));
  }
  if (depth > 0) free(load<usize>(d));
  free(d);
}

/** Returns the bytes allocated for the table, without its records. */
export function dictBytes(d: usize): usize {
  const depth = Dict.depth(d);
  const cells = SegmentCell.first(d);
  let bytes = usableSize(d);
  if (depth > 0) bytes += usableSize(load<usize>(d));
  let number: u32 = 0;
  while (number < (<u32>1) << depth) {
    const cell = cells + ((<usize>number) << 3);
    bytes += usableSize(SegmentCell.buckets(cell));
    number += (<u32>1) << (depth - SegmentCell.depth(cell));
  }
  return bytes;
}
