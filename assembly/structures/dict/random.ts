/** Picks a random record from the hash table of dict.ts. */

import { BUCKET, Bucket, WIDTH } from "../../base/bucket";
import { VERIFY } from "../../config";
import { Dict, dictCount, SegmentCell } from "./layout";
import { SEGMENT_BUCKETS, SEGMENT_CELLS } from "./segment";

/**
 * Returns a random record, all equally likely, or 0 when the table is empty. The record counts as found. Chooses
 * places as if all segments had the largest size, until a place is occupied: usually about three attempts, and eight
 * in a table that has shrunk.
 */
export function dictRandom(d: usize, random: u64): usize {
  if (dictCount(d) == 0) return 0;
  const depth = Dict.depth(d);
  if (depth == 0 && SegmentCell.count(d) <= 2)
    return nthRecord(d, <u32>(random % <u64>dictCount(d)));
  const cells = SegmentCell.first(d);
  let width = SEGMENT_CELLS;
  if (depth == 0 || SegmentCell.count(cells) > SEGMENT_BUCKETS)
    width = SegmentCell.count(cells) * WIDTH;
  let state = random;
  while (true) {
    state += 0x9e3779b97f4a7c15;
    let mixed = (state ^ (state >> 30)) * 0xbf58476d1ce4e5b9;
    mixed = (mixed ^ (mixed >> 27)) * 0x94d049bb133111eb;
    mixed ^= mixed >> 31;
    const number: u32 = depth == 0 ? 0 : <u32>(mixed >> (64 - depth));
    const at = <u32>(((mixed & 0xffffffff) * <u64>width) >> 32);
    const cell = cells + ((<usize>number) << 3);
    // A segment that is less deep than the directory has several cells: only the first one counts.
    const copies = ((<u32>1) << (depth - SegmentCell.depth(cell))) - 1;
    const index = at / WIDTH;
    if ((number & copies) != 0 || index >= SegmentCell.count(cell)) continue;
    const column = <usize>(at % WIDTH);
    const bucket = SegmentCell.buckets(cell) + <usize>index * BUCKET;
    if (load<u8>(bucket + column) != 0) return foundAt(d, index, bucket + 16 + (column << 2));
  }
}

function foundAt(d: usize, index: u32, found: usize): usize {
  const record = load<usize>(found);
  if (VERIFY) Dict.visited++;
  Dict.found = found;
  Dict.bucket = index;
  Dict.position = Dict.positionOf(d, record);
  return record;
}

/** Returns the record with this number in a table of one segment. */
function nthRecord(d: usize, number: u32): usize {
  let index: u32 = 0;
  let bucket = SegmentCell.buckets(d);
  let taken = Bucket.taken(bucket);
  while (true) {
    const here = <u32>popcnt(taken);
    if (number < here) break;
    number -= here;
    index++;
    bucket += BUCKET;
    taken = Bucket.taken(bucket);
  }
  for (; number > 0; number--) taken &= taken - 1;
  return foundAt(d, index, bucket + 16 + ((<usize>ctz(taken)) << 2));
}
