/** One round of each fault, with Redis and Atoll in both roles. `test/soak/sentinel.soak.ts` has many. */
import { testWithNetwork } from "../../support/faults/network.ts";
import { testSeed as seed } from "../../support/run/seed.ts";
import { describeWithRedis, testWithRedis } from "../../support/servers/oracle.ts";
import { runRounds } from "./rounds.ts";

testWithRedis(
  "a primary is killed, the next one stops: each is replaced, and returns as a replica",
  async () => {
    await runRounds({
      servers: ["atoll", "redis", "atoll"],
      sentinels: ["atoll", "atoll", "redis"],
      faults: ["kill", "stop"],
      seed,
    });
  },
  180_000,
);

describeWithRedis("a partition", () => {
  testWithNetwork(
    "a primary is cut off with one sentinel: the others replace it, and both follow later",
    async () => {
      await runRounds({
        servers: ["redis", "atoll", "atoll"],
        sentinels: ["atoll", "redis", "atoll"],
        faults: ["minority"],
        seed,
      });
    },
    180_000,
  );
});
