/** Kills a random data node of a pair with a witness, again and again, while clients write. */
import { expect } from "bun:test";
import { Prng } from "../../../src/base/prng.ts";
import { type ClusterMember, NODE_TIMEOUT_MS, TestCluster } from "../../support/cluster/cluster.ts";
import { randomMoment } from "../../support/run/time.ts";
import { until } from "../../support/servers/server.ts";
import { ConfirmedWrites } from "../../support/workloads/confirmed-writes.ts";
import { WriteProbe, writesIn } from "../../support/workloads/write-probe.ts";

const RETURNS_WITHIN_MS = 20_000;

export interface KillOptions {
  readonly rounds: number;
  readonly seed: number;
}

/** Returns the number of failovers. */
export async function runWitnessKills({ rounds, seed }: KillOptions): Promise<number> {
  const random = new Prng(seed);
  const cluster = await TestCluster.start({
    kinds: ["atoll", "atoll", "atoll"],
    ownArgs: { 2: ["--cluster-witness", "yes"] },
  });
  let failovers = 0;
  let writes: ConfirmedWrites | undefined;
  let probes: WriteProbe[] = [];
  try {
    await cluster.form(1, (index) => (index === 1 ? 0 : null));
    const pair = [cluster.member(0), cluster.member(1)] as const;
    writes = new ConfirmedWrites(cluster);
    probes = pair.map((member) => new WriteProbe(member, "probe"));
    for (const [index, probe] of probes.entries()) probe.rival = probes[1 - index];
    for (let round = 0; round < rounds; round++) {
      const what = `round ${round}, seed ${seed}`;
      const before = writes.values.size;
      await until(() => writes!.values.size > before + 20);
      await randomMoment(random, NODE_TIMEOUT_MS);
      // The first one is a primary, so that there is at least one failover.
      const first = (await isPrimary(pair[0])) ? 0 : 1;
      const victim = round === 0 ? first : random.below(2);
      const lost = pair[victim]!;
      const left = pair[1 - victim]!;
      const wasPrimary = await isPrimary(lost);
      await lost.kill();
      // Sometimes the node is back before the others suspect it. It has lost its data, so it must not stay the primary.
      const isQuick = random.chance(0.25) && round > 0;
      if (isQuick) await randomMoment(random, NODE_TIMEOUT_MS);
      else {
        await probes[1 - victim]!.untilAccepted(`${what}: a write at ${left.port}`);
        if (wasPrimary) failovers++;
        expect((await left.fields("cluster")).get("cluster_slots_ok")).toBe("16384");
        await randomMoment(random, 2 * NODE_TIMEOUT_MS);
      }
      await lost.start();
      await until(
        () => replicates(lost, left),
        RETURNS_WITHIN_MS,
        () => `${what}: ${lost.port} to replicate ${left.port}; its log:\n${lost.log}`,
      );
      await cluster.untilOk();
      await writes.expectKept(what);
      expect(probes[0]!.sideBySide, what).toBeLessThan(writesIn(NODE_TIMEOUT_MS));
    }
  } finally {
    await Promise.all([writes?.stop(), ...probes.map((probe) => probe.stop())]);
    await cluster.stop();
  }
  return failovers;
}

async function isPrimary(member: ClusterMember): Promise<boolean> {
  return (await member.fields("replication")).get("role") === "master";
}

async function replicates(member: ClusterMember, primary: ClusterMember): Promise<boolean> {
  const fields = await member.fields("replication").catch(() => new Map<string, string>());
  const follows = fields.get("master_port") === String(primary.port);
  return follows && fields.get("master_link_status") === "up";
}
