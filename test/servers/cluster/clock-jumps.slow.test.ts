/** NTP or an operator sets the clock while servers run (redis/redis issues 416 and 6416). Timeouts must not notice it. */
import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { TestCluster } from "../../support/cluster/cluster.ts";
import { elapse } from "../../support/run/time.ts";
import { startServer, type TestServer, until } from "../../support/servers/server.ts";

const preload = join(import.meta.dir, "../../support/preloads/settable-clock.ts");
const hourMs = 3_600_000;

/** Sets the clock of a server, and waits until TIME shows that. */
async function setClock(server: TestServer, errorMs: number): Promise<void> {
  writeFileSync(join(server.directory, "clock-error"), String(errorMs));
  const client = await server.connect();
  await until(async () => {
    const [seconds] = (await client.must("TIME")) as string[];
    return isAboutNow(Number(seconds) * 1000 - errorMs);
  });
  client.close();
}

function isAboutNow(timeMs: number): boolean {
  return Math.abs(timeMs - Date.now()) < 60_000;
}

test("a cluster fails over after its clocks were set back, and shows the new time", async () => {
  const kinds = ["atoll", "atoll", "atoll", "atoll"] as const;
  const places = kinds.map(() => ({ host: "127.0.0.1", preload }));
  const cluster = await TestCluster.start({ kinds, places });
  try {
    await cluster.form(3);
    await Promise.all(cluster.members.map(({ running }) => setClock(running, -hourMs)));
    await cluster.member(0).kill();
    const replica = cluster.member(3);
    await replica.running.untilLogged("Failover election won", 20_000);
    const lines = String(await replica.must("CLUSTER", "NODES")).split("\n");
    const pongMs = lines.find((line) => line.startsWith(cluster.member(1).id))?.split(" ")[5];
    expect(isAboutNow(Number(pongMs) + hourMs)).toBe(true);
    const [link = []] = (await replica.must("CLUSTER", "LINKS")) as unknown[][];
    expect(isAboutNow(Number(link[link.indexOf("create-time") + 1]) + hourMs)).toBe(true);
  } finally {
    await cluster.stop();
  }
});

test("timeouts end and save points are reached after the clock was set back", async () => {
  const server = await startServer({ preload, args: ["--save", "2 1"] });
  try {
    const popper = await server.connect();
    const waiter = await server.connect();
    const writer = await server.connect();
    const replies = [popper.call("BLPOP", "list", 2), waiter.call("WAIT", 1, 2000)];
    await writer.must("CLIENT", "PAUSE", 2000, "WRITE");
    replies.push(writer.call("SET", "key", "value"));
    await setClock(server, -hourMs);
    await server.untilLogged("Background saving terminated with success", 20_000);
    expect(await Promise.all(replies)).toEqual([null, 0, "OK"]);
  } finally {
    await server.stop();
  }
});

test("keys expire when the clock is set forward, but clients and replicas stay", async () => {
  const args = ["--timeout", "600", "--repl-diskless-sync-delay", "0"];
  const primary = await startServer({ preload, args });
  const replica = await startServer({
    preload,
    args: ["--replicaof", `127.0.0.1 ${primary.port}`],
  });
  try {
    const client = await primary.connect();
    await client.must("SET", "key", "value", "EX", 600);
    expect(await client.must("WAIT", 1, 20_000)).toBe(1);
    await Promise.all([setClock(primary, hourMs), setClock(replica, hourMs)]);
    // Both kinds of timeouts are checked once a second.
    await elapse(2500);
    expect(await client.must("GET", "key")).toBe(null);
    expect(await client.must("INFO", "stats")).toContain("sync_partial_ok:0");
  } finally {
    await replica.stop();
    await primary.stop();
  }
});
