/** The HTTP port of a sentinel. */
import type { Hono } from "hono/tiny";
import type { BareNode } from "../node/bare-node.ts";
import type { Context } from "../sentinel/context.ts";
import { createRoutes } from "./app.ts";
import type { HttpEnv } from "./context.ts";
import { Exposition } from "./metrics/exposition.ts";

export function createSentinelApp(node: BareNode, context: Context): Hono<HttpEnv> {
  // Also in TILT mode a sentinel tells clients where the primary is.
  return createRoutes(node, {
    whyNotReady: () => undefined,
    metricsText: () => metricsText(context),
  });
}

function metricsText({ state, isTilted }: Context): string {
  const output = new Exposition();
  output.gauge("redis_up", "Always 1: a server that is down sends no metrics.")(1);
  output.gauge(
    "redis_sentinel_masters",
    "Primaries that this sentinel watches.",
  )(state.groups.size);
  output.gauge("redis_sentinel_tilt", "1 in TILT mode.")(Number(isTilted));
  return output.text();
}
