/**
 * Kills a server with an append-only file under writes, and checks after each restart what has survived.
 *
 *   SOAK_ROUNDS   number of crashes for each setting of `appendfsync`, default 300
 *   ATOLL_SEED    repeats the clients' writes
 */
import { expect, test } from "bun:test";
import { runCrashes } from "../servers/persistence/crash-rounds.ts";
import { soakSeed as seed } from "../support/run/seed.ts";

const rounds = Number(process.env["SOAK_ROUNDS"] ?? 300);

for (const policy of ["always", "everysec"] as const) {
  // With `everysec`, writes are at risk only while the system syncs the file, which it begins after a second.
  const writeMsMax = policy === "always" ? 300 : 1500;
  test(
    `${rounds} times kill -9, appendfsync ${policy}`,
    async () => {
      const report = await runCrashes({ policy, rounds, seed, writeMsMax });
      process.stderr.write(`${policy}, seed ${seed}: ${JSON.stringify(report)}\n`);
      expect(report.answered).toBeGreaterThan(rounds * 100);
    },
    4 * 60 * 60_000,
  );
}
