/**
 * Moves the same slots between two Atoll nodes, atomically and key by key with `redis-cli --cluster reshard`, and compares
 * the times.
 *
 *   KEYS       of 100 bytes each, default 200000
 *   SLOTS      that hold them, default 1000
 *   PIPELINE   keys of one MIGRATE, default 10 as in redis-cli
 */
import { expect } from "bun:test";
import { TestCluster } from "../support/cluster/cluster.ts";
import { hashSlot } from "../support/hash-slot.ts";
import { testWithRedis } from "../support/oracle.ts";
import { until } from "../support/server.ts";

const keys = Number(process.env["KEYS"] ?? 200_000);
const slots = Number(process.env["SLOTS"] ?? 1000);
const pipeline = process.env["PIPELINE"] ?? "10";
const timeoutMs = 600_000;

testWithRedis(
  "atomic migration is at least five times as fast as MIGRATE",
  async () => {
    const cluster = await TestCluster.start({ kinds: ["atoll", "atoll"], nodeTimeoutMs: 15_000 });
    try {
      await cluster.form(2);
      const [first, second] = [cluster.member(0), cluster.member(1)];
      const tags = [...Array(100_000).keys()].filter((tag) => hashSlot(String(tag)) < slots);
      const commands = Array.from({ length: keys }, (_, at) => [
        "SET",
        `{${tags[at % tags.length]}}${at}`,
        String(at).padEnd(100, "value"),
      ]);
      const client = await first.running.connect();
      for (let at = 0; at < keys; at += 1000) await client.pipeline(commands.slice(at, at + 1000));
      client.close();

      let startedMs = performance.now();
      await first.must("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", 0, slots - 1, "NODE", second.id);
      await until(async () => (await first.must("DBSIZE")) === 0, timeoutMs);
      const atomicMs = Math.round(performance.now() - startedMs);
      expect(await second.must("DBSIZE")).toBe(keys);
      await cluster.untilOk();

      startedMs = performance.now();
      const options = `--cluster-from ${second.id} --cluster-to ${first.id} --cluster-slots ${slots} --cluster-pipeline ${pipeline} --cluster-yes`;
      const command = ["redis-cli", "--cluster", "reshard", first.address, ...options.split(" ")];
      await Bun.spawn(command, { stdout: "ignore" }).exited;
      const byKeyMs = Math.round(performance.now() - startedMs);
      expect(await first.must("DBSIZE")).toBe(keys);
      const pause = /writes were paused.*/.exec(first.log);
      console.log(
        `${keys} keys in ${slots} slots: atomic ${atomicMs} ms (${pause}), by key ${byKeyMs} ms`,
      );
      expect(byKeyMs / atomicMs).toBeGreaterThanOrEqual(5);
    } finally {
      await cluster.stop();
    }
  },
  timeoutMs,
);
