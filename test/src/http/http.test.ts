/** The HTTP port: listening, unusual requests, and a server that is busy. */
import { afterEach, expect, test } from "bun:test";
import { RespClient } from "../../support/clients/resp-client.ts";
import { freePort } from "../../support/run/ports.ts";
import { until } from "../../support/servers/server.ts";
import { HttpNode } from "./support.ts";

afterEach(() => HttpNode.stopAll());

test("the port is local by default, can be moved and closed, and is never shared", async () => {
  const node = await HttpNode.start();
  expect(await node.get("/healthz")).toBe("200 ok\n");
  expect(await node.get("/other")).toStartWith("404 ");
  await expect(RespClient.connect({ host: "127.0.0.2", port: node.httpPort })).rejects.toThrow();
  await expect(HttpNode.start("--http-port", String(node.httpPort))).rejects.toThrow(
    "ended at start",
  );
  expect(String(await node.client.call("CONFIG", "SET", "http-port", node.port))).toContain(
    "Unable to listen",
  );
  expect(await node.get("/healthz")).toBe("200 ok\n");
  node.httpPort = freePort();
  await node.set("http-port", node.httpPort);
  expect(await node.get("/healthz")).toBe("200 ok\n");
  await node.set("http-port", 0);
  await expect(node.get("/healthz")).rejects.toThrow();
});

test("unusual requests are answered or refused", async () => {
  const node = await HttpNode.start();
  for (const [request, status] of [
    ["GET /readyz HTTP/1.0", "200"],
    ["HEAD /metrics?a=b HTTP/1.1\r\nHost: a", "200"],
    ["GET /%ff% HTTP/1.1\r\nHost: a", "404"],
    ["POST /metrics HTTP/1.1\r\nHost: a\r\nContent-Length: 99999999", "413"],
  ]) {
    const raw = await RespClient.connect({ port: node.httpPort });
    raw.send(`${request}\r\n\r\n`);
    await until(() => raw.leftover !== "", 20_000);
    expect([request, raw.leftover.slice(9, 12)]).toEqual([request, status]);
    raw.close();
  }
});

test("during an endless script the node is alive and not ready", async () => {
  const node = await HttpNode.start("--busy-reply-threshold", "10");
  node.httpPort = freePort();
  await node.set("http-port", node.httpPort, "http-bind", "127.0.0.1 127.0.0.2");
  const other = await node.server.connect();
  const reply = node.client.call("EVAL", "while true do end", 0);
  await until(async () => String(await other.call("PING")).includes("BUSY"));
  // The server finds the probe and the flood behind it at the same time.
  await node.freeze();
  const probe = await RespClient.connect({ port: node.httpPort });
  probe.send("GET http://node/healthz HTTP/1.1\r\nHost: node\r\n\r\n");
  const unfinished: RespClient[] = [];
  for (let count = 0; count < 70; count++) {
    unfinished.push(await RespClient.connect({ host: "127.0.0.2", port: node.httpPort }));
    unfinished.at(-1)?.send("GET /");
  }
  node.server.process.kill("SIGCONT");
  await until(() => probe.closed);
  expect(probe.leftover).toStartWith("HTTP/1.1 200 ");
  expect(await node.get("/healthz?a=b")).toBe("200 ok\n");
  expect(await node.get("/readyz")).toBe("503 busy running a script\n");
  expect(await node.get("/metrics")).toStartWith("503 ");
  // More would take the descriptors that clients need for SCRIPT KILL.
  await until(() => unfinished.filter(({ closed }) => !closed).length <= 16);
  await other.must("SCRIPT", "KILL");
  expect(String(await reply)).toContain("killed");
  expect(await node.get("/readyz")).toBe("200 ok\n");
  for (const each of unfinished) each.close();
});

test("connections above the limit are refused, the others stay, and health checks get through", async () => {
  const node = await HttpNode.start("--http-timeout", "600");
  const flood = Array.from({ length: 600 }, () => ({ reply: "", isClosed: false }));
  const sockets: Bun.Socket[] = [];
  for (const peer of flood) {
    const socket: Bun.SocketHandler = {
      data: (_, bytes) => void Object.assign(peer, { reply: peer.reply + bytes }),
      close: () => void Object.assign(peer, { isClosed: true }),
    };
    sockets.push(await Bun.connect({ hostname: "127.0.0.1", port: node.httpPort, socket }));
  }
  const admitted = flood.slice(0, 500);
  const refused = flood.slice(500);
  for (const socket of sockets) socket.write("GET /other HTTP/1.1\r\nHost: a\r\n\r\n");
  await until(() => refused.every(({ isClosed }) => isClosed));
  await until(() => admitted.every(({ reply }) => reply.startsWith("HTTP/1.1 404 ")));
  for (const { reply } of refused) expect(reply).toMatch(/^HTTP.1.1 503 .*connections is 500/s);
  expect(await node.get("/readyz")).toBe("200 ok\n");
  expect(await node.get("/metrics")).toStartWith("200 ");
  expect(admitted.filter(({ isClosed }) => isClosed)).toEqual([]);
  await node.server.untilLogged(/Too many HTTP connections/);
  sockets[0]?.end();
  await until(async () => (await node.get("/other")).startsWith("404 "));
  for (const socket of sockets) socket.end();
});
