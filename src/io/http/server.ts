/**
 * HTTP/1.1 over the same sockets as the client ports: keeps the connections within their limits, and passes their
 * requests to the routes. The runtime's own server can neither count connections nor answer during a script.
 */

import { lengthOf } from "../../base/bytes/bytes.ts";
import {
  httpBodyBytesMax,
  httpEagerBodyBytesMax,
  httpSpareConnectionsMax,
  inputSliceMs,
} from "../../base/limits.ts";
import type { Logger } from "../../base/log.ts";
import {
  apiPath,
  corsHeaders,
  type HttpRequest,
  WholeResponse,
} from "../../base/net/http-messages.ts";
import type { HttpPeer } from "../../base/net/http-peer.ts";
import type { Configuration } from "../../config/configuration.ts";
import type { HttpMemory } from "../../node/clients/http-memory.ts";
import type { NodeSystem } from "../../node/system.ts";
import type { EventLoop } from "../event-loop.ts";
import type { ClientSocket } from "../net/client-socket.ts";
import { type ConnectionHost, HttpConnection } from "./connection.ts";
import type { HttpRefusal, IncomingRequest } from "./request.ts";
import { busy, isMonitoring, withContent } from "./response.ts";

/** Garbage, as a number of connections: see `GarbageWatch`. A page of metrics leaves much more than its length. */
const metricsGarbage = 50;
/** Requests that are served in one action, and whose responses leave together. */
const servedTogetherMax = 32;
/** About this many bytes are allocated for a request, and this many for each byte of its bodies. */
const youngBytesPerRequest = 2000;
const copiesOfBody = 3;
const fullWarningEveryMs = 60_000;

export interface Routes {
  fetch(request: Request, peer: HttpPeer): Response | Promise<Response>;
}

export interface HttpServerModules {
  readonly configuration: Configuration;
  readonly log: Logger;
  readonly memory: HttpMemory;
  readonly loop: Pick<EventLoop, "soon" | "gather">;
  readonly garbage?: NodeSystem["garbage"];
  loadRoutes(): Promise<Routes>;
}

export class HttpServer implements ConnectionHost {
  garbage = 0;
  requestCount = 0;
  date = new Date().toUTCString();
  private readonly connections = new Set<HttpConnection>();
  /**
   * The connections above the limit, the oldest first, each with a function that reads its input at once. They stay
   * until their request is known: health checks and metrics are served, and all others are refused.
   */
  private readonly spares = new Map<HttpConnection, () => void>();
  private readonly ready = new Set<HttpConnection>();
  private routes: Routes | undefined;
  private isInScript = false;
  private isServingDue = false;
  private nextFullWarningMs = 0;

  constructor(private readonly modules: HttpServerModules) {
    void modules.loadRoutes().then((routes) => {
      this.routes = routes;
      this.serveSoon();
    });
  }

  get timeoutSeconds(): number {
    return this.modules.configuration.get("http-timeout");
  }

  // Connections.

  /** Returns the receiver of the socket's events. */
  open(socket: ClientSocket, peer: HttpPeer, readNow: () => void): HttpConnection {
    this.garbage++;
    const connection = new HttpConnection(socket, peer, this);
    // No timeouts run during a script, so peers that send nothing would take all places.
    if (!this.isInScript && this.hasRoom) this.connections.add(connection);
    else {
      if (this.spares.size >= httpSpareConnectionsMax) this.closeOneSpare();
      connection.isSpare = true;
      this.spares.set(connection, readNow);
    }
    return connection;
  }

  private get hasRoom(): boolean {
    return this.connections.size < this.modules.configuration.get("http-max-connections");
  }

  /** Closes the oldest one that is not a health check about to be answered. */
  private closeOneSpare(): void {
    let [chosen] = this.spares.keys();
    for (const [connection, readNow] of this.spares) {
      // Its request may have arrived since the loop has last looked.
      readNow();
      if (!this.spares.has(connection)) return;
      if (connection.isAwaited) continue;
      chosen = connection;
      break;
    }
    chosen?.giveUp(this.isInScript ? busy : this.tooMany());
  }

  private tooMany(): HttpRefusal {
    const { configuration, log } = this.modules;
    const cause = `Too many HTTP connections: http-max-connections is ${configuration.get("http-max-connections")}.`;
    if (performance.now() >= this.nextFullWarningMs) {
      this.nextFullWarningMs = performance.now() + fullWarningEveryMs;
      log.warning(`${cause} New ones are refused.`);
    }
    return { status: 503, cause };
  }

  onClosed(connection: HttpConnection): void {
    this.connections.delete(connection);
    this.spares.delete(connection);
    this.ready.delete(connection);
  }

  private get all(): HttpConnection[] {
    return [...this.connections, ...this.spares.keys()];
  }

