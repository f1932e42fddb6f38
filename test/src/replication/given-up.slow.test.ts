/** What the nodes of a site set aside. They run without boxes, so only the test changes their roles. */
import { afterEach, beforeEach, expect, test } from "bun:test";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { basename } from "node:path";
import { ASIDE_VARIABLE } from "../../../src/io/files/aside-folder.ts";
import { BOX_VARIABLE } from "../../../src/resp/site-instructions.ts";
import { TestCluster } from "../../support/cluster/cluster.ts";
import { withFile } from "../../support/cluster/durable.ts";
import { scaled } from "../../support/run/machine-speed.ts";
import { rewrite } from "../../support/servers/append-only.ts";
import { here } from "../../support/servers/member.ts";
import { atollCommand, until } from "../../support/servers/server.ts";
import { BackupRig } from "../../support/tools/backups.ts";

const manual = readFileSync(new URL("../../../docs/reference/site.md", import.meta.url), "utf8");
let rig: BackupRig;
let cluster: TestCluster;

beforeEach(async () => {
  rig = new BackupRig();
  writeFileSync(rig.path("secret"), Bun.SHA256.hash("aside", "hex"), { mode: 0o600 });
  const wrapper = ["env", `${BOX_VARIABLE}=1`, `${ASIDE_VARIABLE}=${rig.path("set-aside")}`];
  const place = { ...here, wrapper };
  const args = [
    ...withFile,
    ...["--cluster-bus-site", "site", "--cluster-bus-secret-file", rig.path("secret")],
    ...["--repl-backlog-size", "16kb", "--repl-diskless-sync-delay", "0"],
  ];
  const nodeTimeoutMs = scaled(3000);
  cluster = await TestCluster.start({
    kinds: ["atoll", "atoll"],
    args,
    places: [place, place],
    nodeTimeoutMs,
  });
  rig.defer(() => cluster.stop());
});
afterEach(() => rig.disposeAsync());

const entries = () =>
  rig.files("set-aside/*/reason.txt").map((path) => basename(path.replace("/reason.txt", "")));
const set = (node, key, value = "1") =>
  until(async () => (await node.call("SET", key, value)) === "OK", 30_000);

async function untilCopied(primary) {
  await set(primary, "shared");
  await until(async () => String(await primary.call("WAITAOF", 1, 1, 1000)) === "1,1", 30_000);
}

const manualLine = (start) => manual.split("\n").find((line) => line.startsWith(start));

function followManual(start, node, port = 0) {
  const line = manualLine(start)
    .replace(/7000|6390/g, (found) => (found === "7000" ? node.port : port))
    .replace(/^atoll/, atollCommand().join(" "));
  return String(Bun.spawnSync(["sh", "-c", line], { cwd: rig.home }).stdout);
}

function serveData(node) {
  followManual("cp -r set-aside", node);
  const [name, ...args] = manualLine("atoll server --port 6390").split("--dir ")[1].split(" ");
  return rig.server({ directory: rig.path(name), args });
}

/** No folder can be made in the place of a file. */
function blockFolder() {
  rmSync(rig.path("set-aside"), { recursive: true, force: true });
  writeFileSync(rig.path("set-aside"), "");
}

/** Waits until the node says why it does not follow its primary, also after a restart, and then lets it. */
async function unblockWaiting(node) {
  const untilWaiting = () =>
    until(async () => {
      const info = String(await node.call("INFO", "replication"));
      return /replica_lacks_data:.*must first be set aside/.test(info);
    }, 30_000);
  await untilWaiting();
  await node.kill();
  await node.start();
  await untilWaiting();
  rmSync(rig.path("set-aside"));
}

/** Lets the replica take over without the write of the key "lost". */
async function loseWrite(
  primary,
  replica,
  beforeDeath = async () => undefined,
  afterStart = async () => undefined,
) {
  await untilCopied(primary);
  await replica.kill();
  await set(primary, "lost", "precious");
  await primary.must("WAITAOF", 1, 0, 0);
  await beforeDeath();
  await primary.kill();
  await replica.start();
  await replica.must("CLUSTER", "FAILOVER", "TAKEOVER");
  await set(replica, "later");
  await primary.start();
  await afterStart();
  await untilCopied(replica);
}

test("a replaced primary keeps its last writes, or all data if it cannot undo them", async () => {
  await cluster.form(1);
  const [first, second] = cluster.members;
  await loseWrite(first, second);
  expect(entries()).toEqual([`${first.port}-writes-1`]);
  expect(first.log).not.toContain("Full resync");
  expect(followManual("grep -av", first)).toEndWith("SET\r\nlost\r\nprecious\r\n");
  const scratch = await rig.server();
  expect(followManual("atoll cli -p 6390", first, scratch.server.port)).toContain("errors: 0");
  expect(await scratch.ask("KEYS *")).toEqual(["lost"]);

  rmSync(rig.path("set-aside"), { recursive: true });
  await loseWrite(second, first, async () => rewrite(await second.running.connect()));
  expect(entries()).toEqual([`${second.port}-data-1`]);
  expect(await (await serveData(second)).ask("MGET lost shared")).toEqual(["precious", "1"]);
}, 120_000);

