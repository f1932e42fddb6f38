/**
 * Loads 20 000 damaged RDB files per seed.
 *
 *   ATOLL_SEED    the first seed, default: from the clock
 *   ATOLL_SEEDS    number of seeds, default 20
 */
import { test } from "bun:test";
import { loadDamaged } from "../assembly/rdb/damage.ts";
import { startEngines } from "../support/engine/harness.ts";
import { soakSeed as first } from "../support/run/seed.ts";

const count = Number(process.env["ATOLL_SEEDS"] ?? 20);

for (let seed = first; seed < first + count; seed++) {
  test(`damaged files (ATOLL_SEED=${seed})`, async () => {
    for (const instance of await startEngines()) loadDamaged(instance, seed, 20_000);
  }, 600_000);
}
