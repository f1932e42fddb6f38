import type { HttpPeer } from "../../base/http-peer.ts";
import { httpBodyBytesMax, httpConnectionsMax, httpIdleSecondsMax } from "../../base/limits.ts";
import type { Logger } from "../../base/log.ts";
import type { Configuration } from "../../config/configuration.ts";
import { HttpStandIn } from "../epoll/http-stand-in.ts";
import type { PolledLoop } from "../epoll/loop.ts";
import type { EventLoop } from "../event-loop.ts";
import { usesMoreDescriptors } from "../process/open-files.ts";
import { type Listening, type ListenOptions, listenOnAll } from "./listen.ts";
import { endpoint } from "./socket.ts";

/** A page of metrics leaves much more garbage than a connection. */
const garbagePerRequest = 50;

interface Routes {
  fetch(request: Request, peer: HttpPeer): Response | Promise<Response>;
}

interface HttpPortModules {
  readonly configuration: Configuration;
  readonly log: Logger;
  readonly loop: Pick<EventLoop, "soon">;
  /** Called whenever the port is opened. */
  loadRoutes(): Promise<Routes>;
}

/** The sockets of `http-port`. The runtime's loop serves them; the routes are in `src/http/`. */
export class HttpPort {
  /** The garbage of all requests so far, as a number of connections: see `GarbageWatch`. */
  garbage = 0;
  private servers: Listening[] = [];
  private readonly standIn: HttpStandIn | undefined;

  constructor(
    private readonly modules: HttpPortModules,
    polledLoop: PolledLoop | undefined,
  ) {
    this.standIn = polledLoop && new HttpStandIn(polledLoop);
    modules.configuration.onChange(["http-port", "http-bind"], () =>
      this.open() ? undefined : "Unable to listen on this port. Check server logs.",
    );
  }

  /** Changes to the configured port and addresses. Returns false if that fails; the reason is in the log. */
  open(): boolean {
    const { configuration, log } = this.modules;
    for (const server of this.servers.splice(0)) server.stop(true);
    this.standIn?.forget();
    const port = configuration.get("http-port");
    if (port === 0) return true;
    const app = this.modules.loadRoutes();
    const listen = () =>
      listenOnAll(
        configuration.get("http-bind"),
        port,
        (options) => this.serve(options, app),
        (address, reason) => log.warning(`Could not listen for HTTP on ${address}: ${reason}`),
      );
    const opened = this.standIn === undefined ? listen() : this.standIn.adopt(listen);
    this.servers = opened ?? [];
    if (this.servers.length > 0)
      log.notice(`Serving /metrics, /healthz and /readyz on HTTP port ${port}`);
    return opened !== undefined;
  }

  private serve(options: ListenOptions, app: Promise<Routes>): Listening {
    return Bun.serve({
      ...options,
      development: false,
      // Otherwise two nodes could share the port, and each would answer some of the requests.
      reusePort: false,
      idleTimeout: httpIdleSecondsMax,
      maxRequestBodySize: httpBodyBytesMax,
      fetch: async (request, server) => {
        this.garbage += garbagePerRequest;
        const { address = "", port = 0 } = server.requestIP(request) ?? {};
        const peer = {
          remoteIp: address,
          remoteAddress: endpoint(address, port),
          localAddress: endpoint(options.hostname, options.port),
          usesTls: false,
        };
        const routes = await app;
        const complete = withHost(request);
        // Our loop serves clients between such actions, so a flood of requests does not stall them.
        return new Promise<Response>((resolve) =>
          this.modules.loop.soon(() => resolve(routes.fetch(complete, peer))),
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
  limitConnections(otherSocketCount: number): void {
    if (this.servers.length === 0) return;
    if (!usesMoreDescriptors(otherSocketCount + httpConnectionsMax)) return;
    this.modules.log.warning(
      `More than ${httpConnectionsMax} HTTP connections: closing all of them`,
    );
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
