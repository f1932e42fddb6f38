/** Tests importing a single server's data into a cluster. */
import { expect, test } from "bun:test";
import { join } from "node:path";
import { runAtollClient } from "../../../../support/clients/clients.ts";
import { TestCluster } from "../../../../support/cluster/cluster.ts";
import { startServer } from "../../../../support/servers/server.ts";

test("restore names import for a single server's files, and import names the keys that it leaves", async () => {
  const cluster = await TestCluster.start({ kinds: ["atoll"] });
  const single = await startServer();
  try {
    await cluster.form(1);
    const node = cluster.member(0);
    const manage = (name, ...args) => runAtollClient(["--cluster", name, node.address, ...args]);
    const client = await single.connect();
    await client.pipeline([["SET", "a", 1], ["SELECT", 3], ["MSET", "b", 2, "c", 3], ["SAVE"]]);
    for (const path of [single.directory, join(single.directory, "dump.rdb")]) {
      const { code, output } = await manage("restore", path);
      expect([code, output]).toEqual([1, expect.stringContaining("atoll cluster import")]);
    }
    expect((await manage("restore", join(single.directory, "missing"))).output).not.toContain(
      "import",
    );
    const { code, output } = await manage("import", "--cluster-from", `127.0.0.1:${single.port}`);
    expect(code, output).toBe(0);
    expect(output.match(/\[WARNING\].*/g)).toEqual([
      `[WARNING] The 2 keys in DB 3 of 127.0.0.1:${single.port} are not imported.`,
    ]);
    expect([await node.must("DBSIZE"), await client.must("DBSIZE")]).toEqual([1, 2]);
  } finally {
    await Promise.all([cluster.stop(), single.stop()]);
  }
});

test("the source never gets the cluster's password", async () => {
  const cluster = await TestCluster.start({ kinds: ["atoll"] });
  const single = await startServer();
  try {
    await cluster.form(1);
    const node = cluster.member(0);
    await node.must("ACL", "SETUSER", "ann", "on", ">word", "~*", "+@all");
    const login = ["--user", "ann", "-a", "word", "--cluster-from", `127.0.0.1:${single.port}`];
    const run = (...flags) =>
      runAtollClient(["--cluster", "import", node.address, ...login, ...flags]);
    const client = await single.connect();
    await client.pipeline([
      ["SET", "a", "é", "EX", 1000],
      ["HSET", "b", "field", "value"],
    ]);

    expect(await run("--cluster-copy")).toMatchObject({ code: 0 });
    expect(await run()).toMatchObject({ code: 1, output: expect.stringContaining("BUSYKEY") });
    expect(await client.must("DBSIZE")).toBe(2);
    expect(await run("--cluster-replace")).toMatchObject({ code: 0 });
    expect(await client.must("DBSIZE")).toBe(0);
    expect([await node.must("GET", "a"), await node.must("TTL", "b")]).toEqual(["é", -1]);
    expect(await node.must("TTL", "a")).toBeGreaterThan(0);
    expect(await client.must("INFO", "commandstats")).not.toContain("migrate");
  } finally {
    await Promise.all([cluster.stop(), single.stop()]);
  }
});
