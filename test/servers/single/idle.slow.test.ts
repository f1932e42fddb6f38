/**
 * An idle server must rarely wake up. The number of wake-ups is measured, because a busy machine does not increase it.
 */
import { test } from "bun:test";
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { TestCluster } from "../../support/cluster/cluster.ts";
import { scaled } from "../../support/run/machine-speed.ts";
import { elapse } from "../../support/run/time.ts";
import { startServer, until } from "../../support/servers/server.ts";

const windowMs = 2_000;

/** Returns how often the main thread has gone to sleep so far. */
function sleeps(pid: number): number {
  const status = readFileSync(`/proc/${pid}/task/${pid}/status`, "latin1");
  return Number(/^voluntary_ctxt_switches:\s+(\d+)/m.exec(status)?.[1]);
}

async function sleepsPerSecond(pid: number): Promise<number> {
  const before = sleeps(pid);
  const startedMs = performance.now();
  await elapse(windowMs);
  return ((sleeps(pid) - before) * 1000) / (performance.now() - startedMs);
}

/** Waits for a window with fewer sleeps per second. The runtime's work after a start has no fixed duration. */
async function untilAtRest(pid: number, rateMax: number): Promise<void> {
  const rates: number[] = [];
  const isAtRest = async (): Promise<boolean> => {
    rates.push(await sleepsPerSecond(pid));
    return Math.min(...rates) < rateMax;
  };
  await until(
    isAtRest,
    40_000,
    () => `fewer than ${rateMax} sleeps per second: ${rates.join(" ")}`,
  );
}

test("an idle server wakes up once a second, and on time when there is work", async () => {
  const server = await startServer({ args: ["--save", ""] });
  try {
    await untilAtRest(server.pid, 1.8);
    const client = await server.connect();
    await client.call("SET", "key", "value", "EX", "1000");
    await untilAtRest(server.pid, 1.8);
    // Keys that are due all the time are deleted ten times a second.
    await client.pipeline(
      Array.from({ length: 1000 }, (_, at) => ["SET", at, 1, "PX", 50 * (at + 1)]),
    );
    await until(async () => (await sleepsPerSecond(server.pid)) > 5, 20_000);
    client.close();
  } finally {
    await server.stop();
  }
});

test("a node of an idle cluster wakes up for little except its peers' messages", async () => {
  const cluster = await TestCluster.start({
    kinds: ["atoll", "atoll", "atoll"],
    nodeTimeoutMs: scaled(15_000),
  });
  try {
    await cluster.form(3);
    await Promise.all(cluster.members.map(({ pid }) => untilAtRest(pid, 6)));
  } finally {
    await cluster.stop();
  }
});

test("a node whose idle peer dies does not wait for a late tick to notice it", async () => {
  const preload = fileURLToPath(
    new URL("../../support/preloads/endless-slack.ts", import.meta.url),
  );
  const cluster = await TestCluster.start({
    kinds: ["atoll", "atoll"],
    places: [{ host: "127.0.0.1", preload }],
    nodeTimeoutMs: scaled(16_000),
    args: ["--loglevel", "verbose"],
  });
  try {
    await cluster.form(2);
    const observer = cluster.member(0);
    const peer = cluster.member(1);
    const count = (text: string): number => observer.log.split(text).length;
    const lastAt = (text: string): number => observer.log.lastIndexOf(text);
    await observer.must("PING");
    // The late tick may already be waiting. No further timer is set then.
    await until(() => lastAt("a timer with slack") > lastAt("the slack is cancelled"), 20_000);
    const refusals = count(`Node ${peer.id} at`);
    await peer.kill();
    await until(() => count(`Node ${peer.id} at`) > refusals, 20_000);
  } finally {
    await cluster.stop();
  }
});
