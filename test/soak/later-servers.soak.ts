/**
 * Random commands beside Redis 8.8 and Valkey 9.1: the replies in both protocols, and replicas in both directions.
 *
 *   SOAK_COMMANDS   number of commands in each run, default 100 000
 *   ATOLL_SEED      repeats a run
 */
import { expect } from "bun:test";
import { runDifferential } from "../compat/differential/differential.ts";
import { replicasFollow } from "../compat/differential/follow.ts";
import { Pair } from "../compat/differential/pair.ts";
import { soakSeed as seed } from "../support/run/seed.ts";
import { laterServers, laterTitles, testWithLater } from "../support/servers/later-servers.ts";

const commands = Number(process.env["SOAK_COMMANDS"] ?? 100_000);
const HOUR_MS = 60 * 60_000;

for (const oracle of laterServers) {
  const run = (name: string, body: () => Promise<void>): void =>
    testWithLater([oracle], `${laterTitles[oracle]}, ATOLL_SEED=${seed}: ${name}`, body, HOUR_MS);

  for (const protocol of [2, 3] as const) {
    run(`equal replies in RESP${protocol}`, async () => {
      const pair = await Pair.start({ oracle });
      try {
        const failure = await runDifferential(pair, { seed, commands, protocol, cluster: false });
        if (failure !== undefined) expect.unreachable(failure.report);
      } finally {
        await pair.stop();
      }
    });
  }
  run("Atoll follows it", () => replicasFollow(oracle, "atoll", seed, commands));
  run("it follows Atoll", () => replicasFollow("atoll", oracle, seed, commands));
}
