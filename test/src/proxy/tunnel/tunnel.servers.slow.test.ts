import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { Tunnel } from "../../../../src/proxy/tunnel/tunnel.ts";
import { openDataServices } from "../../../../src/server/data-services.ts";
import { encodeCommand, type RespClient } from "../../../support/clients/resp-client.ts";
import { NODE_TIMEOUT_MS } from "../../../support/cluster/cluster.ts";
import { PlainCluster } from "../../../support/plain/plain.ts";
import { effort, orSoak } from "../../../support/run/effort.ts";
import { elapse } from "../../../support/run/time.ts";
import { bareNode } from "../../../support/servers/bare-node.ts";
import { settle, untilBlocked } from "../../../support/servers/barriers.ts";
import { testWithLater } from "../../../support/servers/later-servers.ts";
import { startServer, until } from "../../../support/servers/server.ts";

const endless = ["EVAL", "while true do end", "0"];
const args = ["--busy-reply-threshold", "10", "--enable-debug-command", "yes"];

function untilBusy(client: RespClient): Promise<void> {
  return until(async () => /BUSY/.test(await client.rawCall("GET", "k")));
}

describe("through a replica", () => {
  let plain: PlainCluster;
  beforeAll(async () => {
    plain = await PlainCluster.start({ shards: 1, replicas: 1, args });
    // No ping may come, which would make the primary read.
    for (const member of plain.cluster.runningMembers)
      await member.must("CONFIG", "SET", "cluster-node-timeout", 600_000);
  });
  afterAll(() => plain.stop());

  test("notify-keyspace-events reaches the replica, and no other directive does", async () => {
    const name = "notify-keyspace-events";
    const replica = plain.member(1);
    const valueAt = async (directive: string) =>
      (await replica.must("CONFIG", "GET", directive))[1];
    const client = await plain.connect(1);
    await client.pipeline([
      ["MULTI"],
      ["CONFIG", "SET", name, "KA"],
      ["CONFIG", "SET", "hz", 11, name.toUpperCase(), "Eg"],
      ["EXEC"],
    ]);
    await until(async () => (await valueAt(name)) === "gE");
    expect(await valueAt("hz")).toBe("10");
    await (await plain.connect(0)).must("CONFIG", "SET", name, "");
    await until(async () => (await valueAt(name)) === "");
    // The primary does not send the same value again until it has read the reply.
    await settle(plain.member(0));
    await replica.must("ACL", "SETUSER", "default", "-config");
    await client.must("CONFIG", "SET", name, "");
    await until(() => /Cannot pass notify.*NOPERM/.test(plain.member(0).log));
    await replica.must("ACL", "SETUSER", "default", "+@all");
  });

  test("large values go both ways while another client reads nothing", async () => {
    const slow = await plain.connect(1);
    const busy = await plain.connect(1);
    // At full size, the four unread replies exceed `tunnelUnsentBytesMax`.
    const value = "0123456789".repeat(effort(300_000, orSoak(2_000_000, 3_000_000)));
    await slow.must("SET", "big", value);
    slow.pause();
    const replies = slow.pipeline([1, 2, 3, 4].map(() => ["GET", "big"]));
    expect((await busy.must("GETSET", "big", value)) === value).toBe(true);
    slow.resume();
    expect((await replies).every((reply) => reply === value)).toBe(true);
  });

  test("messages, invalidations and MONITOR reach their clients", async () => {
    const listener = await plain.connect(1);
    const reader = await plain.connect(1);
    const monitor = await plain.connect(1);
    const id = (await listener.must("CLIENT", "ID")) as number;
    await listener.must("SUBSCRIBE", "__redis__:invalidate");
    await reader.must("CLIENT", "TRACKING", "ON", "REDIRECT", id);
    const address = /addr=(\S+)/.exec(String(await reader.must("CLIENT", "INFO")))?.[1];
    await monitor.must("MONITOR");
    await reader.must("GET", "watched");
    expect(await monitor.next()).toEndWith(`[0 ${address}] "GET" "watched"`);
    monitor.close();
    await plain.member(0).must("SET", "watched", "1");
    expect(await listener.next()).toEqual(["message", "__redis__:invalidate", ["watched"]]);
  });

  test.each([0, 1])("a worker that leaves node %d during a script takes no job", async (index) => {
    const primary = plain.member(0);
    const worker = await plain.connect(index);
    const witness = await plain.connect(index);
    const runner = await plain.connect(0);
    const key = `jobs${index}`;
    worker.send(encodeCommand(["BRPOP", key, "0"]));
    await untilBlocked(primary, 1);
    const script = runner.pipeline([["MULTI"], endless, ["RPUSH", key, "a"], ["EXEC"]]);
    await untilBusy(witness);
    worker.close();
    for (let turn = 0; turn < 3; turn++) await untilBusy(witness);
    await witness.must("SCRIPT", "KILL");
    await script;
    expect(await witness.call("LLEN", key)).toBe(1);
  });

  test("SCRIPT KILL arrives behind much other input", async () => {
    const runner = await plain.connect(1);
    const killer = await plain.connect(1);
    const senders = await Promise.all([1, 2, 3, 4].map(() => plain.connect(1)));
    await Promise.all([runner, killer, ...senders].map((client) => client.must("PING")));
    const script = runner.rawCall(...endless);
    await untilBusy(killer);
    // The input collects in the socket, which then reports it only once.
    plain.member(0).pause();
    const refusals = senders.map((client) => client.rawCall("SET", "k", "x".repeat(100_000)));
    for (let turn = 0; turn < 10; turn++) await plain.member(1).must("PING");
    plain.member(0).resume();
    for (const refusal of refusals) expect(await refusal).toStartWith("-BUSY");
    expect(await killer.call("SCRIPT", "KILL")).toBe("OK");
    expect(await script).toContain("killed by user");
    expect(await runner.call("PING")).toBe("PONG");
  });
});

