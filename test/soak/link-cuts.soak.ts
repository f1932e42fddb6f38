/**
 * A thousand cuts of the link between a primary and its replica while clients write: no full synchronization, and equal
 * data at the end. Once between two Atolls, and once with redis-server at each end.
 *
 *   SOAK_CUTS   number of cuts, default 1000
 *   ATOLL_SEED  repeats a run
 */
import { test } from "bun:test";
import { runCuts } from "../servers/replication/link-cuts.ts";
import { soakSeed as seed } from "../support/run/seed.ts";

const cuts = Number(process.env["SOAK_CUTS"] ?? 1000);

for (const [primary, replica] of [
  ["atoll", "atoll"],
  ["redis", "atoll"],
  ["atoll", "redis"],
] as const) {
  test(
    `${cuts} cuts, ${primary} -> ${replica}, seed ${seed}`,
    async () => await runCuts({ primary, replica, cuts, seed }),
    60 * 60_000,
  );
}
