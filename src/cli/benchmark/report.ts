/** Formats the progress and the results of a benchmark test as redis-benchmark 7.0 prints them. */

import type { Row } from "./histogram.ts";
import type { Load, Progress } from "./load.ts";
import type { BenchmarkOptions } from "./options.ts";

const milliseconds = (microseconds: number): string => (microseconds / 1000).toFixed(3);

export const csvTitles =
  '"test","rps","avg_latency_ms","min_latency_ms","p50_latency_ms","p95_latency_ms","p99_latency_ms",' +
  '"max_latency_ms"\n';

export function liveLine(title: string, now: Progress, all: Progress): string {
  return (
    `${title}: rps=${now.perSecond.toFixed(1)} (overall: ${all.perSecond.toFixed(1)}) ` +
    `avg_msec=${milliseconds(now.mean || 0)} (overall: ${milliseconds(all.mean || 0)})`
  );
}

function summary({ latencies }: Load): string[] {
  const percentiles = [50, 95, 99].map((percent) => latencies.percentile(percent));
  return [latencies.mean, latencies.min, ...percentiles, latencies.max].map(milliseconds);
}

/** `configuration` has the lines about the servers' settings. */
export function report(
  options: BenchmarkOptions,
  { title, load, seconds }: { title: string; load: Load; seconds: number },
  configuration: readonly string[],
): string {
  const perSecond = (load.finished / seconds).toFixed(2);
  const values = summary(load);
  if (options.csv) return `${[title, perSecond, ...values].map((text) => `"${text}"`).join(",")}\n`;
  if (options.quiet) return `${title}: ${perSecond} requests per second, p50=${values[2]} msec\n`;
  const row = ({ percent, value, cumulative }: Row): string =>
    `${percent.toFixed(3)}% <= ${milliseconds(value)} milliseconds (cumulative count ${cumulative})`;
  const cells = (texts: readonly string[]): string =>
    `   ${texts.map((text) => ` ${text.padStart(9)}`).join("")}`;
  return [
    `====== ${title} ======`,
    `  ${load.finished} requests completed in ${seconds.toFixed(2)} seconds`,
    `  ${options.clients} parallel clients`,
    `  ${options.dataBytes} bytes payload`,
    `  keep alive: ${options.keepAlive ? 1 : 0}`,
    ...configuration,
    "  multi-thread: no",
    "",
    "Latency by percentile distribution:",
    ...load.latencies.byPercentile().map(row),
    "",
    "Cumulative distribution of latencies:",
    ...load.latencies.cumulative().map(row),
    "",
    "Summary:",
    `  throughput summary: ${perSecond} requests per second`,
    "  latency summary (msec):",
    cells(["avg", "min", "p50", "p95", "p99", "max"]),
    cells(values),
    "",
  ].join("\n");
}
