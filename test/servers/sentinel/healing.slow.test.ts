/** Mistakes and accidents from which a group recovers by itself. */

import { expect, test } from "bun:test";
import { TestNetwork, testWithNetwork } from "../../support/faults/network.ts";
import { scaled } from "../../support/run/machine-speed.ts";
import { unless } from "../../support/run/needs.ts";
import {
  GROUP,
  type GroupOptions,
  PASSWORD,
  SETTLE_MS,
  TestGroup,
} from "../../support/sentinel/processes.ts";
import type { NodeKind } from "../../support/servers/member.ts";
import { missingReason } from "../../support/servers/oracle.ts";
import { until } from "../../support/servers/server.ts";

const three: NodeKind[] = ["atoll", "atoll", "atoll"];

/** No server counts as down, so only the healing can change anything. */
const run = (options: GroupOptions, use: (group: TestGroup) => Promise<void>) =>
  TestGroup.run({ ...options, downAfterMs: scaled(10 * SETTLE_MS) }, use);

/** Starts the sentinels with new files, each of which names its own primary. */
async function monitor(group: TestGroup, targets: readonly string[]): Promise<void> {
  await Promise.all(group.sentinels.map((sentinel) => sentinel.kill()));
  for (const [index, sentinel] of group.sentinels.entries()) {
    sentinel.configure([
      `sentinel monitor ${GROUP} ${targets[index].replace(":", " ")} 2`,
      `sentinel auth-pass ${GROUP} ${PASSWORD}`,
    ]);
    await sentinel.start();
  }
}

const addressesOf = ({ servers }: TestGroup): string[] => servers.map(({ address }) => address);
const mistake = /must name the same primary on all sentinels/;

async function expectNoServerChanged(group: TestGroup): Promise<void> {
  expect((await group.untilSettled()).address).toBe(group.servers[0].address);
  for (const server of group.servers)
    expect(server.log).not.toMatch(/MASTER MODE|REPLICAOF \S+ enabled/);
}

const withRedis = unless(missingReason(["redis-server"]), test.concurrent);

test.concurrent("sentinels that each monitor their own server find the primary, and name the mistake", () =>
  run({ servers: three, sentinels: three }, async (group) => {
    await monitor(group, addressesOf(group));
    await expectNoServerChanged(group);
    expect(group.sentinels.map(({ log }) => mistake.test(log))).toEqual([false, true, true]);
    for (const { log } of group.sentinels) expect(log).not.toContain("+try-failover");
  }));

testWithNetwork(
  "so do sentinels that monitor 127.0.0.1 on three machines",
  async () => {
    const network = TestNetwork.create(3);
    const places = [...network.places, ...network.places];
    try {
      await run({ servers: three, sentinels: three, places }, async (group) => {
        for (const server of group.servers) await server.must("CONFIG", "SET", "bind", "*");
        await monitor(
          group,
          group.servers.map(({ port }) => `127.0.0.1:${port}`),
        );
        await expectNoServerChanged(group);
        for (const { log } of group.sentinels) {
          expect(log).toMatch(mistake);
          expect(log).not.toContain("+try-failover");
        }
      });
    } finally {
      network.close();
    }
  },
  2 * SETTLE_MS,
);

withRedis("a redis-sentinel that names a replica is brought to the primary", () =>
  run({ servers: ["redis", "atoll"], sentinels: ["atoll", "atoll", "redis"] }, async (group) => {
    const [primary, replica] = addressesOf(group);
    await monitor(group, [primary, replica, replica]);
    await expectNoServerChanged(group);
  }),
);

test.concurrent("of two primaries that sentinels name in one epoch, the promoted one stays", () =>
  run({ servers: three, sentinels: three }, async (group) => {
    await group.store("key");
    const [old, promoted] = group.servers;
    await Promise.all(group.sentinels.map((sentinel) => sentinel.kill()));
    await promoted.must("REPLICAOF", "NO", "ONE");
    await promoted.must("SET", "later", "stored");
    const { file, config } = group.sentinels[2];
    const swapped = config.replace(new RegExp(` (${old.port}|${promoted.port})\\b`, "g"), (port) =>
      Number(port) === old.port ? ` ${promoted.port}` : ` ${old.port}`,
    );
    await Bun.write(file, swapped);
    for (const sentinel of group.sentinels.toReversed()) await sentinel.start();
    expect((await group.untilSettled()).address).toBe(promoted.address);
    expect(await old.must("MGET", "key", "later")).toEqual(["stored", "stored"]);
  }));

withRedis.each<NodeKind>(["atoll", "redis"])(
  "a primary (%s) that restarts empty does not wipe its replicas",
  (kind) =>
    run({ servers: [kind, kind, kind], sentinels: three }, async (group) => {
      await group.store("key");
      const [primary] = group.servers;
      await primary.kill();
      // With the default delay before a full sync, and without the file that an earlier one may have left.
      primary.configure([
        `requirepass ${PASSWORD}`,
        `masterauth ${PASSWORD}`,
        "dbfilename none.rdb",
      ]);
      await primary.start();
      expect((await group.untilSettled()).address).not.toBe(primary.address);
      for (const server of group.servers) expect(await server.must("GET", "key")).toBe("stored");
      expect(group.sentinels.map(({ log }) => log).join()).toContain(
        "has restarted without its data",
      );
    }),
);

test("a primary that restarts from an older RDB file does not overwrite its replicas", () =>
  run({ servers: three, sentinels: three }, async (group) => {
    const [primary] = group.servers;
    await group.store("early");
    await primary.must("SAVE");
    await group.store("late");
    await primary.kill();
    // With the default delay before a full sync.
    primary.configure([`requirepass ${PASSWORD}`, `masterauth ${PASSWORD}`]);
    await primary.start();
    expect((await group.untilSettled()).address).not.toBe(primary.address);
    for (const server of group.servers) expect(await server.must("GET", "late")).toBe("stored");
    expect(group.sentinels.map(({ log }) => log).join()).toContain(
      "has restarted without its data",
    );
  }));

withRedis("the clients of a demoted primary are closed", () =>
  run({ servers: ["redis", "atoll"], sentinels: three }, async (group) => {
    const [old] = group.servers;
    const commands = [["PING"], ["SUBSCRIBE", "news"], ["BLPOP", "jobs", "0"]];
    const clients = await Promise.all(commands.map(() => old.running.connect()));
    for (const [index, client] of clients.entries()) {
      await client.must("AUTH", PASSWORD);
      client.call(...commands[index]).catch(() => null);
    }
    // It is refused while the last INFO of the replica is too old.
    await until(
      async () => (await group.sentinels[0].call("SENTINEL", "FAILOVER", GROUP)) === "OK",
      SETTLE_MS,
    );
    await until(() => clients.every((client) => client.closed), SETTLE_MS);
    expect((await group.untilSettled()).address).not.toBe(old.address);
  }),
);
