/**
 * Loads append-only files that were damaged at random.
 *
 *   SOAK_ROUNDS   number of damages, default 20000
 *   ATOLL_SEED    repeats a run
 */
import { test } from "bun:test";
import { loadDamaged } from "../servers/persistence/simulation-process.ts";
import { soakSeed as seed } from "../support/run/seed.ts";

const count = Number(process.env["SOAK_ROUNDS"] ?? 20_000);

test(
  `${count} damaged append-only files, seed ${seed}`,
  async () => {
    process.stderr.write(await loadDamaged(seed, count));
  },
  60 * 60_000,
);
