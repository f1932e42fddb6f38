/** Atoll replicas of Redis 8.8 and Valkey 9.1, while these move slots in their own way. */
import { expect, test } from "bun:test";
import { cpSync, mkdtempSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type ClusterMember, TestCluster } from "../../../support/cluster/cluster.ts";
import { FieldWriter, tagsBelow } from "../../../support/cluster/field-writer.ts";
import { takeOver } from "../../../support/cluster/take-over.ts";
import { contentsOf } from "../../../support/replication/contents.ts";
import { effort } from "../../../support/run/effort.ts";
import { scaled } from "../../../support/run/machine-speed.ts";
import {
  describeWithLater,
  type LaterServer,
  laterServers,
} from "../../../support/servers/later-servers.ts";
import { startServer, until } from "../../../support/servers/server.ts";

const tags = tagsBelow(200, 12);

/** The commands of a family for its migration. A held one sends its data and later writes, but does not end. */
function migration(kind: LaterServer, source: ClusterMember, target: ClusterMember) {
  const isRedis = kind === "redis8";
  return {
    hold: (on: boolean) =>
      isRedis
        ? source.must(
            "DEBUG",
            "ASM-FAILPOINT",
            ...(on ? ["migrate-main-channel", "handoff-prep"] : ["", ""]),
          )
        : source.must("DEBUG", "SLOTMIGRATION", "PREVENT-PAUSE", on ? 1 : 0),
    start: (...slots: number[]) =>
      isRedis
        ? target.must("CLUSTER", "MIGRATION", "IMPORT", ...slots)
        : source.must("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", ...slots, "NODE", target.id),
    cancel: () =>
      isRedis
        ? target.must("CLUSTER", "MIGRATION", "CANCEL", "ALL")
        : source.must("CLUSTER", "CANCELSLOTMIGRATIONS"),
  };
}

/** Returns the number of keys that an Atoll holds, the hidden ones too. */
async function heldKeys(atoll: Pick<ClusterMember, "must">): Promise<number> {
  return Number(/keys=(\d+)/.exec(String(await atoll.must("INFO", "keyspace")))?.[1] ?? 0);
}

async function untilFollows(replica: ClusterMember, primary: ClusterMember): Promise<void> {
  const offset = Number((await primary.fields("replication")).get("master_repl_offset"));
  await until(
    async () => {
      const fields = await replica.fields("replication");
      return (
        fields.get("master_link_status") === "up" &&
        Number(fields.get("slave_repl_offset")) >= offset
      );
    },
    20_000,
    () => `the replica:\n${replica.log}`,
  );
}

async function expectEqual(replica: ClusterMember, primary: ClusterMember): Promise<void> {
  await untilFollows(replica, primary);
  await replica.must("READONLY");
  expect(await contentsOf(replica)).toEqual(await contentsOf(primary));
}

/** Starts an Atoll with a copy of the member's files, and returns the keys that it has then. */
async function keysOfFiles(member: ClusterMember, mode: "cluster" | "single"): Promise<string[]> {
  const directory = mkdtempSync(join(member.directory, "..", "copy-"));
  cpSync(member.directory, directory, { recursive: true });
  // The copy has the member's ID. If it reached the other nodes, they would take its port for the member's.
  const alone = member.nodesConf.replace(/^(\w+) \S+ (master|slave) /gm, "$1 :0@0 $2,noaddr ");
  writeFileSync(join(directory, "nodes.conf"), alone);
  const server = await startServer({
    directory,
    cluster: mode === "cluster",
    args: ["--appendonly", "yes"],
  });
  try {
    const client = await server.connect();
    const keys = (await client.must("KEYS", "*")) as string[];
    expect(await heldKeys(client)).toBe(keys.length);
    expect(server.log).not.toMatch(/failed|I have keys/);
    client.close();
    return keys.sort();
  } finally {
    await server.stop();
  }
}

const keysOf = async (member: ClusterMember): Promise<string[]> =>
  ((await member.must("KEYS", "*")) as string[]).sort();

