/** The status line of `atoll up`, which is also the last line of `atoll status`. */
import type { Layout } from "./layout.ts";
import { SENTINEL_SETUP } from "./options.ts";
import { describeHealth, describeLoad, type NodeReading, sumStatus } from "./status.ts";

export interface Summary {
  /** It changes only on events. */
  readonly health: string;
  readonly load: string;
  readonly isOk: boolean;
}

type Readings = readonly (NodeReading | undefined)[];

/** `readings` are in the order of the ports. */
export function summarize(layout: Layout, readings: Readings): Summary {
  const sum = sumStatus(readings);
  const load = describeLoad(sum);
  if (readings.some((each) => each?.fault !== undefined))
    return { health: `${describeHealth(sum)} | at risk: run atoll verify`, load, isOk: false };
  if (!layout.sentinel)
    return { health: describeHealth(sum), load, isOk: sum.state === "ok" && sum.down === 0 };
  const { state, primary } = sentinelState(layout, readings);
  const sentinels = readings.filter((each) => each?.role === "sentinel").length;
  const lag = sum.unlinked > 0 ? ` (${sum.unlinked} not in sync)` : "";
  const loss = sum.down > 0 ? `, ${sum.down} down` : "";
  return {
    health: `${SENTINEL_SETUP.name} ${state} | primary ${primary ?? "unknown"}, ${sum.replicas} replicas${lag}, ${sentinels} sentinels${loss}`,
    load,
    isOk: state === "ok" && sum.down === 0 && sum.unlinked === 0,
  };
}

/** `ok`: the primary works, and would be replaced. `unprotected`: it works, but no failover would follow. */
export function sentinelState(
  { host, port, replicas }: Layout,
  readings: Readings,
): { state: "ok" | "unprotected" | "inconsistent" | "down"; primary: string | undefined } {
  const { quorum, sentinels } = SENTINEL_SETUP;
  const watches = readings.flatMap((each) => each?.watch ?? []);
  const working = readings.flatMap((each, index) =>
    each?.role === "primary" ? `${host}:${port + index}` : [],
  );
  const named = new Set(watches.map(({ address }) => address));
  const [primary = working[0]] = named;
  if (named.size > 1 || working.length > 1) return { state: "inconsistent", primary };
  if (primary === undefined || working[0] !== primary) return { state: "down", primary };
  const able = watches.filter(({ state }) => state === "ok");
  const knowAll = watches.every((each) => each.sentinels >= sentinels && each.replicas >= replicas);
  const hasReplica = readings.some((each) => each?.role === "replica" && each.isLinked);
  return { state: able.length >= quorum && knowAll && hasReplica ? "ok" : "unprotected", primary };
}
