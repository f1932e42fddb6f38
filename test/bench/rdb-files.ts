/** Speed of SAVE, and of loading the saved file, in megabytes of the file per second. */
import { statSync } from "node:fs";
import { join } from "node:path";
import { type BatchOf, fill, smallKeys } from "./load.ts";
import { type Programs, progress, SIDES, type Side, say, startPair, stopPair } from "./pair.ts";
import { median, table, times, verdict } from "./report.ts";
import type { BenchServer } from "./server.ts";

interface Data {
  readonly name: string;
  /** Number of commands. Each must have a reply of five bytes, like that of SET (`fill`). */
  readonly count: number;
  readonly batch: BatchOf;
}

const DATA: readonly Data[] = [
  { name: "small strings", count: 2_000_000, batch: smallKeys },
  { name: "hashes of 10 fields", count: 200_000, batch: { size: 100, make: hashes } },
  { name: "sorted sets of 1000 members", count: 100_000, batch: { size: 100, make: scores } },
  { name: "texts of 2 KB", count: 50_000, batch: { size: 100, make: texts } },
];

export interface RdbPlan {
  readonly rounds: number;
  /** Factor for the number of keys. */
  readonly scale: number;
}

interface Speed {
  /** Megabytes per second. */
  readonly wall: number;
  /** Megabytes per second of processor time. */
  readonly cpu: number;
}

export async function measureRdbFiles(plan: RdbPlan, programs: Programs): Promise<void> {
  const rows = [["MB/s", "redis", "atoll", "ratio", "bar", "redis cpu", "atoll cpu", "ratio"]];
  const pair = await startPair("standalone", programs, ["--enable-debug-command", "yes"]);
  try {
    for (const data of DATA) {
      progress(`RDB files: ${data.name}`);
      for (const side of SIDES) {
        await run(pair[side], "FLUSHALL");
        await fill(pair[side], Math.round(data.count * plan.scale), data.batch);
      }
      const saved: Record<Side, Speed[]> = { redis: [], atoll: [] };
      const loaded: Record<Side, Speed[]> = { redis: [], atoll: [] };
      for (let round = 0; round < plan.rounds; round++) {
        for (const side of round % 2 === 0 ? SIDES : [...SIDES].reverse()) {
          saved[side].push(await run(pair[side], "SAVE"));
          await run(pair[side], "FLUSHALL");
          loaded[side].push(await run(pair[side], "DEBUG", "RELOAD", "NOSAVE", "NOFLUSH"));
        }
      }
      rows.push(rowOf(`save ${data.name}`, saved), rowOf(`load ${data.name}`, loaded));
    }
  } finally {
    await stopPair(pair);
  }
  progress("");
  say("\nRDB files (megabytes of the file per second, and per second of processor time)\n\n");
  say(table(rows));
}

/** Runs a command, and relates its duration to the size of the RDB file. */
async function run(server: BenchServer, ...command: readonly string[]): Promise<Speed> {
  const client = await server.connect();
  const startedAt = performance.now();
  const cpuBefore = server.cpuMs;
  const reply = await client.text(...command);
  const wallMs = performance.now() - startedAt;
  const cpuMs = server.cpuMs - cpuBefore;
  client.close();
  if (reply !== "OK") throw new Error(`${server.name}: ${command.join(" ")}: ${reply}`);
  const file = statSync(join(server.directory, "dump.rdb"), { throwIfNoEntry: false });
  const thousands = (file?.size ?? 0) / 1000;
  return { wall: thousands / wallMs, cpu: thousands / cpuMs };
}

function rowOf(name: string, found: Readonly<Record<Side, readonly Speed[]>>): string[] {
  const [redis, atoll] = SIDES.map((side) => ({
    wall: median(found[side].map(({ wall }) => wall)),
    cpu: median(found[side].map(({ cpu }) => cpu)),
  })) as [Speed, Speed];
  return [
    name,
    redis.wall.toFixed(0),
    atoll.wall.toFixed(0),
    times(atoll.wall / redis.wall),
    verdict(atoll.wall >= redis.wall, ">= 1"),
    redis.cpu.toFixed(0),
    atoll.cpu.toFixed(0),
    times(atoll.cpu / redis.cpu),
  ];
}

/** Encodes commands whose arguments are ASCII. */
function encode(commands: readonly (readonly string[])[]): Buffer {
  const lines = commands.map(
    (args) => `*${args.length}\r\n${args.map((arg) => `$${arg.length}\r\n${arg}\r\n`).join("")}`,
  );
  return Buffer.from(lines.join(""), "latin1");
}

function range<Item>(from: number, count: number, make: (index: number) => Item): Item[] {
  return Array.from({ length: count }, (_, index) => make(from + index));
}

function hashes(from: number, count: number): Buffer {
  const fields = (key: number): string[] =>
    range(0, 10, (field) => [`field:${field}`, `value ${key * field}`]).flat();
  return encode(range(from, count, (key) => ["HSET", `hash:${key}`, ...fields(key)]));
}

function scores(from: number, count: number): Buffer {
  const pair = (index: number): string[] => [String((index * 7919) % 1e6), `member:${index}`];
  const add = (index: number): string[] => [
    ...["ZADD", `zset:${Math.floor(index / 100)}`],
    ...range(10 * index, 10, pair).flat(),
  ];
  return encode(range(from, count, add));
}

/** Words in another order each time, which compress to about a half. */
function texts(from: number, count: number): Buffer {
  const words = ["reef", "lagoon", "island", "coral", "tide", "channel", "palm", "sand"];
  const text = (key: number): string =>
    range(0, 330, (word) => words[(key * 31 + word * word * 7 + (word >> 3)) % 8]).join(" ");
  return encode(range(from, count, (key) => ["SET", `text:${key}`, text(key)]));
}
