/**
 * Kills, stops and cuts off the primary of a Sentinel group: see `test/servers/sentinel/rounds.ts`. Partitions need root.
 *
 *   SOAK_ROUNDS         rounds for each fault and each mix of sentinels, default 15
 *   ATOLL_OTHER_REDIS   a program to use instead of redis-server
 */
import { describe } from "bun:test";
import { type Fault, runRounds } from "../servers/sentinel/rounds.ts";
import type { NodeKind } from "../support/member.ts";
import { testWithNetwork } from "../support/network.ts";
import { describeWithRedis, testWithRedis } from "../support/oracle.ts";
import { soakSeed as seed } from "../support/seed.ts";

const rounds = Number(process.env["SOAK_ROUNDS"] ?? 15);

const mixes: readonly Readonly<Record<"servers" | "sentinels", NodeKind[]>>[] = [
  { servers: ["redis", "atoll", "redis"], sentinels: ["atoll", "atoll", "redis"] },
  { servers: ["atoll", "redis", "atoll"], sentinels: ["atoll", "redis", "redis"] },
  { servers: ["atoll", "atoll", "redis"], sentinels: ["atoll", "atoll", "atoll"] },
];
const kinds: readonly (readonly Fault[])[] = [["kill"], ["stop"], ["partition", "minority"]];

describeWithRedis(`Sentinel, seed ${seed}`, () => {
  for (const mix of mixes) {
    // The groups mostly wait, so the three run side by side.
    describe.concurrent(`sentinels ${mix.sentinels}`, () => {
      for (const kind of kinds) {
        const faults = Array.from({ length: rounds }, (_, at) => kind[at % kind.length] as Fault);
        const run = async (): Promise<void> => {
          const won = await runRounds({ ...mix, faults, seed });
          console.log(`${kind}: Atoll has won ${won.atoll} elections, Redis ${won.redis}`);
        };
        const define = kind.includes("partition") ? testWithNetwork : testWithRedis;
        define(`${kind}, ${rounds} rounds`, run, rounds * 120_000);
      }
    });
  }
});
