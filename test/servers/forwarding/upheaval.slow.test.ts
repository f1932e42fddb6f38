/** A short run of `upheaval.ts`. `test/soak/forwarding.soak.ts` has 100 failovers. */
import { expect, test } from "bun:test";
import { testSeed as seed } from "../../support/run/seed.ts";
import { runUpheaval } from "./upheaval.ts";

test("plain clients of three shards, while slots move and primaries fail over", async () => {
  const counts = await runUpheaval({
    seed,
    shards: 3,
    rounds: ["none", "manual", "kill", "replica", "freeze"],
  });
  expect(Math.min(counts.keyByKey, counts.atomic, counts.closed)).toBeGreaterThan(0);
}, 300_000);

test("plain clients of one shard, while its primary fails over", async () => {
  const counts = await runUpheaval({
    seed,
    shards: 1,
    rounds: ["manual", "kill", "replica", "freeze"],
  });
  expect(counts.closed).toBeGreaterThan(0);
}, 300_000);
