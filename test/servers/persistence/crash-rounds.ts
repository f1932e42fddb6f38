/**
 * Kills a server with an append-only file again and again while clients write, and checks after each restart that their
 * data is that of a moment of their history.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Prng } from "../../../src/base/prng.ts";
import { randomMoment } from "../../support/run/time.ts";
import {
  type ServerOptions,
  spawnServer,
  startServer,
  type TestServer,
  until,
} from "../../support/servers/server.ts";
import { CrashWriter, type Survival } from "./crash-writer.ts";

export interface CrashOptions {
  readonly policy: "always" | "everysec";
  readonly rounds: number;
  readonly seed: number;
  /** The longest time of writes before a crash, in milliseconds. */
  readonly writeMsMax: number;
}

export interface CrashReport {
  readonly answered: number;
  /** Rounds in which writes were lost although they had been answered, and the age of the oldest one. */
  readonly lossyRounds: number;
  readonly lostMs: number;
}

const writerCount = 6;

export async function runCrashes(options: CrashOptions): Promise<CrashReport> {
  const { policy, rounds, seed, writeMsMax } = options;
  const random = new Prng(seed);
  const directory = mkdtempSync(join(tmpdir(), "atoll-crash-"));
  const args = ["--appendonly", "yes", "--appendfsync", policy, "--save", ""];
  args.push("--enable-debug-command", "yes");
  const writers = Array.from(
    { length: writerCount },
    (_, index) => new CrashWriter(`w${index}`, index % 3, new Prng(seed + index)),
  );
  const report = { answered: 0, lossyRounds: 0, lostMs: 0 };
  let server = await startLoaded({ directory, args });
  const control = await server.connect();
  // With these keys, a rewrite takes long enough to be hit.
  await control.must("DEBUG", "POPULATE", 100_000, "filler", 50);
  for (let round = 0; round < rounds; round++) {
    try {
      const crashedMs = await crashWhileWriting(server, writers, random, writeMsMax);
      // Some servers die while they load.
      if (random.chance(0.1)) {
        server = await spawnServer({ directory, args });
        await randomMoment(random, 100);
        await server.signal("SIGKILL");
      }
      server = await startLoaded({ directory, args });
      const survivals = await checkData(server, writers, crashedMs);
      const lostMs = Math.max(...survivals.map((survival) => survival.lostMs));
      // With `everysec`, writes wait in memory during a sync. The tests of `AofWriter` check for how long.
      if (policy === "always" && lostMs > 0) {
        throw new Error(`writes of the last ${lostMs} ms are lost`);
      }
      for (const { answered } of survivals) report.answered += answered;
      report.lossyRounds += lostMs > 0 ? 1 : 0;
      report.lostMs = Math.max(report.lostMs, lostMs);
    } catch (cause) {
      await server.signal("SIGKILL");
      throw new Error(`round ${round}, seed ${seed}, files in ${directory}`, { cause });
    }
  }
  await server.signal("SIGKILL");
  rmSync(directory, { recursive: true, force: true });
  return report;
}

/** Starts a server and waits until its data is loaded. */
async function startLoaded(options: ServerOptions): Promise<TestServer> {
  const server = await startServer(options);
  const client = await server.connect();
  await until(async () => !((await client.call("DBSIZE")) instanceof Error), 60_000);
  client.close();
  return server;
}

/** Returns when the server was killed. */
async function crashWhileWriting(
  server: TestServer,
  writers: readonly CrashWriter[],
  random: Prng,
  writeMsMax: number,
): Promise<number> {
  const control = await server.connect();
  const clients = await Promise.all(writers.map((writer) => writer.connect(server)));
  const runs = writers.map((writer, index) => writer.run(clients[index]!));
  await randomMoment(random, writeMsMax);
  if (random.chance(0.4)) {
    // An error reply only says that an automatic rewrite is already running.
    await control.call("BGREWRITEAOF");
    await randomMoment(random, random.pick([5, 50, 200]));
  }
  const crashedMs = performance.now();
  await server.signal("SIGKILL");
  await Promise.all(runs);
  return crashedMs;
}

async function checkData(
  server: TestServer,
  writers: readonly CrashWriter[],
  crashedMs: number,
): Promise<Survival[]> {
  const client = await server.connect();
  const total = Number((await client.must("GET", "total")) ?? 0);
  const survivals: Survival[] = [];
  for (const writer of writers) survivals.push(await writer.check(client, total, crashedMs));
  client.close();
  return survivals;
}
