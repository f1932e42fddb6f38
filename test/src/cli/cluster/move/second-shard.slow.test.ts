/** The cluster tools with one shard that has plain ports. Each test continues with the cluster of the one before. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { runAtollAs } from "../../../../support/clients/clients.ts";
import { TestCluster } from "../../../../support/cluster/cluster.ts";
import { scaled } from "../../../../support/run/machine-speed.ts";
import { freePort } from "../../../../support/run/ports.ts";

const WARNING = /\[WARNING\] \S+ is the only primary with slots.*CROSSSLOT.*Sidekiq.*\n/g;

let cluster: TestCluster;
let plainPort: number;
beforeAll(async () => {
  plainPort = freePort();
  // Only a replica has a plain port.
  const ownArgs = { 2: ["--cluster-plain-port", String(plainPort)] };
  cluster = await TestCluster.start({
    kinds: Array(4).fill("atoll"),
    ownArgs,
    nodeTimeoutMs: scaled(5000),
  });
});
afterAll(() => cluster.stop());

const address = (index: number): string => cluster.member(index).address;

async function manage(args: readonly string[], input = "") {
  const run = await runAtollAs("atoll", ["cluster", ...args], { input, env: { TERM: "dumb" } });
  return { ...run, warnings: run.output.match(WARNING)?.length ?? 0 };
}

function reshard(input: string) {
  const to = cluster.member(3).id;
  return manage(["reshard", address(0), "--from", "all", "--to", to, "--slots", "1"], input);
}

test("create --shards 1 makes a shard that fails over by itself", async () => {
  const create = (...options: string[]) =>
    manage(["create", ...[0, 1, 2].map(address), ...options]);
  expect((await create("--shards", "4")).errors).toContain("must be from 1 to 3");
  expect((await create("--shards", "1", "--replicas", "1")).errors).toContain(
    "2 replica(s), not 1",
  );
  const created = await create("--shards", "1", "--yes");
  expect(created).toMatchObject({ code: 0, errors: "" });
  expect(created.output).toContain("(16384 slots) master\n   2 additional replica(s)\n");
  expect(created.output).toEndWith("[OK] The single shard fails over by itself.\n");
  expect((await manage(["check", address(1)])).output).toEndWith("fails over by itself.\n");
});

test("a plain port is recognized", async () => {
  const plain = `127.0.0.1:${plainPort}`;
  const checked = await manage(["check", plain]);
  expect(checked).toMatchObject({ code: 1, output: expect.stringContaining("is a plain port") });
  const imported = await manage(["import", address(0), "--from", plain]);
  expect(imported).toMatchObject({ code: 1, output: expect.stringContaining("the plain port") });
});

test("add-node, rebalance and reshard warn once, before anything moves", async () => {
  expect(await manage(["add-node", address(3), address(0)])).toMatchObject({
    code: 0,
    warnings: 1,
  });
  expect(await manage(["rebalance", address(0)])).toMatchObject({ code: 0, warnings: 0 });
  const simulated = await manage(["rebalance", address(0), "--use-empty-primaries", "--simulate"]);
  expect(simulated).toMatchObject({ code: 0, warnings: 1 });
  const declined = await reshard("no\n");
  expect(declined).toMatchObject({ code: 1, warnings: 1 });
  expect(declined.output).toMatch(/stop working\.\nDo you want to proceed/);
});

test("without a plain port there is no warning", async () => {
  await cluster.member(2).must("CONFIG", "SET", "cluster-plain-port", 0);
  expect(await reshard("no\n")).toMatchObject({ code: 1, warnings: 0 });
  await cluster.member(2).must("CONFIG", "SET", "cluster-plain-port", plainPort);
});

test("fix gives empty slots to the only owner, not to a random primary", async () => {
  for (const member of cluster.members) await member.call("CLUSTER", "DELSLOTSRANGE", 0, 19);
  expect(await manage(["fix", address(0)], "yes\n")).toMatchObject({ code: 0, warnings: 0 });
  expect((await cluster.member(0).viewOf(cluster.member(0)))?.slots).toEqual([
    { first: 0, last: 16383 },
  ]);
  await cluster.untilOk();
});

test("fix warns before it completes a move, and nothing warns once there are two shards", async () => {
  const source = cluster.member(0);
  const target = cluster.member(3);
  await target.must("CLUSTER", "SETSLOT", 100, "IMPORTING", source.id);
  await source.must("CLUSTER", "SETSLOT", 100, "MIGRATING", target.id);
  const fixed = await manage(["fix", address(0)]);
  expect(fixed).toMatchObject({ code: 0, warnings: 1 });
  expect(fixed.output).toMatch(/stop working\.\nMoving slot 100 /);
  expect(await reshard("yes\n")).toMatchObject({ code: 0, warnings: 0 });
});
