import { fromByteText } from "../../base/bytes/bytes.ts";
import {
  historyEventsMax,
  keeperEventsMax,
  keeperPassingMs,
  slotEventsMergeMs,
} from "../../base/limits.ts";
import type { KeeperState } from "../../health/site.ts";
import { type EventList, type HistoryEvent, ownName } from "../../resp/history.ts";
import type { Clock } from "../clock.ts";

/**
 * The most recent events that a node or a sentinel has observed. The first event recorded is the start of the process.
 */
export class EventLog {
  /** The oldest first, with times of the steady clock. */
  private readonly events: HistoryEvent[] = [];

  constructor(private readonly clock: Pick<Clock, "steadyMs" | "wallOffsetMs">) {
    this.add("start", ownName);
  }

  add(kind: HistoryEvent["kind"], node: string, from: string | null = null, count = 0): void {
    this.push({ atMs: this.clock.steadyMs(), kind, node, from, count });
  }

  /** An outlook that has only a new count, or whose "next:" has become "now:", updates the last event. */
  addOutlook(state: KeeperState, bytes: string): void {
    const { events } = this;
    const outlook = { state, text: fromByteText(bytes) };
    const earlier = events.filter(({ kind }) => kind === "keeper");
    const last = earlier.at(-1);
    if (last?.outlook?.state === state && wordsOf(last.outlook.text) === wordsOf(outlook.text)) {
      events[events.indexOf(last)] = { ...last, outlook };
      return;
    }
    const atMs = this.clock.steadyMs();
    // Each failover and each start of a node brings several short waits.
    const wasWait = last?.outlook?.state === "waiting" || last?.outlook?.state === "forming";
    if (wasWait && atMs - last.atMs < keeperPassingMs) {
      events.splice(events.indexOf(last), 1);
      this.addOutlook(state, bytes);
      return;
    }
    if (earlier.length >= keeperEventsMax) events.splice(events.indexOf(earlier[0]!), 1);
    this.push({ atMs, kind: "keeper", node: ownName, from: null, count: 0, outlook });
  }

  /** Slots move one by one, so all that a node gets without a long break are one event. */
  addSlots(node: string, from: string, count: number): void {
    const sinceMs = this.clock.steadyMs() - slotEventsMergeMs;
    const index = this.events.findLastIndex(
      (event) => event.kind === "slots" && event.node === node && event.atMs >= sinceMs,
    );
    const [earlier] = index < 0 ? [] : this.events.splice(index, 1);
    const source = earlier === undefined || earlier.from === from ? from : null;
    this.add("slots", node, source, count + (earlier?.count ?? 0));
  }

  /** Returns the kind of the newest event about a node, among these kinds. */
  lastKind(node: string, kinds: readonly HistoryEvent["kind"][]): HistoryEvent["kind"] | undefined {
    return this.events.findLast((event) => event.node === node && kinds.includes(event.kind))?.kind;
  }

  list(): EventList {
    const wallMs = (steadyMs: number): number => Math.round(steadyMs + this.clock.wallOffsetMs);
    return {
      nowMs: wallMs(this.clock.steadyMs()),
      events: this.events.map((event) => ({ ...event, atMs: wallMs(event.atMs) })).reverse(),
    };
  }

  private push(event: HistoryEvent): void {
    this.events.push(event);
    if (this.events.length > historyEventsMax) this.events.shift();
  }
}

/** The numbers in names and addresses stay. */
function wordsOf(text: string): string {
  return text.replace(/(?<!\S)(?:\d+(?:\.\d+)?|(?:next|now)(?:,[^:;]*)?:)(?!\S)/g, "");
}
