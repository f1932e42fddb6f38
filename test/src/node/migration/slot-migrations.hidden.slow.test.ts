/** Slots stay on a node that hides expired keys, because their target would delete those keys. */
import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { hashSlot } from "../../../support/clients/hash-slot.ts";
import { TestCluster } from "../../../support/cluster/cluster.ts";
import { until } from "../../../support/servers/server.ts";

const preload = join(import.meta.dir, "../../../support/preloads/settable-clock.ts");

test("no move begins until the hidden keys are given up", async () => {
  const places = [0, 1].map(() => ({ host: "127.0.0.1", preload }));
  const cluster = await TestCluster.start({ kinds: ["atoll", "atoll"], places });
  const [source, target] = cluster.members;
  const slot = hashSlot("b");
  const atomic = ["CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot, slot, "NODE", target.id];
  try {
    await cluster.form(2);
    await source.must("SET", "b", "v", "EX", 1000);
    writeFileSync(join(source.directory, "clock-error"), "7200000");
    await source.running.untilLogged("The clock has skipped");
    for (const words of [atomic, ["CLUSTER", "SETSLOT", slot, "MIGRATING", target.id]])
      await expect(source.must(...words)).rejects.toThrow("set hide-expired-keys-max to 0");
    await source.must("CONFIG", "SET", "hide-expired-keys-max", 0);
    await source.must(...atomic);
    await until(async () => /success/.test(await source.must("CLUSTER", "GETSLOTMIGRATIONS")));
  } finally {
    await cluster.stop();
  }
});
