import { expect, test } from "bun:test";
import type { HttpPeer } from "../../../../src/base/net/http-peer.ts";
import { runtimeLoop } from "../../../../src/io/event-loop.ts";
import { HttpPort } from "../../../../src/io/net/http-port.ts";
import { ServerTls } from "../../../../src/io/net/server-tls.ts";
import { HttpMemory } from "../../../../src/node/clients/http-memory.ts";
import { freePort } from "../../../support/run/ports.ts";
import { bareNode } from "../../../support/servers/bare-node.ts";
import { until } from "../../../support/servers/server.ts";

test("the routes learn both ends of a connection, by one object for all its requests", async () => {
  const { configuration, log, limits } = bareNode();
  const peers: HttpPeer[] = [];
  new HttpPort({
    configuration,
    log,
    memory: new HttpMemory(limits),
    loop: runtimeLoop,
    polledLoop: undefined,
    openSession: new ServerTls(configuration, log).forHttp,
    loadRoutes: async () => ({ fetch: (_, peer) => new Response(String(peers.push(peer))) }),
  });
  const port = freePort();
  configuration.set(["http-port", String(port), "http-bind", "127.0.0.2"]);
  const socket = await Bun.connect({ hostname: "127.0.0.2", port, socket: { data() {} } });
  socket.write("GET / HTTP/1.1\r\nHost: a\r\n\r\n".repeat(2));
  await until(() => peers.length === 2);
  expect(peers[0]).toEqual({
    remoteIp: socket.localAddress,
    remoteAddress: `${socket.localAddress}:${socket.localPort}`,
    localAddress: `127.0.0.2:${port}`,
    usesTls: false,
    isDashboardOnly: false,
  });
  expect(peers[1]).toBe(peers[0]);
  configuration.set(["http-port", "0"]);
});
