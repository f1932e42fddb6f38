import { expect, test } from "bun:test";
import { startServer, until } from "../../../support/servers/server.ts";
import { infoFields } from "../../../support/servers/shared-server.ts";

test("CLIENT PAUSE on a replica holds its primary's writes, and none is lost with the link", async () => {
  const args = ["--save", "", "--repl-diskless-sync-delay", "0"];
  const servers = await Promise.all([startServer({ args }), startServer({ args })]);
  try {
    const [primary, replica] = await Promise.all([servers[0].connect(), servers[1].connect()]);
    const hasCount = async (count: string) => (await replica.call("GET", "count")) === count;
    await primary.must("INCR", "count");
    await replica.must("REPLICAOF", "127.0.0.1", servers[0].port);
    await until(() => hasCount("1"), 20_000);
    await replica.must("CLIENT", "PAUSE", 600_000, "WRITE");
    await primary.must("INCR", "count");
    await until(async () => {
      const info = infoFields(String(await replica.must("INFO", "replication")));
      return Number(info.get("slave_read_repl_offset")) > Number(info.get("slave_repl_offset"));
    }, 20_000);
    await replica.must("CLIENT", "KILL", "TYPE", "master");
    await primary.must("INCR", "count");
    await until(async () => String(await replica.must("ROLE")).includes("connected"), 20_000);
    expect(await hasCount("1")).toBe(true);
    await replica.must("CLIENT", "UNPAUSE");
    await until(() => hasCount("3"), 20_000);
  } finally {
    await Promise.all(servers.map((server) => server.stop()));
  }
});
