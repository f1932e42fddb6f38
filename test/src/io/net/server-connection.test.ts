/** Connections to a primary: by its name, and with more output than the socket accepts. */
import { expect, test } from "bun:test";
import { createServer, type Server } from "node:net";
import { ServerConnection } from "../../../../src/io/net/server-connection.ts";
import { createTlsContext } from "../../../../src/tls/context.ts";
import type { OpenSession } from "../../../../src/tls/session.ts";
import { until } from "../../../support/server.ts";
import { TestAuthority } from "../../../support/tls.ts";

const port = await listenOn("127.0.0.1", 0);
await listenOn("127.0.0.2", port);

async function listenOn(host: string, wanted: number): Promise<number> {
  const server: Server = createServer((socket) => socket.end());
  await new Promise<void>((resolve) => server.listen(wanted, host, resolve));
  server.unref();
  return (server.address() as { port: number }).port;
}

/** Connects, and returns the address of the other side, or why that failed. */
function connect(host: string, addresses?: readonly string[]): Promise<string> {
  return new Promise((resolve) => {
    const link = new ServerConnection(
      { host, port },
      {
        onOpen: () => resolve(link.remoteAddress),
        onData: () => undefined,
        onClose: resolve,
      },
      { soon: setImmediate, ...(addresses && { lookUp: async () => addresses }) },
    );
  });
}

test("the name is looked up for each connection, because a restarted primary may have moved", async () => {
  expect(await connect("primary.test", ["127.0.0.1"])).toBe(`127.0.0.1:${port}`);
  expect(await connect("primary.test", ["127.0.0.2"])).toBe(`127.0.0.2:${port}`);
});

test("all addresses of the name are tried", async () => {
  expect(await connect("primary.test", ["127.0.0.3", "127.0.0.2"])).toBe(`127.0.0.2:${port}`);
  expect(await connect("primary.test", ["127.0.0.4", "127.0.0.3"])).toBe("Connection refused");
  expect(await connect("127.0.0.3")).toBe("Connection refused");
  expect(await connect("localhost")).toEndWith(`:${port}`);
});

test("a name that does not exist", async () => {
  expect(await connect("no-such-host.invalid")).toMatch(/\w/);
  expect(await connect("a b\r\n")).toMatch(/\w/);
});

test.each(["TCP", "TLS"])("over %s, bytes that had to wait arrive in order", async (kind) => {
  const authority = new TestAuthority();
  const context = createTlsContext({ caFile: authority.path("ca.crt") });
  authority.remove();
  const tls: OpenSession = (events) => context.open({ side: "client", peerCheck: "yes" }, events);
  const received: Buffer[] = [];
  let receivedBytes = 0;
  using peer = Bun.listen({
    hostname: "127.0.0.1",
    port: 0,
    ...(kind === "TLS" && { tls: { cert: authority.node.cert, key: authority.node.key } }),
    socket: {
      data: (_, bytes) => {
        received.push(Buffer.from(bytes));
        receivedBytes += bytes.length;
      },
    },
  });
  const sent = Buffer.alloc(8 << 20, "a text of a prime length, 29.");
  let drained = false;
  const link = new ServerConnection(
    { host: "127.0.0.1", port: peer.port },
    {
      onOpen: () => link.write(sent.subarray(100)),
      onData: () => undefined,
      onDrained: () => (drained = true),
      onClose: () => undefined,
    },
    { soon: setImmediate, tls: kind === "TLS" ? tls : undefined },
  );
  link.write(sent.subarray(0, 100));
  expect(link.unsentBytes).toBe(100);
  await until(() => drained && receivedBytes >= sent.length);
  expect([link.unsentBytes, Buffer.concat(received).equals(sent)]).toEqual([0, true]);
  link.close();
  context.close();
});
