/**
 * Iterating over the records of the hash table of dict.ts: `dictNext` for a table that does not change meanwhile,
 * `dictScan` for one that may.
 */

import { BUCKET, Bucket, TAG_MASK, WIDTH } from "../../base/bucket";
import { usableSize } from "../../base/memory";
import { VERIFY } from "../../config";
import { Dict, SegmentCell } from "./layout";

/** The most records that one `dictScan` returns. Its `cells` must have space for them. */
export const DICT_SCAN_MAX: u32 = 4096;

/**
 * Returns the record at or after a place of the walk, or 0 at the end; `Dict.at` is the next place. A walk begins at
 * 0, and the table must not change until it ends. Walks may be nested: the caller keeps the place.
 */
export function dictNext(d: usize, at: u64): usize {
  const depth = Dict.depth(d);
  const cells = SegmentCell.first(d);
  const cellCount = (<u32>1) << depth;
  let number = <u32>(at >> 32);
  let index = <u32>at >> 4;
  let mask = TAG_MASK & (~(<u32>0) << (<u32>at & 15));
  while (number < cellCount) {
    const cell = cells + ((<usize>number) << 3);
    const count = SegmentCell.count(cell);
    for (; index < count; index++) {
      const bucket = SegmentCell.buckets(cell) + <usize>index * BUCKET;
      const taken = Bucket.taken(bucket) & mask;
      mask = TAG_MASK;
      if (taken == 0) continue;
      if (VERIFY) Dict.visited++;
      const first = <u32>ctz(taken);
      Dict.at = ((<u64>number) << 32) | ((index << 4) + first + 1);
      return load<usize>(bucket + 16 + ((<usize>first) << 2));
    }
    number += (<u32>1) << (depth - SegmentCell.depth(cell));
    index = 0;
    mask = TAG_MASK;
  }
  Dict.at = (<u64>cellCount) << 32;
  return 0;
}

/**
 * Returns the bytes allocated for all records. With `extraBytes`, each record also counts what that returns for it.
 * This loop is several times faster than `dictNext`, and reads no record itself.
 */
export function dictRecordBytes(
  d: usize,
  extraBytes: ((record: usize) => usize) | null = null,
): usize {
  const depth = Dict.depth(d);
  let bytes: usize = 0;
  for (let number: u32 = 0; number < (<u32>1) << depth;) {
    const cell = SegmentCell.first(d) + ((<usize>number) << 3);
    const end = SegmentCell.buckets(cell) + <usize>SegmentCell.count(cell) * BUCKET;
    for (let bucket = SegmentCell.buckets(cell); bucket < end; bucket += BUCKET) {
      for (let taken = Bucket.taken(bucket); taken != 0; taken &= taken - 1) {
        const record = load<usize>(bucket + ((<usize>ctz(taken)) << 2), 16);
        bytes += inline.always(usableSize(record));
        if (extraBytes) bytes += extraBytes(record);
      }
    }
    number += (<u32>1) << (depth - SegmentCell.depth(cell));
  }
  return bytes;
}

/**
 * Writes the addresses of some records from the cursor on (0: the beginning) to `cells`, which has space for
 * `DICT_SCAN_MAX` u32, and returns how many. `Dict.cursor` is where the next call continues, 0 at the end. A record
 * that is in the table during the whole scan is always returned, even when others are added or removed and the table
 * is resized: a cursor is a position, and positions never change.
 */
export function dictScan(d: usize, cursor: u64, cells: usize): u32 {
  Dict.cursor = 0;
  if (cursor > <u64>u32.MAX_VALUE) return 0;
  const from = <u32>cursor;
  const cell = SegmentCell.of(d, from);
  const depth = SegmentCell.depth(cell);
  const count = SegmentCell.count(cell);
  const buckets = SegmentCell.buckets(cell);
  let index = SegmentCell.home(from, depth, count);
  // The first position that belongs to a later bucket.
  const start: u64 = depth == 0 ? 0 : (<u64>from >> (32 - depth)) << (32 - depth);
  const inner = (((<u64>(index + 1)) << 32) + count - 1) / count;
  const next = start + ((inner + ((<u64>1) << depth) - 1) >> depth);
  if (next <= <u64>u32.MAX_VALUE) Dict.cursor = next;
  let found: u32 = 0;
  for (let probes: u32 = 0; probes < count && found + WIDTH <= DICT_SCAN_MAX; probes++) {
    const bucket = buckets + <usize>index * BUCKET;
    let taken = Bucket.taken(bucket);
    while (taken != 0) {
      const record = load<usize>(bucket + 16 + ((<usize>ctz(taken)) << 2));
      if (VERIFY) Dict.visited++;
      const position = Dict.positionOf(d, record);
      if (position >= from && <u64>position < next) {
        store<usize>(cells + ((<usize>found) << 2), record);
        found++;
      }
      taken &= taken - 1;
    }
    if (load<u8>(bucket, 14) == 0) break;
    if (++index == count) index = 0;
  }
  return found;
}
