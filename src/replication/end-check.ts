/**
 * Lets a primary verify the last writes that a replica loaded after a crash, which no checksum in its file covers. The
 * replica sends `REPLCONF unverified <offset>:<length>:<CRC-32>`. If the primary's stream has the same bytes in that
 * range, it appends "verified" to `+CONTINUE`, and the replica need not truncate its file. Truncating would also remove
 * intact writes. The replica could fetch them again only after reloading its files, and a second failure during that
 * time could lose them.
 *
 * Only clients that may run PSYNC get the answer, because checksums of short ranges would reveal the data.
 */
import { crc32 } from "../base/hashes/crc32.ts";
import type { ReplicationContext } from "./context.ts";
import type { RangeSum } from "./stream-log.ts";

export const VERIFIED_WORD = "verified";
/**
 * The longest range that the primary verifies, since it reads the range in one blocking step. A replica with a longer
 * unverified tail truncates it instead.
 */
const RANGE_BYTES_MAX = 16 * 1024 * 1024;

export function rangeSumText({ offset, length, crc }: RangeSum): string {
  return `${offset}:${length}:${crc}`;
}

export function parseRangeSum(text: string): RangeSum | undefined {
  const [, offset, length, crc] =
    /^(\d{1,15}):(\d{1,15}):(\d{1,10})$/.exec(text)?.map(Number) ?? [];
  return crc === undefined ? undefined : { offset: offset!, length: length!, crc };
}

/**
 * Returns true if this range of our stream has the given checksum. The caller must have checked that the stream is
 * still available from the start of the range.
 */
export function streamMatches(
  { history, streamLog }: ReplicationContext,
  range: RangeSum,
): boolean {
  const { backlog } = history;
  const end = range.offset + range.length;
  if (backlog === null || end > history.offset || range.length > RANGE_BYTES_MAX) return false;
  const reader = range.offset < backlog.start ? streamLog.open(range.offset, end) : undefined;
  let crc = 0;
  let at = range.offset;
  while (at < end) {
    const bytes = reader === undefined ? backlog.view(at) : reader.read(at);
    if (bytes === null || typeof bytes === "string" || bytes.length === 0) break;
    const part = bytes.subarray(0, end - at);
    crc = crc32(part, crc);
    at += part.length;
  }
  reader?.close();
  return at === end && crc === range.crc;
}
