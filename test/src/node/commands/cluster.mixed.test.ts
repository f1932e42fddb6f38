/** CLUSTERSCAN, CLUSTER FLUSHSLOT and CLUSTER REPLICATE NO ONE in a cluster with nodes of Valkey and Redis 7.0. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { hashSlot } from "../../../support/clients/hash-slot.ts";
import { ReplyError } from "../../../support/clients/resp-client.ts";
import { type ClusterMember, TestCluster } from "../../../support/cluster/cluster.ts";
import { scaled } from "../../../support/run/machine-speed.ts";
import { describeWithLater } from "../../../support/servers/later-servers.ts";
import { startServer, until } from "../../../support/servers/server.ts";

const numbered = (prefix: string, count: number) =>
  Array.from({ length: count }, (_, at) => prefix + at);

describeWithLater(["valkey9"], "later commands in a mixed cluster", () => {
  let cluster: TestCluster;
  let [atoll, valkey, ofAtoll, ofValkey] = [] as unknown as [
    ClusterMember,
    ClusterMember,
    ClusterMember,
    ClusterMember,
  ];
  /** The first slot is Atoll's, the second Valkey's. */
  const ours = hashSlot("b");
  const theirs = hashSlot("a");
  const untilCount = (member: ClusterMember, slot: number, count: number) =>
    until(async () => (await member.call("CLUSTER", "COUNTKEYSINSLOT", slot)) === count, 20_000);
  const setAll = (member: ClusterMember, keys: string[]) =>
    member.must("MSET", ...keys.flatMap((key) => [key, 1]));

  beforeAll(async () => {
    cluster = await TestCluster.start({
      kinds: ["atoll", "valkey9", "redis", "atoll"],
      nodeTimeoutMs: scaled(5000),
    });
    await cluster.form(2);
    [atoll, valkey, ofAtoll, ofValkey] = [
      cluster.member(0),
      cluster.member(1),
      cluster.member(2),
      cluster.member(3),
    ];
  });

  afterAll(() => cluster.stop());

  test("the cursor of CLUSTERSCAN passes between the families", async () => {
    const keys = numbered("k", 200).sort();
    for (const key of keys) await cluster.callCluster("SET", key, 1);
    const found: string[] = [];
    let [cursor] = (await valkey.must("CLUSTERSCAN", 0)) as [string];
    while (cursor !== "0") {
      const [next, some] = (await cluster.callCluster("CLUSTERSCAN", cursor)) as [string, string[]];
      found.push(...some);
      cursor = next;
    }
    expect(found.sort()).toEqual(keys);
  });

  test("FLUSHSLOT deletes many keys in slices, holds writes meanwhile, and Redis 7.0 follows", async () => {
    for (const part of numbered("{b}", 4)) await setAll(atoll, numbered(`${part}:`, 5000));
    await atoll.must("CONFIG", "SET", "notify-keyspace-events", "Kg");
    const listener = await atoll.running.connect();
    const flusher = await atoll.running.connect();
    await listener.must("SUBSCRIBE", "__keyspace@0__:{b}0:0");
    // The pause lines the clients up, so that the write comes right after the first slice.
    await atoll.must("CLIENT", "PAUSE", 60_000, "WRITE");
    const flushed = flusher.call("CLUSTER", "FLUSHSLOT", ours, "ASYNC");
    await until(async () => (await atoll.fields("clients")).get("blocked_clients") === "1");
    const writer = await atoll.running.connect();
    const written = writer.call("SET", "{b}new", 1);
    await until(async () => (await atoll.fields("clients")).get("blocked_clients") === "2");
    await atoll.must("CLIENT", "UNPAUSE");
    expect([await flushed, await written]).toEqual(["OK", "OK"]);
    expect(await atoll.must("CLUSTER", "GETKEYSINSLOT", ours, 10)).toEqual(["{b}new"]);
    expect(await listener.next()).toEqual(["message", "__keyspace@0__:{b}0:0", "del"]);
    expect(await writer.call("WAIT", 1, 0)).toBe(1);
    expect(await ofAtoll.must("CLUSTER", "GETKEYSINSLOT", ours, 10)).toEqual(["{b}new"]);
    expect(await ofAtoll.must("DBSIZE")).toBeGreaterThan(50);
    expect((await atoll.fields("stats")).get("sync_full")).toBe("1");
  });

  test("Atoll follows Valkey's FLUSHSLOT, also outside of the cluster", async () => {
    const single = await startServer({ args: ["--replicaof", `127.0.0.1 ${valkey.port}`] });
    try {
      const client = await single.connect();
      await setAll(valkey, numbered("{a}", 100));
      await until(async () => (await client.call("EXISTS", "{a}0")) === 1, 20_000);
      await untilCount(ofValkey, theirs, 100);
      await valkey.must("CLUSTER", "FLUSHSLOT", theirs);
      await valkey.must("SET", "{a}new", 1);
      await until(async () => (await client.call("EXISTS", "{a}new")) === 1, 20_000);
      await untilCount(ofValkey, theirs, 1);
      expect(await client.call("KEYS", "{a}*")).toEqual(["{a}new"]);
      expect((await valkey.fields("stats")).get("sync_full")).toBe("2");
    } finally {
      await single.stop();
    }
  });

  test("errors are those of Valkey", async () => {
    const lines =
      "FLUSHSLOT x,FLUSHSLOT 16384,FLUSHSLOT 1 x,FLUSHSLOT 1 sync x,REPLICATE no two,REPLICATE NO ONE";
    for (const words of lines.split(",").map((line) => line.split(" "))) {
      expect(await atoll.call("CLUSTER", ...words)).toEqual(await valkey.call("CLUSTER", ...words));
    }
    expect(await ofValkey.call("CLUSTER", "FLUSHSLOT", theirs)).toEqual(
      new ReplyError("READONLY You can't write against a read only replica."),
    );
  });

  test("REPLICATE NO ONE makes a replica an empty primary in a shard of its own", async () => {
    const shard = await ofValkey.must("CLUSTER", "MYSHARDID");
    expect(await ofValkey.call("CLUSTER", "REPLICATE", "no", "one")).toBe("OK");
    expect(await ofValkey.must("DBSIZE")).toBe(0);
    expect(await ofValkey.must("CLUSTER", "MYSHARDID")).not.toBe(shard);
    for (const member of cluster.members) {
      await until(async () => (await member.viewOf(ofValkey))?.primaryId === undefined, 20_000);
      expect((await member.viewOf(ofValkey))?.slots).toEqual([]);
    }
    expect(await cluster.callCluster("GET", "{a}new")).toBe("1");
    expect(((await valkey.must("ROLE")) as string[])[0]).toBe("master");
  });
});
