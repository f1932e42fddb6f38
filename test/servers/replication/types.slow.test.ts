/** Tests that replicas of both kinds have the same data as their primary after random writes. */

import { expect } from "bun:test";
import { effort, orSoak } from "../../support/run/effort.ts";
import { seedOr } from "../../support/run/seed.ts";
import { describeWithRedis, testWithRedis } from "../../support/servers/oracle.ts";
import { runConvergence } from "./convergence.ts";

const seed = seedOr(20_261);
const COMMANDS = effort(4000, orSoak(10_000, 20_000));
const TIMEOUT_MS = 120_000;

describeWithRedis("writes of all types, replicated", () => {
  for (const realPrimary of [false, true]) {
    testWithRedis(
      `${realPrimary ? "redis-server" : "Atoll"} and both kinds of replica agree (seed ${seed})`,
      async () => {
        const result = await runConvergence({ seed, commands: COMMANDS, every: 5000, realPrimary });
        expect(result.difference).toBe("");
        expect(result.differedAfter).toBeUndefined();
        expect(new Set(result.digests).size).toBe(1);
        expect(result.dirty).toBeGreaterThan(COMMANDS / 10);
      },
      TIMEOUT_MS,
    );
  }
});
