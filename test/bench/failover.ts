/**
 * Loses primaries one after the other, and measures the time until their slots accept writes again: of Atoll, and of
 * redis-server at the same time on the same machine.
 */
import { Prng } from "../../src/base/prng.ts";
import { keyOfPart } from "../support/clients/hash-slot.ts";
import { type NodeKind, TestCluster } from "../support/cluster/cluster.ts";
import { elapse, randomMoment } from "../support/run/time.ts";
import { until } from "../support/servers/server.ts";
import { progress, type Size, say } from "./pair.ts";
import { percentile, table, times, verdict } from "./report.ts";

/** Beyond the node timeout. */
const MEDIAN_MS_MAX = 600;
const p99MsMax = (nodeTimeoutMs: number): number => (nodeTimeoutMs < 5000 ? 1200 : 1500);

interface Loss {
  readonly nodeTimeoutMs: number;
  /** The primary stops without closing its connections, as when its machine loses power. */
  readonly isSilent: boolean;
}

/** Takes numbers from `rounds` until there are none left. Returns the time that each failover took. */
async function measure(kind: NodeKind, loss: Loss, rounds: Iterator<number>): Promise<number[]> {
  const { nodeTimeoutMs, isSilent } = loss;
  const cluster = await TestCluster.start({ kinds: Array(6).fill(kind), nodeTimeoutMs });
  const found: number[] = [];
  const random = new Prng(Date.now());
  try {
    await cluster.form(3);
    for (let round = 0; rounds.next().done !== true; round++) {
      const shard = round % 3;
      const key = keyOfPart(shard, 3);
      const pair = [cluster.member(shard), cluster.member(shard + 3)] as const;
      const isPrimary = (await pair[0].fields("replication")).get("role") === "master";
      const [primary, replica] = isPrimary ? pair : [pair[1], pair[0]];
      // Nodes send pings once a second, and the kill must not always follow one.
      await randomMoment(random, 1000);
      // A cluster that has settled sends fewer pings.
      if (isSilent) await elapse(1.5 * nodeTimeoutMs);
      const startedMs = performance.now();
      if (isSilent) primary.pause();
      else await primary.kill();
      await until(async () => (await replica.call("SET", key, round)) === "OK", 30_000);
      found.push(Math.round(performance.now() - startedMs));
      if (isSilent) await primary.kill();
      await primary.start();
      await cluster.untilOk(60_000);
    }
  } finally {
    await cluster.stop();
  }
  return found;
}

async function rowsOf(loss: Loss, count: number): Promise<string[][]> {
  const { nodeTimeoutMs, isSilent } = loss;
  const name = `${isSilent ? "silent" : "killed"}, node timeout ${nodeTimeoutMs}`;
  progress(`failover: ${name}`);
  // A cluster mostly waits for the node timeout, so several share the rounds and leave the processor as idle.
  const clusters = Math.min(count, nodeTimeoutMs < 3000 ? 2 : 3);
  const run = async (kind: NodeKind): Promise<number[]> => {
    const rounds = Array(count).keys();
    const each = Array.from({ length: clusters }, () => measure(kind, loss, rounds));
    return (await Promise.all(each)).flat();
  };
  const [redis, atoll] = await Promise.all([run("redis"), run("atoll")]);
  // The timeout of a silent node begins with the next ping.
  const noticedMs = nodeTimeoutMs * (isSilent ? 1.5 : 1);
  const row = (percent: number, barMs: number): string[] => {
    const theirs = percentile(redis, percent);
    const ours = percentile(atoll, percent);
    const bar = verdict(ours <= barMs, `<= ${barMs}`);
    return [`${name}, p${percent}`, String(theirs), String(ours), times(ours / theirs), bar];
  };
  return [row(50, noticedMs + MEDIAN_MS_MAX), row(99, noticedMs + p99MsMax(nodeTimeoutMs))];
}

export async function measureFailover(
  plan: Size & { readonly nodeTimeoutsMs: readonly number[] },
): Promise<void> {
  const rows = [["milliseconds", "redis", "atoll", "ratio", "bar"]];
  for (const nodeTimeoutMs of plan.nodeTimeoutsMs) {
    for (const isSilent of [false, true]) {
      rows.push(...(await rowsOf({ nodeTimeoutMs, isSilent }, plan.rounds)));
    }
  }
  progress("");
  say(
    `\nFrom the loss of a primary until its replica accepts writes, ${plan.rounds} times\n\n${table(rows)}`,
  );
}
