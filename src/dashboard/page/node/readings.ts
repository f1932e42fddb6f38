/** Parses a node's INFO replies, and derives chart points from them for nodes that keep no history of their own. */

import type { RateName, SeriesName } from "../../../resp/history.ts";
import { infoParts, infoSections } from "../../../resp/info-fields.ts";

export interface Reading {
  /** By the browser's clock. */
  readonly atMs: number;
  /** Title and fields, in the node's order. */
  readonly sections: readonly (readonly [string, readonly (readonly [string, string])[]])[];
  readonly fields: ReadonlyMap<string, string>;
}

export type Values = Readonly<Partial<Record<SeriesName, number | null>>>;

export interface Point {
  /** By the browser's clock. */
  readonly atMs: number;
  /** None at a gap. */
  readonly values: Values;
}

export const readingEveryMs = 2000;
/** One hour. */
export const pointsMax = 1800;

export function parseReading(text: string, atMs: number): Reading {
  const sections = infoSections(text).map(([title, fields]) => [title, [...fields]] as const);
  return { atMs, sections, fields: new Map(sections.flatMap(([, fields]) => fields)) };
}

/** Returns the sum of the fields; null if the node lacks one. */
export function numberOf({ fields }: Reading, ...names: readonly string[]): number | null {
  const sum = names.reduce((total, name) => total + Number(fields.get(name) || Number.NaN), 0);
  return Number.isFinite(sum) ? sum : null;
}

export const diskFields = ["disk_written_aof", "disk_written_rdb", "disk_written_nodes_conf"];

const counters: Readonly<Record<RateName, readonly string[]>> = {
  commands: ["total_commands_processed"],
  hits: ["keyspace_hits"],
  misses: ["keyspace_misses"],
  evictions: ["evicted_keys"],
  processorSeconds: ["used_cpu_sys", "used_cpu_user"],
  inputBytes: ["total_net_input_bytes"],
  outputBytes: ["total_net_output_bytes"],
  diskBytes: diskFields,
};

/** Rates need an earlier reading, from after the last restart and the last reset of the counters. */
export function valuesOf(now: Reading, before: Reading | undefined): Values {
  const growth = (...names: readonly string[]): number | null => {
    const first = before && numberOf(before, ...names);
    const last = numberOf(now, ...names);
    return first == null || last === null || last < first ? null : last - first;
  };
  const isSameRun = before?.fields.get("run_id") === now.fields.get("run_id");
  // The node's clock is not disturbed by the way here.
  const seconds = (growth("server_time_usec") ?? (now.atMs - (before?.atMs ?? 0)) * 1000) / 1e6;
  const rates = Object.entries(counters).map(([name, fields]) => {
    const grown = growth(...fields);
    return [name, isSameRun && grown !== null && seconds > 0 ? grown / seconds : null];
  });
  const databases = now.sections.find(([title]) => title === "Keyspace")?.[1];
  const keysIn = (line: string): number => Number(infoParts(line).get("keys") ?? 0);
  return {
    ...Object.fromEntries(rates),
    memoryBytes: numberOf(now, "used_memory"),
    residentBytes: numberOf(now, "used_memory_rss"),
    ceilingBytes: numberOf(now, "maxmemory") || numberOf(now, "total_system_memory") || null,
    keys: databases?.reduce((sum, [, line]) => sum + keysIn(line), 0) ?? null,
    clients: numberOf(now, "connected_clients"),
  };
}

export interface Watched {
  readonly reading: Reading;
  /** Since the view was opened. */
  readonly points: readonly Point[];
}

/** While the node was silent or the page was hidden, the curves have a gap. */
export function withReading(old: Watched | undefined, reading: Reading): Watched {
  const { atMs } = reading;
  const lastMs = old?.reading.atMs ?? atMs;
  // The browser's clock can be set back, but the points must be in order.
  const points = (old?.points ?? []).filter((point) => point.atMs < atMs);
  if (atMs - lastMs > 4 * readingEveryMs) points.push({ atMs: lastMs + 1, values: {} });
  points.push({ atMs, values: valuesOf(reading, old?.reading) });
  return { reading, points: points.slice(-pointsMax) };
}

export function hitRateOf({ hits, misses }: Values): number | null {
  return hits == null || misses == null || hits + misses === 0 ? null : hits / (hits + misses);
}
