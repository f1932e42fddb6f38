/** Compares two payloads of DUMP. They must have equal bytes, except for parts that depend on order or time. */

import { withoutEntriesRead } from "../stream-payload.ts";

/** RDB types whose elements are in the order of a hash table: sets and hashes. */
const unorderedTypes = [2, 4];
const STREAM = 19;

export function samePayload(real: Buffer, atoll: Buffer): boolean {
  if (real[0] === STREAM && atoll[0] === STREAM) {
    return withoutMoment(withoutEntriesRead(real)) === withoutMoment(withoutEntriesRead(atoll));
  }
  if (real.length !== atoll.length || real[0] !== atoll[0]) return false;
  return unorderedTypes.includes(real[0] ?? 0) || real.equals(atoll);
}

/**
 * Returns a stream's payload without the low bytes of recent times (deliveries, consumers), and without the checksum.
 */
function withoutMoment(payload: Buffer): string {
  const text = payload.toString("latin1");
  const now = Buffer.alloc(8);
  now.writeBigInt64LE(BigInt(Date.now()));
  const high = now.toString("latin1", 3);
  return text
    .slice(0, -8)
    .split(high)
    .map((part, at, parts) => (at + 1 < parts.length ? part.slice(0, -3) : part))
    .join("now");
}
