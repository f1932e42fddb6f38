/**
 * Kills, stops and cuts off the primary of a Sentinel group: see `test/servers/sentinel/rounds.ts`. Partitions need root.
 *
 *   SOAK_ROUNDS         rounds for each fault and each mix of sentinels, default 15
 *   ATOLL_OTHER_REDIS   a program to use instead of redis-server
 */
import { describe } from "bun:test";
import { type Fault, runRounds } from "../servers/sentinel/rounds.ts";
import { testWithNetwork } from "../support/faults/network.ts";
import { scaled } from "../support/run/machine-speed.ts";
import { soakSeed as seed } from "../support/run/seed.ts";
import type { NodeKind } from "../support/servers/member.ts";
import { describeWithRedis, testWithRedis } from "../support/servers/oracle.ts";

const rounds = Number(process.env["SOAK_ROUNDS"] ?? 15);

const mixes: readonly Readonly<Record<"servers" | "sentinels", NodeKind[]>>[] = [
  { servers: ["redis", "atoll", "redis"], sentinels: ["atoll", "atoll", "redis"] },
  { servers: ["atoll", "redis", "atoll"], sentinels: ["atoll", "redis", "redis"] },
  { servers: ["atoll", "atoll", "redis"], sentinels: ["atoll", "atoll", "atoll"] },
];
const kinds: readonly (readonly Fault[])[] = [["kill"], ["stop"], ["partition", "minority"]];

describeWithRedis(`Sentinel, seed ${seed}`, () => {
  // A group mostly waits, so three run side by side.
  describe.concurrent(`${mixes.length} mixes of ${rounds} rounds`, () => {
    for (const kind of kinds) {
      const faults = Array.from({ length: rounds }, (_, at) => kind[at % kind.length] as Fault);
      const run = async (): Promise<void> => {
        for (const mix of mixes) {
          const { atoll, redis } = await runRounds({
            ...mix,
            faults,
            seed,
            downAfterMs: scaled(1000),
          });
          console.log(
            `${kind} with ${mix.sentinels}: Atoll has led ${atoll} times, Redis ${redis}`,
          );
        }
      };
      const define = kind.includes("partition") ? testWithNetwork : testWithRedis;
      define(kind.join(" or "), run, mixes.length * rounds * 120_000);
    }
  });
});
