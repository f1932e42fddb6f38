import { expect, test } from "bun:test";
import type { EventList } from "../../../../src/resp/history.ts";
import { eventLines, unpack } from "../../../support/servers/history.ts";
import { startServer, until } from "../../../support/servers/server.ts";

test.concurrent.each(["yes", "no"])(
  "both sides note a full synchronization (diskless: %s), and a replica its roles",
  async (diskless) => {
    const args = [
      "--save",
      "",
      "--repl-diskless-sync",
      diskless,
      "--repl-diskless-sync-delay",
      "0",
    ];
    const servers = await Promise.all([startServer({ args }), startServer({ args })]);
    try {
      const [primary, replica] = await Promise.all(servers.map((each) => each.connect()));
      const [source, target] = servers.map(({ port }) => `127.0.0.1:${port}`);
      const eventsOf = async (client) => {
        const reply = await client.rawCall("HISTORY", "EVENTS");
        return eventLines(unpack<EventList>(reply).events);
      };
      await replica.must("REPLICAOF", "127.0.0.1", servers[0].port);
      await until(
        async () => (await eventsOf(primary)).length > 1 && (await eventsOf(replica)).length > 2,
      );
      await replica.must("REPLICAOF", "NO", "ONE");
      // It has the same history, so this one is partial.
      await primary.must("REPLICAOF", "127.0.0.1", servers[1].port);
      await until(async () => String(await primary.must("INFO")).includes("master_link_status:up"));
      expect(await eventsOf(primary)).toEqual([
        "start me",
        `full-sync ${target} me`,
        `join me ${target}`,
      ]);
      expect(await eventsOf(replica)).toEqual([
        "start me",
        `join me ${source}`,
        `full-sync me ${source}`,
        `failover me ${source}`,
      ]);
    } finally {
      await Promise.all(servers.map((each) => each.stop()));
    }
  },
);
