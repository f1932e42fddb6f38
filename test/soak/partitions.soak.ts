/**
 * Twenty random schedules of network partitions: see `test/servers/cluster/partitions.ts`. Needs root.
 *
 *   SOAK_SCHEDULES   number of schedules, default 20
 *   SOAK_ROUNDS      partitions of each, default 3
 *   ATOLL_SEED       the first one's seed; each later one has the next number
 */
import { Prng } from "../../src/base/prng.ts";
import { faults, runPartitions } from "../servers/cluster/partitions.ts";
import { testWithNetwork } from "../support/faults/network.ts";
import { deckOf } from "../support/run/deck.ts";
import { soakSeed } from "../support/run/seed.ts";

const schedules = Number(process.env["SOAK_SCHEDULES"] ?? 20);
const rounds = Number(process.env["SOAK_ROUNDS"] ?? 3);

for (let seed = soakSeed; seed < soakSeed + schedules; seed++) {
  const random = new Prng(seed);
  const chosen = Array.from({ length: rounds }, deckOf(faults, random));
  testWithNetwork(
    `partitions with seed ${seed}: ${chosen.join(", ")}`,
    () => runPartitions({ seed, faults: chosen }),
    rounds * 100_000,
  );
}
