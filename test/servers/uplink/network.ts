/** Replaces `Bun.connect`, so that the simulated processes reach the model's hosts and no real socket is opened. */
import { Connection } from "../../../src/io/net/connection.ts";
import { nodeClients } from "../../../src/server/node-clients.ts";
import type { Host } from "./host.ts";
import type { Process, Runtime } from "./runtime.ts";

/** The route from the site's machine to one centre. */
export class Route {
  /** While the route is `silent`, bytes vanish and neither end is told. If it is `one-way`, only replies vanish. */
  state: "up" | "refusing" | "silent" | "one-way" = "up";
  readonly closers = new Set<() => void>();

  constructor(readonly delayMs: number) {}

  closeConnections() {
    for (const close of this.closers) close();
  }
}

/** `routeOf` returns undefined for a connection that cannot fail by itself. */
export function replaceSockets(
  runtime: Runtime,
  hosts: readonly Host[],
  routeOf: (from: Process, to: Host) => Route | undefined,
) {
  Bun.connect = ({ port, socket: handler }) =>
    new Promise((resolve, reject) => {
      const client = runtime.current;
      const host = hosts.find((each) => each.port === port);
      const route = routeOf(client, host) ?? new Route(0);
      client.after(2 * route.delayMs, () => {
        if (host.node === undefined || route.state === "refusing")
          reject(new Error("Connection refused"));
        else if (route.state === "up") resolve(open(client, host, route, handler));
      });
    });
}

function open(client: Process, { node, process: server }: Host, route: Route, handler) {
  // TCP never skips bytes, so a direction that has lost some stays dead.
  const deaf = new Set<Process>();
  const deliver = (to: Process, action: () => void) => {
    if (route.state === "silent" || (route.state === "one-way" && to === client)) deaf.add(to);
    if (!deaf.has(to)) to.after(route.delayMs, action);
  };
  const closers = [route.closers, client.onExit, server.onExit];
  const close = () => {
    for (const each of closers) each.delete(close);
    deliver(client, () => handler.close(near));
    deliver(server, () => connection.onClose());
    deaf.add(client).add(server);
  };
  const socketTo = (to: Process, receive: (bytes: Uint8Array) => void) => ({
    fd: -1,
    write(bytes: Uint8Array, offset = 0, length = bytes.length - offset) {
      const copy = Buffer.from(bytes.subarray(offset, offset + length));
      deliver(to, () => receive(copy));
      return length;
    },
    end: close,
    pause: () => undefined,
    resume: () => undefined,
    setKeepAlive: () => undefined,
  });
  const near = socketTo(server, (bytes) => connection.client.closed || connection.onData(bytes));
  const far = socketTo(client, (bytes) => handler.data(near, bytes));
  const connection = new Connection(far, nodeClients(node), "127.0.0.1:1", "127.0.0.1:2", false);
  server.after(0, () => (connection.client = node.lifecycle.open(connection)));
  for (const each of closers) each.add(close);
  handler.open(near);
  return near;
}
