/** Opens the listening sockets for HTTP, and hands their connections to the HTTP server. */
import { latin1 } from "../../base/bytes/bytes.ts";
import { addressText } from "../../base/net/address.ts";
import { PORT_MAX } from "../../base/net/ip.ts";
import type { OpenSession } from "../../tls/session.ts";
import type { PolledLoop } from "../epoll/loop.ts";
import { PolledSocket } from "../epoll/socket.ts";
import { EpollEvent, type SocketAddress } from "../epoll/system-calls.ts";
import type { HttpServer, HttpServerModules } from "../http/server.ts";
import { reserveForHttp } from "../process/open-files.ts";
import { acceptOn } from "./accept.ts";
import type { AcceptedSocket, ClientSocketEvents } from "./client-socket.ts";
import { dashboardVariable } from "./dashboard-variable.ts";
import { needsTls } from "./either-port.ts";
import { type Listening, type ListenOptions, listenOnAll } from "./listen.ts";
import { TlsSocket } from "./tls-socket.ts";

interface HttpPortModules extends HttpServerModules {
  /** Our own epoll loop, which serves the sockets. If undefined, the runtime's event loop serves them. */
  readonly polledLoop: PolledLoop | undefined;
  readonly openSession: (localIp: string) => OpenSession;
}

/** The sockets of `http-port`. The protocol is in `src/io/http/`, and the routes are in `src/http/`. */
export class HttpPort {
  private listenings: Listening[] = [];
  private server: HttpServer | undefined;
  private nextTickMs = 0;

  constructor(private readonly modules: HttpPortModules) {
    modules.configuration.onChange(["http-port", "http-bind", "http-tls"], () =>
      this.open() ? undefined : "Unable to listen on this port. Check server logs.",
    );
    modules.configuration.onChange(["http-rest"], () => {
      reserveForHttp(modules.configuration, modules.log);
      return undefined;
    });
    modules.configuration.onChange(["http-dashboard"], () => {
      reserveForHttp(modules.configuration, modules.log);
      this.logDashboard();
      return undefined;
    });
  }

  private logDashboard(): void {
    const { configuration, log } = this.modules;
    if (!configuration.get("http-dashboard") || this.listenings.length === 0) return;
    const first = (configuration.get("http-bind")[0] ?? "").replace(/^-/, "");
    const host = /^(?:\*|0\.0\.0\.0)$/.test(first) ? "127.0.0.1" : first.replace(/^::\*?$/, "::1");
    const scheme = configuration.get("http-tls") ? "https" : "http";
    log.notice(
      `The dashboard is at ${scheme}://${addressText(host, configuration.get("http-port"))}/`,
    );
  }

  /** The garbage of all requests so far, as a number of connections: see `GarbageWatch`. */
  get garbage(): number {
    return this.server?.garbage ?? 0;
  }

  get requestCount(): number {
    return this.server?.requestCount ?? 0;
  }

  /**
   * Closes all connections, and changes to the configured port and addresses. Returns false if that fails; the reason
   * is in the log.
   */
  open(): boolean {
    const { configuration, log } = this.modules;
    for (const listening of this.listenings.splice(0)) listening.stop();
    this.server?.closeAll();
    const port = configuration.get("http-port");
    if (port === 0) return true;
    this.loadServer();
    const opened = listenOnAll(
      configuration.get("http-bind"),
      port,
      (options) => this.listen(options, false),
      (address, reason) => log.warning(`Could not listen for HTTP on ${address}: ${reason}`),
    );
    this.listenings = opened ?? [];
    if (this.listenings.length === 0) return opened !== undefined;
    const withTls = configuration.get("http-tls") ? ", with TLS" : "";
    log.notice(`Serving /metrics, /healthz and /readyz on HTTP port ${port}${withTls}`);
    this.logDashboard();
    reserveForHttp(configuration, log);
    return true;
  }

  /**
   * Opens the port that `atoll up` has asked for, if any. The node also runs without it. The first visit loads
   * the code.
   */
  openForDashboard(): void {
    const { log } = this.modules;
    const port = Number(process.env[dashboardVariable]);
    if (!Number.isInteger(port) || port < 1 || port > PORT_MAX) return;
    const opened = listenOnAll(
      ["127.0.0.1"],
      port,
      (options) => this.listen(options, true),
      (address, reason) => log.warning(`Running without the dashboard on ${address}: ${reason}`),
    );
    if (opened?.length) log.notice(`The dashboard is at http://127.0.0.1:${port}/`);
  }

  private listen(options: ListenOptions, isDashboardOnly: boolean): Listening {
    return acceptOn((socket) => Bun.listen({ ...options, socket }), {
      log: this.modules.log,
      loop: this.modules.polledLoop,
      accept: (socket, remote, local) => this.accept(socket, remote, local, isDashboardOnly),
    });
  }

  private loadServer(): HttpServer {
    // Few servers need this code, and a static import would delay every start.
    const { HttpServer }: typeof import("../http/server.ts") = require("../http/server.ts");
    this.server ??= new HttpServer(this.modules);
    return this.server;
  }

  private accept(
    socket: AcceptedSocket,
    remote: SocketAddress,
    local: SocketAddress,
    isDashboardOnly: boolean,
  ): ClientSocketEvents | undefined {
    const { configuration } = this.modules;
    const peer = {
      remoteIp: remote.address,
      remoteAddress: addressText(remote.address, remote.port),
      localAddress: addressText(local.address, local.port),
      usesTls: !isDashboardOnly && configuration.get("http-tls"),
      isDashboardOnly,
    };
    if (!peer.usesTls && needsTls(configuration, remote.address, local.address)) {
      socket.write(needsTlsResponse, 0, needsTlsResponse.length);
      socket.end();
      return undefined;
    }
    socket.setNoDelay(true);
    // Nothing else finds the dead peer of a quiet event stream.
    const keepAliveMs = configuration.get("tcp-keepalive") * 1000;
    if (keepAliveMs > 0) socket.setKeepAlive(true, keepAliveMs);
    const tls = peer.usesTls ? this.secure(socket, peer.remoteAddress, local.address) : undefined;
    const connection = (this.server ?? this.loadServer()).open(tls ?? socket, peer, () => {
      if (socket instanceof PolledSocket) socket.onReady(EpollEvent.In);
    });
    tls?.open(connection);
    return tls ?? connection;
  }

  private secure(socket: AcceptedSocket, remoteAddress: string, localIp: string): TlsSocket {
    const { log, polledLoop, openSession } = this.modules;
    // The built-in library starts a session there.
    polledLoop?.yieldToRuntime();
    return new TlsSocket(socket, {
      openSession: openSession(localIp),
      outbox: undefined,
      onEstablished: () => undefined,
      // Not a warning: some probes only open a connection.
      onFault: (reason) =>
        log.verbose(`TLS error on the HTTP port with ${remoteAddress}: ${reason}`),
    });
  }

  /** Called regularly while a script runs long. */
  serveDuringScript(): void {
    this.server?.serveDuringScript();
  }

  /** Closes the connections of slow and idle peers. Called by the cron. */
  checkConnections(): void {
    const nowMs = performance.now();
    if (this.server === undefined || nowMs < this.nextTickMs) return;
    // Counted from when it was due, so that late calls do not lengthen the timeouts.
    this.nextTickMs = (nowMs < this.nextTickMs + 1000 ? this.nextTickMs : nowMs) + 1000;
    this.server.tick();
  }
}

const needsTlsResponse = latin1(
  "HTTP/1.1 403 Forbidden\r\nConnection: close\r\n\r\nThis node takes only TLS from other machines. " +
    "Set 'http-tls yes'.\n",
);
