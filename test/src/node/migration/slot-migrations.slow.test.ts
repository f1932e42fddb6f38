/** CLUSTER MIGRATESLOTS: slots move with their keys, all at once, while clients write. */
import { expect, test } from "bun:test";
import { hashSlot } from "../../../support/clients/hash-slot.ts";
import type { ReplyError } from "../../../support/clients/resp-client.ts";
import { type ClusterMember, TestCluster } from "../../../support/cluster/cluster.ts";
import { scaled } from "../../../support/run/machine-speed.ts";
import { untilCronRuns } from "../../../support/servers/barriers.ts";
import { until } from "../../../support/servers/server.ts";
import {
  ioredisWriter,
  nodeRedisWriter,
  PATIENT_MS,
  PlainPool,
  plainWriter,
} from "../../../support/workloads/writers.ts";

const FIRST = 5461;
const LAST = 9460;

/** A key in the slots that move. */
const moving = Array.from({ length: 99 }, (_, number) => `filler:${number}`).find((key) => {
  const slot = hashSlot(key);
  return slot >= FIRST && slot <= LAST;
}) as string;

/** Returns the value of a field of the newest migration. */
async function newest(member: ClusterMember, field: string): Promise<string> {
  const [job = []] = (await member.must("CLUSTER", "GETSLOTMIGRATIONS")) as unknown[][];
  return String(job[job.indexOf(field) + 1]);
}

/** Returns how many keys a node holds, also those that are still being sent to it. */
async function keysOf(member: ClusterMember): Promise<number> {
  const text = String(await member.must("INFO", "keyspace"));
  return Number(/db0:keys=(\d+)/.exec(text)?.[1] ?? 0);
}

async function untilEnded(member: ClusterMember): Promise<string> {
  await until(async () => /success|failed|cancelled/.test(await newest(member, "state")), 30_000);
  return newest(member, "state");
}

/** Writes keys into the slots of the second node. */
async function fill(source: ClusterMember, count: number): Promise<void> {
  const commands: string[][] = [];
  for (let number = 0; commands.length < count; number++) {
    const slot = hashSlot(`filler:${number}`);
    if (slot >= FIRST && slot < 10_923) commands.push(["SET", `filler:${number}`, `${number}`]);
  }
  const client = await source.running.connect();
  for (let at = 0; at < count; at += 1000) await client.pipeline(commands.slice(at, at + 1000));
  client.close();
}

const migrate = (source: ClusterMember, target: ClusterMember): Promise<unknown> =>
  source.must("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", FIRST, LAST, "NODE", target.id);

test("4000 slots move under load: no write is lost, and no client sees an error", async () => {
  const cluster = await TestCluster.start({
    kinds: Array(4).fill("atoll"),
    nodeTimeoutMs: scaled(15_000),
    args: ["--enable-debug-command", "yes"],
  });
  try {
    await cluster.form(3, () => 0);
    const target = cluster.member(0);
    const source = cluster.member(1);
    const replica = cluster.member(3);
    await fill(source, 20_000);
    await source.must(
      "SADD",
      `{${moving}}set`,
      ...Array.from({ length: 9000 }, (_, at) => `m${at}`),
    );
    const countKeys = async (): Promise<number> => {
      const primaries = cluster.members.slice(0, 3);
      const counts = await Promise.all(primaries.map((member) => member.must("DBSIZE")));
      return counts.reduce<number>((sum, count) => sum + Number(count), 0);
    };
    const filled = await countKeys();
    const ports = cluster.members.map(({ port }) => port);
    const writers = [
      ioredisWriter(ports, PATIENT_MS),
      await nodeRedisWriter(ports, PATIENT_MS),
      plainWriter(ports, PATIENT_MS),
    ];
    try {
      expect(await migrate(source, target)).toBe("OK");
      expect(await untilEnded(source)).toBe("success");
      expect(await newest(target, "operation")).toBe("IMPORT");
      await until(() => writers.every((writer) => writer.confirmed.length > 50), 20_000);
    } finally {
      await Promise.all(writers.map((writer) => writer.stop()));
    }
    await cluster.untilOk();
    const pool = new PlainPool(ports, PATIENT_MS);
    for (const { confirmed, errors } of writers) {
      for (const { key, value } of confirmed) expect(await pool.call(key, "GET", key)).toBe(value);
      expect([...errors]).toEqual([]);
    }
    await pool.close();
    const written = new Set(writers.flatMap(({ confirmed }) => confirmed.map(({ key }) => key)));
    // The source deletes its copies of the keys in the background.
    await until(async () => (await countKeys()) <= filled + written.size);
    expect(await countKeys()).toBe(filled + written.size);
    expect(await target.must("SCARD", `{${moving}}set`)).toBe(9000);
    // The target's replica has the keys, too, and the source has deleted them.
    await until(async () => (await replica.must("DBSIZE")) === (await target.must("DBSIZE")));
    const left = (await source.must("CLUSTER", "GETKEYSINSLOT", FIRST + 7, 10)) as unknown[];
    expect(left).toEqual([]);
  } finally {
    await cluster.stop();
  }
});

