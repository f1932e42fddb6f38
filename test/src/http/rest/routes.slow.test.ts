/** What shows only with the real port, or with large inputs. */
import { afterEach, expect, test } from "bun:test";
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { unreadRequests } from "../../../support/clients/unread-http.ts";
import { DashboardClient } from "../../../support/dashboard/dashboard.ts";
import { watchPeak } from "../../../support/servers/peak-memory.ts";
import { HttpNode } from "../support.ts";

afterEach(() => HttpNode.stopAll());

const start = (...args: string[]) => HttpNode.start("--http-rest", "yes", ...args);

function exchange(node: HttpNode, line: string, rest: string): Promise<string> {
  const socket = connect(node.httpPort, "127.0.0.1");
  socket.end(`${line} HTTP/1.0\r\n${rest}`);
  return text(socket);
}

test("GET and HEAD may have a body", async () => {
  const node = await start();
  const long = "x".repeat(50_000);
  for (const [line, body] of [
    ["GET /rpush/l/a", "b"],
    ["HEAD /rpush/l", long],
    ["GET /pipeline", '[["RPUSH","l","c"]]'],
  ])
    await exchange(node, line, `Host: localhost\r\nContent-Length: ${body.length}\r\n\r\n${body}`);
  expect(await node.client.call("LRANGE", "l", 0, -1)).toEqual(["a", "b", long, "c"]);
});

test("the paths of batches and of the dashboard may end in a slash", async () => {
  const node = await start("--http-dashboard", "yes");
  const body = '[["INCR","n"]]';
  const rest = `Host: localhost\r\nContent-Length: ${body.length}\r\n\r\n${body}`;
  for (const path of ["/pipeline/", "/MULTI-EXEC/"]) await exchange(node, `POST ${path}`, rest);
  expect(await node.client.call("GET", "n")).toBe("2");
  expect(await node.get("/dashboard/icon.svg/")).toStartWith("200");
});

test("monitoring paths may end in a slash, and an allowed page can read the port's own refusal", async () => {
  const node = await start(
    "--http-rest-token",
    "t",
    "--http-auth",
    "none",
    "--http-rest-origins",
    "http://a",
  );
  for (const path of ["/healthz/", "/readyz/", "/metrics/?a"])
    expect(await node.get(path)).toStartWith("200");
  const refusal = (origin: string) =>
    exchange(node, "POST /", `Origin: ${origin}\r\nContent-Length: 99000000\r\n\r\n`);
  expect(await refusal("http://a")).toMatch(/ 413 .*Allow-Origin: http:..a/s);
  expect(await refusal("http://b")).not.toContain("Allow-Origin");
});

test("requests beyond a limit are refused before they take the memory", async () => {
  const node = await start("--http-dashboard", "yes");
  await node.client.must("SETRANGE", "k", 1e7, "x");
  const post = async (path: string, body: unknown) =>
    (
      await fetch(`http://127.0.0.1:${node.httpPort}${path}`, {
        method: "POST",
        body: JSON.stringify(body),
      })
    ).status;
  const dashboard = new DashboardClient(node.httpPort);
  for (const [ask, status] of [
    [() => post("/", ["EXISTS", ...Array(1e6).fill(null)]), 400],
    [() => post("/pipeline", Array(1e6).fill(["PING"])), 413],
    [() => post("/", ["MGET", ...Array(300).fill("k")]), 413],
    [async () => (await dashboard.post("run", Array(250_000).fill({}))).status, 400],
    [
      async () =>
        (await dashboard.post("run", [{ target: "", commands: Array(250_000).fill(0) }])).status,
      400,
    ],
  ]) {
    const growth = watchPeak(node.server.pid);
    expect(await ask()).toBe(status);
    expect(growth()).toBeLessThan(120);
  }
});

test("responses that are asked for together stay within the bound of the port", async () => {
  const node = await start("--http-timeout", "60");
  await node.client.must("SET", "k", "x".repeat(12e6));
  await node.get("/memory/purge");
  const growth = watchPeak(node.server.pid);
  const { statuses, close } = await unreadRequests(node.httpPort, "/get/k", 45);
  expect(growth()).toBeLessThan(256);
  expect(await node.get("/ping")).toContain("PONG");
  close();
  expect([...new Set(statuses)].sort()).toEqual([200, 413]);
});

test("a pop whose reply is too large gets a 413, and removes nothing", async () => {
  const node = await start();
  for (const letter of "ab") await node.client.must("RPUSH", "l", letter.repeat(34e6));
  expect(await node.get("/lpop/l/2")).toMatch(/^413 .*The command may have run/);
  expect(await node.client.call("LLEN", "l")).toBe(2);
});

test("a reply of millions of short elements takes only a few times its length", async () => {
  const node = await start();
  await node.client.must("SADD", "k", "a");
  const growth = watchPeak(node.server.pid);
  expect((await node.get("/srandmember/k/-3000000")).length).toBeGreaterThan(12e6);
  expect(growth()).toBeLessThan(180);
});
