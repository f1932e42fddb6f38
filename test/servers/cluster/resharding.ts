/**
 * Slots with keys move between nodes while clients write: `reshard` takes them from one node, then `rebalance` gives an
 * empty node its share. Both are done by redis-cli and by Atoll's own tool. The clients must not notice.
 */
import { expect } from "bun:test";
import { hashSlot } from "../../support/clients/hash-slot.ts";
import { type NodeKind, TestCluster } from "../../support/cluster/cluster.ts";
import { requireTool } from "../../support/servers/oracle.ts";
import { atollCommand } from "../../support/servers/server.ts";
import {
  ioredisWriter,
  nodeRedisWriter,
  PATIENT_MS,
  PlainPool,
  plainWriter,
} from "../../support/workloads/writers.ts";

const SLOT_COUNT = 16_384;
const KEYS = 20_000;
const PRIMARIES = 3;

async function countKeys(cluster: TestCluster): Promise<number> {
  let keys = 0;
  for (const member of cluster.members) keys += Number(await member.must("DBSIZE"));
  return keys;
}

/** Fills a cluster of three primaries with keys, except two whose slots are at the edge of a range. */
async function fill(cluster: TestCluster): Promise<void> {
  const commands: string[][][] = Array.from({ length: PRIMARIES }, () => []);
  for (let number = 0; number < KEYS; number++) {
    const key = `filler:${number}`;
    const owner = Math.floor((hashSlot(key) * PRIMARIES) / SLOT_COUNT);
    commands[owner]?.push(["SET", key, String(number)]);
  }
  for (const [index, list] of commands.entries()) {
    const client = await cluster.member(index).running.connect();
    for (let at = 0; at < list.length; at += 1000) await client.pipeline(list.slice(at, at + 1000));
    client.close();
  }
}

async function run(command: readonly string[]): Promise<string> {
  const child = Bun.spawn([...command], { stdout: "pipe", stderr: "pipe" });
  const text =
    (await new Response(child.stdout).text()) + (await new Response(child.stderr).text());
  expect({ code: await child.exited, end: text.slice(-500) }).toEqual({
    code: 0,
    end: text.slice(-500),
  });
  return text;
}

const redisCli = (): string[] => [requireTool("redis-cli"), "--cluster"];
const atollCluster = (): string[] => [...atollCommand(), "cluster"];

export interface Resharding {
  readonly name: string;
  readonly tool: () => readonly string[];
  /** The last one has no slots at first. */
  readonly kinds: readonly NodeKind[];
  readonly options?: readonly string[];
}

export const reshardings: readonly Resharding[] = [
  {
    name: "redis-cli, from Atoll to redis-server",
    tool: redisCli,
    kinds: ["redis", "atoll", "atoll", "atoll"],
  },
  {
    name: "atoll cluster, from redis-server to Atoll",
    tool: atollCluster,
    kinds: ["atoll", "redis", "atoll", "atoll"],
  },
  {
    name: "atoll cluster, all slots of a node at once",
    tool: atollCluster,
    kinds: ["atoll", "atoll", "atoll", "atoll"],
    options: ["--cluster-use-atomic-slot-migration"],
  },
];

export interface ReshardingSize {
  /** How many slots `reshard` moves. */
  readonly slots: number;
  /** The share of the empty node; the others have 1. */
  readonly weight: number;
}

export async function runResharding(
  { tool, kinds, options = [] }: Resharding,
  { slots, weight }: ReshardingSize,
): Promise<void> {
  const cluster = await TestCluster.start({ kinds });
  try {
    await cluster.form(PRIMARIES, () => null);
    await fill(cluster);
    const filled = await countKeys(cluster);
    const [target, source, , empty] = cluster.members;
    const ports = cluster.members.map(({ port }) => port);
    const writers = [
      ioredisWriter(ports, PATIENT_MS),
      await nodeRedisWriter(ports, PATIENT_MS),
      plainWriter(ports, PATIENT_MS),
    ];
    const at = source!.address;
    try {
      const route = ["--cluster-from", source!.id, "--cluster-to", target!.id];
      const amount = ["--cluster-slots", String(slots), "--cluster-yes"];
      await run([...tool(), "reshard", at, ...route, ...amount, ...options]);
      const weights = ["--cluster-weight", `${empty!.id}=${weight}`];
      await run([
        ...tool(),
        "rebalance",
        at,
        "--cluster-use-empty-masters",
        ...weights,
        ...options,
      ]);
    } finally {
      await Promise.all(writers.map((writer) => writer.stop()));
    }
    await cluster.untilOk();
    const pool = new PlainPool(ports, PATIENT_MS);
    for (const { confirmed, errors } of writers) {
      expect(confirmed.length).toBeGreaterThan(20);
      for (const { key, value } of confirmed) expect(await pool.call(key, "GET", key)).toBe(value);
      expect([...errors]).toEqual([]);
    }
    await pool.close();
    const written = new Set(writers.flatMap(({ confirmed }) => confirmed.map(({ key }) => key)));
    expect(await countKeys(cluster)).toBe(filled + written.size);
    expect(await run([...redisCli(), "check", at])).toContain("All 16384 slots covered");
    const lines = (await source!.clusterNodes()).find(({ id }) => id === empty!.id)?.slots ?? [];
    const moved = lines.reduce((sum, { first, last }) => sum + last - first + 1, 0);
    const share = (SLOT_COUNT * weight) / (PRIMARIES + weight);
    expect(Math.abs(moved - share)).toBeLessThan(5);
  } finally {
    await cluster.stop();
  }
}
