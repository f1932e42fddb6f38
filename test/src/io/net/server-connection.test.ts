/** Connections to another server, in both event loops: by its name, and with more output than the socket accepts. */

import { afterAll, beforeAll, describe, expect, spyOn, test } from "bun:test";
import { createServer, type Server, type Socket } from "node:net";
import { dialIn } from "../../../../src/io/epoll/dial.ts";
import { PolledLoop } from "../../../../src/io/epoll/loop.ts";
import { ServerConnection } from "../../../../src/io/net/server-connection.ts";
import { descriptorTargets } from "../../../../src/io/process/open-files.ts";
import type { SocketEvents } from "../../../../src/resp/link.ts";
import { createTlsContext } from "../../../../src/tls/context.ts";
import type { OpenSession } from "../../../../src/tls/session.ts";
import { unless } from "../../../support/run/needs.ts";
import { until } from "../../../support/servers/server.ts";
import { TestAuthority } from "../../../support/servers/tls.ts";

type Modules = Partial<ConstructorParameters<typeof ServerConnection>[2]>;

const port = await listenOn("127.0.0.1", 0);
await listenOn("127.0.0.2", port);
const hasIpv6 = await listenOn("::1", port).catch(() => false);
const echoPort = await listenOn("127.0.0.1", 0, (socket) => socket.pipe(socket));

async function listenOn(
  host: string,
  wanted: number,
  serve = (socket: Socket): unknown => socket.end(),
): Promise<number> {
  const server: Server = createServer((socket) => serve(socket.on("error", () => undefined)));
  await new Promise<void>((resolve, reject) =>
    server.on("error", reject).listen(wanted, host, resolve),
  );
  server.unref();
  return (server.address() as { port: number }).port;
}

const authority = new TestAuthority();
const context = createTlsContext({ caFile: authority.path("ca.crt") });
authority.remove();
const tls: OpenSession = (events) => context.open({ side: "client", peerCheck: "yes" }, events);

let loop: PolledLoop;

beforeAll(() => {
  loop = PolledLoop.open() as PolledLoop;
  // The test runner's own work has no event that would wake our loop.
  const wake = (): void => {
    loop.yieldToRuntime();
    loop.after(1, wake);
  };
  wake();
});

afterAll(() => {
  loop.close();
  context.close();
});

function open(
  isOwn: boolean,
  target: { host: string; port: number },
  events: Partial<SocketEvents>,
  modules: Modules = {},
): ServerConnection {
  const ignore = (): void => undefined;
  return new ServerConnection(
    target,
    { onOpen: ignore, onData: ignore, onClose: ignore, ...events },
    { soon: setImmediate, dial: isOwn ? dialIn(loop) : undefined, ...modules },
  );
}