  /** Must be called once a second. */
  tick(): void {
    this.date = new Date().toUTCString();
    for (const connection of this.all) connection.checkProgress();
  }

  closeAll(): void {
    for (const connection of this.all) connection.destroy();
  }

  // Requests.

  admit(connection: HttpConnection, request: IncomingRequest): HttpRefusal | undefined {
    if (connection.isSpare && this.hasRoom) {
      connection.isSpare = false;
      this.spares.delete(connection);
      this.connections.add(connection);
    }
    const bodyBytes = request.declaredBytes ?? request.bodyBytes;
    if (bodyBytes > httpBodyBytesMax) {
      const { configuration } = this.modules;
      const bytesMax = configuration.get("http-max-body-size");
      const hasDashboard = connection.peer.isDashboardOnly || configuration.get("http-dashboard");
      const isCall = hasDashboard && request.target.startsWith(apiPath);
      if (!configuration.get("http-rest") && !isCall)
        return tooLarge(httpBodyBytesMax, "the limit without http-rest");
      if (bodyBytes > bytesMax) return tooLarge(bytesMax, "the limit of http-max-body-size");
    }
    // Its own bytes do not count, so that a body of any allowed size can pass. Short requests go on until the
    // responses that nobody reads have filled as much again.
    const { memory } = this.modules;
    const othersBytes = memory.heldBytes - connection.heldBytes;
    const share = bodyBytes > httpEagerBodyBytesMax ? 1 / 2 : 1;
    const isFull = othersBytes > 0 && othersBytes >= share * memory.bytesMax;
    if ((!connection.isSpare && !isFull) || (bodyBytes === 0 && isMonitoring(request.target)))
      return undefined;
    if (connection.isSpare) return this.tooMany();
    return { status: 503, cause: "Too many large bodies are in transit. Try again later." };
  }

  refusalHeaders({ headers, target }: IncomingRequest): Record<string, string> | undefined {
    const { configuration } = this.modules;
    if (!configuration.get("http-rest") || isMonitoring(target) || target.startsWith(apiPath))
      return undefined;
    return corsHeaders(headers, configuration.get("http-rest-origins"));
  }

  onHeld(change: number): void {
    this.modules.memory.heldBytes += change;
    if (change > 0) this.modules.garbage?.add(copiesOfBody * change, change);
  }

  onReady(connection: HttpConnection): void {
    this.ready.add(connection);
    this.serveSoon();
  }

  /** Our loop serves clients between such actions, so a flood of requests does not stall them. */
  private serveSoon(): void {
    const { routes, modules } = this;
    if (this.isServingDue || routes === undefined || this.ready.size === 0) return;
    this.isServingDue = true;
    const serveSome = (): void => {
      const endMs = performance.now() + inputSliceMs;
      let count = 0;
      for (const connection of this.ready) {
        void this.serve(connection, routes);
        if (++count === servedTogetherMax || performance.now() > endMs) return;
      }
    };
    modules.loop.soon(() => {
      this.isServingDue = false;
      if (modules.loop.gather === undefined) serveSome();
      else modules.loop.gather(serveSome);
      this.serveSoon();
    });
  }

  private async serve(connection: HttpConnection, routes: Routes): Promise<void> {
    this.ready.delete(connection);
    try {
      const request = connection.takeRequest();
      if (request === undefined) return;
      this.requestCount++;
      // The types of hono demand a whole `Request`.
      const answer = routes.fetch(request as HttpRequest as Request, connection.peer);
      let response: Response | WholeResponse = answer instanceof Promise ? await answer : answer;
      if (!(response instanceof WholeResponse)) {
        const isStream = response.headers.get("content-type")?.startsWith("text/event-stream");
        if (isStream && response.body !== null)
          return await connection.respondWithStream(withContent(response, ""), response.body);
        if (request.target.startsWith("/metrics")) this.garbage += metricsGarbage;
        response = withContent(response, await response.bytes());
      }
      this.modules.garbage?.add(youngBytesPerRequest + copiesOfBody * lengthOf(response.content));
      connection.respond(response);
    } catch (reason) {
      this.modules.log.verbose(
        `Error in an HTTP request of ${connection.peer.remoteAddress}: ${reason}`,
      );
      connection.fail();
    }
  }

  /** Called regularly while a script runs long. */
  serveDuringScript(): void {
    if (!this.isInScript) this.modules.loop.soon(() => (this.isInScript = false));
    this.isInScript = true;
    for (const connection of this.ready) connection.answerBusy();
    this.ready.clear();
  }
}

function tooLarge(bytesMax: number, limit: string): HttpRefusal {
  return { status: 413, cause: `The body is larger than ${bytesMax} bytes, ${limit}.` };
}
