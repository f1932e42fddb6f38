/** REST and the dashboard in a cluster whose primary or users change. */

import { afterEach, expect, test } from "bun:test";
import { Redis } from "@upstash/redis";
import { wholeFleet } from "../../../src/dashboard/protocol.ts";
import { DashboardClient, dashboardArgs } from "../../support/dashboard/dashboard.ts";
import { PlainCluster } from "../../support/plain/plain.ts";
import { scaled } from "../../support/run/machine-speed.ts";
import { freePorts } from "../../support/run/ports.ts";
import { until } from "../../support/servers/server.ts";

let nodes: PlainCluster;
let httpPort: number;
afterEach(() => nodes.stop());

async function start(shards: number, replicas: number): Promise<void> {
  const count = shards + replicas;
  httpPort = freePorts(count);
  const ownArgs = Array.from({ length: count }, (_, at) => [
    ...dashboardArgs(httpPort + at),
    "--http-rest",
    "yes",
  ]);
  nodes = await PlainCluster.start({ shards, replicas, ownArgs, nodeTimeoutMs: scaled(15_000) });
  for (let at = 0; at < count; at++)
    await nodes.member(at).must("ACL", "SETUSER", "app", "on", ">pass", "~*", "&*", "+@all");
}

function post(at: number, path: string, body?: unknown): Promise<Response> {
  const headers = { authorization: `Basic ${btoa("app:pass")}` };
  return fetch(`http://127.0.0.1:${httpPort + at}${path}`, {
    method: "POST",
    headers,
    body: JSON.stringify(body),
  });
}

test("writes that wait during a planned failover run once, through each node", async () => {
  await start(1, 2);
  const primary = nodes.member(0);
  await primary.must("CLIENT", "PAUSE", 60_000, "WRITE");
  const incr = ["INCR", "n"];
  const responses = [0, 1, 2].flatMap((at) => [
    post(at, "/", incr),
    post(at, "/pipeline", [["GET", "n"], incr, incr]),
    post(at, "/multi-exec", [incr, incr]),
  ]);
  await until(async () =>
    String(await primary.call("INFO", "clients")).includes("blocked_clients:9"),
  );
  await nodes.member(1).must("CLUSTER", "FAILOVER");
  for (const response of await Promise.all(responses))
    expect(await response.text()).not.toContain("error");
  expect(await nodes.member(1).call("GET", "n")).toBe("15");
});

test.each([
  [1, 1],
  [2, 0],
])(
  "with %d shards, a user that the owner revokes is refused from the next request on",
  async (shards, replicas) => {
    await start(shards, replicas);
    const owner = nodes.member(0);
    const dashboard = new DashboardClient(httpPort + 1);
    await dashboard.post("login", { user: "app", password: "pass" });
    const incr = ["INCR", "b"];
    const useDashboard = (...commands: string[][]) =>
      dashboard.post(
        "run",
        [wholeFleet, `127.0.0.1:${owner.port}`].flatMap((target) => [
          { target, commands: [incr] },
          { target, line: "a", commands: [incr] },
          { target, line: "b", commands },
        ]),
      );
    // With several shards, the subscription is at the node that serves the stream.
    const stream = shards === 1 ? await post(1, "/subscribe/c") : undefined;
    await useDashboard(["MULTI"], incr);
    expect(await (await post(1, "/", incr)).json()).toEqual({ result: 5 });
    const large = ["SET", "{b}", "x".repeat(1024 * 1024)];
    expect((await post(1, "/", large)).status).toBe(200);
    await owner.must("ACL", "SETUSER", "app", "off", "resetpass");
    await owner.must("PUBLISH", "c", "secret");
    for (const words of [large, incr])
      expect(await (await post(1, "/", words)).text()).toContain("WRONGPASS");
    await useDashboard(["EXEC"]);
    expect(await owner.call("GET", "b")).toBe("5");
    expect((await stream?.text()) ?? "").not.toContain("secret");
  },
);

test("a stream ends when a shard that feeds it revokes the user, and other streams stay", async () => {
  await start(2, 0);
  const owner = nodes.member(0);
  await owner.must("CONFIG", "SET", "notify-keyspace-events", "KA");
  const subscribeAs = async (user: string) => {
    for (const at of [0, 1])
      await nodes.member(at).must("ACL", "SETUSER", user, "on", ">pass", "&*", "+subscribe");
    const headers = { authorization: `Basic ${btoa(`${user}:pass`)}` };
    return fetch(`http://127.0.0.1:${httpPort + 1}/subscribe/__keyspace@0__:b`, { headers });
  };
  const kept = await subscribeAs("kept");
  const revoked = await Promise.all(["off", "resetpass", "deleted"].map(subscribeAs));
  for (const rule of ["off", "resetpass"]) await owner.must("ACL", "SETUSER", rule, rule);
  await owner.must("ACL", "DELUSER", "deleted");
  for (const stream of revoked) expect((await stream.text()).match(/data: /g)).toHaveLength(1);
  await owner.must("SET", "b", 1);
  let events = "";
  for await (const part of kept.body) {
    events += Buffer.from(part);
    if (events.includes("message")) break;
  }
  expect(events.match(/(?<=data: )\w+/g)).toEqual(["subscribe", "message"]);
});

test.each([
  [1, 1],
  [2, 0],
])(
  "with %d shards, the limit on replies holds for those of another node",
  async (shards, replicas) => {
    await start(shards, replicas);
    await nodes.member(0).must("SETRANGE", "b", 999_999, "x");
    expect((await post(1, "/", ["MGET", ...Array(70).fill("b")])).status).toBe(413);
    expect(await (await post(1, "/", ["STRLEN", "b"])).json()).toEqual({ result: 1_000_000 });
  },
);

test("the SDK scans all shards with types", async () => {
  await start(2, 0);
  const redis = new Redis({ url: `http://127.0.0.1:${httpPort}`, token: "any" });
  await Promise.all([redis.sadd("a", 1), redis.set("b", 1)]);
  const found = [];
  let cursor = "0";
  do {
    const [next, keys] = await redis.scan(cursor, { withType: true });
    found.push(...keys);
    cursor = next;
  } while (cursor !== "0");
  expect(found).toEqual([
    { key: "b", type: "string" },
    { key: "a", type: "set" },
  ]);
});
