/** What the tests of events share. */
import { decode } from "@msgpack/msgpack";
import { latin1 } from "../../../src/base/bytes/bytes.ts";
import type { HistoryEvent } from "../../../src/resp/history.ts";

/** `failover b a`, `slots b a 5`, the oldest first. A node's name for itself is `me`. */
export function eventLines(events: readonly HistoryEvent[]): string[] {
  const line = ({ kind, node, from, count }: HistoryEvent) =>
    [kind, node || "me", from === "" ? "me" : from, count].filter(Boolean).join(" ");
  return events.map(line).reverse();
}

/** Decodes a whole reply to HISTORY, which has one character for each byte. */
export const unpack = <Value>(text: string) =>
  decode(latin1(text.slice(text.indexOf("\n") + 1, -2))) as Value;

export function steppedClock() {
  const clock = { now: 1_000_000, wallOffsetMs: 0, steadyMs: () => clock.now };
  return clock;
}
