/** Connections to a primary that is given by its name. */
import { expect, test } from "bun:test";
import { createServer, type Server } from "node:net";
import { PrimaryConnection } from "../../../../src/io/net/primary-link.ts";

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
    const link = new PrimaryConnection(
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
