/** The status line of `atoll up`, which `atoll status` also prints. */
import { splitAddress } from "../../base/net/address.ts";
import { bytesText } from "../../base/text/format.ts";
import { isOutOfSync } from "../../deployment/findings/conditions.ts";
import { keyCountOf } from "../../deployment/fleet.ts";
import {
  hasDamage,
  isLinked,
  judgeClusterRoster,
  judgeSentinelRoster,
} from "../../deployment/roster.ts";
import type { Report } from "../status/report.ts";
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

/** Returns true for a replica that is not in sync. Only the report knows whether a link that seems up is cut off. */
export function isLagging(reading: NodeReading, port: number, report?: Report): boolean {
  const node = report?.fleet?.nodes.find(({ address }) => splitAddress(address).port === port);
  return !isLinked(reading) || (node !== undefined && isOutOfSync(node));
}

/** `readings` are in the order of the ports. The report's verdict may be down, although the nodes are all ok. */
export function summarize(layout: Layout, readings: Readings, report?: Report): Summary {
  const up = readings.filter((each) => each !== undefined);
  const {
    primary: primaries = [],
    replica: replicas = [],
    sentinel: sentinels = [],
  } = Object.groupBy(up, ({ facts }) => facts.role);
  const unlinked = readings.filter(
    (each, index) => each !== undefined && isLagging(each, layout.port + index, report),
  ).length;
  const down = readings.length - up.length;
  const copies = `${replicas.length} replicas${unlinked > 0 ? ` (${unlinked} not in sync)` : ""}`;
  const loss = down > 0 ? `, ${down} down` : "";
  const shown = (state: string): string =>
    report?.verdict === "down" && down === 0 && state === "ok" ? "down" : state;
  const summary = (text: string, isOk: boolean): Summary => ({
    health: hasDamage(readings) ? `${text} | at risk: run atoll verify` : text,
    load: loadText(up, primaries),
    isOk,
  });
  if (layout.sentinel) {
    const addresses = readings.map((_, index) => `${layout.host}:${layout.port + index}`);
    const roster = { ...SENTINEL_SETUP, replicas: layout.replicas, addresses };
    const { state, primary = "unknown", isOk } = judgeSentinelRoster(roster, readings);
    const members = `primary ${primary}, ${copies}, ${sentinels.length} sentinels${loss}`;
    return summary(`${SENTINEL_SETUP.name} ${shown(state)} | ${members}`, isOk);
  }
  const { state, slots, isOk } = judgeClusterRoster(readings);
  return summary(
    `cluster ${shown(state)} | ${primaries.length} primaries, ${copies}${loss} | ${slots} slots`,
    isOk,
  );
}

/** Keys and operations are those of the primaries, because replicas only repeat them. */
function loadText(all: readonly NodeReading[], primaries: readonly NodeReading[]): string {
  const keys = primaries.reduce((sum, each) => sum + keyCountOf(each), 0);
  const operations = primaries.reduce((sum, each) => sum + each.operationsPerSecond, 0);
  const bytes = all.reduce((sum, { facts }) => sum + facts.memoryBytes, 0);
  return `${keys} keys | ${operations} ops/s | ${bytesText(bytes)}`;
}
