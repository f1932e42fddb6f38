/**
 * Servers on disks in memory that lose power.
 *
 *   SOAK_ROUNDS   number of seeds, default 2000; each is five lives of a server
 *   ATOLL_SEED    the first one
 */
import { test } from "bun:test";
import { losePower } from "../servers/persistence/simulation-process.ts";
import { soakSeed as seed } from "../support/run/seed.ts";

const count = Number(process.env["SOAK_ROUNDS"] ?? 2000);

test(
  `${count} disks lose power, from seed ${seed}`,
  async () => {
    process.stderr.write(await losePower(seed, count));
  },
  60 * 60_000,
);