async function run(kind: LaterServer): Promise<void> {
  const own = ["--appendonly", "yes", "--appendfsync", "always"];
  const cluster = await TestCluster.start({
    kinds: [kind, kind, "atoll", "atoll"],
    args: ["--enable-debug-command", "yes", "--cluster-allow-replica-migration", "no"],
    ownArgs: { 0: own, 1: own },
    nodeTimeoutMs: scaled(5000),
  });
  const [source, target, ofSource, ofTarget] = [0, 1, 2, 3].map((at) => cluster.member(at)) as [
    ClusterMember,
    ClusterMember,
    ClusterMember,
    ClusterMember,
  ];
  const ports = [source.port, target.port];
  const move = migration(kind, source, target);
  const writers: FieldWriter[] = [];
  const beginHeld = async (...slots: number[]): Promise<void> => {
    const before = await heldKeys(ofTarget);
    const visible = await target.must("DBSIZE");
    await move.hold(true);
    await move.start(...slots);
    await until(
      async () => (await heldKeys(ofTarget)) > before,
      20_000,
      () => `moved keys; the logs:\n${[source, target, ofTarget].map(({ log }) => log).join("\n")}`,
    );
    expect(await ofTarget.must("DBSIZE")).toBe(visible);
  };
  const syncCounts = () =>
    Promise.all(
      [source, target].map(async (each) => (await each.fields("stats")).get("sync_full")),
    );
  try {
    await cluster.form(2);
    await source.must(
      "FUNCTION",
      "LOAD",
      "#!lua name=l\nredis.register_function('f', function() return 1 end)",
    );
    const writer = new FieldWriter(ports, tags);
    writers.push(writer);
    await writer.untilMore(30);

    // Cancelled.
    await beginHeld(0, 49, 60, 99);
    await writer.untilMore();
    await move.cancel();
    await until(async () => (await heldKeys(ofTarget)) === 0);
    expect(await syncCounts(), ofTarget.log).toEqual(["1", "1"]);

    // Successful, with a full synchronization and a rewrite of the append-only file in the middle.
    await beginHeld(0, 99);
    await target.must("BGREWRITEAOF");
    await until(
      async () =>
        !/aof_rewrite_(in_progress|scheduled):1/.test(
          String(await target.must("INFO", "persistence")),
        ),
    );
    expect(await keysOfFiles(target, "cluster")).toEqual([]);
    await target.must("DEBUG", "CHANGE-REPL-ID");
    await target.must("CLIENT", "KILL", "TYPE", "replica");
    await until(async () => (await syncCounts())[1] !== "1", 20_000);
    await untilFollows(ofTarget, target);
    expect([await ofTarget.must("DBSIZE"), (await heldKeys(ofTarget)) > 0]).toEqual([0, true]);
    const counts = await syncCounts();
    await move.hold(false);
    await until(async () => Number(await target.must("DBSIZE")) > 0, 20_000);
    await writer.untilMore();
    await writer.stop();
    await cluster.untilAgreed();
    await expectEqual(ofSource, source);
    await expectEqual(ofTarget, target);
    expect(await heldKeys(ofSource)).toBe((await source.must("DBSIZE")) as number);
    expect(await syncCounts()).toEqual(counts);
    expect(
      await Promise.all([keysOfFiles(source, "single"), keysOfFiles(target, "cluster")]),
    ).toEqual([await keysOf(source), await keysOf(target)]);
    expect(source.log).not.toContain("Address updated");

    // The target's replica takes over in the middle.
    const keys = await keysOf(target);
    await beginHeld(100, 199);
    await takeOver(ofTarget, target);
    await until(async () => (await heldKeys(ofTarget)) === keys.length);
    await expectEqual(target, ofTarget);
    expect(await keysOf(ofTarget)).toEqual(keys);
    if (kind === "valkey9") {
      const [last] = (await target.must("CLUSTER", "GETSLOTMIGRATIONS")) as unknown[][];
      expect(last).toContain("failed");
    }
    expect((await ofTarget.fields("stats")).get("sync_full")).toBe("0");
    if (effort(0, 1) > 0) {
      // So does that of the source, which keeps all its keys.
      await takeOver(target, ofTarget);
      const sourceKeys = await keysOf(source);
      await beginHeld(100, 199);
      await takeOver(ofSource, source);
      await until(async () => (await heldKeys(ofTarget)) === keys.length, 20_000);
      await expectEqual(source, ofSource);
      expect(await keysOf(ofSource)).toEqual(sourceKeys);
    }
    await writer.expectNoLoss(cluster.members);
  } finally {
    await Promise.all(writers.map((writer) => writer.stop()));
    await cluster.stop();
  }
}

describeWithLater(
  laterServers,
  "replicas of source and target follow, and their files load",
  () => {
    for (const kind of laterServers) test.concurrent(kind, () => run(kind), 120_000);
  },
);
