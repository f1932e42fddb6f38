/** Reads the reply to HISTORY EVENTS. It may come from any release, or from something that is not Atoll at all. */

import { decode } from "@msgpack/msgpack";
import { latin1 } from "../../base/bytes/bytes.ts";
import { checkMessagePack } from "../../base/bytes/message-pack.ts";
import { eventListBytesMax, historyEventsMax, keeperTextBytesMax } from "../../base/limits.ts";
import { SLOT_COUNT } from "../../base/redis/hash-slot.ts";
import { keeperStates } from "../../health/site.ts";
import { type EventList, eventKinds, type HistoryEvent, ownName } from "../../resp/history.ts";
import type { Reply } from "../../resp/reply.ts";

/** An older event is a mistake, and might not even be a date. */
const ageMsMax = 100 * 365 * 86_400_000;
const limits = { depthMax: 8, elementsMax: 256 * historyEventsMax, allowsMaps: true };

/** Returns undefined if it is no list of events. Events of unknown kinds are left out. */
export function readEventList(reply: Reply | undefined): EventList | undefined {
  if (reply?.type !== "string" || reply.text.length > eventListBytesMax) return undefined;
  try {
    const bytes = latin1(reply.text);
    if (checkMessagePack(bytes, limits) !== undefined) return undefined;
    const { nowMs, events } = decode(bytes) as Record<string, unknown>;
    if (typeof nowMs !== "number" || !Array.isArray(events)) return undefined;
    return {
      nowMs,
      events: events.slice(0, historyEventsMax).filter((each) => isEvent(each, nowMs)),
    };
  } catch {
    return undefined;
  }
}

function isEvent(value: unknown, nowMs: number): boolean {
  const { atMs, kind, node, from, count, outlook } = (value ?? {}) as Record<string, unknown>;
  const isName = (name: unknown): boolean =>
    typeof name === "string" && /^[!-~]{0,300}$/.test(name);
  const isWithin = (number: unknown, least: number, most: number): boolean =>
    typeof number === "number" && number >= least && number <= most;
  return (
    typeof atMs === "number" &&
    isWithin(nowMs - atMs, 0, ageMsMax) &&
    eventKinds.some((known) => known === kind) &&
    (kind === "keeper" ? isOutlook(outlook) : outlook === undefined) &&
    isName(node) &&
    (from === null || isName(from)) &&
    // Slots may move to a node several times.
    isWithin(count, 0, SLOT_COUNT ** 2)
  );
}

function isOutlook(value: unknown): boolean {
  const { state, text } = (value ?? {}) as Record<string, unknown>;
  const isText = typeof text === "string" && text.length <= keeperTextBytesMax;
  return isText && keeperStates.some((known) => known === state);
}

/** Returns the events of the node at `address` by another clock, which shows `nowMs`. */
export function placeEvents(list: EventList, address: string, nowMs: number): HistoryEvent[] {
  const named = (name: string): string => (name === ownName ? address : name);
  return list.events.map(({ atMs, kind, node, from, count, outlook }) => ({
    atMs: nowMs - (list.nowMs - atMs),
    kind,
    node: named(node),
    from: from === null ? null : named(from),
    count,
    ...(outlook && { outlook: { state: outlook.state, text: outlook.text } }),
  }));
}
