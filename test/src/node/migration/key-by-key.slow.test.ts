/** Migrations of slots between Atoll and redis-server, which has no atomic ones: keys move one by one, as one job. */
import { expect, test } from "bun:test";
import { hashSlot } from "../../../support/clients/hash-slot.ts";
import { type ClusterMember, TestCluster } from "../../../support/cluster/cluster.ts";
import { scaled } from "../../../support/run/machine-speed.ts";
import { describeWithTools } from "../../../support/servers/oracle.ts";
import { until } from "../../../support/servers/server.ts";
import {
  ioredisWriter,
  PATIENT_MS,
  PlainPool,
  plainWriter,
} from "../../../support/workloads/writers.ts";

/** Returns the fields of the newest migration that this node knows. */
async function newest(member: ClusterMember): Promise<Map<string, string>> {
  const [job = []] = (await member.must("CLUSTER", "GETSLOTMIGRATIONS")) as string[][];
  return new Map(job.flatMap((name, at) => (at % 2 === 0 ? [[name, String(job[at + 1])]] : [])));
}

async function untilEnded(member: ClusterMember): Promise<Map<string, string>> {
  const hasEnded = async () =>
    /success|failed|cancelled/.test((await newest(member)).get("state") ?? "");
  await until(hasEnded, 30_000, () => "the end of the migration");
  return newest(member);
}

/** Writes `count` keys with slots in this range. */
async function fill(member: ClusterMember, first: number, last: number, count: number) {
  const client = await member.running.connect();
  const commands: string[][] = [];
  for (let number = 0; commands.length < count; number++) {
    const slot = hashSlot(`filler:${number}`);
    if (slot >= first && slot <= last) commands.push(["SET", `filler:${number}`, `${number}`]);
  }
  await client.pipeline(commands);
  client.close();
}

/** Returns the number of keys of all nodes. The deletion of moved keys may still be running. */
async function untilKeys(cluster: TestCluster, expected: number): Promise<void> {
  let sum = 0;
  await until(
    async () => {
      const counts = await Promise.all(cluster.members.map((member) => member.must("DBSIZE")));
      sum = counts.reduce<number>((total, count) => total + Number(count), 0);
      return sum === expected;
    },
    5000,
    () => `${expected} keys; there are ${sum}`,
  );
}

