/**
 * Serves the box's own `/healthz` and `/readyz` on `--probe-port`. Unlike the HTTP endpoints of its nodes, these answer
 * as soon as the box starts.
 */
import type { Socket } from "bun";
import { headLines, monitoringRoute } from "../io/http/response.ts";
import { listenOnAll } from "../io/net/listen.ts";
import { throwIfBug } from "../io/net/socket.ts";

/**
 * The maximum number of connections. Beyond it the oldest is closed, so that idle connections cannot lock out a probe.
 */
const linksMax = 16;
const requestBytesMax = 8192;
const requestSecondsMax = 8;

/**
 * Opens the probe port. Returns a function that closes it, or an error text if it cannot be opened. The `problem`
 * callback returns why the box is not ready.
 */
export function serveProbes(
  bind: string | undefined,
  port: number,
  problem: () => string | undefined,
): (() => void) | string {
  const requests = new Map<Socket, string>();
  const drop = (socket: Socket): void => {
    requests.delete(socket);
    socket.terminate();
  };
  const open = (socket: Socket): void => {
    const [oldest] = requests.keys();
    if (oldest !== undefined && requests.size >= linksMax) drop(oldest);
    requests.set(socket, "");
    socket.timeout(requestSecondsMax);
  };
  const data = (socket: Socket, chunk: Buffer): void => {
    const before = requests.get(socket);
    if (before === undefined || before.length + chunk.length > requestBytesMax) drop(socket);
    else {
      const request = before + chunk.toString("latin1");
      requests.set(socket, request);
      if (/\n\r?\n/.test(request)) socket.end(responseTo(request, problem));
    }
  };
  let failure = "";
  const listeners = listenOnAll(
    bind === undefined ? ["*", "-::*"] : [bind],
    port,
    (options) =>
      Bun.listen({
        ...options,
        exclusive: true,
        socket: {
          open,
          data,
          timeout: drop,
          close: (socket) => void requests.delete(socket),
          error: (_, reason) => throwIfBug(reason),
        },
      }),
    (address, reason) => {
      failure = `cannot listen on ${address} (--probe-port): ${reason}`;
    },
  );
  if (!listeners?.length) return failure;
  return () => {
    for (const listener of listeners) listener.stop();
    for (const socket of requests.keys()) drop(socket);
  };
}

function responseTo(request: string, problem: () => string | undefined): string {
  const [, method, target = ""] = /^(GET|HEAD) (\S+) /.exec(request) ?? [];
  const [status, text] = answerTo(monitoringRoute(target), problem);
  const headers = {
    "Content-Type": "text/plain",
    "Content-Length": `${text.length}`,
    Connection: "close",
  };
  return `${headLines({ status, headers })}\r\n${method === "HEAD" ? "" : text}`;
}

function answerTo(route: string | undefined, problem: () => string | undefined): [number, string] {
  if (route !== "healthz" && route !== "readyz")
    return [404, "Not found. Use GET with /healthz or /readyz.\n"];
  const reason = route === "readyz" ? problem() : undefined;
  return reason === undefined ? [200, "ok\n"] : [503, `${reason}\n`];
}
