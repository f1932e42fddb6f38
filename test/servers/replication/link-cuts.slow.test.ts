/** The short version of `test/soak/link-cuts.soak.ts`. */
import { test } from "bun:test";
import { testSeed as seed } from "../../support/run/seed.ts";
import { testWithRedis } from "../../support/servers/oracle.ts";
import { runCuts } from "./link-cuts.ts";

test("30 cuts of the link to a replica need no full synchronization: Atoll -> Atoll", async () => {
  await runCuts({ primary: "atoll", replica: "atoll", cuts: 30, seed });
}, 180_000);

testWithRedis(
  "30 cuts of the link to a replica need no full synchronization: redis-server -> Atoll",
  async () => await runCuts({ primary: "redis", replica: "atoll", cuts: 30, seed }),
  180_000,
);
