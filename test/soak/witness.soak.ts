/**
 * A hundred kills of one of two data nodes, with a witness as the third node: see `test/servers/cluster/witness-kills.ts`.
 *
 *   SOAK_ROUNDS   number of kills, default 100
 *   ATOLL_SEED    repeats a run
 */
import { test } from "bun:test";
import { runWitnessKills } from "../servers/cluster/witness-kills.ts";
import { soakSeed as seed } from "../support/seed.ts";

const rounds = Number(process.env["SOAK_ROUNDS"] ?? 100);

test(
  `${rounds} kills, seed ${seed}`,
  async () => {
    const times = await runWitnessKills({ rounds, seed });
    const median = times[times.length >> 1];
    console.log(`${times.length} failovers: p50 ${median} ms, worst ${times.at(-1)} ms`);
  },
  (rounds + 1) * 60_000,
);