testWithLater(["redis8", "valkey9"], "Redis and Valkey refuse a tunnel", async () => {
  for (const real of ["redis8", "valkey9"] as const) {
    const server = await startServer({ real });
    const data = openDataServices(bareNode());
    const owner = { id: "a", host: "127.0.0.1", port: server.port };
    const outcome = await new Promise((resolve) => {
      new Tunnel(data.node, data.connect, owner, {
        onReady: () => resolve("ready"),
        onUnsupported: resolve,
        onLost: () => resolve("lost"),
      });
    }).finally(() => server.stop());
    expect(outcome).toStartWith("ERR Unrecognized REPLCONF option");
  }
});

describe("a silent node", () => {
  let plain: PlainCluster;
  beforeAll(async () => {
    plain = await PlainCluster.start({ shards: 1, replicas: 1, args });
  });
  afterAll(() => plain.stop());

  test("is not one that runs a long script", async () => {
    const runner = await plain.connect(1);
    const killer = await plain.connect(1);
    const script = runner.rawCall(...endless);
    await untilBusy(killer);
    await elapse(1.5 * NODE_TIMEOUT_MS);
    expect(await killer.call("SCRIPT", "KILL")).toBe("OK");
    expect(await script).toContain("killed by user");
  });

  test("loses its blocked clients, which so take no job", async () => {
    const primary = plain.member(0);
    const entry = plain.member(1);
    const worker = await plain.connect(1);
    worker.send(encodeCommand(["BRPOP", "jobs", "0"]));
    await untilBlocked(primary, 1);
    entry.pause();
    await untilBlocked(primary, 0).finally(() => entry.resume());
    await worker.untilClosed();
    await primary.must("RPUSH", "jobs", "a");
    expect(await (await plain.connect(1)).call("LLEN", "jobs")).toBe(1);
  });
});
