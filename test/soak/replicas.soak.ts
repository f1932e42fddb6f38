/**
 * A million random writes of all types to a primary with two replicas, Atoll and redis-server. DEBUG DIGEST of all
 * three must always be the same. A failure shows the keys that differ and the last commands on them.
 *
 *   SOAK_COMMANDS   number of commands, default 1 000 000
 *   ATOLL_SEED      repeats a run
 *   SOAK_EVERY      number of commands between two comparisons, default 10 000
 *   SOAK_PRIMARY    "redis": the primary is redis-server
 */

import { expect, test } from "bun:test";
import { runConvergence } from "../servers/replication/convergence.ts";
import { soakSeed as seed } from "../support/run/seed.ts";

test(
  "replicas of both kinds agree with their primary",
  async () => {
    const commands = Number(process.env["SOAK_COMMANDS"] ?? 1_000_000);
    process.stderr.write(`ATOLL_SEED=${seed}, ${commands} commands\n`);
    const every = Number(process.env["SOAK_EVERY"] ?? 10_000);
    const realPrimary = process.env["SOAK_PRIMARY"] === "redis";
    const result = await runConvergence({ seed, commands, every, realPrimary });
    process.stderr.write(`digests ${result.digests.join(" ")}, ${result.dirty} changes\n`);
    expect(result.difference).toBe("");
    expect(result.differedAfter).toBeUndefined();
  },
  4 * 60 * 60_000,
);
