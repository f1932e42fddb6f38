/**
 * Selects the servers and sentinels that belong to one monitored primary, and provides the wording helpers that the
 * Sentinel health rules share.
 */
import { addressText } from "../../../base/net/address.ts";
import { remedy } from "../../../health/remedy.ts";
import type { Fleet, NodeFacts } from "../../fleet.ts";
import {
  at,
  distinct,
  type Group,
  keyOf,
  type Place,
  type SentinelView,
  type ServerSetup,
  type Unasked,
} from "../../groups.ts";
import type { Finding, FindingCode, RemedyFor } from "../finding.ts";

export interface Located {
  readonly place: Place;
}

export interface Answering extends Located {
  readonly facts: NodeFacts;
  readonly setup: ServerSetup | undefined;
}

export interface Watched {
  readonly name: string;
  readonly isThorough: boolean;
  /** There is at least one. */
  readonly sentinels: readonly SentinelView[];
  readonly answeringSentinels: readonly Answering[];
  readonly unaskedSentinels: readonly Unasked[];
  readonly servers: readonly Answering[];
  readonly unaskedServers: readonly Unasked[];
  /** The members that sentinels are in contact with, although they cannot be reached from here. */
  readonly outOfReach: readonly Located[];
}

export function watchedOf(
  { nodes, isThorough = false }: Fleet,
  { name, views, unasked }: Group,
): Watched {
  const byPlace = new Map(nodes.map((node) => [node.place && keyOf(node.place), node]));
  const answering = (named: readonly Located[]): Answering[] =>
    distinct(named).flatMap(({ place }) => {
      const { facts, setup } = byPlace.get(keyOf(place)) ?? {};
      return facts ? { place, facts, setup } : [];
    });
  const missing = (named: readonly Located[]): Unasked[] =>
    distinct(named).flatMap(({ place }) => {
      const problem = byPlace.get(keyOf(place))?.problem;
      return problem ? { place, ...problem } : [];
    });
  const servers = views.flatMap(({ primary, replicas }) => [primary, ...replicas]);
  const peersWithoutViews = isThorough ? [] : views.flatMap(({ peers }) => peers);
  return {
    name,
    isThorough,
    sentinels: views,
    answeringSentinels: answering([...views, ...peersWithoutViews]),
    unaskedSentinels: [...unasked, ...missing(peersWithoutViews)],
    servers: answering(servers),
    unaskedServers: missing(servers),
    outOfReach: nodes.flatMap(({ place, reachedBy }) => (place && reachedBy ? { place } : [])),
  };
}

/** These mean that clients suffer now, whether or not a failover would succeed. */
const outageCodes: readonly FindingCode[] = [
  "primary-down",
  "silent-primary",
  "no-primary",
  "primary-disputed",
];

export function finding<Code extends FindingCode>(
  code: Code,
  subjects: readonly Located[],
  failover: NonNullable<Finding["failover"]>,
  text: string,
  ...remedies: NoInfer<RemedyFor<Code>>[]
): Finding<Code> {
  const severity = outageCodes.includes(code) ? "bad" : "warning";
  return {
    severity,
    code,
    failover,
    text,
    remedies,
    nodes: subjects.map(({ place }) => addressText(place)),
  };
}

/** The dashboard has one remark for all nodes that refuse its visitor. */
export function notAsked(
  { isThorough, outOfReach }: Watched,
  noun: "Server" | "Sentinel",
  unasked: Unasked | undefined,
  isPrimary = false,
): Finding[] {
  if (unasked === undefined || (unasked.code === "denied" && !isThorough)) return [];
  if (at(outOfReach, unasked.place) !== undefined) {
    const text =
      `${noun} ${addressText(unasked.place)} cannot be reached from here, ` +
      "but sentinels are in contact with it.";
    return [finding("out-of-reach", [unasked], "unknown", text, remedy("ask-from-inside"))];
  }
  const silentCode = isPrimary && isThorough ? "silent-primary" : "silent";
  const codes = {
    silent: silentCode,
    denied: "denied",
    remote: "unchecked",
    stranger: "sentinel-stranger",
  } as const;
  const text = `${noun} ${addressText(unasked.place)}: ${unasked.text.replace(/\.$/, "")}.`;
  if (unasked.obstacle === "script")
    return [finding(silentCode, [unasked], "unknown", text, remedy("stop-busy-script"))];
  return [finding(codes[unasked.code], [unasked], "unknown", text)];
}

/** Returns "a", "a and b" or "a, b and c". */
export function allListed(words: readonly string[], last: "and" | "or" = "and"): string {
  const unique = [...new Set(words)];
  return [unique.slice(0, -1).join(", "), unique.at(-1)].filter(Boolean).join(` ${last} `);
}

export function labels(members: readonly Located[]): string {
  return allListed(members.map(({ place }) => addressText(place)));
}

/** Returns "Sentinel a has" or "Sentinels a and b have". */
export function sentinelsThat(all: readonly Located[], one: string, several: string): string {
  return all.length === 1
    ? `Sentinel ${labels(all)} ${one}`
    : `Sentinels ${labels(all)} ${several}`;
}
