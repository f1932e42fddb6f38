import type { Hono } from "hono/tiny";
import { httpBodyBytesMax, httpConnectionsMax, httpIdleSecondsMax } from "../../base/limits.ts";
import type { HttpEnv, HttpModules } from "../../http/context.ts";
import { HttpStandIn } from "../epoll/http-stand-in.ts";
import type { PolledLoop } from "../epoll/loop.ts";
import { errorCodeText } from "../files/disk.ts";
import { usesMoreDescriptors } from "../process/open-files.ts";
import { type Listening, type ListenOptions, listenOnAll } from "./listen.ts";

/** A page of metrics leaves much more garbage than a connection. */
const garbagePerRequest = 50;

/** The sockets of `http-port`. The runtime's loop serves them; the routes are in `src/http/`. */
export class HttpPort {
  /** The garbage of all requests so far, as a number of connections: see `GarbageWatch`. */
  garbage = 0;
  private servers: Listening[] = [];
  private readonly standIn: HttpStandIn | undefined;

  constructor(
    private readonly modules: HttpModules,
    loop: PolledLoop | undefined,
  ) {
    this.standIn = loop && new HttpStandIn(loop);
    modules.node.configuration.onChange(["http-port", "http-bind"], () =>
      this.open() ? undefined : "Unable to listen on this port. Check server logs.",
    );
  }

  /** Changes to the configured port and addresses. Returns false if that fails; the reason is in the log. */
  open(): boolean {
    const { configuration, log } = this.modules.node.modules;
    for (const server of this.servers.splice(0)) server.stop(true);
    this.standIn?.forget();
    const port = configuration.get("http-port");
    if (port === 0) return true;
    // Few servers need this code, and a static import would delay every start.
    const app = import("../../http/app.ts").then(({ createApp }) => createApp(this.modules));
    const listen = () =>
      listenOnAll(
        configuration.get("http-bind"),
        port,
        (options) => this.serve(options, app),
        (address, code) =>
          log.warning(`Could not listen for HTTP on ${address}:${port}: ${errorCodeText(code)}`),
      );
    const opened = this.standIn === undefined ? listen() : this.standIn.adopt(listen);
    this.servers = opened ?? [];
    if (this.servers.length > 0)
      log.notice(`Serving /metrics, /healthz and /readyz on HTTP port ${port}`);
    return opened !== undefined;
  }

  private serve(options: ListenOptions, app: Promise<Hono<HttpEnv>>): Listening {
    const { system } = this.modules.node.modules;
    return Bun.serve({
      ...options,
      development: false,
      // Otherwise two nodes could share the port, and each would answer some of the requests.
      reusePort: false,
      idleTimeout: httpIdleSecondsMax,
      maxRequestBodySize: httpBodyBytesMax,
      fetch: async (request, server) => {
        this.garbage += garbagePerRequest;
        const remoteIp = server.requestIP(request)?.address ?? "";
        const { fetch } = await app;
        const complete = withHost(request);
        // Our loop serves clients between such actions, so a flood of requests does not stall them.
        return new Promise<Response>((resolve) =>
          system.soon(() => resolve(fetch(complete, { remoteIp }))),
        );
      },
    });
  }

  /** Called regularly while a script runs long. */
  serveDuringScript(): void {
    this.standIn?.accept();
  }

  /**
   * Closes all HTTP connections if they are too many: clients and files need the descriptors. The runtime neither counts
   * nor limits them, so descriptors that nothing else explains are taken for theirs. Must be called regularly.
   */
  limitConnections(): void {
    if (this.servers.length === 0) return;
    const { clients, cluster, log } = this.modules.node;
    if (!usesMoreDescriptors(clients.size + (cluster?.linkCount ?? 0) + httpConnectionsMax)) return;
    log.warning(`More than ${httpConnectionsMax} HTTP connections: closing all of them`);
    this.open();
  }
}

/** HAProxy's health checks use HTTP/1.0 without `Host`. Their URL is only a path, which the router does not understand. */
function withHost(request: Request): Request {
  const { url, method } = request;
  return url.startsWith("/")
    ? new Request(`http://localhost${url}`, { method, headers: request.headers })
    : request;
}
