/** What the nodes of a cluster find in their append-only files after `kill -9`. */
import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { TestCluster } from "../../../support/cluster/cluster.ts";
import { here } from "../../../support/servers/member.ts";
import { until } from "../../../support/servers/server.ts";

const args = ["--appendonly", "yes", "--cluster-allow-replica-migration", "no"];

test("a replica that was emptied stays empty", async () => {
  const cluster = await TestCluster.start({ kinds: ["atoll", "atoll"], args });
  try {
    const primary = cluster.member(0);
    const replica = cluster.member(1);
    await cluster.form(1);
    await until(() => replica.nodesConf.includes("fileFollows 1"));
    await primary.must("SET", "key", "value");
    expect(await primary.must("WAITAOF", 0, 1, 0)).toEqual([expect.any(Number), 1]);
    await replica.must("CLUSTER", "REPLICATE", "NO", "ONE");
    await replica.kill();
    await replica.start();
    expect(await replica.must("DBSIZE")).toBe(0);
    expect(await replica.must("CLUSTER", "REPLICATE", primary.id)).toBe("OK");
    await until(async () => (await replica.call("DBSIZE")) === 1);
  } finally {
    await cluster.stop();
  }
});

test.each([
  ["REPLICATE NO ONE", "before"],
  ["REPLICATE NO ONE", "after"],
  ["RESET HARD", "before"],
])(
  "CLUSTER %s: a replica that dies %s its file is emptied stays one, and is no candidate",
  async (words, moment) => {
    const preload = join(import.meta.dir, "../../../support/preloads/dies-when-emptied.ts");
    const places = [here, { ...here, preload }];
    const cluster = await TestCluster.start({ kinds: ["atoll", "atoll"], args, places });
    try {
      const primary = cluster.member(0);
      const replica = cluster.member(1);
      await cluster.form(1);
      await until(() => replica.nodesConf.includes("fileFollows 1"));
      await primary.must("SET", "key", "value");
      await primary.must("WAITAOF", 0, 1, 0);
      writeFileSync(join(replica.directory, `die-${moment}`), "");
      await expect(replica.must("CLUSTER", ...words.split(" "))).rejects.toThrow();
      await replica.kill();
      expect(replica.nodesConf).toContain(`myself,slave ${primary.id}`);
      expect(replica.nodesConf).toContain("heldData foreign");
      expect(replica.nodesConf).not.toContain("fileFollows");
      // Without the preload, the node starts from the executable, which is much faster.
      places[1].preload = undefined;
      await replica.start();
      await until(() => replica.nodesConf.includes("fileFollows 1"));
      expect(await replica.must("DBSIZE")).toBe(1);
    } finally {
      await cluster.stop();
    }
  },
);

test("after all have lost power, a replica replaces the primary that does not return", async () => {
  const cluster = await TestCluster.start({ kinds: ["atoll", "atoll", "atoll", "atoll"], args });
  try {
    await cluster.form(3);
    const primary = cluster.member(0);
    const replica = cluster.member(3);
    await until(() => replica.nodesConf.includes("fileFollows 1"));
    await primary.must("SET", "b", "value");
    await primary.must("WAITAOF", 0, 1, 0);
    await Promise.all(cluster.members.map((member) => member.kill()));
    await Promise.all(cluster.members.slice(1).map((member) => member.start()));
    await until(async () => (await replica.call("GET", "b")) === "value", 30_000);
    expect((await replica.fields("replication")).get("role")).toBe("master");
  } finally {
    await cluster.stop();
  }
});
