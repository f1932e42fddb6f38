/**
 * Stops primaries under load, and measures for how long their clients cannot write: Atoll by SIGTERM with
 * `shutdown-on-sigterm failover`, and redis-server by CLUSTER FAILOVER, which its operators send before a stop.
 */

import { type ClusterMember, type NodeKind, TestCluster } from "../support/cluster/cluster.ts";
import { elapse } from "../support/run/time.ts";
import { until } from "../support/servers/server.ts";
import { PlainPool, plainWriter, type Writer } from "../support/workloads/writers.ts";
import { besideRelease } from "./beside-release.ts";
import { FLOORS } from "./comparison.ts";
import { type Programs, progress, type Size, say } from "./pair.ts";
import { percentile, table, times, verdict } from "./report.ts";

/** Each waits 3 ms between two writes. */
const WRITERS = 8;
/** Goal for Atoll: how long a client cannot write. Single stops take longer when other programs use the processor. */
const MEDIAN_MS_MAX = 200;

const isPrimary = async (member: ClusterMember): Promise<boolean> =>
  (await member.fields("replication")).get("role") === "master";

/** Returns the longest time between two confirmed writes of one writer since then. */
function longestGapMs(writers: readonly Writer[], sinceMs: number): number {
  const gaps = writers.flatMap(({ confirmed }) => {
    const moments = confirmed.map(({ atMs }) => atMs).filter((atMs) => atMs >= sinceMs);
    return moments.slice(1).map((atMs, at) => atMs - moments[at]!);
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
  await until(() => isPrimary(replica), 10_000);
  // The writers find the new primary while the old one is away.
  await elapse(500);
  await primary.start();
}

async function measure(kind: NodeKind, stops: number): Promise<number[]> {
  const cluster = await TestCluster.start({
    kinds: Array(6).fill(kind),
    nodeTimeoutMs: 2000,
    args: kind === "atoll" ? ["--shutdown-on-sigterm", "failover"] : [],
  });
  const gaps: number[] = [];
  try {
    await cluster.form(3);
    const ports = cluster.members.map(({ port }) => port);
    const writers = Array.from({ length: WRITERS }, () => plainWriter(ports));
    await until(() => writers.every(({ confirmed }) => confirmed.length > 100), 30_000);
    for (let round = 0; round < stops; round++) {
      const pair = [cluster.member(round % 3), cluster.member((round % 3) + 3)] as const;
      const [primary, replica] = (await isPrimary(pair[0])) ? pair : [pair[1], pair[0]];
      const startedMs = Date.now();
      await replace(primary, replica);
      const counts = writers.map(({ confirmed }) => confirmed.length);
      await until(() => writers.every(({ confirmed }, at) => confirmed.length > counts[at]! + 20));
      gaps.push(longestGapMs(writers, startedMs));
      await cluster.untilOk(60_000);
    }
    await Promise.all(writers.map((writer) => writer.stop()));
    const pool = new PlainPool(ports);
    // All writers write the same values.
    const written = writers.flatMap(({ confirmed }) => confirmed);
    for (const [key, value] of new Map(written.map(({ key, value }) => [key, value]))) {
      if ((await pool.call(key, "GET", key)) !== value) throw new Error(`${kind} has lost ${key}`);
    }
    await pool.close();
  } finally {
    await cluster.stop();
  }
  return gaps;
}

export async function measureStops({ rounds }: Size, programs: Programs): Promise<void> {
  progress("orderly stops");
  const redis = await measure("redis", rounds);
  const [atoll] = await besideRelease(programs, 1, async (_, note) => {
    const gaps = await measure("atoll", rounds);
    for (const ms of gaps) note("an orderly stop: pause in ms", ms, FLOORS.waitMs);
    return gaps;
  });
  const cells = (percent: number): string[] => {
    const theirs = percentile(redis, percent);
    const ours = percentile(atoll, percent);
    return [String(theirs), String(ours), times(ours / theirs)];
  };
  const bar = verdict(percentile(atoll, 50) <= MEDIAN_MS_MAX, `<= ${MEDIAN_MS_MAX}`);
  progress("");
  say(`\nThe longest time without a write, in ${rounds} orderly stops of a primary\n\n`);
  say(
    table([
      ["milliseconds", "redis", "atoll", "ratio", "bar"],
      ["median", ...cells(50), bar],
      ["worst", ...cells(100), ""],
    ]),
  );
}
