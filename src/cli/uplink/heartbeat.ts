/**
 * Chooses the keys that show whether a node of the centre still has what it has confirmed.
 *
 * A server that loses writes loses the last ones before that moment. The very last one went to a key that was written since
 * the previous heartbeat, or to the last key written before it. So it is enough to ask for these keys, however many are idle.
 */

import { dayMs } from "../../base/text/duration.ts";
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

/** Eviction can take any key. So each heartbeat also checks those whose last check is oldest, enough to reach all in a day. */
export function keysInTurn(keys: readonly Key[], heartbeatMs: number): Key[] {
  return keys
    .filter(({ check }) => check !== "full")
    .sort((one, other) => one.checkedMs - other.checkedMs)
    .slice(0, Math.ceil((keys.length * heartbeatMs) / dayMs));
}
