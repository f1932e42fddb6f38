/** Looks for a member or field that occurs twice in a large collection, by sorting their 64-bit hashes. */
import { freeBuffer } from "../../base/bytes/bytes.ts";
import { collectYoung } from "../garbage.ts";
import { RdbType } from "../rdb/format.ts";
import { PIECE_BYTES, type Pieces, type RdbInput } from "../rdb/input.ts";

/** Each pass holds a share of the hashes: 4 MiB of them, or one byte for each member if that is more. */
const HASHES_PER_PASS = 512 * 1024;
const PASSES_MAX = 8;
/** The shares are not exactly equal. */
const SPARE_FACTOR = 1.05;
const MEMBERS_PER_COLLECTION = 8192;

/** The input stands before the first of `count` elements. If the result is false, all are different. */
export function mayRepeatMember(input: RdbInput, type: number, count: number): boolean {
  const start = input.position;
  const passes = Math.min(Math.ceil(count / HASHES_PER_PASS), PASSES_MAX);
  const hashes = new BigUint64Array(Math.ceil((count / passes) * SPARE_FACTOR));
  const halves = new Uint32Array(hashes.buffer);
  for (let pass = 0; pass < passes; pass++) {
    input.seek(start);
    let filled = 0;
    for (let left = count; left > 0; left--) {
      if (filled === hashes.length) return true;
      hashes[filled] = readElement(input, type);
      if (halves[2 * filled]! % passes === pass) filled++;
      if (left % MEMBERS_PER_COLLECTION === 0) collectYoung();
    }
    hashes.subarray(0, filled).sort();
    for (let at = 2; at < 2 * filled; at += 2)
      if (halves[at] === halves[at - 2] && halves[at + 1] === halves[at - 1]) return true;
  }
  freeBuffer(new Uint8Array(hashes.buffer));
  return false;
}

/** Returns the hash of the member or field. */
function readElement(input: RdbInput, type: number): bigint {
  if (type === RdbType.ExpiringHash) input.length();
  const hash = hashOf(input.string());
  if (type !== RdbType.Set && type !== RdbType.SortedSet) input.skipString();
  if (type === RdbType.SortedSet || type === RdbType.ValkeyHash) input.skip(8);
  return hash;
}

/** The result does not depend on whether the string is compressed. A short string is always one piece. */
function hashOf({ length, pieces }: Pieces): bigint {
  if (length <= PIECE_BYTES) {
    const [piece = ""] = pieces;
    return Bun.hash.wyhash(piece);
  }
  const hasher = new Bun.CryptoHasher("sha256");
  for (const piece of pieces) hasher.update(piece);
  return hasher.digest().readBigUInt64LE();
}
