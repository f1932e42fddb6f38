/**
 * One step of SSCAN, HSCAN or ZSCAN in a hash table of members. Positions in the table have 32 bits. A step stops only
 * at an even position, and the cursor is half of it, so that it fits a signed 32-bit integer.
 */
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
  // Cursors have 31 bits. A larger one lies beyond the end.
  const start = min<u64>(ScanOptions.cursor, 1 << 31) << 1;
  let position = start;
  let count: u64 = 0;
  let effort = <i64>(wanted * SCAN_EFFORT);
  let isLast = false;
  do {
    let some = dictScan(d, position, cells);
    const next = Dict.cursor;
    const isEnough = --effort <= 0 || count + some >= wanted;
    isLast = next == 0 || (isEnough && next > start + 1);
    if (isLast && (next & 1) != 0) some = dropCellsAt(d, <u32>next - 1, some);
    const bytes = (<usize>some) << 2;
    // Without more memory, reply what was found so far.
    if (!found.canHold(bytes)) break;
    memory.copy(found.spaceFor(bytes), cells, bytes);
    found.length += bytes;
    count += some;
    position = next;
  } while (!isLast);
  replyScanCursor(position >> 1);
  return <u32>count;
}

/** Removes the records at the position where the next step begins from `cells`. Returns how many are left. */
function dropCellsAt(d: usize, position: u32, count: u32): u32 {
  let kept: u32 = 0;
  for (let index: u32 = 0; index < count; index++) {
    const record = load<usize>(cells + (index << 2));
    if (Dict.positionOf(d, record) == position) continue;
    store<usize>(cells + (kept << 2), record);
    kept++;
  }
  return kept;
}

export function collectedRecord(index: u32): usize {
  return load<usize>(Streams.output.base + ((<usize>index) << 2));
}

export function releaseCollected(): void {
  Streams.output.clear();
}
