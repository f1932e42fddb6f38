/**
 * Derives the state shown in the status line of `atoll up` and `atoll status --dir` from one poll of each node in a
 * fixed list. These states are separate from the verdicts of `judge.ts`, because scripts match them, and `atoll up`
 * needs them before the nodes know each other.
 */
import type { ClusterFacts } from "../resp/cluster-info.ts";
import { infoNumber, infoParts, infoText } from "../resp/info-fields.ts";
import type { NodeFacts } from "./fleet.ts";

export interface RosterReading {
  readonly info: string;
  readonly facts: NodeFacts;
  readonly cluster: ClusterFacts;
}

/** A node that has not answered has no reading. */
type Readings = readonly (RosterReading | undefined)[];

/** What a Sentinel setup should consist of. */
export interface SentinelRoster {
  readonly name: string;
  readonly quorum: number;
  readonly sentinels: number;
  readonly replicas: number;
  /** In the order of the readings. */
  readonly addresses: readonly string[];
}

export function judgeClusterRoster(readings: Readings): {
  state: string;
  slots: number;
  isOk: boolean;
} {
  const views = readings.flatMap((each) => each?.cluster ?? []);
  const [first = "down", other] = new Set(views.map(({ state }) => state ?? "unknown"));
  const state = other === undefined ? first : "inconsistent";
  const slots = views.length === 0 ? 0 : Math.min(...views.map(({ slotsOk }) => slotsOk));
  return { state, slots, isOk: state === "ok" && isIntact(readings) };
}

export function judgeSentinelRoster(
  roster: SentinelRoster,
  readings: Readings,
): { state: string; primary: string | undefined; isOk: boolean } {
  const { state, primary } = sentinelState(roster, readings);
  const areLinked = readings.every((each) => each !== undefined && isLinked(each));
  return { state, primary, isOk: state === "ok" && areLinked && isIntact(readings) };
}

export function hasDamage(readings: Readings): boolean {
  return readings.some((each) => each?.facts.damage !== undefined);
}

function isIntact(readings: Readings): boolean {
  return !readings.includes(undefined) && !hasDamage(readings);
}

/** Always true for a primary. */
export function isLinked({ facts }: RosterReading): boolean {
  return (facts.link?.state ?? "up") === "up";
}

/** What a sentinel says about the primary. */
export interface Watch {
  /** `ok`, `sdown`, `odown` or `tilt`. */
  readonly state: string;
  readonly address: string;
  readonly replicas: number;
  readonly sentinels: number;
}

export function watchOf({ info, facts }: RosterReading, name: string): Watch | undefined {
  const count = infoNumber(info, "sentinel_masters") ?? 0;
  const all = Array.from({ length: count }, (_, at) => infoParts(infoText(info, `master${at}`)));
  const parts = all.find((each) => each.get("name") === name);
  if (parts === undefined) return undefined;
  return {
    state: facts.isTilted ? "tilt" : (parts.get("status") ?? ""),
    address: parts.get("address") ?? "",
    replicas: Number(parts.get("slaves")),
    sentinels: Number(parts.get("sentinels")),
  };
}

/** `ok`: the primary works, and would be replaced. `unprotected`: it works, but no failover would follow. */
function sentinelState(
  { name, quorum, sentinels, replicas, addresses }: SentinelRoster,
  readings: Readings,
): { state: "ok" | "unprotected" | "inconsistent" | "down"; primary: string | undefined } {
  const watches = readings.flatMap((each) => (each && watchOf(each, name)) ?? []);
  const working = addresses.filter((_, index) => readings[index]?.facts.role === "primary");
  const named = new Set(watches.map(({ address }) => address));
  const [primary = working[0]] = named;
  if (named.size > 1 || working.length > 1) return { state: "inconsistent", primary };
  if (primary === undefined || working[0] !== primary) return { state: "down", primary };
  const able = watches.filter(({ state }) => state === "ok");
  const knowAll = watches.every((each) => each.sentinels >= sentinels && each.replicas >= replicas);
  const hasReplica = readings.some((each) => each?.facts.link?.state === "up");
  return { state: able.length >= quorum && knowAll && hasReplica ? "ok" : "unprotected", primary };
}
