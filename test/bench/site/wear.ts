/** Measures how many bytes each box of a site writes to its disk in a day, including the journal of ext4. */
import { TestDisk } from "../../support/faults/disk.ts";
import { elapse, pace } from "../../support/run/time.ts";
import { ownersOf, TestSite } from "../../support/site/site.ts";
import { type Programs, say } from "../pair.ts";

const ROWS = [
  { name: "idle", args: [], writesPerSecond: 0 },
  { name: "1 SET a second", args: [], writesPerSecond: 1 },
  { name: "10 SETs a second", args: [], writesPerSecond: 10 },
  { name: "durable, 1 SET a second", args: ["--durable"], writesPerSecond: 1 },
  { name: "durable, 10 SETs a second", args: ["--durable"], writesPerSecond: 10 },
];
const BLOCK_BYTES = 4096;
/** The kernel writes back what the start has left within 35 seconds. */
const SETTLE_MS = 40_000;
const MEASURED_MS = 120_000;
const DAY_MS = 86_400_000;
const VALUE = "x".repeat(100);

async function gigabytesPerDay({ args, writesPerSecond }, executable: string): Promise<number[]> {
  await using site = await TestSite.create({
    executable,
    args: ["--shards", "1", ...args],
    nodeTimeoutMs: "default",
  });
  await using stack = new AsyncDisposableStack();
  const disks = site.boxes.map((box) =>
    stack.adopt(new TestDisk(box.directory, BLOCK_BYTES), async (disk) => {
      await box.kill();
      disk.close();
    }),
  );
  await site.found();
  await elapse(SETTLE_MS);
  const [{ node }] = ownersOf(await site.look());
  const before = disks.map((disk) => disk.writtenBytes);
  const startedMs = performance.now();
  const until = (offsetMs: number) => pace(Math.max(0, startedMs + offsetMs - performance.now()));
  for (let count = 0; count < (writesPerSecond * MEASURED_MS) / 1000; count++) {
    await until((1000 * count) / writesPerSecond);
    await node.must("SET", `key:${count}`, VALUE);
  }
  await until(MEASURED_MS);
  return disks.map((disk, at) => ((disk.writtenBytes - before[at]) * DAY_MS) / MEASURED_MS / 1e9);
}

export async function measureWear({ only }: { readonly only: RegExp }, programs: Programs) {
  say("\nGB that each box of a site with one shard writes in a day\n");
  for (const row of ROWS.filter(({ name }) => only.test(name))) {
    const figures = await gigabytesPerDay(row, programs.atoll[0]);
    say(`${row.name}: ${figures.map((each) => each.toFixed(2)).join(", ")}\n`);
  }
}
