/**
 * Measures one client's durable writes with and without `aof-preallocate`, for the benchmark of wear. Each copy has its
 * own ext4 with a journal. The images are in `TMPDIR`, so that each flush reaches a real disk.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { TestDisk } from "../../support/faults/disk.ts";
import { type Programs, say } from "../pair.ts";
import { percentile, table } from "../report.ts";
import { cpuMsOf } from "../server.ts";
import { startShard } from "./stores.ts";

const BLOCK_BYTES = 4096;
const DISK_MEGABYTES = 256;
const WRITES_PER_ROUND = 1000;
/** The two shards take turns after this many writes, so that other work on the machine delays both alike. */
const WRITES_PER_TURN = 20;
const VALUE = "x".repeat(100);

function newDirectory(stack: AsyncDisposableStack): string {
  const home = mkdtempSync(join(tmpdir(), "atoll-wear-"));
  stack.defer(() => rmSync(home, { recursive: true }));
  const disk = new TestDisk(join(home, "disk"), BLOCK_BYTES, DISK_MEGABYTES, tmpdir());
  stack.defer(() => disk.close());
  return mkdtempSync(join(home, "disk", "node-"));
}

async function startSide(stack: AsyncDisposableStack, value: string, programs: Programs) {
  const { puts, pids } = await startShard(stack, "durable", programs.atoll, undefined, {
    directives: ["--aof-preallocate", value],
    newDirectory: () => newDirectory(stack),
  });
  const write = () => puts[0]("key", VALUE);
  // One round warms up the compiler.
  for (let count = 0; count < WRITES_PER_ROUND; count++) await write();
  const cpuMs = () => pids.reduce((sum, pid) => sum + cpuMsOf(pid), 0);
  return { value, write, cpuMs, timesMs: [] as number[] };
}

export async function measureSyncLatency(rounds: number, programs: Programs): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const sides = [await startSide(stack, "no", programs), await startSide(stack, "yes", programs)];
  const cpuBeforeMs = sides.map(({ cpuMs }) => cpuMs());
  for (let count = 0; count < sides.length * rounds * WRITES_PER_ROUND; count++) {
    const { write, timesMs } = sides[Math.floor(count / WRITES_PER_TURN) % sides.length];
    const startedMs = performance.now();
    await write();
    timesMs.push(performance.now() - startedMs);
  }
  const rows = sides.map(({ value, timesMs, cpuMs }, at) => [
    value,
    ...[50, 99].map((percent) => percentile(timesMs, percent).toFixed(2)),
    ((cpuMs() - cpuBeforeMs[at]) / timesMs.length).toFixed(2),
  ]);
  say("\nMilliseconds for a durable SET of one client\n");
  say(table([["aof-preallocate", "median", "p99", "processor time of three nodes"], ...rows]));
}
