/** What needs real processes: TLS between the nodes, long scripts, and owners that stop. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { RespClient } from "../../../support/clients/resp-client.ts";
import { TestCluster } from "../../../support/cluster/cluster.ts";
import { PlainCluster } from "../../../support/plain/plain.ts";
import { scaled } from "../../../support/run/machine-speed.ts";
import { freePorts } from "../../../support/run/ports.ts";
import { until } from "../../../support/servers/server.ts";
import { TestAuthority } from "../../../support/servers/tls.ts";

test("over tls-cluster, a certificate's user has its rights on the owner, with default off", async () => {
  const authority = new TestAuthority();
  const tls = authority.clientOptions;
  const port = freePorts(1);
  const cluster = await TestCluster.start({
    kinds: ["atoll", "atoll"],
    nodeTimeoutMs: scaled(15_000),
    places: [0, 1].map(() => ({ host: "127.0.0.1", tls })),
    args: [...authority.serverArguments, "--tls-cluster", "yes"],
    ownArgs: { 0: ["--cluster-plain-tls-port", String(port), "--tls-auth-clients-user", "CN"] },
  });
  try {
    await cluster.form(2);
    for (const node of cluster.runningMembers) {
      await node.must(
        "ACL",
        "SETUSER",
        "app",
        "on",
        ">unknown",
        "~*",
        "&*",
        "+@all",
        "-del",
        "-@dangerous",
      );
      await node.must("ACL", "SETUSER", "node", "on", ">secret", "~*", "+@all");
      await node.must(
        "CONFIG",
        "SET",
        "masteruser",
        "node",
        "masterauth",
        "secret",
        "notify-keyspace-events",
        "E$",
      );
      await node.must("ACL", "SETUSER", "default", "off");
    }
    const { cert, key } = authority.issue("app", { usage: ["client"] });
    const connect = () => RespClient.connect({ port, tls: { ...tls, cert, key } });
    const client = await connect();
    const listener = await connect();
    await listener.must("SUBSCRIBE", "__keyevent@0__:set");
    const value = "v".repeat(300_000);
    const replies = await client.pipeline([
      ["SET", "a", value],
      ["MGET", "a", "b"],
      ["SCAN", 0],
    ]);
    expect(replies).toEqual(["OK", [value, null], ["0", ["a"]]]);
    expect(await listener.next()).toEqual(["message", "__keyevent@0__:set", "a"]);
    const removal = await client.call("EVAL", "return redis.call('DEL', KEYS[1])", 1, "a");
    expect(String(removal)).toContain("no permissions to run the 'del'");
    await cluster.member(1).must("ACL", "DELUSER", "app");
    expect(String(await client.call("GET", "a"))).toContain("refuses this client: WRONGPASS");
  } finally {
    await cluster.stop();
    authority.remove();
  }
});

// The key b is on the node that the clients connect to, and the key a on the other.
describe("two primaries", () => {
  let plain: PlainCluster;
  beforeAll(async () => {
    plain = await PlainCluster.start({
      shards: 2,
      args: ["--cluster-node-timeout", `${scaled(15000)}`, "--busy-reply-threshold", "20"],
    });
  });
  afterAll(() => plain.stop());

  test("a long script on this node gives BUSY, can be killed, and loses no reply of another node", async () => {
    const runner = await plain.connect(0);
    const blocked = await plain.connect(0);
    const other = await plain.connect(0);
    const popped = blocked.pipeline([["BLPOP", "a", 0], ["PING"]]);
    await until(
      async () => (await plain.member(1).fields("clients")).get("blocked_clients") === "1",
    );
    const running = runner.pipeline([
      ["EVAL", "while true do end", 1, "b"],
      ["INCR", "b"],
    ]);
    await until(async () => String(await plain.member(0).call("PING")).includes("BUSY"));
    expect(String(await other.call("SET", "a", 1))).toContain("BUSY");
    await plain.member(1).must("RPUSH", "a", "job");
    expect((await popped).map(String)).toEqual(["a,job", expect.stringContaining("BUSY")]);
    expect(await other.call("SCRIPT", "KILL")).toBe("OK");
    expect((await running).map(String)).toEqual([expect.stringContaining("killed"), "1"]);
    expect(await other.call("DBSIZE")).toBe(1);
  });

  test("a client may send a long pipeline with large replies before it reads", async () => {
    const client = await plain.connect(0);
    const value = "v".repeat(200_000);
    await client.must("SET", "a", value);
    client.pause();
    const commands = Array.from({ length: 200 }, () => [
      ["GET", "a"],
      ["INCR", "{a}n"],
      ["SET", "b", value],
    ]);
    const replies = client.pipeline(commands.flat());
    await until(async () => Number(await plain.member(1).call("GET", "{a}n")) > 80);
    client.resume();
    const lengths = (await replies).map((it) => (typeof it === "string" ? it.length : it));
    expect(lengths).toEqual(commands.flatMap((_, at) => [value.length, at + 1, 2]));
  });

  test("in a minority, a stopped owner costs a writer its connection and a reader an error", async () => {
    const writer = await plain.connect(0);
    const reader = await plain.connect(0);
    await writer.must("INCR", "{a}n");
    plain.member(1).pause();
    try {
      writer.send("INCR {a}n\r\n");
      const read = reader.call("GET", "{a}n");
      await plain.member(0).must("CONFIG", "SET", "cluster-node-timeout", 200);
      await writer.untilClosed(20_000);
      expect(String(await read)).toContain("CLUSTERDOWN");
    } finally {
      plain.member(1).resume();
    }
  });
});
