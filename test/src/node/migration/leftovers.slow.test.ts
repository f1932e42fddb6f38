/** Atomic migrations between nodes with append-only files, and what a restart makes of keys in other nodes' slots. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { cpSync, readFileSync } from "node:fs";
import { hashSlot } from "../../../support/clients/hash-slot.ts";
import { type ClusterMember, TestCluster } from "../../../support/cluster/cluster.ts";
import { scaled } from "../../../support/run/machine-speed.ts";
import { untilAppended } from "../../../support/servers/append-only.ts";
import { untilCronRuns } from "../../../support/servers/barriers.ts";
import { until } from "../../../support/servers/server.ts";

let cluster: TestCluster;
let source: ClusterMember;
let target: ClusterMember;

beforeAll(async () => {
  const args = ["--appendonly", "yes", "--no-appendfsync-on-rewrite", "yes"];
  args.push("--enable-debug-command", "yes");
  cluster = await TestCluster.start({
    kinds: ["atoll", "atoll"],
    nodeTimeoutMs: scaled(15_000),
    args,
  });
  [source, target] = [cluster.member(0), cluster.member(1)];
  await cluster.form(2);
  await target.must("MSET", "{a}1", "its own", "{a}2", "its own");
});

afterAll(() => cluster.stop());

const moveOf = (key: string) =>
  [
    "CLUSTER",
    "MIGRATESLOTS",
    "SLOTSRANGE",
    hashSlot(key),
    hashSlot(key),
    "NODE",
    target.id,
  ] as const;
const keysOnTarget = (key: string) => target.must("CLUSTER", "COUNTKEYSINSLOT", hashSlot(key));
const untilMoved = (key: string) =>
  until(async () => (await target.call("GET", key)) === "old", 20_000);

/** Moves a new key while a slow BGSAVE keeps the target from syncing. Returns when the key has arrived. */
async function moveWithoutSync(key: string): Promise<void> {
  await source.must("SET", key, "old");
  await target.must("CONFIG", "SET", "rdb-key-save-delay", 60_000_000);
  await target.must("BGSAVE");
  await source.must(...moveOf(key));
  await until(async () => (await keysOnTarget(key)) === 1, 20_000);
}

test("the source keeps its keys until they are on the target's disk", async () => {
  await moveWithoutSync("b");
  for (const member of [target, source]) await untilCronRuns(member, 2);
  expect(await source.call("GET", "b")).toBe("old");
  await target.must("BGSAVE", "CANCEL");
  await untilMoved("b");
});

test("a restarted target deletes its copies even if the source answers only later", async () => {
  await moveWithoutSync("f");
  await untilAppended(target);
  await target.kill();
  await source.must("ACL", "SETUSER", "default", "-cluster");
  await target.start();
  await until(async () => String(await source.must("ACL", "LOG")).includes("syncslots"), 20_000);
  expect(await keysOnTarget("f")).toBe(1);
  await source.must("ACL", "SETUSER", "default", "+@all");
  await until(async () => (await keysOnTarget("f")) === 0, 20_000);
  await cluster.untilOk();
});

test("after a restart of both nodes, the copies are hidden, hinder nothing, and are deleted", async () => {
  const left = "{c}";
  const retried = "{g}";
  const byKey = "{k}";
  const keys = [left, retried, byKey];
  const visible = await target.must("DBSIZE");
  await target.must("CONFIG", "SET", "rdb-key-save-delay", 60_000_000);
  await target.must("BGSAVE");
  for (const key of keys) await source.must("MSET", key, "old", `${key}deleted`, "old");
  const ranges = keys.flatMap((key) => [hashSlot(key), hashSlot(key)]);
  await source.must("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", ...ranges, "NODE", target.id);
  for (const key of keys) await until(async () => (await keysOnTarget(key)) === 2, 20_000);
  // Its reply follows the write to the append-only file.
  await target.must("SET", "{a}1", "its own");
  await untilAppended(target);
  await target.kill();
  for (const key of keys) await source.must("DEL", `${key}deleted`);
  await untilAppended(source);
  await source.kill();
  await target.start();
  expect(await keysOnTarget(left)).toBe(2);
  expect(await target.must("DBSIZE")).toBe(visible);
  expect(String(await target.must("CLUSTER", "NODES"))).not.toContain("[");

  await target.must("CLUSTER", "SETSLOT", hashSlot(byKey), "IMPORTING", source.id);
  expect(await keysOnTarget(byKey)).toBe(0);
  await target.must("CLUSTER", "SETSLOT", hashSlot(byKey), "STABLE");
  await source.start();
  await source.must("ACL", "SETUSER", "default", "-cluster|syncslots");
  await source.must(...moveOf(retried));
  await untilMoved(retried);
  expect(await keysOnTarget(retried)).toBe(1);
  await source.must("ACL", "SETUSER", "default", "+@all");
  await until(async () => (await keysOnTarget(left)) === 0, 20_000);
  await until(() => !target.nodesConf.includes("copiedSlots"));
  expect(await source.must("GET", left)).toBe("old");
});

