/**
 * All routes of the HTTP port. Each feature has its own file or folder, and is added here together with the right that it
 * needs. This folder knows no sockets; it is loaded when `src/io/net/http-port.ts` opens the port.
 */
import type { Context, HonoRequest } from "hono";
import { Hono } from "hono/tiny";
import { printableUnicode } from "../base/printable.ts";
import type { BareNode } from "../node/bare-node.ts";
import { requireCommand } from "./access.ts";
import type { HttpEnv, HttpModules } from "./context.ts";
import { expositionType } from "./metrics/exposition.ts";
import { metricsText } from "./metrics/metrics.ts";
import { whyNotReady } from "./readiness.ts";

export function createApp(modules: HttpModules): Hono<HttpEnv> {
  const { node } = modules;
  const app = createRoutes(node, {
    whyNotReady: () => whyNotReady(modules),
    metricsText: () => metricsText(modules),
  });
  let rest: Hono<HttpEnv> | undefined;
  let loading: Promise<Hono<HttpEnv>> | undefined;
  // Any other path can be a command. The code for that is loaded only when it is needed.
  return app.notFound((context) => {
    if (!node.configuration.get("http-rest") || isReserved(context.req)) return notFound(context);
    if (rest !== undefined) return rest.fetch(context.req.raw, context.env);
    loading ??= import("./rest/routes.ts").then(({ createRest }) => createRest(node));
    return loading.then((routes) => {
      rest = routes;
      return routes.fetch(context.req.raw, context.env);
    });
  });
}

/** Returns true for requests that are never commands. */
function isReserved({ path, method }: HonoRequest): boolean {
  if (path === "/") return method === "GET" || method === "HEAD";
  return path === "/metrics" || path === "/healthz" || path === "/readyz";
}

function notFound(context: Context<HttpEnv>): Response {
  return context.text("Not found. Use GET with /metrics, /healthz or /readyz.\n", 404);
}

/** What a data server and a sentinel answer differently. */
export interface Pages {
  whyNotReady(): string | undefined;
  metricsText(): string;
}

export function createRoutes(node: BareNode, pages: Pages): Hono<HttpEnv> {
  const app = new Hono<HttpEnv>();
  // Probes of Kubernetes and of load balancers have no credentials.
  app.get("/healthz", (context) => context.text("ok\n"));
  app.get("/readyz", (context) => {
    const reason = pages.whyNotReady();
    if (reason === undefined) return context.text("ok\n");
    return context.text(`${printableUnicode(reason)}\n`, 503);
  });
  app.get("/metrics", requireCommand(node, "info"), (context) =>
    context.body(pages.metricsText(), 200, { "Content-Type": expositionType }),
  );
  app.notFound(notFound);
  app.onError((error, context) => {
    const report = `Error in an HTTP request: ${error.stack ?? error.message}`;
    for (const line of report.split("\n")) node.log.warning(line);
    return context.text("Internal error. See the server's log.\n", 500);
  });
  return app;
}
