/**
 * Asks the centre now and then whether it still has what it has confirmed. That also keeps an idle connection open in
 * routers, and finds a dead one.
 *
 * A centre that loses writes loses the last ones before that moment. That write is either of a key that was written since the
 * last beat, or the last before that beat. So these keys are enough to ask for.
 */

import type { Connection } from "./connection.ts";
import type { Key } from "./key.ts";

export function keysToAsk(keys: Iterable<Key>, connection: Connection, lastBeatMs: number): Key[] {
  const asked: Key[] = [];
  let lastBefore: Key | undefined;
  for (const key of keys) {
    if (key.connection !== connection || !key.track.isVerified) continue;
    if (key.writtenMs > lastBeatMs) asked.push(key);
    else if (key.writtenMs >= (lastBefore?.writtenMs ?? 0)) lastBefore = key;
  }
  return lastBefore === undefined ? asked : [...asked, lastBefore];
}
