/** Replicas and append-only files of other servers have the primary's data after random commands. */

import { expect } from "bun:test";
import { effort, orSoak } from "../../support/run/effort.ts";
import { seedOr } from "../../support/run/seed.ts";
import { laterServers, laterTitles, testWithLater } from "../../support/servers/later-servers.ts";
import { testWithRedis } from "../../support/servers/oracle.ts";
import { Followed, replicasFollow } from "./follow.ts";

const seed = seedOr(73_000);
const steps = effort(500, orSoak(2000, 10_000));

testWithRedis(
  "Redis 7.0 follows the later commands of Atoll that have an old form",
  () => replicasFollow("atoll", "redis7", seed, steps),
  120_000,
);

for (const server of laterServers) {
  const title = laterTitles[server];
  testWithLater(
    [server],
    `Atoll follows ${title}`,
    () => replicasFollow(server, "atoll", seed, steps),
    120_000,
  );
  testWithLater(
    [server],
    `${title} follows Atoll`,
    () => replicasFollow("atoll", server, seed, steps),
    120_000,
  );

  testWithLater(
    [server],
    `Atoll loads the append-only files of ${title}, before and after rewrites`,
    async () => {
      const primary = await Followed.start(server, "atoll", [
        "--appendonly",
        "yes",
        "--appendfsync",
        "no",
      ]);
      try {
        await primary.run(seed + 100, steps / 2);
        expect(await primary.filesDifference()).toBeUndefined();
        for (const [at, preamble] of ["yes", "no"].entries()) {
          await primary.rewrite(preamble);
          await primary.run(seed + 200 + at, 100);
          expect(await primary.filesDifference(), `preamble ${preamble}`).toBeUndefined();
        }
      } finally {
        await primary.stop();
      }
    },
    120_000,
  );
}
