/**
 * Moves 1000 slots between two nodes: key by key with `redis-cli --cluster reshard`, and between Atoll nodes also
 * atomically, which redis-server 7.0 cannot.
 */

import { hashSlot } from "../support/clients/hash-slot.ts";
import { type NodeKind, TestCluster } from "../support/cluster/cluster.ts";
import { outputOf } from "../support/run/programs.ts";
import { requireTool } from "../support/servers/oracle.ts";
import { until } from "../support/servers/server.ts";
import { besideRelease } from "./beside-release.ts";
import { FLOORS } from "./comparison.ts";
import { type Programs, progress, type Size, say } from "./pair.ts";
import { median, table, times, verdict } from "./report.ts";

const SLOTS = 1000;
const VALUE_BYTES = 100;
/** Key by key must take at least so many times as long. */
const GAIN_MIN = 5;
const MOVED_WITHIN_MS = 600_000;

/** Moves the slots from the first node to the second. */
type Move = (cluster: TestCluster) => Promise<unknown>;

const atomically: Move = (cluster) =>
  cluster
    .member(0)
    .must("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", 0, SLOTS - 1, "NODE", cluster.member(1).id);

const keyByKey: Move = (cluster) => {
  const source = cluster.member(0);
  const target = cluster.member(1);
  const options = `--cluster-from ${source.id} --cluster-to ${target.id} --cluster-slots ${SLOTS} --cluster-yes`;
  return outputOf([
    requireTool("redis-cli"),
    "--cluster",
    "reshard",
    source.address,
    ...options.split(" "),
  ]);
};

/** Returns the milliseconds that the move took in a new cluster. */
async function measure(kind: NodeKind, move: Move, keys: number): Promise<number> {
  const cluster = await TestCluster.start({ kinds: [kind, kind], nodeTimeoutMs: 15_000 });
  try {
    await cluster.form(2);
    const source = cluster.member(0);
    const target = cluster.member(1);
    const tags = [...Array(100_000).keys()].filter((tag) => hashSlot(String(tag)) < SLOTS);
    const set = (at: number) => [
      "SET",
      `{${tags[at % tags.length]}}${at}`,
      String(at).padEnd(VALUE_BYTES, "value"),
    ];
    const client = await source.running.connect();
    for (let from = 0; from < keys; from += 1000) {
      await client.pipeline(
        Array.from({ length: Math.min(1000, keys - from) }, (_, at) => set(from + at)),
      );
    }
    client.close();

    const startedMs = performance.now();
    await move(cluster);
    await until(async () => (await source.must("DBSIZE")) === 0, MOVED_WITHIN_MS);
    const tookMs = performance.now() - startedMs;
    const arrived = await target.must("DBSIZE");
    if (arrived !== keys) throw new Error(`${kind}: ${arrived} of ${keys} keys have arrived`);
    const pause = /writes were paused.*/.exec(source.log);
    if (pause !== null) say(`atomic migration: ${pause[0]}\n`);
    return tookMs;
  } finally {
    await cluster.stop();
  }
}

export async function measureMigration({ rounds, keys }: Size, programs: Programs): Promise<void> {
  progress("migration of slots");
  const found = await besideRelease(programs, rounds, async (each, note) => {
    const round = {
      redis: each === programs ? await measure("redis", keyByKey, keys) : undefined,
      atoll: await measure("atoll", keyByKey, keys),
      atomic: await measure("atoll", atomically, keys),
    };
    note("moving slots key by key, ms", round.atoll, FLOORS.waitMs);
    note("moving slots atomically, ms", round.atomic, FLOORS.waitMs);
    return round;
  });
  const redis = median(found.map((round) => round.redis));
  const atoll = median(found.map((round) => round.atoll));
  const atomic = median(found.map((round) => round.atomic));
  const bar = verdict(atoll / atomic >= GAIN_MIN, `<= ${(atoll / GAIN_MIN).toFixed(0)}`);
  progress("");
  say(`\nMoving ${keys} keys of ${VALUE_BYTES} bytes in ${SLOTS} slots\n\n`);
  say(
    table([
      ["milliseconds", "redis, key by key", "atoll", "ratio", "bar"],
      ["key by key", redis.toFixed(0), atoll.toFixed(0), times(atoll / redis), ""],
      ["atomically", redis.toFixed(0), atomic.toFixed(0), times(atomic / redis), bar],
    ]),
  );
}
