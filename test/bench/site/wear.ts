/**
 * Measures what each box of a site writes to its block device, including the journal of ext4, beside one Redis with the
 * same syncs. All rows run at once, each box and server on a disk of its own.
 */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { missingDisks, TestDisk } from "../../support/faults/disk.ts";
import { pace } from "../../support/run/time.ts";
import { ownersOf, TestSite } from "../../support/site/site.ts";
import { besideRelease } from "../beside-release.ts";
import { FLOORS, type Note } from "../comparison.ts";
import { measureSyncLatency } from "../durable/sync-latency.ts";
import { type Programs, progress, say } from "../pair.ts";
import { table, times, verdict } from "../report.ts";
import { BenchServer } from "../server.ts";

interface Row {
  readonly name: string;
  readonly args: readonly string[];
  readonly perSecond: number;
  /** The goal for the bytes, relative to Redis. */
  readonly ratioMax?: number;
}

const ONE_SHARD = ["--shards", "1"];
const DURABLE = ["--durable"];
const APPENDING = [...DURABLE, "--", "--aof-preallocate", "no"];
const ROWS: readonly Row[] = [
  { name: "idle", args: ONE_SHARD, perSecond: 0 },
  { name: "one shard, 1 SET a second", args: ONE_SHARD, perSecond: 1, ratioMax: 0.5 },
  { name: "one shard, 10 SETs a second", args: ONE_SHARD, perSecond: 10, ratioMax: 0.5 },
  { name: "durable, 1 SET a second", args: DURABLE, perSecond: 1, ratioMax: 0.5 },
  { name: "durable, 10 SETs a second", args: DURABLE, perSecond: 10, ratioMax: 0.35 },
  { name: "three shards, 10 SETs a second", args: [], perSecond: 10, ratioMax: 1 },
  {
    name: "durable, three shards, 10 SETs a second",
    args: [...DURABLE, "--shards", "3"],
    perSecond: 10,
  },
  { name: "appending, durable, 10 SETs a second", args: APPENDING, perSecond: 10 },
];
const BLOCK_BYTES = 4096;
/** The kernel writes back what the start has left within 35 seconds. */
const SETTLE_SECONDS = 40;
/** Long enough for a test of the disk and a renewal of the reserved space in each row that has them. */
const MEASURED_SECONDS = 600;
const DAY_SECONDS = 86_400;
const VALUE = "x".repeat(100);
/** The slots of these hash tags lie in the first, second and last third of all slots. */
const TAGS = ["b", "c", "a"];

interface Subject {
  readonly disks: readonly TestDisk[];
  /** One for each shard, in the order of their slots. */
  readonly writers: readonly ((key: string) => Promise<unknown>)[];
}

async function startSite(
  stack: AsyncDisposableStack,
  { args }: Row,
  programs: Programs,
): Promise<Subject> {
  const [executable] = programs.atoll;
  const site = stack.use(
    await TestSite.create({
      executable,
      args,
      isAsynchronous: !args.includes("--durable"),
      nodeTimeoutMs: "default",
    }),
  );
  for (const box of site.boxes) site.disks.push(new TestDisk(box.directory, BLOCK_BYTES));
  await site.found();
  const owners = ownersOf(await site.poll()).sort(
    (left, right) => left.slots[0].first - right.slots[0].first,
  );
  return {
    disks: site.disks,
    writers: owners.map(
      ({ node }) =>
        (key) =>
          node.must("SET", key, VALUE),
    ),
  };
}

async function startRedis(
  stack: AsyncDisposableStack,
  { args }: Row,
  programs: Programs,
): Promise<Subject> {
  const home = mkdtempSync(join(tmpdir(), "atoll-wear-"));
  stack.defer(() => rmSync(home, { recursive: true }));
  const disk = stack.adopt(new TestDisk(join(home, "disk"), BLOCK_BYTES), (each) => each.close());
  const policy = args.includes("--durable") ? "always" : "everysec";
  const server = await BenchServer.start({
    name: "redis",
    command: programs.redis,
    mode: "standalone",
    directory: mkdtempSync(join(home, "disk", "redis-")),
    directives: ["--appendonly", "yes", "--appendfsync", policy],
  });
  stack.defer(() => server.stop());
  const client = stack.adopt(await server.connect(), (each) => each.close());
  return { disks: [disk], writers: [(key) => client.call("SET", key, VALUE)] };
}

async function writeFor(seconds: number, { writers }: Subject, { perSecond }: Row): Promise<void> {
  const startedMs = performance.now();
  const reach = (second: number) =>
    pace(Math.max(0, startedMs + 1000 * second - performance.now()));
  for (let count = 0; count < perSecond * seconds; count++) {
    await reach(count / perSecond);
    const shard = count % writers.length;
    await writers[shard](`{${TAGS[shard]}}${count}`);
  }
  await reach(seconds);
}

/** Returns the gigabytes a day and the flushes a second, each for the disk that has the most. */
async function wearOf(subject: Subject, row: Row, seconds: number) {
  await writeFor(SETTLE_SECONDS, subject, row);
  const before = subject.disks.map((disk) => disk.written);
  await writeFor(seconds, subject, row);
  const rate = (name: "bytes" | "flushes"): number =>
    Math.max(...subject.disks.map((disk, at) => disk.written[name] - before[at][name])) / seconds;
  return { gigabytes: (rate("bytes") * DAY_SECONDS) / 1e9, flushes: rate("flushes") };
}

async function measureRows(
  rows: readonly Row[],
  seconds: number,
  programs: Programs,
  note: Note,
): Promise<string[][]> {
  await using stack = new AsyncDisposableStack();
  const pairs: Subject[][] = [];
  for (const row of rows) {
    progress(`wear: starting ${row.name}`);
    pairs.push([await startSite(stack, row, programs), await startRedis(stack, row, programs)]);
  }
  progress("wear: writing");
  const measured = rows.map(async (row, at) => {
    const [atoll, redis] = await Promise.all(
      pairs[at].map((subject) => wearOf(subject, row, seconds)),
    );
    note(`${row.name}: GB a day`, atoll.gigabytes, FLOORS.gigabytesPerDay);
    const ratio = row.perSecond === 0 ? Number.NaN : atoll.gigabytes / redis.gigabytes;
    return [
      row.name,
      ...[atoll, redis].map(({ gigabytes }) => gigabytes.toFixed(2)),
      times(ratio),
      row.ratioMax === undefined ? "" : verdict(ratio <= row.ratioMax, `<= ${row.ratioMax}`),
      ...[atoll, redis].map(({ flushes }) => flushes.toFixed(2)),
    ];
  });
  return await Promise.all(measured);
}

export async function measureWear(
  plan: { readonly only: RegExp; readonly rounds: number; readonly scale: number },
  programs: Programs,
) {
  const missing = missingDisks();
  if (missing !== undefined) throw new Error(missing);
  const rows = ROWS.filter(({ name }) => plan.only.test(name));
  if (rows.length > 0) {
    const [lines] = await besideRelease(programs, 1, (each, note) =>
      measureRows(rows, MEASURED_SECONDS * plan.scale, each, note),
    );
    progress("");
    say("\nWrites to the block device of a site's busiest box, and of one Redis\n");
    say(table([["", "GB a day", "redis", "ratio", "bar", "flushes a second", "redis"], ...lines]));
  }
  if (plan.only.test("latency")) await measureSyncLatency(plan.rounds, programs);
}
