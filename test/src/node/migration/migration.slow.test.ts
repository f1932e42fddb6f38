/** Keys with very many elements move to another node, in many turns of both nodes: clients are served meanwhile. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { hashSlot } from "../../../support/clients/hash-slot.ts";
import type { RespClient } from "../../../support/clients/resp-client.ts";
import { type ClusterMember, TestCluster } from "../../../support/cluster/cluster.ts";
import { orSoak } from "../../../support/run/effort.ts";
import { scaled } from "../../../support/run/machine-speed.ts";
import { until } from "../../../support/servers/server.ts";
import { expectSlices } from "../../../support/servers/turns.ts";

const perCommand = 5000;
const slot = hashSlot("big");
let cluster: TestCluster;
let clients: readonly RespClient[];

beforeAll(async () => {
  const args = ["--enable-debug-command", "yes"];
  cluster = await TestCluster.start({
    kinds: ["atoll", "atoll"],
    args,
    nodeTimeoutMs: scaled(15_000),
  });
  await cluster.form(2);
  clients = await Promise.all(cluster.members.map((member) => member.running.connect()));
});

afterAll(async () => {
  for (const client of clients) client.close();
  await cluster.stop();
});

type Move = (source: ClusterMember, target: ClusterMember) => Promise<unknown>;

const migrate: Move = async (source, target) => {
  await target.must("CLUSTER", "SETSLOT", slot, "IMPORTING", source.id);
  await source.must("CLUSTER", "SETSLOT", slot, "MIGRATING", target.id);
  const client = await source.running.connect();
  expect(await client.must("MIGRATE", "127.0.0.1", target.port, "big", 0, 60_000)).toBe("OK");
  client.close();
  for (const each of [target, source]) {
    await each.must("CLUSTER", "SETSLOT", slot, "NODE", target.id);
  }
};

const migrateSlots: Move = async (source, target) => {
  await source.must("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot, slot, "NODE", target.id);
  const jobs = async () => String(await source.must("CLUSTER", "GETSLOTMIGRATIONS"));
  await until(async () => /success|failed/.test((await jobs()).split("name,")[1] ?? ""), 60_000);
};

for (const [kind, command, count, elementCount] of [
  ["set", "SADD", "SCARD", orSoak(300_000, 1_000_000)],
  ["list", "RPUSH", "LLEN", 2_000_000],
] as const) {
  test(`a ${kind} of ${elementCount} elements`, async () => {
    await cluster.callCluster("DEL", "big");
    for (let first = 0; first < elementCount; first += perCommand) {
      const elements = Array.from({ length: perCommand }, (_, at) => `element:${first + at}`);
      await cluster.callCluster(command, "big", ...elements);
    }
    // Each way to move a key, with what the source and the target do in slices. RESTORE parks its client between two.
    for (const [move, writing, reading] of [
      [migrate, "moveNext", "park"],
      [migrateSlots, "snapshotNext", command.toLowerCase()],
    ] as const) {
      await cluster.untilOk();
      const isFirst = (await cluster.member(0).must("CLUSTER", "COUNTKEYSINSLOT", slot)) === 1;
      const [from, to] = isFirst ? [0, 1] : [1, 0];
      const source = cluster.member(from);
      const target = cluster.member(to);
      await expectSlices(clients[from]!, writing, () =>
        expectSlices(clients[to]!, reading, () => move(source, target)),
      );
      expect(await target.must(count, "big")).toBe(elementCount);
    }
  }, 120_000);
}
