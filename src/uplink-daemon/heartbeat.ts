/**
 * Chooses the keys that the verifier checks in each heartbeat, to detect whether a node of the centre has lost writes
 * that it had confirmed.
 *
 * A server that loses writes always loses its most recent ones. The latest lost write went either to a key written
 * since the previous heartbeat, or to the last key written before that heartbeat. Checking these keys is therefore
 * enough, no matter how many other keys are idle.
 */

import { dayMs } from "../base/text/duration.ts";
import type { Key } from "./key.ts";

export function keysToAsk(keys: readonly Key[], lastBeatMs: number): Key[] {
  const asked: Key[] = [];
  let lastBefore: Key | undefined;
  for (const key of keys) {
    if (key.writtenMs > lastBeatMs) asked.push(key);
    else if (key.writtenMs >= (lastBefore?.writtenMs ?? 0)) lastBefore = key;
  }
  return lastBefore === undefined ? asked : [...asked, lastBefore];
}

/**
 * The centre can evict any key, so each heartbeat also checks the keys that have gone unchecked the longest. Returns
 * enough of them to cover all keys in a day.
 */
export function keysInTurn(keys: readonly Key[], heartbeatMs: number): Key[] {
  return keys
    .filter(({ check }) => check !== "full")
    .sort((one, other) => one.checkedMs - other.checkedMs)
    .slice(0, Math.ceil((keys.length * heartbeatMs) / dayMs));
}
