/**
 * Fuzzes the readers of Bloom filters: payloads, and the chunks of BF.LOADCHUNK.
 *
 *   ATOLL_SEED     the first seed, default: from the clock
 *   SOAK_MINUTES   default 5
 */
import { test } from "bun:test";
import { runFuzz } from "../assembly/types/bloom/fuzz.ts";
import { Session, startEngines } from "../support/engine/harness.ts";
import { soakSeed } from "../support/run/seed.ts";

const lengthMs = Number(process.env["SOAK_MINUTES"] ?? 5) * 60_000;

test(
  `Bloom filters (ATOLL_SEED=${soakSeed})`,
  async () => {
    const sessions = (await startEngines()).map((instance) => new Session(instance));
    let seed = soakSeed;
    for (const endMs = Date.now() + lengthMs; Date.now() < endMs; seed++) {
      try {
        runFuzz(sessions[seed % sessions.length], seed, 2000);
      } catch (cause) {
        throw new Error(`ATOLL_SEED=${seed}`, { cause });
      }
    }
    process.stdout.write(`${seed - soakSeed} seeds\n`);
  },
  lengthMs + 600_000,
);