describe.each([
  ["the runtime's loop", false],
  ["our own loop", true],
])("in %s", (_, isOwn) => {
  /** Connects, and returns the address of the other side, or why that failed. */
  function connect(host: string, addresses?: readonly string[]): Promise<string> {
    return new Promise((resolve) => {
      const events = { onOpen: () => resolve(link.remoteAddress), onClose: resolve };
      const modules = addresses && { lookUp: async () => addresses };
      const link: ServerConnection = open(isOwn, { host, port }, events, modules);
    });
  }

  function endOf(port: number, modules?: Modules): Promise<string> {
    return new Promise((onClose) => open(isOwn, { host: "127.0.0.1", port }, { onClose }, modules));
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

  unless(hasIpv6 === false ? "no IPv6 here" : undefined, test)("IPv6", async () => {
    expect(await connect("::1")).toBe(`[::1]:${port}`);
  });

  test("a name that does not exist", async () => {
    expect(await connect("no-such-host.invalid")).toMatch(/\w/);
    expect(await connect("a b\r\n")).toMatch(/\w/);
  });

  test("the peer ends the connection", async () => {
    expect(await endOf(port)).toBe("Connection reset by peer");
    expect(await endOf(port, { tls })).toContain("closed in the TLS handshake");
  });

  test.each([
    ["127.0.0.9", "127.0.0.9"],
    ["192.0.2.1", "127.0.0.1"],
    ["::1", "127.0.0.1"],
  ])("with the source address %s, it connects from %s", async (sourceAddress, expected) => {
    const link = open(isOwn, { host: "127.0.0.1", port }, {}, { sourceAddress });
    await until(() => link.localIp !== "");
    expect(link.localIp).toBe(expected);
  });

  test("`send` copies what must wait, and nothing arrives during a pause", async () => {
    const received = ["", ""];
    let drains = 0;
    const [paused, barrier] = received.map((_, at) =>
      open(
        isOwn,
        { host: "127.0.0.1", port: echoPort },
        { onData: (bytes) => (received[at] += Buffer.from(bytes)), onDrained: () => drains++ },
      ),
    );
    paused.pauseReading();
    const memory = new Uint8Array(3);
    const send = (link: ServerConnection, letter: string): void => {
      link.send(memory.fill(letter.charCodeAt(0)), 1, 2);
      memory.fill(0);
    };
    send(paused, "a");
    await until(() => drains > 0);
    send(paused, "b");
    send(barrier, "c");
    await until(() => received[1] === "cc");
    expect(received[0]).toBe("");
    paused.resumeReading();
    await until(() => received[0].length === 4);
    expect(received[0]).toBe("aabb");
    paused.close();
    barrier.close();
  });

  test.each(["TCP", "TLS"])("over %s, bytes that had to wait arrive in order", async (kind) => {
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
    const onOpen = (): void => {
      link.write(sent.subarray(100, 7 << 20));
      link.send(sent, 7 << 20, 1 << 20);
    };
    const link = open(
      isOwn,
      { host: "127.0.0.1", port: peer.port },
      { onOpen, onDrained: () => (drained = true) },
      { tls: kind === "TLS" ? tls : undefined },
    );
    link.write(sent.subarray(0, 100));
    expect(link.unsentBytes).toBe(100);
    await until(() => drained && receivedBytes >= sent.length);
    expect([link.unsentBytes, Buffer.concat(received).equals(sent)]).toEqual([0, true]);
    link.close();
  });
});

describe("only in our own loop", () => {
  test("short sends of one turn share a system call, and those that the socket returns keep their place", async () => {
    const received: Buffer[] = [];
    const sent = Buffer.alloc(8 << 20, "a text of a prime length, 29.");
    const onData = (bytes: Uint8Array): number => received.push(Buffer.from(bytes));
    const link = open(true, { host: "127.0.0.1", port: echoPort }, { onData });
    await until(() => link.localIp !== "");
    using calls = spyOn(loop.system, "sendFrom");
    loop.outbox.isOpen = true;
    for (let at = 0; at < sent.length; at += 1024) link.send(sent, at, 1024);
    loop.outbox.close();
    expect(calls.mock.calls.length).toBeLessThan(sent.length / 1024 / 16);
    expect(link.unsentBytes).toBeGreaterThan(0);
    await until(() => received.reduce((sum, { length }) => sum + length, 0) >= sent.length);
    expect(Buffer.concat(received).equals(sent)).toBe(true);
    link.close();
  });

  test("a small array whose memory has moved is sent from its new place", async () => {
    let received = "";
    const onData = (bytes: Uint8Array): string => (received += Buffer.from(bytes));
    const link = open(true, { host: "127.0.0.1", port: echoPort }, { onData });
    await until(() => link.localIp !== "");
    const memory = Uint8Array.of(97);
    link.send(memory, 0, 1);
    memory.subarray(0).fill(98);
    link.send(memory, 0, 1);
    await until(() => received.length === 2);
    expect(received).toBe("ab");
    link.close();
  });

  test("`close` frees the descriptor of a connection that is not open yet", () => {
    using watch = spyOn(loop, "watch");
    const link = open(true, { host: "127.0.0.1", port }, {});
    const target = (): unknown => new Map(descriptorTargets()).get(watch.mock.calls[0][0]);
    const socket = target();
    expect(socket).toStartWith("socket:");
    link.close();
    expect(target()).not.toBe(socket);
  });
});
