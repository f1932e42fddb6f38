/** One step of SSCAN, HSCAN or ZSCAN in a hash table of members. */
import { Streams } from "../../base/frame";
import { Dict } from "../../structures/dict/layout";
import { DICT_SCAN_MAX, dictScan } from "../../structures/dict/walk";
import { replyScanCursor, ScanOptions } from "./scan-options";

const cells: usize = memory.data(DICT_SCAN_MAX * 4, 16);
/** Redis examines up to ten times COUNT buckets per call. */
const SCAN_EFFORT: u64 = 10;
const COUNT_MAX: u64 = 1 << 32;

/**
 * Writes the addresses of about COUNT records to the output region, beginning at the parsed cursor, and replies the
 * next cursor. Returns their number. Read them with `collectedRecord` before anything changes, then call
 * `releaseCollected`.
 */
export function collectRecords(d: usize): u32 {
  const found = Streams.output;
  found.length = 0;
  const wanted = min(ScanOptions.count, COUNT_MAX);
  let cursor = ScanOptions.cursor;
  let count: u64 = 0;
  let effort = wanted * SCAN_EFFORT;
  do {
    const some = dictScan(d, cursor, cells);
    const bytes = (<usize>some) << 2;
    // Without more memory, reply what was found so far.
    if (!found.canHold(bytes)) break;
    memory.copy(found.spaceFor(bytes), cells, bytes);
    found.length += bytes;
    count += some;
    cursor = Dict.cursor;
  } while (cursor != 0 && --effort > 0 && count < wanted);
  replyScanCursor(cursor);
  return <u32>count;
}

export function collectedRecord(index: u32): usize {
  return load<usize>(Streams.output.base + ((<usize>index) << 2));
}

export function releaseCollected(): void {
  Streams.output.clear();
}
