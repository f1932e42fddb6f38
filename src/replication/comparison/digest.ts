/** Reads and compares the digests that the engine writes. `assembly/digest/digest.ts` describes their format. */
import { DIGEST_BUCKETS, DIGEST_KEY_BYTES_MAX } from "../../../assembly/abi.ts";
import { latin1, latin1Text } from "../../base/bytes/bytes.ts";

/**
 * The digest of one node's data. Like all strings in this directory, its fields hold binary data with one character per
 * byte.
 */
export interface Digest {
  /** The concatenated checksums of all key buckets, eight bytes each. */
  readonly sums: string;
  /** The encoded hashes and names of the keys in the buckets that the primary asked to have listed. */
  readonly listing: string;
  /** A hash of the function libraries. */
  readonly functions: string;
}

export interface ListedKey {
  readonly database: number;
  /** The key name. A long name is truncated and ends with "...". */
  readonly name: string;
}

export const SUMS_BYTES = DIGEST_BUCKETS * 8;
/**
 * The maximum size of a key listing. A node does not send a longer one, and the comparison then reports no key names.
 */
export const LISTING_BYTES_MAX = 768 << 10;
/** A comparison names at most this many keys. */
const NAMED_KEYS_MAX = 10;
/** The target number of keys in a listing. It limits how many buckets are listed, but at least one always is. */
const LISTED_KEYS = 2000;
const RECORD_HEAD_BYTES = 16;

export function digestHeader(timeMs: number, listedBuckets: readonly number[]): Uint8Array {
  const header = new Uint8Array(8 + DIGEST_BUCKETS / 8);
  new DataView(header.buffer).setFloat64(0, timeMs, true);
  for (const bucket of listedBuckets) header[8 + (bucket >> 3)]! |= 1 << (bucket & 7);
  return header;
}

/** Returns some buckets in which the digests differ. */
export function bucketsToList(digests: readonly Digest[], keyCount: number): number[] {
  const most = Math.min(NAMED_KEYS_MAX, (LISTED_KEYS * DIGEST_BUCKETS) / keyCount);
  const buckets: number[] = [];
  for (let bucket = 0; bucket < DIGEST_BUCKETS && buckets.length < most; bucket++) {
    const sums = digests.map((digest) => digest.sums.slice(bucket * 8, bucket * 8 + 8));
    if (sums.some((sum) => sum !== sums[0])) buckets.push(bucket);
  }
  return buckets;
}

/** Returns some of the listed keys that differ, or that some node lacks. */
export function differingKeys(digests: readonly Digest[]): ListedKey[] {
  if (digests.some(({ listing }) => listing === OVERFLOW)) return [];
  const listings = digests.map(({ listing }) => keysByHash(listing));
  const found = new Map<string, ListedKey>();
  for (const [hash, key] of listings.flatMap((listing) => [...listing])) {
    if (listings.some((listing) => !listing.has(hash)))
      found.set(`${key.database} ${key.name}`, key);
  }
  return [...found.values()].slice(0, NAMED_KEYS_MAX);
}

/**
 * The placeholder for a listing that was too long. It cannot be confused with a real listing, because it is shorter
 * than any record.
 */
const OVERFLOW = "!";

/**
 * Collects the engine's digest output, which arrives in chunks. Discards the key listing if it exceeds
 * `LISTING_BYTES_MAX`.
 */
export class DigestCollector {
  private output = "";
  private hasOverflowed = false;

  add(bytes: Uint8Array): void {
    this.hasOverflowed ||= this.output.length + bytes.length > LISTING_BYTES_MAX + SUMS_BYTES;
    if (!this.hasOverflowed) this.output += latin1Text(bytes);
    else this.output = this.output.slice(-SUMS_BYTES) + latin1Text(bytes.subarray(-SUMS_BYTES));
  }

  end(functions: string): Digest {
    const listing = this.hasOverflowed ? OVERFLOW : this.output.slice(0, -SUMS_BYTES);
    return { sums: this.output.slice(-SUMS_BYTES), listing, functions };
  }
}

function keysByHash(listing: string): Map<string, ListedKey> {
  const bytes = latin1(listing);
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const keys = new Map<string, ListedKey>();
  for (let at = 0; at + RECORD_HEAD_BYTES <= listing.length;) {
    const length = view.getUint32(at + 12, true);
    const start = at + RECORD_HEAD_BYTES;
    const end = start + Math.min(length, DIGEST_KEY_BYTES_MAX);
    const name = listing.slice(start, end) + (length > DIGEST_KEY_BYTES_MAX ? "..." : "");
    keys.set(listing.slice(at, at + 8), { database: view.getUint32(at + 8, true), name });
    at = end;
  }
  return keys;
}
