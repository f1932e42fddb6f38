/** `atoll cluster failover`. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { runAtollAs } from "../../../../support/clients/clients.ts";
import { TestCluster } from "../../../../support/cluster/cluster.ts";
import { scaled } from "../../../../support/run/machine-speed.ts";
import { until } from "../../../../support/servers/server.ts";
import { ConfirmedWrites } from "../../../../support/workloads/confirmed-writes.ts";

let cluster: TestCluster;
beforeAll(async () => {
  const args = ["--cluster-replica-no-failover", "yes"];
  cluster = await TestCluster.start({
    kinds: Array(6).fill("atoll"),
    args,
    nodeTimeoutMs: scaled(2000),
  });
  await cluster.form(3);
});
afterAll(() => cluster.stop());

const failover = (index: number, ...options: string[]) =>
  runAtollAs("atoll", ["cluster", "failover", cluster.member(index).address, ...options]);

test("it is in the help of `atoll cluster`, from which the shells complete, but not in that of redis-cli", async () => {
  const outputOf = async (line: string) => (await runAtollAs("atoll", line.split(" "))).output;
  expect(await outputOf("cluster help")).toMatch(/^ {2}failover /m);
  expect(await outputOf("cluster help failover")).toMatch(/--force +\w.*\n +--takeover +\w/);
  expect(await outputOf("cli --cluster help")).not.toContain("failover");
});

test("a primary is refused", async () => {
  const run = await failover(0);
  expect(run).toMatchObject({ code: 1, output: expect.stringContaining("is not a replica") });
});

test("when it ends, all nodes know the new primary, and no write is lost", async () => {
  const writes = new ConfirmedWrites(cluster);
  await until(() => writes.values.size > 20);
  const run = await failover(3, "--json");
  const views = await Promise.all(cluster.members.map((it) => it.viewOf(cluster.member(3))));
  await writes.stop();
  expect(views.map((view) => view?.slots.length)).toEqual(Array(6).fill(1));
  expect(run.errors).toContain(`[OK] ${cluster.member(3).address} is the primary now.`);
  expect(JSON.parse(run.output)).toMatchObject({ ok: true, errors: [], warnings: [] });
  for (const [key, value] of writes.values)
    expect(await cluster.callCluster("GET", key)).toBe(value);
});

test("a replica whose link is down is refused before its primary pauses", async () => {
  await cluster.untilInSync();
  await cluster.member(0).must("CONFIG", "SET", "masterauth", "wrong", "masteruser", "nobody");
  await cluster.member(0).must("CLIENT", "KILL", "TYPE", "master");
  const run = await failover(0);
  expect(run).toMatchObject({ code: 1, output: expect.stringContaining("is not in sync") });
});

test("a silent primary is replaced only by force", async () => {
  process.kill(cluster.member(1).pid, "SIGSTOP");
  const hasFailed = (index: number) => async () =>
    (await cluster.member(index).viewOf(cluster.member(1)))!.flags.includes("fail");
  await until(hasFailed(4), 20_000);
  const refused = await failover(4);
  expect(refused).toMatchObject({ code: 1, output: expect.stringMatching(/not answer.*--force/) });
  expect(await failover(4, "--force")).toMatchObject({ code: 0 });
  expect((await cluster.member(2).viewOf(cluster.member(4)))?.slots).toHaveLength(1);
  await cluster.member(1).kill();
});

test("without a majority force fails, and a takeover succeeds", async () => {
  await Promise.all([2, 4].map((index) => cluster.member(index).kill()));
  const forced = await failover(5, "--force");
  expect(forced).toMatchObject({ code: 1, output: expect.stringMatching(/few votes.*--takeover/) });
  expect(await failover(5, "--takeover")).toMatchObject({ code: 0 });
  expect((await cluster.member(3).viewOf(cluster.member(5)))?.slots).toHaveLength(1);
});
