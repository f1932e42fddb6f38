/**
 * A hundred kills of one of two data nodes, with a witness as the third node: see `test/servers/cluster/witness-kills.ts`.
 *
 *   SOAK_ROUNDS   number of kills, default 100
 *   ATOLL_SEED    repeats a run
 */
import { test } from "bun:test";
import { runWitnessKills } from "../servers/cluster/witness-kills.ts";
import { soakSeed as seed } from "../support/run/seed.ts";

const rounds = Number(process.env["SOAK_ROUNDS"] ?? 100);

test(
  `${rounds} kills, seed ${seed}`,
  async () => {
    console.log(`${await runWitnessKills({ rounds, seed })} failovers`);
  },
  (rounds + 1) * 60_000,
);
