/** Tests CLUSTER subcommands of later versions: MYSHARDID, SLOT-STATS, SETSLOT ... TIMEOUT. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import type { SlotRange } from "../../../../src/resp/node-lines.ts";
import { hashSlot } from "../../../support/clients/hash-slot.ts";
import type { ReplyError } from "../../../support/clients/resp-client.ts";
import { type ClusterMember, TestCluster } from "../../../support/cluster/cluster.ts";
import { testWithRedis } from "../../../support/servers/oracle.ts";
import { until } from "../../../support/servers/server.ts";

describe("CLUSTER subcommands of later versions", () => {
  let cluster: TestCluster;
  const [first, second, third, replica] = [0, 1, 2, 3].map((index) => () => cluster.member(index));
  const errorOf = async (member: ClusterMember, ...words: string[]): Promise<string> =>
    ((await member.call("CLUSTER", ...words)) as ReplyError).message;

  beforeAll(async () => {
    cluster = await TestCluster.start({ kinds: ["atoll", "atoll", "atoll", "atoll"] });
    await cluster.form(3);
  });

  afterAll(() => cluster.stop());

  test("SLOT-STATS returns the number of keys of each slot of the shard", async () => {
    const [busy, quiet] = ["busy", "quiet"].map((tag) => hashSlot(tag)) as [number, number];
    const owner = (slot: number): ClusterMember => cluster.member(Math.floor((slot * 3) / 16_384));
    for (const key of ["{busy}1", "{busy}2", "{quiet}1"]) {
      await owner(hashSlot(key)).must("SET", key, "x");
    }
    const range = ["SLOTSRANGE", busy, busy + 1] as const;
    expect(await owner(busy).must("CLUSTER", "SLOT-STATS", ...range)).toEqual([
      [busy, ["key-count", 2]],
      [busy + 1, ["key-count", 0]],
    ]);
    const ordered = ["ORDERBY", "KEY-COUNT", "LIMIT", 1] as const;
    expect(await owner(busy).must("CLUSTER", "SLOT-STATS", ...ordered)).toEqual([
      [busy, ["key-count", 2]],
    ]);
    const others = (await owner(quiet).must(
      "CLUSTER",
      "SLOT-STATS",
      "ORDERBY",
      "key-count",
      "ASC",
    )) as [number, unknown][];
    expect(others.some(([slot]) => slot === busy)).toBe(owner(quiet) === owner(busy));
    expect(others.at(-1)?.[1]).toEqual(["key-count", owner(quiet) === owner(busy) ? 2 : 1]);
    expect(await errorOf(first!(), "SLOT-STATS", "ORDERBY", "cpu-usec")).toBe(
      "ERR Unrecognized sort metric for ORDERBY.",
    );
    expect(await errorOf(first!(), "SLOT-STATS", "SLOTSRANGE", "2", "1")).toBe(
      "ERR Start slot number 2 is greater than end slot number 1",
    );
  });

  test("SLOT-STATS counts time and bytes while cluster-slot-stats-enabled is on", async () => {
    const owner = third!();
    const slot = hashSlot("a");
    const take = async (): Promise<unknown> => {
      const hottest = ["ORDERBY", "NETWORK-BYTES-IN", "LIMIT", 1] as const;
      const reply = await owner.must("CLUSTER", "SLOT-STATS", ...hottest);
      const [found, stats] = (reply as [number, unknown[]][])[0]!;
      expect(found).toBe(slot);
      expect(stats[3]).toBeGreaterThan(0);
      await owner.must("CONFIG", "RESETSTAT");
      return stats.slice(4);
    };
    const bytes = (input: number, output: number) => [
      "network-bytes-in",
      input,
      "network-bytes-out",
      output,
    ];
    await owner.must("SET", "a", "0");
    await owner.must("CONFIG", "SET", "cluster-slot-stats-enabled", "yes");
    // The first two have the figures of Valkey 9.1.
    await owner.must("SET", "a", "1");
    await owner.must("PING");
    expect(await take()).toEqual(bytes(27, 5));
    await owner.must("SPUBLISH", "a", "hi");
    expect(await take()).toEqual(bytes(33, 4));
    await owner.must("ZUNION", 1, "{a}z");
    expect(await take()).toEqual(bytes(33, 4));
    for (let round = 0; round < 2; round++) {
      await owner.must("EVAL", "return redis.call('get', KEYS[1])", 1, "a");
      expect(await take()).toEqual(bytes(68, 7));
    }

    await owner.must("GET", "a");
    await owner.must("CLUSTER", "DELSLOTS", slot);
    await owner.must("CLUSTER", "ADDSLOTS", slot);
    const range = ["CLUSTER", "SLOT-STATS", "SLOTSRANGE", slot, slot] as const;
    expect(await owner.must(...range)).toEqual([
      [slot, ["key-count", 1, "cpu-usec", 0, ...bytes(0, 0)]],
    ]);
    await owner.must("CONFIG", "SET", "cluster-slot-stats-enabled", "no");
    expect(await owner.must(...range)).toEqual([[slot, ["key-count", 1]]]);
    await cluster.untilOk();
  });

  test("MIGRATESLOTS refuses in the words of Valkey 9", async () => {
    const id = second!().id;
    const unknown = "b".repeat(40);
    const errors: Readonly<Record<string, string>> = {
      "SLOTSRANGE 1 2": "syntax error",
      [`NODE ${id} SLOTSRANGE 1 2`]: "syntax error",
      [`SLOTSRANGE 1 16384 NODE ${id}`]: "Invalid or out of range slot",
      [`SLOTSRANGE 1 NODE ${id}`]: "Invalid or out of range slot",
      [`SLOTSRANGE 2 1 NODE ${id}`]: "Start slot number 2 is greater than end slot number 1.",
      [`SLOTSRANGE 1 5 3 7 NODE ${id}`]: "Slot range 3-7 overlaps with previous range 1-5.",
      [`SLOTSRANGE 9000 9001 NODE ${id}`]: "Slots are not served by this node.",
      [`SLOTSRANGE 1 9001 NODE ${id}`]: "Requested slots span multiple shards",
      "SLOTSRANGE 1 2 NODE x": "Invalid node name: x",
      [`SLOTSRANGE 1 2 NODE ${unknown}`]: `Unknown node name: ${unknown}`,
      [`SLOTSRANGE 1 2 NODE ${first!().id}`]: "Target node can not be this node.",
      [`SLOTSRANGE 1 2 NODE ${id} SLOTSRANGE 2 3 NODE ${id}`]: "Slot ranges in migrations overlap",
    };
    for (const [words, text] of Object.entries(errors)) {
      expect(await errorOf(first!(), "MIGRATESLOTS", ...words.split(" "))).toBe(`ERR ${text}`);
    }
    expect(await errorOf(replica!(), "MIGRATESLOTS", ..."SLOTSRANGE 1 2 NODE x".split(" "))).toBe(
      "ERR Slot migration can only be used on primary nodes.",
    );
    expect(await errorOf(first!(), "CANCELSLOTMIGRATIONS")).toBe("ERR No migrations ongoing");
  });

  test("SETSLOT ... TIMEOUT replies when the replicas know the new owner", async () => {
    const slot = String(hashSlot("moves"));
    const owner = cluster.member(Math.floor((Number(slot) * 3) / 16_384));
    const target = owner === first!() ? second!() : first!();
    const knows = async (member: ClusterMember): Promise<string | undefined> => {
      const nodes = await member.clusterNodes();
      const within = (range: SlotRange) => range.first <= +slot && +slot <= range.last;
      return nodes.find(({ slots }) => slots.some(within))?.id;
    };
    for (const [to, from] of [
      [target, owner],
      [owner, target],
    ] as const) {
      await to.must("CLUSTER", "SETSLOT", slot, "IMPORTING", from.id, "TIMEOUT", "5000");
      await from.must("CLUSTER", "SETSLOT", slot, "MIGRATING", to.id);
      await to.must("CLUSTER", "SETSLOT", slot, "NODE", to.id, "TIMEOUT", "5000");
      if (to === first!()) expect(await knows(replica!())).toBe(to.id);
      // The bus also brings the new epoch, which the next import must exceed.
      await until(async () => (await knows(from)) === to.id);
      await from.must("CLUSTER", "SETSLOT", slot, "NODE", to.id);
    }
    // The replica does not respond. An import gives the slot a new epoch, so that its old owner does not claim it back.
    await first!().must("CLUSTER", "SETSLOT", "8000", "IMPORTING", second!().id);
    replica!().pause();
    const range = ["SETSLOT", "8000", "NODE", first!().id, "TIMEOUT"] as const;
    const refusal = await errorOf(first!(), ...range, "50").finally(() => replica!().resume());
    expect(refusal).toBe("NOREPLICAS Not enough good replicas to write.");
    expect(await errorOf(first!(), ...range)).toBe("ERR Missing timeout value");
    expect(await errorOf(first!(), ...range, "-1")).toBe("ERR timeout is negative");
  });

  test("MYSHARDID is the same in a shard, also after REPLICATE, a failover and a restart", async () => {
    const shardOf = (member: () => ClusterMember) => member().must("CLUSTER", "MYSHARDID");
    const shard = await shardOf(first!);
    expect(shard).not.toBe(await shardOf(second!));
    await until(
      async () => (await shardOf(replica!)) === shard,
      5000,
      () => "the shard's ID",
    );
    // A synchronization without keys may begin and end between two ticks.
    for (const primary of [second!, third!, second!, third!, first!]) {
      await primary().must("CONFIG", "SET", "repl-diskless-sync-delay", "0");
      await replica!().must("CLUSTER", "REPLICATE", primary().id);
      // A node that loads the snapshot refuses MYSHARDID.
      await cluster.untilInSync();
      const follows = async () => (await shardOf(replica!)) === (await shardOf(primary));
      await until(follows, 5000, () => "the other shard's ID");
    }
    await replica!().must("CLUSTER", "FAILOVER");
    const isPrimary = async () => (await replica!().fields("replication")).get("role") === "master";
    await until(isPrimary, 10_000, () => "the failover");
    await until(
      async () => (await shardOf(first!)) === shard,
      5000,
      () => "the shard's ID",
    );
    await replica!().kill();
    await replica!().start();
    expect(await shardOf(replica!)).toBe(shard);
    expect(await shardOf(third!)).not.toBe(shard);
  });
});

testWithRedis("a shard whose primary is a Redis 7.0 has the ID of that node", async () => {
  const cluster = await TestCluster.start({ kinds: ["redis", "atoll"] });
  try {
    await cluster.form(1);
    const primary = cluster.member(0);
    const replica = cluster.member(1);
    const shard = async () => await replica.must("CLUSTER", "MYSHARDID");
    await until(
      async () => (await shard()) === primary.id,
      5000,
      () => "the shard's ID",
    );
  } finally {
    await cluster.stop();
  }
});
