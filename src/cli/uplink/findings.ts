/**
 * Collects an uplink's current problems for the reporter. Any entry in `troubles` puts the uplink in the state
 * `failing`, whereas `warnings` can accompany any state.
 */
import { addressText } from "../../base/net/address.ts";
import { type Forwarder, keysMax } from "./forwarder.ts";
import type { Key } from "./key.ts";
import { evictsAnyKey, isList, reasons } from "./messages.ts";
import type { UplinkOptions } from "./options.ts";
import type { Servers } from "./servers.ts";

/** A key is reported as failing after this many consecutive failures. */
const failuresMin = 2;
const shownKeyLengthMax = 80;

export interface Findings {
  /**
   * Problems that put the uplink in the state `failing`, most important first. All failing keys are summarized in one
   * message.
   */
  readonly troubles: readonly string[];
  readonly warnings: readonly string[];
  readonly failingKeys: number;
}

export function findingsOf(forwarder: Forwarder, options: UplinkOptions, nowMs: number): Findings {
  const { centre, discovery, verifier } = forwarder;
  const keys = [...forwarder.keys.values()];
  const about = (reasonOf: (key: Key) => string | false | undefined): string[] => {
    const found = keys.filter(reasonOf);
    const [first] = found;
    return first ? [aboutKeys(first.track.source.key, found.length, `${reasonOf(first)}`)] : [];
  };
  const unmatched = discovery.hasPassed ? [...discovery.unmatched] : [];
  const [looped] = discovery.looped;
  const policy = verifier.policies.find(evictsAnyKey);
  const isSameServer = addressText(options.site.address) === addressText(options.centre.address);
  const troubles = [
    ...about((key) => troubleOf(key, centre, nowMs)),
    ...(keys.length > keysMax
      ? [`more than ${keysMax} keys match the patterns, and further keys are not sent`]
      : []),
    ...unmatched.filter(isList).map(reasons.unmatched),
  ];
  const warnings = [
    ...about(({ track }) => track.isShrinking && reasons.shrinking),
    ...about(({ track }) => track.copy.unmetLimit === "unread" && reasons.unread),
    ...about(({ track }) => track.copy.unmetLimit === "denied" && reasons.retentionDenied),
    ...about(({ track }) => track.hasVanished && reasons.vanished(track.copy)),
    ...about(({ rival }) => rival && !rival.isLive && nowMs < rival.untilMs && reasons.formerRival),
    ...about(({ track: { stamps } }) => stamps.refusal && reasons.unsaved(stamps.refusal)),
    ...about(({ track: { copy } }) => copy.renumberedTo && reasons.renumbered(copy)),
    ...about(
      ({ erasures }) =>
        erasures && erasures.count > 1 && nowMs < erasures.untilMs && erasures.reason,
    ),
    ...(policy === undefined ? [] : [reasons.policy(policy)]),
    ...(verifier.isSweepDelayed ? [reasons.unchecked] : []),
    ...(isSameServer ? [reasons.sameServer] : []),
    ...(looped === undefined ? [] : [aboutKeys(looped, discovery.looped.size, reasons.loop)]),
    ...about(({ track }) => track.outbox?.lacksGroups && reasons.lacksGroups),
    ...about(({ track: { outbox } }) => outbox?.heldBy && reasons.heldBack(outbox.heldBy)),
    ...unmatched.filter((pattern) => !isList(pattern)).map(reasons.unmatched),
    // Only the first warning is reported to the centre. This warning comes last because it involves no data loss and
    // may persist for years.
    ...about(({ track }) => track.source.place === "denied" && reasons.visibleGroup),
  ];
  const failingKeys = troubles.length && keys.filter((key) => troubleOf(key, centre, nowMs)).length;
  return { troubles, warnings, failingKeys };
}

export function aboutKeys(first: string, count: number, reason: string): string {
  return `${shownKey(first)}${count > 1 ? `, and ${count - 1} more` : ""}: ${reason}`;
}

export function shownKey(name: string): string {
  return name.slice(0, shownKeyLengthMax);
}

function troubleOf(key: Key, centre: Servers, nowMs: number): string | undefined {
  const { track, failure, peer, rival } = key;
  if (failure !== undefined && failure.count >= failuresMin)
    return `at the ${failure.end}: ${failure.reason}`;
  if (rival?.isLive && nowMs < rival.untilMs) return `at the centre: ${reasons.rival}`;
  if (track.evicted > 0) return `at the centre: ${reasons.evicted(track.copy)}`;
  if (track.outbox?.problem)
    return `at the site: the outbox does not work: ${track.outbox.problem}`;
  return centre.problem === undefined ? peer?.trouble : undefined;
}
