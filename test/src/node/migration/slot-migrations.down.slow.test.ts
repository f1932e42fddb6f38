/** CLUSTER MIGRATESLOTS in a cluster that stays down. */
import { expect, test } from "bun:test";
import { migrationDownMsMin } from "../../../../src/base/limits.ts";
import { hashSlot } from "../../../support/clients/hash-slot.ts";
import { TestCluster } from "../../../support/cluster/cluster.ts";
import { scaled } from "../../../support/run/machine-speed.ts";
import { expectAtLeast } from "../../../support/run/time.ts";
import { until } from "../../../support/servers/server.ts";

test.concurrent.each(["source", "target"])(
  "the job fails after a while if the %s is down, and can be repeated",
  async (side) => {
    const kinds = ["atoll", "atoll"] as const;
    // The other node stays up.
    const ownArgs = { [side === "source" ? 1 : 0]: ["--cluster-require-full-coverage", "no"] };
    // It is not scaled: three node timeouts must be less than the least wait.
    const cluster = await TestCluster.start({ kinds, ownArgs, nodeTimeoutMs: 3000 });
    const [source, target] = cluster.members;
    const [down, freeSlot] = side === "source" ? [source, 0] : [target, 16_383];
    const slot = hashSlot("b");
    const migrate = async (): Promise<string> => {
      await source.must("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot, slot, "NODE", target.id);
      const newest = async () => String((await source.must("CLUSTER", "GETSLOTMIGRATIONS"))[0]);
      await until(async () => /failed|success/.test(await newest()), 40_000);
      return newest();
    };
    try {
      await cluster.form(2);
      await source.must("SET", "b", "kept");
      await down.must("CLUSTER", "DELSLOTS", freeSlot);
      await expectAtLeast(migrationDownMsMin, async () => {
        expect(await migrate()).toMatch(/failed.*The cluster is down/);
      });
      await down.must("CLUSTER", "ADDSLOTS", freeSlot);
      await cluster.untilOk();
      expect(await migrate()).toContain("success");
      expect(await target.must("GET", "b")).toBe("kept");
    } finally {
      await cluster.stop();
    }
  },
  scaled(120_000),
);
