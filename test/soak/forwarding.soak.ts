/**
 * Plain clients while slots move and primaries fail over: see `test/servers/forwarding/upheaval.ts`.
 *
 *   SOAK_ROUNDS     failovers in each of the two clusters, default 100
 *   ATOLL_SEED      the seed
 */
import { test } from "bun:test";
import { Prng } from "../../src/base/prng.ts";
import { type Failover, runUpheaval } from "../servers/forwarding/upheaval.ts";
import { deckOf } from "../support/run/deck.ts";
import { soakSeed as seed } from "../support/run/seed.ts";

const count = Number(process.env["SOAK_ROUNDS"] ?? 100);

for (const shards of [3, 1] as const) {
  const random = new Prng(seed);
  const pause = deckOf<Failover>(["none", "replica"], random);
  const failover = deckOf<Failover>(["manual", "manual", "kill", "kill", "freeze"], random);
  const rounds = Array.from({ length: count }, (_, at): Failover[] => [
    ...(at % 5 === 0 ? [pause()] : []),
    failover(),
  ]).flat();
  test(
    `${count} failovers in ${shards === 1 ? "one shard" : "three shards"}, with seed ${seed}`,
    async () => console.log(await runUpheaval({ seed, shards, rounds })),
    rounds.length * 90_000,
  );
}
