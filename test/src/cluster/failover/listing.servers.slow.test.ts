/** One shard of real processes: two replicas replace their primary, also beside a replica that is Redis. */

import { expect } from "bun:test";
import { type ClusterMember, TestCluster } from "../../../support/cluster/cluster.ts";
import { scaled } from "../../../support/run/machine-speed.ts";
import { freePorts } from "../../../support/run/ports.ts";
import { testWithRedis } from "../../../support/servers/oracle.ts";
import { until } from "../../../support/servers/server.ts";

const NODE_TIMEOUT_MS = scaled(2000);

async function field(member: ClusterMember, name: string): Promise<string | undefined> {
  return (await member.fields("cluster")).get(`cluster_${name}`);
}

testWithRedis(
  "with a plain port on one node, replicas take over twice, and Redis follows",
  async () => {
    const cluster = await TestCluster.start({
      kinds: ["atoll", "atoll", "atoll", "redis"],
      ownArgs: { 1: ["--cluster-plain-port", String(freePorts(1))] },
      nodeTimeoutMs: NODE_TIMEOUT_MS,
    });
    try {
      await cluster.form(1);
      const voters = cluster.members.slice(0, 3);
      const redis = cluster.member(3);
      let primary = cluster.member(0);
      for (const key of ["first", "second"]) {
        for (const member of voters) {
          await until(async () => (await field(member, "automatic_failover")) === "1");
          expect(await field(member, "voters")).toBe("3");
        }
        await primary.must("SET", key, "kept");
        await until(async () => (await primary.call("WAIT", 3, 100)) === 3);
        const lost = primary;
        await lost.kill();
        await until(async () => {
          for (const member of voters) {
            if (member !== lost && (await member.call("GET", key)) === "kept") primary = member;
          }
          return primary !== lost;
        });
        expect(await field(primary, "automatic_failover")).toBe("0");
        await lost.start();
        await cluster.untilOk();
      }
      expect((await redis.viewOf(redis))?.primaryId).toBe(primary.id);
      expect(redis.log).not.toContain("extension");

      for (const member of voters) if (member !== primary) await member.kill();
      await until(async () => (await field(primary, "state")) === "fail");
      for (const { id } of voters)
        if (id !== primary.id) await primary.must("CLUSTER", "FORGET", id);
      await until(async () => (await primary.call("GET", "first")) === "kept");
    } finally {
      await cluster.stop();
    }
  },
);