describeWithTools(["redis-server"], "slots move between Atoll and redis-server", () => {
  test("in both directions under load: no write is lost, and no client sees an error", async () => {
    const cluster = await TestCluster.start({
      kinds: ["atoll", "redis", "atoll"],
      nodeTimeoutMs: scaled(15_000),
    });
    try {
      await cluster.form(3);
      const giver = cluster.member(0);
      const real = cluster.member(1);
      const taker = cluster.member(2);
      await fill(giver, 0, 80, 1000);
      const ports = cluster.members.map(({ port }) => port);
      const writers = [ioredisWriter(ports, PATIENT_MS), plainWriter(ports, PATIENT_MS)];
      try {
        const moved = ["SLOTSRANGE", 0, 60, 70, 80, "NODE", real.id] as const;
        expect(await giver.must("CLUSTER", "MIGRATESLOTS", ...moved)).toBe("OK");
        const sent = await untilEnded(giver);
        expect([sent.get("state"), sent.get("message")]).toEqual(["success", ""]);
        expect(sent.get("slot_ranges")).toBe("0-60 70-80");
        await cluster.untilOk();
        const task = String(await taker.must("CLUSTER", "MIGRATION", "IMPORT", 20, 60));
        const taken = await untilEnded(taker);
        expect([taken.get("state"), taken.get("message")]).toEqual(["success", ""]);
        expect([taken.get("name"), taken.get("operation")]).toEqual([task, "IMPORT"]);
        await until(() => writers.every((writer) => writer.confirmed.length > 50), 20_000);
      } finally {
        await Promise.all(writers.map((writer) => writer.stop()));
      }
      await cluster.untilOk();
      const slots = (await taker.clusterNodes()).map(({ id, slots }) => [id, slots[0]]);
      expect(slots).toContainEqual([real.id, { first: 0, last: 19 }]);
      expect(slots).toContainEqual([taker.id, { first: 20, last: 60 }]);
      const pool = new PlainPool(ports, PATIENT_MS);
      for (const { confirmed, errors } of writers) {
        for (const { key, value } of confirmed) {
          expect(await pool.call(key, "GET", key)).toBe(value);
        }
        expect([...errors]).toEqual([]);
      }
      await pool.close();
      await untilKeys(
        cluster,
        1000 + writers.reduce((sum, each) => sum + each.confirmed.length, 0),
      );
    } finally {
      await cluster.stop();
    }
  });

  for (const isExport of [true, false]) {
    const name = isExport ? "to" : "from";
    test(`a cancelled migration ${name} redis-server completes the current slot, and leaves none open`, async () => {
      const cluster = await TestCluster.start({ kinds: ["atoll", "redis"] });
      try {
        await cluster.form(2);
        const atoll = cluster.member(0);
        const redis = cluster.member(1);
        const [source, target] = isExport ? [atoll, redis] : [redis, atoll];
        const [first, last] = isExport ? [0, 8191] : [8192, 16_383];
        await fill(source, first, last, 8000);
        // The connections of this test stay authenticated. The nodes must send the password.
        for (const member of cluster.members) {
          await member.must("CONFIG", "SET", "requirepass", "secret", "masterauth", "secret");
        }
        const start = isExport
          ? ["MIGRATESLOTS", "SLOTSRANGE", first, last, "NODE", redis.id]
          : ["MIGRATION", "IMPORT", first, last];
        await atoll.must("CLUSTER", ...start);
        await until(async () => Number(await target.must("DBSIZE")) > 20, 30_000);
        const stop = isExport ? ["CANCELSLOTMIGRATIONS"] : ["MIGRATION", "CANCEL", "ALL"];
        await atoll.must("CLUSTER", ...stop);
        const job = await newest(atoll);
        expect(job.get("state")).toBe("cancelled");
        expect(job.get("message")).toMatch(/^Cancelled by the user; \d+ of 8192 slots have moved$/);
        await atoll.running.untilLogged(/Slot migration .* ended: cancelled/);
        await cluster.untilOk();
        for (const member of cluster.members) {
          expect(String(await member.must("CLUSTER", "NODES"))).not.toMatch(/\[/);
        }
        await untilKeys(cluster, 8000);
      } finally {
        await cluster.stop();
      }
    });
  }

  test("a migration continues when the other node has restarted", async () => {
    const cluster = await TestCluster.start({
      kinds: ["atoll", "redis"],
      args: ["--appendonly", "yes", "--cluster-require-full-coverage", "no"],
      // With `everysec`, confirmed keys wait in memory during a sync, and the kill would lose them.
      ownArgs: { 1: ["--appendfsync", "no"] },
      nodeTimeoutMs: scaled(5000),
    });
    try {
      await cluster.form(2);
      const source = cluster.member(0);
      const target = cluster.member(1);
      await fill(source, 0, 299, 3000);
      const range = ["SLOTSRANGE", 0, 299, "NODE", target.id] as const;
      await source.must("CLUSTER", "MIGRATESLOTS", ...range);
      await until(async () => Number(await target.must("DBSIZE")) > 100, 30_000);
      await target.kill();
      await target.start();
      expect((await untilEnded(source)).get("state")).toBe("success");
      await cluster.untilOk();
      await untilKeys(cluster, 3000);
    } finally {
      await cluster.stop();
    }
  });

  test("a target that refuses the keys ends the migration, and they stay with the source", async () => {
    const cluster = await TestCluster.start({ kinds: ["atoll", "redis"] });
    try {
      await cluster.form(2);
      const source = cluster.member(0);
      const target = cluster.member(1);
      await fill(source, 0, 10, 20);
      await target.must("CONFIG", "SET", "maxmemory", 1);
      const range = ["SLOTSRANGE", 0, 10, "NODE", target.id] as const;
      await source.must("CLUSTER", "MIGRATESLOTS", ...range);
      const job = await untilEnded(source);
      expect(job.get("state")).toBe("failed");
      expect(job.get("message")).toContain("OOM command not allowed");
      expect(await source.must("DBSIZE")).toBe(20);
      expect(String(await source.must("CLUSTER", "NODES"))).not.toMatch(/\[/);

      // The other way, with a key that a client has written after ASK. No key has been moved yet.
      const taker = source;
      const giver = target;
      const slot = hashSlot("a");
      await taker.must("CLUSTER", "SETSLOT", slot, "IMPORTING", giver.id);
      await taker.must("ASKING");
      await taker.must("SET", "a", "confirmed");
      await taker.must("CLUSTER", "SETSLOT", slot, "STABLE");
      await giver.must("ACL", "SETUSER", "default", "-cluster|getkeysinslot");
      await taker.must("CLUSTER", "MIGRATION", "IMPORT", slot, slot);
      expect((await untilEnded(taker)).get("message")).toContain(
        "is open (partly migrated) on both nodes",
      );
      expect(await cluster.callCluster("GET", "a")).toBe("confirmed");
    } finally {
      await cluster.stop();
    }
  });
});
