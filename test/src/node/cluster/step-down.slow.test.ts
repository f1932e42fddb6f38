/** Tests how a primary stops: with `failover`, a replica takes over before. */

import { afterEach, describe, expect, test } from "bun:test";
import { type NodeKind, TestCluster } from "../../../support/cluster/cluster.ts";
import { firstOf } from "../../../support/run/effort.ts";
import { scaled } from "../../../support/run/machine-speed.ts";
import { unless } from "../../../support/run/needs.ts";
import { missingReason } from "../../../support/servers/oracle.ts";
import { until } from "../../../support/servers/server.ts";
import { PlainPool, plainWriter, type Writer } from "../../../support/workloads/writers.ts";

const TIMEOUT_MS = 60_000;
/** Longer than any test: no replica takes over because its primary does not respond. */
const NODE_TIMEOUT_MS = scaled(60_000);

describe("a primary that stops with failover", () => {
  let cluster: TestCluster;

  afterEach(() => cluster.stop());

  /** Three primaries; the last node is a replica of the first. */
  async function start(replica: NodeKind, ...args: string[]): Promise<void> {
    const kinds: NodeKind[] = ["atoll", "atoll", "atoll", replica];
    cluster = await TestCluster.start({ kinds, args, nodeTimeoutMs: NODE_TIMEOUT_MS });
    await cluster.form(3);
  }

  /** Returns the longest time between two confirmed writes. */
  function longestGapMs({ confirmed }: Writer): number {
    return Math.max(...confirmed.slice(1).map(({ atMs }, at) => atMs - confirmed[at]!.atMs));
  }

  /** Both do the same. */
  const directives = {
    atoll: ["shutdown-on-sigterm", "failover"],
    redis: ["cluster-failover-on-shutdown", "yes"],
  } as const;

  for (const replica of firstOf(1, ["atoll", "redis"] as const)) {
    unless(replica === "redis" ? missingReason(["redis-server"]) : undefined, test)(
      `SIGTERM: a replica (${replica}) takes over, and no confirmed write is lost`,
      async () => {
        await start(replica);
        const primary = cluster.member(0);
        const successor = cluster.member(3);
        const [directive, value] = directives[replica];
        await primary.must("CONFIG", "SET", directive, value);
        const ports = cluster.members.map(({ port }) => port);
        const writer = plainWriter(ports);
        const untilWritten = (count: number): Promise<void> =>
          until(
            () => writer.confirmed.length > count,
            20_000,
            () => `${count} writes`,
          );
        await untilWritten(100);
        primary.running.process.kill("SIGTERM");
        await primary.untilEnded();
        expect(primary.running.process.exitCode).toBe(0);
        await untilWritten(writer.confirmed.length + 100);
        await writer.stop();
        expect((await successor.fields("replication")).get("role")).toBe("master");
        console.log(`longest time without a confirmed write: ${longestGapMs(writer)} ms`);
        const pool = new PlainPool(ports.slice(1));
        for (const { key, value: written } of writer.confirmed) {
          expect(await pool.call(key, "GET", key)).toBe(written);
        }
        await pool.close();
      },
      TIMEOUT_MS,
    );
  }

  test(
    "a primary does not wait for a replica that ends, too",
    async () => {
      await start("atoll");
      const [primary, second, third, successor] = cluster.members;
      // Without their votes the replica cannot take over.
      await Promise.all([second!.kill(), third!.kill()]);
      const ended = primary!.callWithoutReply("SHUTDOWN", "NOSAVE", "FAILOVER");
      const requested = () => primary!.log.includes("Manual failover requested by replica");
      await until(requested, 5000, () => "the replica's request");
      await successor!.kill();
      await primary!.untilEnded(3000);
      await ended;
    },
    TIMEOUT_MS,
  );

  test(
    "SHUTDOWN FAILOVER: ends at once without a replica, and in time if the replica does not respond",
    async () => {
      await start("atoll");
      const [primary, alone, successor] = [0, 1, 3].map((index) => cluster.member(index));
      await alone!.callWithoutReply("SHUTDOWN", "NOSAVE", "FAILOVER");
      await alone!.untilEnded(2000);
      successor!.pause();
      const client = await primary!.running.connect();
      const aborted = client.call("SHUTDOWN", "NOSAVE", "FAILOVER");
      const asks = () => primary!.log.includes("Asking replica");
      await until(asks, 5000, () => "the hand-over");
      expect(await primary!.call("SHUTDOWN", "ABORT")).toBe("OK");
      expect(String(await aborted)).toContain("Errors trying to SHUTDOWN");
      client.close();
      await primary!.callWithoutReply("SHUTDOWN", "NOSAVE", "FAILOVER");
      await primary!.untilEnded(10_000);
      await primary!.running.outputEnded;
      expect(primary!.log).toContain("No replica was able to take over before this master stops.");
    },
    TIMEOUT_MS,
  );
});
