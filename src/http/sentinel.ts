/** Assembles the routes of a sentinel's HTTP port. */
import type { Group } from "../sentinel/state.ts";
import { createRoutes, type Routes, withDashboard } from "./app.ts";
import type { SentinelHttpModules } from "./context.ts";
import { sentinelMetricsText } from "./metrics/sentinel-metrics.ts";

export function createSentinelApp(modules: SentinelHttpModules): Routes {
  const pages = createRoutes(modules.node, {
    whyNotReady: () => whyNotReady(modules),
    metricsText: () => sentinelMetricsText(modules, whyNotReady(modules) === undefined),
  });
  return withDashboard(modules, pages);
}

/**
 * The addresses in the file may be from before a failover. So a sentinel is not ready until it has checked them, for
 * one period of INFO at most. Nothing else counts: in Kubernetes, servers and sentinels may find each other only once
 * they are ready, and during a failure clients need the sentinels most.
 */
function whyNotReady({ node, context }: SentinelHttpModules): string | undefined {
  const { groups, periods } = context.state;
  if (node.clock.nowMs() - node.diagnostics.startedMs >= periods.info) return undefined;
  const isChecked = ({ primary }: Group): boolean =>
    primary.info?.role === "master" || primary.downSinceMs !== 0;
  return [...groups.values()].every(isChecked) ? undefined : "checking the primaries";
}
