/** The status line of `atoll up`, which is also the last line of `atoll status`. */
import { megabytes } from "../../base/text/megabytes.ts";
import { keyCountOf } from "../../deployment/fleet.ts";
import { infoNumber, infoParts, infoText } from "../../resp/info-fields.ts";
import type { Layout } from "./layout.ts";
import { SENTINEL_SETUP } from "./options.ts";
import type { NodeReading } from "./probe.ts";

export interface Summary {
  /** It changes only on events. */
  readonly health: string;
  readonly load: string;
  readonly isOk: boolean;
}

type Readings = readonly (NodeReading | undefined)[];

/** `readings` are in the order of the ports. */
export function summarize(layout: Layout, readings: Readings): Summary {
  const up = readings.filter((each) => each !== undefined);
  const {
    primary: primaries = [],
    replica: replicas = [],
    sentinel: sentinels = [],
  } = Object.groupBy(up, ({ facts }) => facts.role);
  const unlinked = replicas.filter((each) => !isLinked(each)).length;
  const down = readings.length - up.length;
  const copies = `${replicas.length} replicas${unlinked > 0 ? ` (${unlinked} not in sync)` : ""}`;
  const loss = down > 0 ? `, ${down} down` : "";
  const isDamaged = up.some(({ facts }) => facts.damage !== undefined);
  const summary = (text: string, isOk: boolean): Summary => ({
    health: isDamaged ? `${text} | at risk: run atoll verify` : text,
    load: loadText(up, primaries),
    isOk: isOk && down === 0 && !isDamaged,
  });
  if (layout.sentinel) {
    const { state, primary = "unknown" } = sentinelState(layout, readings);
    const members = `primary ${primary}, ${copies}, ${sentinels.length} sentinels${loss}`;
    return summary(
      `${SENTINEL_SETUP.name} ${state} | ${members}`,
      state === "ok" && unlinked === 0,
    );
  }
  const [first = "down", other] = new Set(up.map(({ cluster }) => cluster.state ?? "unknown"));
  const state = other === undefined ? first : "inconsistent";
  const slots = up.length === 0 ? 0 : Math.min(...up.map(({ cluster }) => cluster.slotsOk));
  return summary(
    `cluster ${state} | ${primaries.length} primaries, ${copies}${loss} | ${slots} slots`,
    state === "ok",
  );
}

/** Keys and operations are those of the primaries, because replicas only repeat them. */
function loadText(all: readonly NodeReading[], primaries: readonly NodeReading[]): string {
  const keys = primaries.reduce((sum, each) => sum + keyCountOf(each), 0);
  const operations = primaries.reduce((sum, each) => sum + each.operationsPerSecond, 0);
  const bytes = all.reduce((sum, { facts }) => sum + facts.memoryBytes, 0);
  return `${keys} keys | ${operations} ops/s | ${megabytes(bytes)}`;
}

/** Always true for a primary. */
export function isLinked({ facts }: NodeReading): boolean {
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

export function watchOf({ info, facts }: NodeReading): Watch | undefined {
  const count = infoNumber(info, "sentinel_masters") ?? 0;
  const all = Array.from({ length: count }, (_, at) => infoParts(infoText(info, `master${at}`)));
  const parts = all.find((each) => each.get("name") === SENTINEL_SETUP.name);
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
  { host, port, replicas }: Layout,
  readings: Readings,
): { state: "ok" | "unprotected" | "inconsistent" | "down"; primary: string | undefined } {
  const { quorum, sentinels } = SENTINEL_SETUP;
  const watches = readings.flatMap((each) => (each && watchOf(each)) ?? []);
  const working = readings.flatMap((each, index) =>
    each?.facts.role === "primary" ? `${host}:${port + index}` : [],
  );
  const named = new Set(watches.map(({ address }) => address));
  const [primary = working[0]] = named;
  if (named.size > 1 || working.length > 1) return { state: "inconsistent", primary };
  if (primary === undefined || working[0] !== primary) return { state: "down", primary };
  const able = watches.filter(({ state }) => state === "ok");
  const knowAll = watches.every((each) => each.sentinels >= sentinels && each.replicas >= replicas);
  const hasReplica = readings.some((each) => each?.facts.link?.state === "up");
  return { state: able.length >= quorum && knowAll && hasReplica ? "ok" : "unprotected", primary };
}