test("a migration that is cancelled, or whose target dies, leaves everything with the source", async () => {
  const cluster = await TestCluster.start({
    kinds: Array(3).fill("atoll"),
    nodeTimeoutMs: scaled(15_000),
  });
  try {
    await cluster.form(3);
    const target = cluster.member(0);
    const source = cluster.member(1);
    const other = cluster.member(2);
    await fill(source, 3000);
    const keys = await source.must("DBSIZE");
    const before = await target.must("DBSIZE");
    await source.must("CONFIG", "SET", "rdb-key-save-delay", 1000);
    await migrate(source, target);
    await until(async () => (await keysOf(target)) > 100);
    // They still belong to the source.
    expect(await target.must("DBSIZE")).toBe(before);
    expect(await source.must("CLUSTER", "CANCELSLOTMIGRATIONS")).toBe("OK");
    expect(await newest(source, "state")).toBe("cancelled");
    await until(async () => (await keysOf(target)) === before);
    expect(await newest(target, "state")).toBe("failed");
    await migrate(source, other);
    await until(async () => (await keysOf(other)) > 100);
    await other.kill();
    expect(await untilEnded(source)).toBe("failed");
    expect(await source.must("DBSIZE")).toBe(keys);
    expect(await source.must("SET", moving, "written")).toBe("OK");
  } finally {
    await cluster.stop();
  }
});

test("CLUSTER MIGRATION: the node that gets the slots is told, and can cancel", async () => {
  const cluster = await TestCluster.start({
    kinds: Array(3).fill("atoll"),
    nodeTimeoutMs: scaled(15_000),
  });
  try {
    await cluster.form(3);
    const target = cluster.member(0);
    const source = cluster.member(1);
    await fill(source, 500);
    const keysOf = async (member: ClusterMember): Promise<number> =>
      Number(await member.must("DBSIZE"));
    const held = await keysOf(target);
    const filled = await keysOf(source);
    const errorOf = async (...words: (string | number)[]): Promise<string> =>
      ((await target.call("CLUSTER", "MIGRATION", ...words)) as ReplyError).message;
    const field = async (member: ClusterMember, id: string, name: string): Promise<unknown> => {
      const tasks = (await member.must("CLUSTER", "MIGRATION", "STATUS", "ID", id)) as unknown[][];
      return tasks[0]?.[tasks[0].indexOf(name) + 1];
    };

    expect(await errorOf("IMPORT", 0, 1)).toBe(
      "ERR this node is already the owner of the slot range",
    );
    expect(await errorOf("IMPORT", FIRST, 16_383)).toBe(
      "ERR slots belong to different source nodes",
    );
    // The source does not respond, and the task is cancelled meanwhile.
    source.pause();
    const cancelled = String(await target.must("CLUSTER", "MIGRATION", "IMPORT", FIRST, LAST));
    expect(await errorOf("IMPORT", LAST, LAST)).toBe(
      `ERR overlapping import exists for slot range: ${LAST}-${LAST}`,
    );
    expect(await target.must("CLUSTER", "MIGRATION", "CANCEL", "ID", cancelled)).toBe(1);
    expect(await target.must("CLUSTER", "MIGRATION", "CANCEL", "ALL")).toBe(0);
    expect(await field(target, cancelled, "state")).toBe("canceled");
    source.resume();

    const id = String(await target.must("CLUSTER", "MIGRATION", "IMPORT", FIRST, LAST));
    const ended = async () => /completed|failed/.test(String(await field(target, id, "state")));
    await until(ended, 30_000, () => "the end of the migration");
    expect(await field(target, id, "last_error")).toBe("");
    expect(await field(target, id, "slots")).toBe(`${FIRST}-${LAST}`);
    expect(await field(source, id, "operation")).toBe("migrate");
    const moved = (await keysOf(target)) - held;
    expect(moved).toBeGreaterThan(300);
    await until(async () => (await keysOf(source)) === filled - moved, 10_000);
    expect(String(await source.call("GET", moving))).toContain(`MOVED ${hashSlot(moving)} `);
  } finally {
    await cluster.stop();
  }
});