test("after a restart of both nodes, the source deletes the keys that it had given away", async () => {
  const files = `${source.directory}/appendonlydir`;
  const earlier = `${source.directory}/earlier`;
  await source.must("SET", "s", "old");
  await untilAppended(source);
  cpSync(files, earlier, { recursive: true });
  // So the source does not notice that its deletions are complete. They are undone below.
  await source.must("DEBUG", "PAUSE-CRON", 1);
  await source.must(...moveOf("s"));
  const newest = async () => ((await source.must("CLUSTER", "GETSLOTMIGRATIONS")) as unknown[])[0];
  await until(async () => String(await newest()).includes("success"), 20_000);
  await Promise.all([source.kill(), target.kill()]);
  cpSync(earlier, files, { recursive: true });
  await source.start();
  const keysOnSource = () => source.must("CLUSTER", "COUNTKEYSINSLOT", hashSlot("s"));
  expect(await keysOnSource()).toBe(1);
  expect(await source.must("KEYS", "s")).toEqual([]);
  await target.start();
  await until(async () => (await keysOnSource()) === 0, 20_000);
  await cluster.untilOk();
  expect(await target.must("GET", "s")).toBe("old");
});

test("a blocked reader of a stream is redirected before the stream is deleted", async () => {
  const reader = await source.running.connect();
  await source.must("XGROUP", "CREATE", "w", "group", "$", "MKSTREAM");
  const reply = reader.call("XREADGROUP", "GROUP", "group", "me", "BLOCK", 0, "STREAMS", "w", ">");
  await until(async () => (await source.fields("clients")).get("blocked_clients") === "1");
  // The cron redirects blocked clients too, and mostly comes first.
  await source.must("DEBUG", "PAUSE-CRON", 1);
  await source.must(...moveOf("w"));
  await until(async () => (await source.call("SET", "{w}other", 1)) !== "OK", 20_000);
  await source.must("LPUSH", "r", "a write lets the node look at its blocked clients");
  await source.must("DEBUG", "PAUSE-CRON", 0);
  expect(String(await reply.finally(() => reader.close()))).toContain("MOVED");
});

test("no job is forgotten before it has ended", async () => {
  const moves = Array.from({ length: 150 }, (_, at) => ["SLOTSRANGE", at, at, "NODE", target.id]);
  target.pause();
  await source.must("CLUSTER", "MIGRATESLOTS", ...moves.flat());
  const cancelled = await source.must("CLUSTER", "MIGRATION", "CANCEL", "ALL");
  target.resume();
  expect(cancelled).toBe(150);
});

test("keys that MIGRATE has moved after a failed atomic migration do not count as copies", async () => {
  const slot = hashSlot("j");
  await moveWithoutSync("j");
  await source.must("CLUSTER", "CANCELSLOTMIGRATIONS");
  await target.must("BGSAVE", "CANCEL");
  expect(await source.must("CLUSTER", "SYNCSLOTS", "SETTLED")).toContain(slot);
  await source.must("CLUSTER", "SETSLOT", slot, "MIGRATING", target.id);
  await source.must("CLUSTER", "SETSLOT", slot, "STABLE");
  expect(await source.must("CLUSTER", "SYNCSLOTS", "SETTLED")).not.toContain(slot);
});

/** Waits until a stopped node has unread input on a connection with this port at its own end, or at the other. */
function untilUnread(end: "own" | "other", port: number): Promise<void> {
  const named = `\\w+:${port.toString(16).toUpperCase().padStart(4, "0")}`;
  const ends = end === "own" ? `${named} \\S+` : `\\S+ ${named}`;
  // The fields after the ends: the state (01 is established), and the bytes to send and to read.
  const line = new RegExp(`: ${ends} 01 \\w+:0*[1-9A-F]`);
  return until(() => line.test(readFileSync("/proc/net/tcp", "latin1")), 20_000);
}

test("a migration does not take the snapshot from a rewrite that has just begun", async () => {
  await source.must("SET", "n", "old");
  await source.must("CONFIG", "SET", "rdb-key-save-delay", 100_000);
  // With these pauses, the target's acceptance arrives right after BGREWRITEAOF.
  target.pause();
  await source.must(...moveOf("n"));
  await untilUnread("own", target.port);
  source.pause();
  const started = source.must("BGREWRITEAOF");
  await untilUnread("own", source.port);
  target.resume();
  await untilUnread("other", target.port);
  source.resume();
  await started;
  await untilMoved("n");
  await until(() => /AOF rewrite (failed|terminated)/.test(source.log), 20_000);
  expect(source.log).not.toContain("rewrite failed");
});
