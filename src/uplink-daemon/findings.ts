/**
 * Collects an uplink's current problems for the reporter. Any entry in `troubles` puts the uplink in the state
 * `failing`, whereas `warnings` can accompany any state.
 */

import { addressText } from "../base/net/address.ts";
import { type Cause, cause } from "../health/cause.ts";
import { remedy } from "../health/remedy.ts";
import { sharedBy } from "../health/uplink-text.ts";
import { evictsAnyKey } from "../uplink/centre.ts";
import { type Forwarder, keysMax } from "./forwarder.ts";
import {
  dataWarnings,
  failing,
  heldBack,
  type KeyRule,
  lacksGroups,
  visibleGroup,
} from "./key-causes.ts";
import type { UplinkOptions } from "./options.ts";

export interface Findings {
  /**
   * Problems that put the uplink in the state `failing`, most important first. All failing keys are summarized in one
   * cause.
   */
  readonly troubles: readonly Cause[];
  readonly warnings: readonly Cause[];
  readonly failingKeys: number;
}

export function findingsOf(forwarder: Forwarder, options: UplinkOptions, nowMs: number): Findings {
  const { centre, discovery, verifier } = forwarder;
  const keys = [...forwarder.keys.values()];
  const about = (rule: KeyRule): Cause[] => {
    const found = keys.filter((key) => rule(key, nowMs));
    const first = found[0] && rule(found[0], nowMs);
    return first ? [sharedBy(found.length, first)] : [];
  };
  const isOnline = centre.problem === undefined;
  const unreached: KeyRule = ({ peer }) => (isOnline ? peer?.trouble : undefined);
  const ofNode = keys.find((key) => unreached(key, nowMs))?.peer?.trouble;
  const unmatched = discovery.hasPassed ? [...discovery.unmatched] : [];
  const isSameServer = addressText(options.site.address) === addressText(options.centre.address);
  const troubles = [
    ...about(failing),
    ...(ofNode === undefined ? [] : [ofNode]),
    ...(keys.length > keysMax ? [cause("too-many-keys", { count: keysMax })] : []),
    ...unmatched
      .filter(isList)
      .map((subject) => cause("no-match", { subject }, remedy("split-patterns"))),
  ];
  const warnings = [
    ...dataWarnings.flatMap(about),
    ...policyWarnings(verifier.policies),
    ...(verifier.isSweepDelayed ? [cause("keys-unchecked", {}, remedy("recheck-keys"))] : []),
    ...(isSameServer ? [cause("centre-is-site", {})] : []),
    ...loopWarnings(discovery.looped),
    // A site that is filling up comes before the warnings about the outbox that an operator may choose to live with.
    ...about(heldBack),
    ...(discovery.hasPassed ? [...forwarder.unmatchedOutboxes] : []).map((subject) =>
      cause("outbox-no-match", { subject }, remedy("choose-outbox-keys")),
    ),
    ...forwarder.confirmer.warnings,
    ...about(lacksGroups),
    ...unmatched
      .filter((pattern) => !isList(pattern))
      .map((subject) => cause("no-match", { subject })),
    // Only the first warning is reported to the centre. This warning comes last because it involves no data loss and
    // may persist for years.
    ...about(visibleGroup),
  ];
  const failingKeys =
    troubles.length && keys.filter((key) => failing(key, nowMs) ?? unreached(key, nowMs)).length;
  return { troubles, warnings, failingKeys };
}

/** Returns a warning if one of these values of `maxmemory-policy` lets the centre evict any key. */
export function policyWarnings(policies: readonly string[]): Cause[] {
  const policy = policies.find(evictsAnyKey);
  if (policy === undefined) return [];
  return [cause("centre-evicts", { policy }, remedy("stop-centre-evictions"))];
}

function loopWarnings(looped: ReadonlySet<string>): Cause[] {
  const [subject] = looped;
  if (subject === undefined) return [];
  return [sharedBy(looped.size, cause("forwarding-loop", { subject }, remedy("narrow-patterns")))];
}

/**
 * Whether the pattern looks like several patterns separated by spaces. It is still treated as one pattern, because key
 * names may contain spaces, and splitting `room *` would send every key.
 */
function isList(pattern: string): boolean {
  return /\S\s+\S/.test(pattern);
}
