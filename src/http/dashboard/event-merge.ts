/** Merges the event histories of several nodes into one list for the dashboard. */

import { catchUpMs, historyEventsMax, sameEventMs } from "../../base/limits.ts";
import { splitAddress } from "../../base/net/address.ts";
import type { HistoryEvent } from "../../resp/history.ts";

/** The events of one node, with addresses of the fleet and times of one clock. */
export interface Testimony {
  readonly address: string;
  readonly startedMs: number;
  readonly events: readonly HistoryEvent[];
}

/** Returns the one that has run longest, and so knows most of what happened before this node's start. */
export function eldestOf<Each extends Testimony>(others: readonly Each[]): Each | undefined {
  return others
    .filter(({ events }) => events.length > 0)
    .reduce<Each | undefined>(
      (best, each) => (best && best.startedMs <= each.startedMs ? best : each),
      undefined,
    );
}

/** Returns the events, the newest first. */
export function mergeEvents(
  own: Testimony,
  others: readonly Testimony[],
  isCluster: boolean,
): HistoryEvent[] {
  const all = [own, ...others];
  const isGossip = ({ kind }: HistoryEvent): boolean =>
    isCluster && kind !== "start" && kind !== "full-sync" && kind !== "keeper";
  const byAddress = new Map(all.map((each) => [each.address, each]));
  const firstHand = all.flatMap(({ address, events }) =>
    events.filter(
      (event) =>
        !isGossip(event) &&
        event.kind !== "keeper" &&
        (event.node === address || !isToldBy(byAddress.get(event.node), event)),
    ),
  );
  const gossip = mergeGossip(
    own,
    own.events.filter(isGossip),
    eldestOf(others)?.events.filter(isGossip) ?? [],
  );
  return [...firstHand, ...gossip, ...mergeOutlooks(own, others)]
    .sort((left, right) => right.atMs - left.atMs)
    .slice(0, historyEventsMax);
}

/** All boxes tell their nodes the same, so one node's list is enough. But only its own nodes notice a silent box. */
function mergeOutlooks(own: Testimony, others: readonly Testimony[]): HistoryEvent[] {
  const isSilence = ({ outlook }: HistoryEvent): boolean => outlook?.state === "absent";
  const earlier = eldestOf(others)?.events.filter(({ atMs }) => atMs < own.startedMs) ?? [];
  const told = [...own.events, ...earlier].filter((it) => it.kind === "keeper" && !isSilence(it));
  const silences = [own, ...others].flatMap(({ events }) => events.filter(isSilence));
  const hostOf = ({ node }: HistoryEvent): string => splitAddress(node).host;
  const isSame = (left: HistoryEvent, right: HistoryEvent): boolean =>
    hostOf(left) === hostOf(right) && Math.abs(left.atMs - right.atMs) <= sameEventMs;
  return [...told, ...silences.filter((it) => silences.find((each) => isSame(each, it)) === it)];
}

/** Both sides note a full synchronization: the primary when it has sent the data, the replica when it has loaded it. */
function isToldBy(replica: Testimony | undefined, event: HistoryEvent): boolean {
  if (replica === undefined || replica.startedMs > event.atMs + sameEventMs) return false;
  return replica.events.some(
    ({ kind, node, atMs }) =>
      kind === event.kind && node === event.node && atMs > event.atMs - sameEventMs,
  );
}

/**
 * All nodes see the same by gossip, at slightly different times. So one witness is enough, and only for what this node
 * cannot know: the time before its start, and its own absence. What it learns as it catches up has happened earlier.
 */
function mergeGossip(
  own: Testimony,
  seen: readonly HistoryEvent[],
  witnessed: readonly HistoryEvent[],
): HistoryEvent[] {
  const caughtUpMs = own.startedMs + catchUpMs;
  const isAbsence = ({ kind, node }: HistoryEvent): boolean =>
    node === own.address && (kind === "failure" || kind === "return" || kind === "join");
  const added = witnessed.filter((event) => event.atMs < caughtUpMs || isAbsence(event));
  const unmatched = new Set(added);
  const isKnown = (event: HistoryEvent): boolean => {
    if (event.atMs > caughtUpMs + sameEventMs) return false;
    const twin = added.find(
      (other) => unmatched.has(other) && other.kind === event.kind && other.node === event.node,
    );
    return twin !== undefined && unmatched.delete(twin);
  };
  return [...added, ...seen.filter((event) => !isKnown(event))];
}
