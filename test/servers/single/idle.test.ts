/**
 * An idle server must rarely wake up. The number of wake-ups is measured, because a busy machine does not increase it.
 */
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { TestCluster } from "../../support/cluster/cluster.ts";
import { startServer, until } from "../../support/server.ts";

const windowMs = 2_000;

/** Returns how often the main thread has gone to sleep so far. */
function sleeps(pid: number): number {
  const status = readFileSync(`/proc/${pid}/task/${pid}/status`, "latin1");
  return Number(/^voluntary_ctxt_switches:\s+(\d+)/m.exec(status)?.[1]);
}

async function sleepsPerSecond(pid: number): Promise<number> {
  const before = sleeps(pid);
  const startedMs = performance.now();
  await Bun.sleep(windowMs);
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
    // A key with an expiry time is checked ten times a second.
    const client = await server.connect();
    await client.call("SET", "key", "value", "EX", "100");
    expect(await sleepsPerSecond(server.pid)).toBeGreaterThan(5);
    client.close();
  } finally {
    await server.stop();
  }
}, 60_000);

test("a node of an idle cluster wakes up for little except its peers' messages", async () => {
  const cluster = await TestCluster.start({
    kinds: ["atoll", "atoll", "atoll"],
    nodeTimeoutMs: 15_000,
  });
  try {
    await cluster.form(3);
    await Promise.all(cluster.members.map(({ pid }) => untilAtRest(pid, 6)));
  } finally {
    await cluster.stop();
  }
}, 60_000);

test("a node whose idle peer dies notices it within a tick or two", async () => {
  const cluster = await TestCluster.start({
    kinds: ["atoll", "atoll", "atoll"],
    nodeTimeoutMs: 16_000,
    args: ["--loglevel", "verbose"],
  });
  try {
    await cluster.form(3);
    const [observer, peer] = [cluster.member(0), cluster.member(1)];
    const refusals = (): number => observer.log.split(`Node ${peer.id} at`).length;
    // After a few seconds without clients, a node's ticks come up to a second late.
    await Bun.sleep(3000);
    const before = refusals();
    const startedMs = performance.now();
    await peer.kill();
    await until(() => refusals() > before);
    expect(performance.now() - startedMs).toBeLessThan(300);
  } finally {
    await cluster.stop();
  }
}, 60_000);
