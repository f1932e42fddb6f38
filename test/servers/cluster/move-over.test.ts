/** A running cluster of redis-server moves to Atoll and back, node by node, while clients write. */
import { expect } from "bun:test";
import { type ClusterMember, TestCluster } from "../../support/cluster/cluster.ts";
import { testWithRedis } from "../../support/oracle.ts";
import { until } from "../../support/server.ts";
import {
  ioredisWriter,
  nodeRedisWriter,
  PATIENT_MS,
  PlainPool,
  plainWriter,
} from "../../support/writers.ts";

const TIMEOUT_MS = 120_000;

const linkIsUp = async (member: ClusterMember): Promise<boolean> =>
  (await member.fields("replication")).get("master_link_status") === "up";

/** Lets a replica take over from its primary, which then stops. */
async function replace(primary: ClusterMember, replica: ClusterMember): Promise<void> {
  await until(() => linkIsUp(replica), 20_000);
  await until(async () => {
    if ((await replica.fields("replication")).get("role") === "master") return true;
    await replica.call("CLUSTER", "FAILOVER");
    return false;
  }, 20_000);
  // The old primary has the data of the new one before it stops, so no write was on its way only to it.
  await until(() => linkIsUp(primary), 20_000);
  await primary.kill();
}

testWithRedis(
  "no confirmed write is lost",
  async () => {
    const kinds = ["redis", "redis", "redis", "atoll", "atoll", "atoll"] as const;
    const cluster = await TestCluster.start({ kinds });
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
