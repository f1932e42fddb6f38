/**
 * Assembles all routes of the HTTP port. Each feature has its own file or folder, and is registered here with the
 * permission that it requires. This folder does not handle sockets; it is loaded when `src/io/net/http-port.ts` opens
 * the port.
 */
import type { Context, ErrorHandler } from "hono";
import { Hono } from "hono/tiny";
import { getPath } from "hono/utils/url";
import type { HttpPeer } from "../base/net/http-peer.ts";
import { printableUnicode } from "../base/text/printable.ts";
import type { BareNode } from "../node/bare-node.ts";
import { admittedUser, requireCommand } from "./access.ts";
import type { DashboardModules, HttpEnv, HttpModules } from "./context.ts";
import { expositionType } from "./metrics/exposition.ts";
import { metricsText } from "./metrics/metrics.ts";
import type { OwnSites } from "./metrics/own-sites.ts";
import { whyNotReady } from "./readiness.ts";

export interface Routes {
  fetch(request: Request, peer: HttpPeer): Response | Promise<Response>;
}

export function createApp(modules: HttpModules): Routes {
  const { node } = modules;
  let sites: Promise<OwnSites> | undefined;
  const pages = createRoutes(node, {
    whyNotReady: () => whyNotReady(modules),
    metricsText: (user) => {
      const text = metricsText(modules);
      if (!node.configuration.get("http-sites-metrics")) return text;
      sites ??= import("./metrics/own-sites.ts").then((loaded) => new loaded.OwnSites(node));
      return sites.then(async (own) => text + (await own.metricsText(user)));
    },
  });
  const rest = loadedOnUse(node, async () => (await import("./rest/routes.ts")).createRest(node));
  return withDashboard(modules, {
    // Any other path can be a command.
    fetch: (request, peer) =>
      (node.configuration.get("http-rest") && !isReserved(request) ? rest : pages).fetch(
        request,
        peer,
      ),
  });
}

/** While the dashboard is on, it has its paths before all other routes. */
export function withDashboard(modules: DashboardModules, others: Routes): Routes {
  const { node } = modules;
  const dashboard = loadedOnUse(node, async () =>
    (await import("./dashboard/routes.ts")).createDashboard(modules),
  );
  return {
    fetch: (request, peer) =>
      (peer.isDashboardOnly || (node.configuration.get("http-dashboard") && isDashboard(request))
        ? dashboard
        : others
      ).fetch(request, peer),
  };
}

/** The code of such routes is loaded by their first request. */
function loadedOnUse(node: BareNode, load: () => Promise<Hono<HttpEnv>>): Routes {
  let routes: Routes | undefined;
  let loading: Promise<Routes> | undefined;
  return {
    fetch: (request, peer) => {
      if (routes !== undefined) return routes.fetch(request, peer);
      loading ??= load().then((app) => app.onError(logError(node)));
      return loading.then<Response>((loaded) => {
        routes = loaded;
        return loaded.fetch(request, peer);
      });
    },
  };
}

function isDashboard(request: Request): boolean {
  const path = getPath(request);
  return path === "/" ? isReserved(request) : path.startsWith("/dashboard/");
}

/** Returns true for requests that are never commands. */
function isReserved(request: Request): boolean {
  const path = getPath(request);
  if (path === "/") return request.method === "GET" || request.method === "HEAD";
  return /^\/(?:metrics|healthz|readyz)\/?$/.test(path);
}

function notFound(context: Context<HttpEnv>): Response {
  return context.text("Not found. Use GET with /metrics, /healthz or /readyz.\n", 404);
}

/** What a data server and a sentinel answer differently. */
export interface Pages {
  whyNotReady(): string | undefined;
  /** `user` is undefined if the request was not admitted as an ACL user. */
  metricsText(user: string | undefined): string | Promise<string>;
}

export function createRoutes(node: BareNode, pages: Pages): Hono<HttpEnv> {
  // A path may end in a slash.
  const app = new Hono<HttpEnv>({ strict: false });
  // Probes of Kubernetes and of load balancers have no credentials.
  app.get("/healthz", (context) => context.text("ok\n"));
  app.get("/readyz", (context) => {
    const reason = pages.whyNotReady();
    if (reason === undefined) return context.text("ok\n");
    return context.text(`${printableUnicode(reason)}\n`, 503);
  });
  app.get("/metrics", requireCommand(node, "info"), async (context) => {
    const text = await pages.metricsText(admittedUser(context, node));
    return context.body(text, 200, { "Content-Type": expositionType });
  });
  app.notFound(notFound);
  return app.onError(logError(node));
}

function logError(node: BareNode): ErrorHandler<HttpEnv> {
  return (error, context) => {
    const report = `Error in an HTTP request: ${error.stack ?? error.message}`;
    for (const line of report.split("\n")) node.log.warning(line);
    return context.text("Internal error. See the server's log.\n", 500);
  };
}