test("the deletion of expired keys and fields is no lost write, but a deletion by a client is", async () => {
  await cluster.form(1);
  const [first, second] = cluster.members;
  const loseDeletions = async (primary, replica, remove) => {
    await untilCopied(primary);
    await replica.kill();
    await remove();
    await primary.must("WAITAOF", 1, 0, 0);
    await primary.kill();
    await replica.start();
    await replica.must("CLUSTER", "FAILOVER", "TAKEOVER");
    await set(replica, "later");
    await primary.start();
    await untilCopied(replica);
    expect(primary.log).toContain("rolling them back");
  };
  await untilCopied(first);
  await first.must("SET", "lasting", "1", "EX", 3600);
  await first.must("HSET", "hash", "brief", "1", "lasting", "1");
  await first.must("HPEXPIRE", "hash", scaled(1500), "FIELDS", 1, "brief");
  await first.must("SET", "brief", "1", "PX", scaled(1500));
  await loseDeletions(first, second, async () => {
    await until(async () => (await first.must("EXISTS", "brief")) === 0);
    await until(async () => (await first.must("HEXISTS", "hash", "brief")) === 0);
  });
  expect(entries()).toEqual([]);

  await loseDeletions(second, first, () => second.must("DEL", "lasting"));
  expect(entries()).toEqual([`${second.port}-writes-1`]);
  expect(followManual("grep -av", second)).toEndWith("DEL\r\nlasting\r\n");
}, 120_000);

test("a replica keeps nothing if it is only behind, or is released", async () => {
  await cluster.form(1);
  const [primary, replica] = cluster.members;
  await untilCopied(primary);
  await replica.kill();
  for (let count = 0; count < 10; count++) await set(primary, "large", "x".repeat(100_000));
  await rewrite(await primary.running.connect());
  await replica.start();
  await untilCopied(primary);
  expect(replica.log).toContain("Full resync");
  await replica.must("CLUSTER", "REPLICATE", "NO", "ONE");
  expect(entries()).toEqual([]);
});

test("a primary keeps the keys of a slot that is taken from it, but not of one that it migrates", async () => {
  await cluster.form(2);
  const [loser, taker] = cluster.members;
  await set(loser, "b");
  await set(loser, "c", "precious");
  await loser.must("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", 3300, 3300, "NODE", taker.id);
  await until(async () => (await loser.must("DBSIZE")) === 1);
  expect(entries()).toEqual([]);
  await taker.must("CLUSTER", "SETSLOT", 7365, "IMPORTING", loser.id);
  await taker.must("CLUSTER", "SETSLOT", 7365, "NODE", taker.id);
  await until(async () => (await loser.must("DBSIZE")) === 0);
  await until(() => rig.files("set-aside/**/*.tmp").length === 0);
  expect(await (await serveData(loser)).ask("GET c")).toBe("precious");
});

test("a primary deletes the keys of a taken slot only once it can set them aside, also after a restart", async () => {
  await cluster.form(2);
  const [loser, taker] = cluster.members;
  await set(loser, "c", "precious");
  blockFolder();
  await taker.must("CLUSTER", "SETSLOT", 7365, "NODE", taker.id);
  await taker.must("CLUSTER", "BUMPEPOCH");
  await until(() => loser.log.includes("This node keeps the keys of 1 slots"), 30_000);
  const countKeys = () => loser.call("CLUSTER", "COUNTKEYSINSLOT", 7365);
  const expectHidden = async () => {
    await until(async () => String(await loser.call("GET", "c")).includes("MOVED"), 30_000);
    expect(await countKeys()).toBe(1);
    expect(await loser.must("SCAN", 0)).toEqual(["0", []]);
    expect(await loser.must("CLUSTER", "NODES")).not.toContain("[7365");
  };
  await expectHidden();
  await loser.kill();
  await loser.start();
  await expectHidden();
  rmSync(rig.path("set-aside"));
  await until(async () => (await countKeys()) === 0, 30_000);
  expect(rig.files("set-aside/*/sole")).toHaveLength(1);
  await until(() => rig.files("set-aside/**/*.tmp").length === 0);
  expect(await (await serveData(loser)).ask("GET c")).toBe("precious");
});

test("a primary that loses its last slot keeps its files until it can set them aside", async () => {
  await cluster.form(2);
  const [loser, taker] = cluster.members;
  await set(loser, "c", "precious");
  await loser.must("WAITAOF", 1, 0, 0);
  blockFolder();
  const slots = Array.from({ length: 8192 }, (_, slot) => slot);
  await taker.must("CLUSTER", "BUMPEPOCH");
  await until(async () => {
    await taker.call("CLUSTER", "DELSLOTS", ...slots);
    return (await taker.call("CLUSTER", "ADDSLOTS", ...slots)) === "OK";
  });
  await unblockWaiting(loser);
  await untilCopied(taker);
  expect(rig.files("set-aside/*/sole")).toHaveLength(1);
  expect(await (await serveData(loser)).ask("GET c")).toBe("precious");
});

test("a replaced primary does not undo writes that it cannot set aside", async () => {
  await cluster.form(1);
  const [first, second] = cluster.members;
  await loseWrite(
    first,
    second,
    async () => blockFolder(),
    () => unblockWaiting(first),
  );
  expect(await (await serveData(first)).ask("GET lost")).toBe("precious");
});
