/**
 * Kills primaries one after the other, and measures the time until their slots accept writes again: of Atoll, and of
 * redis-server at the same time on the same machine.
 *
 *   KILLS          of each program, default 50
 *   NODE_TIMEOUT   milliseconds; several with commas between them; default 1000,5000
 *   SILENT         1: the primary stops without closing its connections, as when its machine loses power
 *   CLUSTERS       of each program, which share the kills; default: 2, and 3 if the node timeout is 3 s or more
 */
import { expect, test } from "bun:test";
import { type NodeKind, TestCluster } from "../support/cluster/cluster.ts";
import { keyOfPart } from "../support/hash-slot.ts";
import { until } from "../support/server.ts";

const kills = Number(process.env["KILLS"] ?? 50);
const nodeTimeouts = (process.env["NODE_TIMEOUT"] ?? "1000,5000").split(",").map(Number);
const isSilent = process.env["SILENT"] === "1";

/** Beyond the node timeout. */
const medianMaxMs = 600;
const p99MaxMs = (nodeTimeoutMs: number): number => (nodeTimeoutMs < 5000 ? 1200 : 1500);

/** Takes numbers from `rounds` until there are none left. Returns the time that each failover took. */
async function measure(
  kind: NodeKind,
  nodeTimeoutMs: number,
  rounds: Iterator<number>,
): Promise<number[]> {
  const cluster = await TestCluster.start({ kinds: Array(6).fill(kind), nodeTimeoutMs });
  const times: number[] = [];
  try {
    await cluster.form(3);
    for (let round = 0; rounds.next().done !== true; round++) {
      const shard = round % 3;
      const key = keyOfPart(shard, 3);
      const pair = [cluster.member(shard), cluster.member(shard + 3)] as const;
      const isPrimary = (await pair[0].fields("replication")).get("role") === "master";
      const [primary, replica] = isPrimary ? pair : [pair[1], pair[0]];
      // Nodes send pings once a second, and the kill must not always follow one.
      await Bun.sleep(Math.random() * 1000);
      // A cluster that has settled sends fewer pings.
      if (isSilent) await Bun.sleep(1.5 * nodeTimeoutMs);
      const startedMs = performance.now();
      if (isSilent) primary.pause();
      else await primary.kill();
      await until(async () => (await replica.call("SET", key, round)) === "OK", 30_000);
      times.push(Math.round(performance.now() - startedMs));
      if (isSilent) await primary.kill();
      await primary.start();
      await cluster.untilOk(60_000);
    }
  } finally {
    await cluster.stop();
  }
  return times;
}

/** Prints the times of one program. Returns the smallest time that `share` of them do not exceed. */
function report(kind: NodeKind, nodeTimeoutMs: number, times: number[]) {
  times.sort((left, right) => left - right);
  const percentile = (share: number): number => times[Math.ceil(share * times.length) - 1] ?? NaN;
  console.log(
    `${kind}, node timeout ${nodeTimeoutMs} ms, ${times.length} kills: p50 ${percentile(0.5)} ms, ` +
      `p99 ${percentile(0.99)} ms, worst ${times.at(-1)} ms: ${times.join(" ")}`,
  );
  return percentile;
}

for (const nodeTimeoutMs of nodeTimeouts) {
  test(
    `${kills} kills at a node timeout of ${nodeTimeoutMs} ms`,
    async () => {
      // A cluster mostly waits for the node timeout, so more of them leave the processor as idle.
      const usual = nodeTimeoutMs < 3000 ? 2 : 3;
      const clusters = Math.min(kills, Number(process.env["CLUSTERS"] ?? usual));
      const run = async (kind: NodeKind): Promise<number[]> => {
        const rounds = Array(kills).keys();
        const each = Array.from({ length: clusters }, () => measure(kind, nodeTimeoutMs, rounds));
        return (await Promise.all(each)).flat();
      };
      const [atoll, redis] = await Promise.all([run("atoll"), run("redis")]);
      report("redis", nodeTimeoutMs, redis);
      const percentile = report("atoll", nodeTimeoutMs, atoll);
      // The timeout of a silent node begins with the next ping.
      const noticedMs = nodeTimeoutMs * (isSilent ? 1.5 : 1);
      expect(percentile(0.5)).toBeLessThanOrEqual(noticedMs + medianMaxMs);
      expect(percentile(0.99)).toBeLessThanOrEqual(noticedMs + p99MaxMs(nodeTimeoutMs));
    },
    (kills + 1) * 120_000,
  );
}
