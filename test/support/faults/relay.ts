/** A TCP relay to a local port, which records traffic and can stall its connections. It needs no privileges. */
import { once } from "node:events";
import { connect, createServer, type Socket } from "node:net";
import { freePort } from "../run/ports.ts";

export async function startRelay(serverPort: number) {
  const sockets: Socket[] = [];
  const relay = {
    port: freePort(),
    bytesToServer: 0,
    textToClient: "",
    /** The present connections stay open, but carry nothing any more. */
    stall(): void {
      for (const socket of sockets) socket.unpipe();
    },
    [Symbol.dispose](): void {
      listener.close();
      for (const socket of sockets) socket.destroy();
    },
  };
  const forward = (from: Socket, to: Socket): void => {
    sockets.push(from);
    from.on("error", () => to.destroy());
    from.pipe(to);
  };
  const listener = createServer((client) => {
    const server = connect(serverPort, "127.0.0.1");
    client.on("data", (bytes) => {
      relay.bytesToServer += bytes.length;
    });
    server.on("data", (bytes) => {
      relay.textToClient += bytes.toString("latin1");
    });
    forward(client, server);
    forward(server, client);
  });
  await once(listener.listen(relay.port, "127.0.0.1"), "listening");
  return relay;
}
