/** Generates the tables in docs/reference/metrics.md from the definitions with which the server writes `/metrics`. */
import { ownMetrics } from "../../src/http/metrics/definitions.ts";
import type { MetricDefinition } from "../../src/http/metrics/exposition.ts";
import { centreMetrics } from "../../src/http/metrics/sites-metrics.ts";
import { code, type Parts, table } from "./markdown.ts";

export function metricParts(): Parts {
  return { own: tableOf(ownMetrics), centre: tableOf(centreMetrics) };
}

function tableOf(metrics: Readonly<Record<string, MetricDefinition>>): string {
  const rows = Object.entries(metrics).map(([name, { type, help, labels }]) => [
    code(labels.length === 0 ? name : `${name}{${labels.join(",")}}`),
    type,
    help,
  ]);
  return table(["metric", "type", "meaning"], rows);
}
