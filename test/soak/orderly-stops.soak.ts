/**
 * Stops primaries under load, and measures for how long their clients cannot write: Atoll by SIGTERM with
 * `shutdown-on-sigterm failover`, and redis-server by CLUSTER FAILOVER, which its operators send before a stop.
 *
 *   STOPS     of each program, default 20
 *   WRITERS   default 8; each waits 3 ms between two writes
 */
import { expect, test } from "bun:test";
import { type ClusterMember, type NodeKind, TestCluster } from "../support/cluster/cluster.ts";
import { until } from "../support/server.ts";
import { PlainPool, plainWriter, type Writer } from "../support/writers.ts";

const stops = Number(process.env["STOPS"] ?? 20);
const writerCount = Number(process.env["WRITERS"] ?? 8);
/** Goal for Atoll: how long a client cannot write. Single stops take longer when other programs use the processor. */
const medianMsMax = 200;

const isPrimary = async (member: ClusterMember): Promise<boolean> =>
  (await member.fields("replication")).get("role") === "master";

/** Returns the longest time between two confirmed writes of one writer since then. */
function longestGapMs(writers: readonly Writer[], sinceMs: number): number {
  const gaps = writers.flatMap(({ confirmed }) => {
    const times = confirmed.map(({ atMs }) => atMs).filter((atMs) => atMs >= sinceMs);
    return times.slice(1).map((atMs, at) => atMs - times[at]!);
  });
  return Math.max(...gaps);
}

/** Lets the replica of a primary take over; an Atoll primary then ends, and starts again. */
async function replace(primary: ClusterMember, replica: ClusterMember): Promise<void> {
  if (primary.kind === "redis") {
    await replica.must("CLUSTER", "FAILOVER");
    await until(() => isPrimary(replica), 10_000);
    return;
  }
  primary.running.process.kill("SIGTERM");
  await primary.untilEnded(20_000);
  await Bun.sleep(500);
  await primary.start();
}

async function measure(kind: NodeKind): Promise<number[]> {
  const cluster = await TestCluster.start({
    kinds: Array(6).fill(kind),
    nodeTimeoutMs: 2000,
    args: kind === "atoll" ? ["--shutdown-on-sigterm", "failover"] : [],
  });
  const gaps: number[] = [];
  try {
    await cluster.form(3);
    const ports = cluster.members.map(({ port }) => port);
    const writers = Array.from({ length: writerCount }, () => plainWriter(ports));
    await until(() => writers.every(({ confirmed }) => confirmed.length > 100), 30_000);
    for (let round = 0; round < stops; round++) {
      const pair = [cluster.member(round % 3), cluster.member((round % 3) + 3)] as const;
      const [primary, replica] = (await isPrimary(pair[0])) ? pair : [pair[1], pair[0]];
      const startedMs = Date.now();
      await replace(primary, replica);
      const counts = writers.map(({ confirmed }) => confirmed.length);
      await until(() => writers.every(({ confirmed }, at) => confirmed.length > counts[at]! + 20));
      gaps.push(longestGapMs(writers, startedMs));
      expect(await isPrimary(replica)).toBe(true);
      await cluster.untilOk(60_000);
    }
    await Promise.all(writers.map((writer) => writer.stop()));
    const pool = new PlainPool(ports);
    // All writers write the same values.
    const written = writers.flatMap(({ confirmed }) => confirmed);
    for (const [key, value] of new Map(written.map(({ key, value }) => [key, value]))) {
      expect(await pool.call(key, "GET", key)).toBe(value);
    }
    await pool.close();
  } finally {
    await cluster.stop();
  }
  return gaps.sort((left, right) => left - right);
}

test(
  `${stops} orderly stops under load`,
  async () => {
    for (const kind of ["redis", "atoll"] as const) {
      const gaps = await measure(kind);
      const median = gaps[Math.floor(gaps.length / 2)] ?? NaN;
      console.log(`${kind}: median ${median} ms, worst ${gaps.at(-1)} ms: ${gaps.join(" ")}`);
      if (kind === "atoll") expect(median).toBeLessThan(medianMsMax);
    }
  },
  (stops + 1) * 60_000,
);
