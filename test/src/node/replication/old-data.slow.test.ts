/** Tests `repl-diskless-load swapdb`: the old data is there until the new data is complete. */

import { afterEach, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { FakePrimary } from "../../../support/replication/fake-primary.ts";
import {
  expectSameData,
  field,
  fill,
  follow,
  type Peer,
  Peers,
  settled,
} from "../../../support/replication/pair.ts";
import { testWithRedis } from "../../../support/servers/oracle.ts";
import { until } from "../../../support/servers/server.ts";

let peers = new Peers();
let primary: FakePrimary | undefined;
afterEach(async () => {
  primary?.stop();
  await peers.stop();
  peers = new Peers();
});

const state = async (peer: Peer): Promise<string> =>
  `${await field(peer, "persistence", "loading")} ${await field(peer, "persistence", "async_loading")}`;

test("a transfer that fails keeps the old data; a later state of it can be read meanwhile", async () => {
  const source = await peers.start("atoll");
  await fill(source, 100);
  await source.client.must("SAVE");
  const whole = readFileSync(join(source.server.directory, "dump.rdb"));
  const args = ["--repl-diskless-load", "swapdb", "--replica-read-only", "no"];
  const replica = await peers.start("atoll", args);
  const { client, server } = replica;
  await client.must("SET", "mine", "old");
  primary = await FakePrimary.start();
  primary.image = whole;
  primary.imageSent = whole.length - 1000;
  await client.must("REPLICAOF", "127.0.0.1", primary.port);

  // The data has another history, so it is hidden, as in Redis.
  await until(async () => (await state(replica)) === "1 0");
  expect(String(await client.call("GET", "mine"))).toContain("LOADING");
  primary.imageSent = whole.length;
  primary.sendLast("");
  await server.untilLogged("Reconnecting to MASTER");
  await until(async () => (await client.call("GET", "mine")) === null, 10_000);
  await until(async () => (await field(replica, "replication", "master_link_status")) === "up");
  await server.untilLogged("Swapping active DB with loaded DB");
  await expectSameData(source, replica);

  await client.must("SET", "mine", "old");
  primary.imageSent = whole.length - 1000;
  primary.sendLast("");
  await until(async () => (await state(replica)) === "0 1");
  expect(await client.must("GET", "mine")).toBe("old");
  for (const command of [
    ["REPLICAOF", "no", "one"],
    ["CONFIG", "SET", "appendonly", "yes"],
    ["BGSAVE"],
    ["FUNCTION", "RESTORE", "payload"],
  ]) {
    expect(String(await client.call(...(command as [string])))).toContain("LOADING");
  }
  primary.stop();
  await until(async () => (await state(replica)) === "0 0");
  await server.untilLogged("Internal error in RDB reading -> the file ended too early");
  expect(await client.must("GET", "mine")).toBe("old");
  expect(await client.must("DBSIZE")).toBe(Number(await source.client.must("DBSIZE")) + 1);
});

// redis-server as the replica shows that the test asks for what Redis does.
for (const [primaryKind, replicaKind] of [
  ["atoll", "atoll"],
  ["redis", "atoll"],
  ["atoll", "redis"],
] as const) {
  const run = primaryKind === replicaKind ? test : testWithRedis;
  run(
    `${replicaKind} serves its old data while ${primaryKind} sends the new one`,
    async () => {
      const source = await peers.start(primaryKind, ["--repl-backlog-size", "16kb"]);
      const args = [
        "--repl-diskless-load",
        "swapdb",
        "--loading-process-events-interval-bytes",
        "1024",
      ];
      const replica = await peers.start(replicaKind, args);
      await source.client.must("SET", "version", 1);
      await follow(replica, source);
      await settled(source, replica);

      // The replica misses more than the backlog has, so it needs all data again.
      replica.server.process.kill("SIGSTOP");
      await source.client.must("CLIENT", "KILL", "TYPE", "replica");
      await source.client.must("SET", "version", 2);
      await source.client.must("SET", "filler", "x".repeat(5_000_000));
      await source.client.must("DEBUG", "POPULATE", 2000, "key", 1000);
      await source.client.must("CONFIG", "SET", "rdb-key-save-delay", 2000);
      replica.server.process.kill("SIGCONT");

      await until(async () => (await state(replica)) === "0 1");
      expect(await field(source, "persistence", "rdb_bgsave_in_progress")).toBe("1");
      expect(await replica.client.must("GET", "version")).toBe("1");
      expect(await replica.client.must("DBSIZE")).toBe(1);
      expect(await replica.client.call("SET", "version", 3)).toMatchObject({
        message: expect.stringContaining("READONLY"),
      });
      for (const command of [["BGSAVE"], ["REPLICAOF", "NO", "ONE"], ["SAVE"]]) {
        expect(
          String(await replica.client.call(...(command as [string]))),
          command.join(" "),
        ).toContain("LOADING");
      }
      await source.client.must("CONFIG", "SET", "rdb-key-save-delay", 0);
      await settled(source, replica);
      expect(await replica.client.must("GET", "version")).toBe("2");
      expect(await field(source, "stats", "sync_full")).toBe("2");
      await expectSameData(source, replica);
    },
    60_000,
  );
}
