/** Follows the advice of `atoll status` for clusters that are made by hand. */
import { afterEach, expect, test } from "bun:test";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { forRemainder } from "../../../../src/cli/recover/advice.ts";
import { judgedState } from "../../../../src/cli/recover/observer.ts";
import { TestCluster } from "../../../support/cluster/cluster.ts";
import { folderOf, logOf, untilWhole } from "../../../support/cluster/durable.ts";
import {
  runAdvised,
  send,
  statusOf,
  untilHealthy,
  untilReported,
} from "../../../support/health/operator.ts";
import { advised } from "../../../support/health/remedies.ts";
import { laterServers, testWithLater } from "../../../support/servers/later-servers.ts";
import { until } from "../../../support/servers/server.ts";

let cluster: TestCluster;
afterEach(() => cluster?.stop());

async function start(count, kind = "atoll") {
  cluster = await TestCluster.start({ kinds: Array(count).fill(kind) });
  return cluster.members;
}

async function follow(commands, blanks = {}) {
  const { code, output, errors } = await runAdvised(commands, blanks);
  expect(code, output + errors).toBe(0);
}

/** The key is in slot 3300, which the first node gets. */
const store = () => cluster.callCluster("SET", "b", "kept");
const expectKept = async () =>
  expect(await cluster.callCluster("GETSET", "b", "kept")).toBe("kept");

async function expectNoOutageThroughTunnel(node) {
  const { outline, recoverable, text, fleet } = await statusOf(node, { isTunnel: true });
  expect(outline).toMatch(/^at-risk (no-replica )?out-of-reach$/);
  expect(recoverable).toBe(false);
  expect(text + forRemainder(judgedState(fleet))).not.toMatch(/recover|del-node|Start/);
}

test("slots that are missing, open or uneven", async () => {
  const [first, second] = await start(3);
  const expectWell = async () => {
    await untilReported(first, /^at-risk no-replica$/);
    await expectKept();
  };
  const blanks = { ADDRESSES: cluster.members.map(({ address }) => address).join(" ") };
  await follow(advised("create-cluster", await untilReported(first, /no-slots/)), blanks);
  await cluster.untilOk();
  await store();
  await expectWell();

  await send(first, [`CLUSTER SETSLOT 3300 MIGRATING ${second.id}`]);
  await follow(advised("finish-move", await untilReported(first, /open-slots/)));
  await expectWell();

  await send(first, ["CLUSTER DELSLOTS 0"]);
  const text = await untilReported(first, /uncovered.* disagreement/);
  expect((await runAdvised(advised("check-slots", text))).output).toContain("don't agree");
  await follow(advised("cover-slots", text));
  await expectWell();

  await follow([
    `atoll cluster reshard ${first.address} --from ${first.id} --to ${second.id} --slots 800 --yes`,
  ]);
  await follow(advised("rebalance", await untilReported(first, /no-replica imbalance$/)));
  await expectWell();
});

async function forbidTakeover(kind) {
  const [primary, asked, , replica] = await start(4, kind);
  await cluster.form(3);
  await store();
  await untilReported(asked, /^at-risk no-replica$/);
  for (const node of [asked, replica]) await expectNoOutageThroughTunnel(node);
  const forbid = ["CONFIG SET cluster-replica-no-failover yes"];
  await send(replica, forbid);
  await send(replica, advised("permit-takeover", await untilReported(asked, /takeover-forbidden/)));
  await untilReported(asked, /^at-risk no-replica$/);
  await send(replica, forbid);
  await until(async () => (await replica.must("DBSIZE")) === 1);
  await primary.kill();
  await send(replica, advised("permit-takeover", await untilReported(asked, /^down.* lost-stuck/)));
  await untilReported(asked, /^at-risk failed no-replica$/);
  await expectKept();
}

test("a tunnel, and a replica that may not take over", () => forbidTakeover("atoll"));
for (const kind of laterServers)
  testWithLater([kind], `the same with ${kind}`, () => forbidTakeover(kind));

test("one shard gets votes and the durable mode, and repairs a file", async () => {
  const [primary, replica, last] = await start(3);
  await cluster.form(1);
  await store();
  await send(
    cluster.members,
    advised("let-replicas-vote", await untilReported(primary, /no-election/)),
  );
  await untilHealthy(primary);
  await send([primary, replica], ["CONFIG SET appendonly yes", "CONFIG SET cluster-durable yes"]);
  await send(last, advised("make-node-durable", await untilReported(primary, /durable-lacking/)));
  await untilWhole(cluster);
  await untilHealthy(primary);
  for (const node of [primary, replica]) await expectNoOutageThroughTunnel(node);
  await expectKept();

  writeFileSync(logOf(primary), "!", { flag: "r+" });
  // The node would repair the file as soon as it finds the damage.
  const obstacle = `${folderOf(primary)}/appendonly.aof.manifest.tmp`;
  mkdirSync(obstacle);
  await runAdvised([`atoll verify ${primary.address}`]);
  const text = await untilReported(replica, /damaged-copy/);
  rmSync(obstacle, { recursive: true });
  await follow(advised("verify-deployment", text));
  await untilHealthy(primary);
  await expectKept();
});

test("a primary that nobody replaces", async () => {
  const [primary, replica] = await start(2);
  await cluster.form(1);
  await store();
  await until(async () => (await replica.must("DBSIZE")) === 1);
  await primary.kill();
  await runAdvised(
    advised("recover-cluster", await untilReported(replica, /lost-stuck/)),
    {},
    "--yes",
  );
  await untilReported(replica, /^at-risk/);
  await expectKept();
});