test("slots move only when the target's replica has their keys: it may have to replace the target", async () => {
  const cluster = await TestCluster.start({
    kinds: Array(4).fill("atoll"),
    nodeTimeoutMs: scaled(15_000),
    args: ["--enable-debug-command", "yes"],
  });
  try {
    await cluster.form(3, () => 0);
    const target = cluster.member(0);
    const source = cluster.member(1);
    const replica = cluster.member(3);
    await fill(source, 1000);
    replica.pause();
    expect(await migrate(source, target)).toBe("OK");
    await until(async () => (await newest(target, "state")) === "streaming");
    for (const member of [target, source]) await untilCronRuns(member, 2);
    expect(await newest(source, "state")).toBe("streaming");
    replica.resume();
    expect(await untilEnded(source)).toBe("success");
  } finally {
    await cluster.stop();
  }
});

test("a primary that gives its last slots away follows their new owner, and the migration has succeeded", async () => {
  const cluster = await TestCluster.start({ kinds: Array(3).fill("atoll") });
  try {
    await cluster.form(3);
    const target = cluster.member(0);
    const source = cluster.member(1);
    const [slots] = (await source.viewOf(source))?.slots ?? [];
    await fill(source, 1000);
    const range = ["SLOTSRANGE", slots!.first, slots!.last];
    await source.must("CLUSTER", "MIGRATESLOTS", ...range, "NODE", target.id);
    // It refuses CLUSTER while it loads the data of its new primary.
    await until(
      async () => (await source.fields("replication")).get("master_link_status") === "up",
    );
    expect(await untilEnded(source)).toBe("success");
    await until(async () => (await source.viewOf(source))?.primaryId === target.id);
    await cluster.untilOk();
    expect(await cluster.callCluster("GET", moving)).toBe(moving.replace("filler:", ""));
  } finally {
    await cluster.stop();
  }
});

test("a target that has restarted without its data gets no slots before its replica takes over", async () => {
  const cluster = await TestCluster.start({
    kinds: Array(4).fill("atoll"),
    nodeTimeoutMs: scaled(15_000),
    args: ["--enable-debug-command", "yes"],
  });
  try {
    await cluster.form(3, () => 0);
    const target = cluster.member(0);
    const source = cluster.member(1);
    const replica = cluster.member(3);
    await fill(source, 1000);
    await target.must("SET", "{b}", "confirmed");
    expect(await target.must("WAIT", 1, 5000)).toBe(1);
    await target.kill();
    // The replica asks for synchronization only when the keys could have arrived.
    replica.pause();
    await target.start();
    await until(async () => {
      await migrate(source, target);
      await untilCronRuns(source, 1);
      return (await newest(source, "state")) !== "failed";
    });
    for (const member of [target, source]) await untilCronRuns(member, 2);
    replica.resume();
    await until(async () => (await replica.call("SET", "{b}2", "new")) === "OK", 10_000);
    expect(await replica.must("GET", "{b}")).toBe("confirmed");
  } finally {
    await cluster.stop();
  }
});

test("a source that has restarted without its data gives no slots away before its replica takes over", async () => {
  const cluster = await TestCluster.start({
    kinds: Array(4).fill("atoll"),
    nodeTimeoutMs: scaled(15_000),
    args: ["--enable-debug-command", "yes"],
  });
  try {
    await cluster.form(3, () => 1);
    const target = cluster.member(0);
    const source = cluster.member(1);
    const replica = cluster.member(3);
    await source.must("SET", moving, "confirmed");
    expect(await source.must("WAIT", 1, 5000)).toBe(1);
    await source.kill();
    replica.pause();
    await source.start();
    expect(await migrate(source, target)).toBe("OK");
    for (const member of [source, target]) await untilCronRuns(member, 3);
    replica.resume();
    await until(async () => (await source.fields("replication")).get("role") === "slave", 10_000);
    await until(async () => (await replica.call("GET", moving)) === "confirmed", 20_000);
    await cluster.untilInSync();
    expect(await newest(source, "state")).toBe("cancelled");
  } finally {
    await cluster.stop();
  }
});

test("a new replica waits for its synchronization while slots are being sent", async () => {
  const cluster = await TestCluster.start({ kinds: Array(4).fill("atoll") });
  try {
    await cluster.form(3, () => null);
    const target = cluster.member(0);
    const source = cluster.member(1);
    const replica = cluster.member(3);
    await fill(source, 2000);
    await source.must("CONFIG", "SET", "rdb-key-save-delay", 1000);
    await migrate(source, target);
    await until(async () => (await newest(source, "state")) === "snapshotting");
    await replica.must("CLUSTER", "REPLICATE", source.id);
    expect(await untilEnded(source)).toBe("success");
    await cluster.untilInSync();
    await until(() => source.log.includes("asks for synchronization"));
    expect(source.log).not.toContain("BGSAVE for replication failed");
  } finally {
    await cluster.stop();
  }
});
