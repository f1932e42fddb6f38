/** Compares two payloads of DUMP. They must have equal bytes, except for parts that depend on order or time. */

import { streamParts } from "../stream-payload.ts";
import { TOLERANCE_MS } from "./moments.ts";

/** RDB types whose elements are in the order of a hash table: sets and hashes. */
const unorderedTypes = [2, 4];
const STREAM = 19;
const DAY_MS = 86_400_000;

export function samePayload(real: Buffer, atoll: Buffer): boolean {
  if (real[0] === STREAM && atoll[0] === STREAM) {
    const one = streamParts(real);
    const other = streamParts(atoll);
    // Only recent times come from the servers' clocks.
    const isSame = (timeMs: number, at: number): boolean =>
      Math.abs(timeMs - other.timesMs[at]!) <= (timeMs > Date.now() - DAY_MS ? TOLERANCE_MS : 0);
    return one.bytes.equals(other.bytes) && one.timesMs.every(isSame);
  }
  if (real.length !== atoll.length || real[0] !== atoll[0]) return false;
  return unorderedTypes.includes(real[0] ?? 0) || real.equals(atoll);
}
