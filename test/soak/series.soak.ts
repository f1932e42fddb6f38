/**
 * Fuzzes the readers of time series, and compares changes and queries with a model.
 *
 *   ATOLL_SEED     the first seed, default: from the clock
 *   SOAK_MINUTES   default 5
 */
import { test } from "bun:test";
import { runFuzz } from "../assembly/types/series/fuzz.ts";
import { runModel } from "../assembly/types/series/model.ts";
import { startEngines } from "../support/engine/harness.ts";
import { soakSeed } from "../support/run/seed.ts";

const lengthMs = Number(process.env["SOAK_MINUTES"] ?? 5) * 60_000;

test(
  `time series (ATOLL_SEED=${soakSeed})`,
  async () => {
    const modelled = await startEngines();
    const fuzzed = await startEngines();
    let seed = soakSeed;
    for (const endMs = Date.now() + lengthMs; Date.now() < endMs; seed++) {
      try {
        runModel(modelled[seed % 2], modelled[1 - (seed % 2)], seed, 120);
        runFuzz(fuzzed[seed % 2], seed, 2000);
      } catch (cause) {
        throw new Error(`ATOLL_SEED=${seed}`, { cause });
      }
    }
    process.stdout.write(`${seed - soakSeed} seeds\n`);
  },
  lengthMs + 600_000,
);
