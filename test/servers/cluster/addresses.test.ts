/** Tests the addresses by which nodes meet, and those that clients are shown. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { hashSlot } from "../../support/clients/hash-slot.ts";
import { type ReplyError, RespClient } from "../../support/clients/resp-client.ts";
import { type ClusterMember, TestCluster } from "../../support/cluster/cluster.ts";
import { scaled } from "../../support/run/machine-speed.ts";
import { until } from "../../support/servers/server.ts";

describe("addresses of a cluster", () => {
  let cluster: TestCluster;
  let first: ClusterMember;
  let second: ClusterMember;

  beforeAll(async () => {
    const args = ["--bind", "127.0.0.1", "::1"];
    cluster = await TestCluster.start({
      kinds: ["atoll", "atoll"],
      args,
      nodeTimeoutMs: scaled(4000),
    });
    [first, second] = [cluster.member(0), cluster.member(1)];
  });

  afterAll(() => cluster.stop());

  test("CLUSTER MEET accepts a host name", async () => {
    const wrong = (await first.call("CLUSTER", "MEET", "not-a-host.invalid", 7000)) as ReplyError;
    expect(wrong.message).toBe("ERR Invalid node address specified: not-a-host.invalid:7000");
    await first.must("CLUSTER", "MEET", "localhost", second.port);
    await cluster.untilAllKnow(2);
    expect((await first.viewOf(second))?.flags).toEqual(["master"]);
  });

  test("cluster-announce-client-ipv4 and -ipv6: clients and nodes see different addresses", async () => {
    await first.must("CLUSTER", "ADDSLOTSRANGE", 0, 16_383);
    const wrong = await first.call("CONFIG", "SET", "cluster-announce-client-ipv4", "banana");
    expect((wrong as ReplyError).message).toEndWith("Invalid IPv4 address");
    const names = ["cluster-announce-client-ipv4", "cluster-announce-client-ipv6"] as const;
    await first.must("CONFIG", "SET", names[0], "198.51.100.7", names[1], "2001:db8::7");

    const slot = hashSlot("key");
    const hosts = { "127.0.0.1": "198.51.100.7", "::1": "2001:db8::7" };
    for (const [host, shown] of Object.entries(hosts)) {
      const client = await RespClient.connect({ host, port: second.port });
      const redirect = async () => ((await client.call("GET", "key")) as ReplyError).message;
      const expected = `MOVED ${slot} ${shown}:${first.port}`;
      await until(
        async () => (await redirect()) === expected,
        10_000,
        () => expected,
      );
      const [[, , [endpoint]]] = (await client.must("CLUSTER", "SLOTS")) as [[0, 0, [string]]];
      expect(endpoint).toBe(shown);
      expect(String(await client.must("CLUSTER", "NODES"))).toContain(` ${shown}:${first.port}@`);
      expect(JSON.stringify(await client.must("CLUSTER", "SHARDS"))).toContain(`"ip","${shown}"`);
      client.close();
    }
    // The nodes still use the real address.
    expect(second.nodesConf).toContain(`${first.id} 127.0.0.1:${first.port}@`);
    await cluster.untilOk();
  });

  test("cluster-internal-networks: clients inside and outside of a NAT get their own addresses", async () => {
    const name = "cluster-internal-networks";
    expect(String(await second.call("CONFIG", "SET", name, "10.0.0.0/33"))).toContain("Networks");
    await first.must("CONFIG", "SET", "cluster-announce-client-port", 6380);
    await until(async () => (await second.viewOf(first))?.port === 6380, 10_000);
    const inside = ["127.0.0.1", first.port] as const;
    for (const [networks, host, [ip, port]] of [
      ["127.0.0.0/8", "127.0.0.1", inside],
      ["127.0.0.0/8", "::1", ["2001:db8::7", 6380]],
      ["10.0.0.0/8 ::1", "::1", inside],
      ["127.0.0.0/8 !127.0.0.1", "127.0.0.1", ["198.51.100.7", 6380]],
    ] as const) {
      await second.must("CONFIG", "SET", name, networks);
      const client = await RespClient.connect({ host, port: second.port });
      expect(String(await client.call("GET", "key"))).toEndWith(` ${ip}:${port}`);
      expect(String(await client.must("CLUSTER", "SLOTS"))).toContain(`,${ip},${port},`);
      expect(String(await client.must("CLUSTER", "NODES"))).toContain(` ${ip}:${port}@`);
      expect(String(await client.must("CLUSTER", "SHARDS"))).toContain(`port,${port},ip,${ip},`);
      client.close();
    }
  });
});
