/**
 * Fuzzes the reader of versions 0 to 6 of the time series format, in the engine build with assertions.
 *
 *   ATOLL_SEED     the first seed, default: from the clock
 *   SOAK_MINUTES   default 10
 */
import { test } from "bun:test";
import { fuzzOldVersions } from "../assembly/types/series/fuzz.ts";
import { startVerifyEngine } from "../support/engine/harness.ts";
import { soakSeed } from "../support/run/seed.ts";

const lengthMs = Number(process.env["SOAK_MINUTES"] ?? 10) * 60_000;
const ROUNDS = 500;

test(
  `time series in old files (ATOLL_SEED=${soakSeed})`,
  async () => {
    const instance = await startVerifyEngine();
    let seed = soakSeed;
    let accepted = 0;
    for (const endMs = Date.now() + lengthMs; Date.now() < endMs; seed++) {
      try {
        accepted += fuzzOldVersions(instance, seed, ROUNDS);
      } catch (cause) {
        throw new Error(`ATOLL_SEED=${seed}`, { cause });
      }
    }
    process.stdout.write(`${(seed - soakSeed) * ROUNDS} inputs, ${accepted} accepted\n`);
  },
  lengthMs + 600_000,
);
