/** The LATENCY command. The report of LATENCY DOCTOR is worded differently from Redis's. */
import { latin1 } from "../../base/bytes/bytes.ts";
import type { Histogram } from "../../base/histogram.ts";
import {
  array,
  bulk,
  bulkMap,
  emptyArray,
  error,
  integer,
  map,
  type ReplyValue,
  verbatim,
} from "../../base/redis/reply.ts";
import { commandRows, latencyOf } from "../info/commands.ts";
import type { LatencySample, LatencySeries } from "../stats/latency-monitor.ts";
import { container, type HostCall } from "./host-call.ts";
import { latencyReport } from "./latency-report.ts";

export const latencyHandler = container({
  latest: ({ node }) =>
    array(
      [...node.diagnostics.latencyMonitor.events].map(([event, { samples, worst }]) => {
        const { seconds, milliseconds } = samples.at(-1) as LatencySample;
        return array([bulk(event), integer(seconds), integer(milliseconds), integer(worst)]);
      }),
    ),
  history: (call) => {
    const series = call.node.diagnostics.latencyMonitor.events.get(call.text(2));
    if (series === undefined) return emptyArray;
    return array(
      series.samples.map((sample) =>
        array([integer(sample.seconds), integer(sample.milliseconds)]),
      ),
    );
  },
  reset: (call) => {
    const { latencyMonitor } = call.node.diagnostics;
    if (call.count === 2) return integer(latencyMonitor.reset());
    let count = 0;
    for (let at = 2; at < call.count; at++) count += latencyMonitor.reset(call.text(at));
    return integer(count);
  },
  graph: (call) => {
    const event = call.text(2);
    const series = call.node.diagnostics.latencyMonitor.events.get(event);
    if (series === undefined) {
      return error(latin1(`ERR No samples available for event '${event}'`));
    }
    return verbatim(graph(event, series, Math.floor(call.nowMs / 1000)));
  },
  doctor: ({ node }) => verbatim(latencyReport(node)),
  histogram,
});

// LATENCY HISTOGRAM.

function histogram(call: HostCall): ReplyValue {
  const { node, count } = call;
  const found: [string, ReplyValue][] = [];
  const add = (name: string, latency: Histogram | undefined): void => {
    if (latency !== undefined && latency.total > 0) found.push([name, distribution(latency)]);
  };
  if (count === 2) for (const { name, latency } of commandRows(node)) add(name, latency);
  for (let at = 2; at < count; at++) {
    const row = node.commands.lookup(call.text(at));
    if (row === undefined) continue;
    add(row.fullName, latencyOf(node, row));
    for (const child of row.subcommands) add(child.fullName, latencyOf(node, child));
  }
  return bulkMap(found);
}

function distribution(latency: Histogram): ReplyValue {
  const pairs = latency
    .cumulative(histogramLimits)
    .map(([limit, calls]) => [integer(limit), integer(calls)] as const);
  return bulkMap([
    ["calls", integer(latency.total)],
    ["histogram_usec", map(pairs)],
  ]);
}

/**
 * Limits of the ranges in microseconds: 1, 2, 4 ... 33, 66 ... They are those of Redis's histograms, which begin at
 * 1024 ns and are exact to 1/128. All that took longer than half a second is in the last range.
 */
const histogramLimits = [
  ...Array.from({ length: 20 }, (_, power) => Math.floor((1032 * 2 ** power - 1) / 1000)),
  1_073_741,
];

// LATENCY GRAPH: one column for each sample, in four rows of three steps (sparkline.c).

const graphColumns = 80;
const graphRows = 4;
const graphSteps = "_o#";

function graph(event: string, { samples, worst }: LatencySeries, nowSeconds: number): string {
  const values = samples.map(({ milliseconds }) => milliseconds);
  const low = Math.min(...values);
  const high = Math.max(...values);
  const lines = [
    `${event} - high ${high} ms, low ${low} ms (all time high ${worst} ms)`,
    "-".repeat(graphColumns),
  ];
  for (let at = 0; at < samples.length; at += graphColumns) {
    if (at > 0) lines.push("");
    const part = samples.slice(at, at + graphColumns);
    const heights = part.map((sample) => heightOf(sample.milliseconds, low, high));
    for (let row = graphRows - 1; row >= 0; row--) {
      const base = row * graphSteps.length;
      lines.push(
        heights
          .map((height) => (height < base ? " " : (graphSteps[height - base] ?? "|")))
          .join(""),
      );
    }
    lines.push(" ".repeat(part.length), ...agesBelow(part, nowSeconds));
  }
  return `${lines.join("\n")}\n`;
}

function heightOf(value: number, low: number, high: number): number {
  const steps = graphRows * graphSteps.length;
  return Math.min(steps - 1, Math.floor(((value - low) * steps) / (high - low || 1)));
}

/** Returns the age of each sample, written from top to bottom. */
function agesBelow(samples: readonly LatencySample[], nowSeconds: number): string[] {
  const ages = samples.map(({ seconds }) => ageText(nowSeconds - seconds));
  const length = Math.max(...ages.map((age) => age.length));
  return Array.from({ length }, (_, at) => ages.map((age) => age[at] ?? " ").join(""));
}

function ageText(seconds: number): string {
  if (seconds < 60) return `${seconds}s`;
  if (seconds < 3600) return `${Math.floor(seconds / 60)}m`;
  if (seconds < 86_400) return `${Math.floor(seconds / 3600)}h`;
  return `${Math.floor(seconds / 86_400)}d`;
}
