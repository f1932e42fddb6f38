/**
 * A primary is killed and started again at once, before the others notice. Its file is missing or old, but its replica
 * has every write. The replica must take over without waiting for the node timeout, and nothing may be lost.
 */

import { afterAll, beforeAll, expect, test } from "bun:test";
import { type ClusterMember, TestCluster } from "../../../support/cluster/cluster.ts";
import { scaled } from "../../../support/run/machine-speed.ts";
import { unless } from "../../../support/run/needs.ts";
import { missingReason } from "../../../support/servers/oracle.ts";
import { until } from "../../../support/servers/server.ts";

/** Longer than any wait of a test. */
const nodeTimeoutMs = scaled(120_000);
let cluster: TestCluster;

const missingRedis = missingReason(["redis-server"]);

beforeAll(async () => {
  // A voter and a replica are redis-server.
  const other = missingRedis === undefined ? "redis" : "atoll";
  const kinds = ["atoll", "atoll", other, "atoll", other] as const;
  cluster = await TestCluster.start({ kinds, nodeTimeoutMs });
  await cluster.form(3);
});
afterAll(() => cluster.stop());

const roleOf = async (member: ClusterMember): Promise<string> =>
  (await member.fields("replication").catch(() => new Map())).get("role") ?? "";

for (const { name, primary, replica: other, key, saves } of [
  {
    name: "without a file, Atoll as the replica",
    primary: 0,
    replica: 3,
    key: "{b}",
    saves: false,
  },
  // The file is from its synchronization as a replica. Since then, the replication ID has changed.
  {
    name: "with a file from before it took over",
    primary: 3,
    replica: 0,
    key: "{b}",
    saves: false,
  },
  {
    name: "with an old file, redis-server as the replica",
    primary: 1,
    replica: 4,
    key: "{c}",
    saves: true,
  },
]) {
  const testOrSkip = unless(other === 4 ? missingRedis : undefined, test);
  testOrSkip(`a primary restarts ${name}`, async () => {
    const old = cluster.member(primary);
    const replica = cluster.member(other);
    await old.must("SET", `${key}1`, "saved");
    if (saves) await old.must("SAVE");
    await old.must("SET", `${key}2`, "not saved");
    expect(await old.must("WAIT", 1, 5000)).toBe(1);

    await old.kill();
    await old.start();
    await until(
      async () => (await replica.call("SET", `${key}3`, "new").catch(() => "")) === "OK",
      20_000,
      () =>
        `the replica to take over; its log:\n${replica.log}\nthe log of the old one:\n${old.log}`,
    );
    await until(async () => (await roleOf(old)) === "slave", 10_000);
    await cluster.untilOk();
    for (const [at, value] of ["saved", "not saved", "new"].entries()) {
      expect(await replica.must("GET", `${key}${at + 1}`)).toBe(value);
    }
  });
}
