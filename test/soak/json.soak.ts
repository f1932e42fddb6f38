/**
 * Fuzzes the readers of JSON, paths and payloads, and compares changes with a model.
 *
 *   ATOLL_SEED     the first seed, default: from the clock
 *   SOAK_MINUTES   default 5
 */
import { test } from "bun:test";
import { runFuzz } from "../assembly/types/json/fuzz.ts";
import { runModel } from "../assembly/types/json/model.ts";
import { Session, startEngines } from "../support/engine/harness.ts";
import { soakSeed } from "../support/run/seed.ts";

const lengthMs = Number(process.env["SOAK_MINUTES"] ?? 5) * 60_000;

test(
  `JSON (ATOLL_SEED=${soakSeed})`,
  async () => {
    const sessions = (await startEngines()).map((instance) => new Session(instance));
    let seed = soakSeed;
    for (const endMs = Date.now() + lengthMs; Date.now() < endMs; seed++) {
      const session = sessions[seed % sessions.length];
      try {
        session.call("DEL", "k");
        runModel(session, seed, 20);
        runFuzz(session, seed, 2000);
      } catch (cause) {
        throw new Error(`ATOLL_SEED=${seed}`, { cause });
      }
    }
    process.stdout.write(`${seed - soakSeed} seeds\n`);
  },
  lengthMs + 600_000,
);
