/** A running cluster of Redis or Valkey moves to Atoll and back, while clients write. */
import { expect, test } from "bun:test";
import { type ClusterMember, TestCluster } from "../../support/cluster/cluster.ts";
import { FieldWriter, tagsBelow } from "../../support/cluster/field-writer.ts";
import { takeOver } from "../../support/cluster/take-over.ts";
import { contentsOf } from "../../support/replication/contents.ts";
import { orSoak } from "../../support/run/effort.ts";
import { scaled } from "../../support/run/machine-speed.ts";
import {
  describeWithLater,
  type LaterServer,
  laterProgram,
  laterServers,
} from "../../support/servers/later-servers.ts";
import { testWithRedis } from "../../support/servers/oracle.ts";
import { atollCommand, until } from "../../support/servers/server.ts";
import {
  ioredisWriter,
  nodeRedisWriter,
  PATIENT_MS,
  PlainPool,
  plainWriter,
} from "../../support/workloads/writers.ts";

const TIMEOUT_MS = 120_000;

/** Lets a replica take over from its primary, which then stops. */
async function replace(primary: ClusterMember, replica: ClusterMember): Promise<void> {
  // The old primary has the data of the new one before it stops, so no write was on its way only to it.
  await takeOver(replica, primary);
  await primary.kill();
}

testWithRedis(
  "no confirmed write is lost",
  async () => {
    const kinds = ["redis", "redis", "redis", "atoll", "atoll", "atoll"] as const;
    const cluster = await TestCluster.start({ kinds, nodeTimeoutMs: scaled(3000) });
    try {
      await cluster.form(3);
      const pairs = [0, 1, 2].map((index) => [cluster.member(index), cluster.member(index + 3)]);
      const ports = cluster.members.map(({ port }) => port);
      const writers = [
        ioredisWriter(ports, PATIENT_MS),
        await nodeRedisWriter(ports, PATIENT_MS),
        plainWriter(ports, PATIENT_MS),
      ];
      const progress = async (): Promise<void> => {
        const before = writers.map(({ confirmed }) => confirmed.length);
        await until(
          () => writers.every((writer, at) => writer.confirmed.length > before[at]! + 30),
          PATIENT_MS,
        );
      };
      try {
        for (const [redis, atoll] of pairs) await replace(redis!, atoll!);
        await progress();
        for (const [redis, atoll] of pairs) {
          await redis!.start();
          await replace(atoll!, redis!);
        }
        await progress();
      } finally {
        await Promise.all(writers.map((writer) => writer.stop()));
      }
      const pool = new PlainPool(ports.slice(0, 3));
      for (const { confirmed } of writers) {
        for (const { key, value } of confirmed)
          expect(await pool.call(key, "GET", key)).toBe(value);
      }
      await pool.close();
    } finally {
      await cluster.stop();
    }
  },
  TIMEOUT_MS,
);

async function moveByFailovers(kind: LaterServer): Promise<void> {
  const shards = orSoak(1, 3);
  const kinds = [kind, "atoll" as const].flatMap((each) => Array(shards).fill(each));
  const args = ["--enable-debug-command", "yes"];
  const cluster = await TestCluster.start({ kinds, args, nodeTimeoutMs: scaled(5000) });
  let writer: FieldWriter | undefined;
  try {
    // The replicas come when fields expire already.
    await cluster.form(shards, () => null);
    const { members } = cluster;
    const pairs = members.slice(0, shards).map((old, at) => [old, members[at + shards]!] as const);
    writer = new FieldWriter(
      members.map(({ port }) => port),
      tagsBelow(16_384, 12),
    );
    await writer.untilMore(30);
    for (const [old, atoll] of pairs) await atoll.must("CLUSTER", "REPLICATE", old.id);
    await cluster.untilAgreed();
    for (const [old, atoll] of pairs) await replace(old, atoll);
    await writer.untilMore(30);
    // All start first: nodes need not agree on the role of one that is down.
    for (const [old] of pairs) await old.start();
    await cluster.untilAgreed();
    for (const [old, atoll] of pairs) {
      await replace(atoll, old);
      expect(atoll.log.match(/Starting BGSAVE for SYNC/g)).toHaveLength(1);
    }
    await writer.untilMore(30);
    await writer.stop();
    await writer.expectNoLoss(cluster.members);
  } finally {
    await writer?.stop();
    await cluster.stop();
  }
}

/** Each primary has a replica of the other family. The old one has one of its own, too: so Valkey passes SETSLOT on. */
async function moveBySlots(kind: LaterServer): Promise<void> {
  const kinds = [kind, "atoll", "atoll", kind, kind] as const;
  const cluster = await TestCluster.start({ kinds, nodeTimeoutMs: scaled(5000) });
  const old = cluster.member(0);
  const atoll = cluster.member(1);
  const slotCount = orSoak(3, 50);
  const reshard = async (tool: string[], from: ClusterMember, to: ClusterMember): Promise<void> => {
    const options = { from: from.id, to: to.id, slots: slotCount };
    const args = Object.entries(options).flatMap(([name, value]) => [
      `--cluster-${name}`,
      `${value}`,
    ]);
    const child = Bun.spawn([...tool, ...args, "--cluster-yes"], { stderr: "pipe" });
    const output =
      (await new Response(child.stdout).text()) + (await new Response(child.stderr).text());
    expect(await child.exited, output).toBe(0);
    await cluster.untilAgreed();
    await until(
      async () => (await from.must("DBSIZE")) === 0,
      5000,
      () => output,
    );
    await writer?.untilMore();
  };
  let writer: FieldWriter | undefined;
  try {
    await cluster.form(2);
    writer = new FieldWriter([old.port, atoll.port], tagsBelow(slotCount, 4));
    await writer.untilMore(20);
    const cli = [laterProgram(kind, "cli"), "--cluster", "reshard", old.address];
    for (const tool of [cli, [...atollCommand(), "cluster", "reshard", old.address]]) {
      await reshard(tool, old, atoll);
      await reshard(tool, atoll, old);
    }
    if (kind === "valkey9") {
      await reshard(cli, old, atoll);
      await reshard([...cli, "--cluster-use-atomic-slot-migration"], atoll, old);
    }
    await writer.stop();
    await writer.expectNoLoss(cluster.members);
    const expected = await contentsOf(old);
    await cluster.member(2).must("READONLY");
    await until(async () => Bun.deepEquals(await contentsOf(cluster.member(2)), expected));
    await until(async () => (await cluster.member(3).must("DBSIZE")) === 0);
    expect((await old.fields("stats")).get("sync_full")).toBe("2");
    expect((await atoll.fields("stats")).get("sync_full")).toBe("1");
    expect(cluster.member(3).log).not.toContain("CRITICAL");
  } finally {
    await writer?.stop();
    await cluster.stop();
  }
}

describeWithLater(laterServers, "no expiring field is lost", () => {
  for (const kind of laterServers) {
    test(`${kind}, by failovers`, () => moveByFailovers(kind), TIMEOUT_MS);
    test.concurrent(`${kind}, by moving slots`, () => moveBySlots(kind), TIMEOUT_MS);
  }
});
