/**
 * Random accidents under load: see `test/servers/cluster/accidents.ts`. Each test starts with a new cluster.
 *
 *   SOAK_CLUSTERS   number of clusters, default 12
 *   SOAK_ROUNDS     accidents of each, default 30
 *   ATOLL_SEED      the first one's seed; each later one has the next number
 */
import { test } from "bun:test";
import { Prng } from "../../src/base/prng.ts";
import { accidents, runAccidents, singleAccidents } from "../servers/cluster/accidents.ts";
import { deckOf } from "../support/run/deck.ts";
import { soakSeed } from "../support/run/seed.ts";

const clusters = Number(process.env["SOAK_CLUSTERS"] ?? 12);
const rounds = Number(process.env["SOAK_ROUNDS"] ?? 30);

for (let seed = soakSeed; seed < soakSeed + clusters; seed++) {
  const random = new Prng(seed);
  const movesSlots = seed % 2 === 0;
  const inMemory = seed % 3 === 0;
  const list = Array.from(
    { length: rounds },
    deckOf(inMemory ? singleAccidents : accidents, random),
  );
  test(
    `${rounds} accidents with seed ${seed}`,
    () => runAccidents({ seed, inMemory, movesSlots, accidents: list }),
    rounds * 90_000,
  );
}
