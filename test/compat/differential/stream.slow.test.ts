/** Compares the replies to damaged input with those of redis-server 7.0.15. ATOLL_SEED selects the seed. */

import { afterAll, beforeAll, expect, test } from "bun:test";
import { Prng } from "../../../src/base/prng.ts";
import { effort, orSoak } from "../../support/run/effort.ts";
import { seedOr } from "../../support/run/seed.ts";
import { asOracle, describeWithRedis } from "../../support/servers/oracle.ts";
import { startServer, type TestServer } from "../../support/servers/server.ts";
import { fixedStreams, randomCuts } from "./stream.ts";
import { compareStreams, randomStreams } from "./stream-run.ts";

const seed = seedOr(7015);

for (const password of [undefined, "secret"]) {
  const title = `damaged input equals redis-server's${password ? ", password required" : ""}`;
  describeWithRedis(title, () => {
    let real: TestServer;
    let atoll: TestServer;

    beforeAll(async () => {
      const args = ["--save", "", "--proto-max-bulk-len", "1mb"];
      if (password !== undefined) args.push("--requirepass", password);
      [real, atoll] = await Promise.all([
        startServer({ real: true, args }),
        startServer({ args: [...args, ...asOracle] }),
      ]);
    });
    afterAll(() => Promise.all([real.stop(), atoll.stop()]));

    test("fixed streams, in one piece and in several", async () => {
      const prng = new Prng(seed);
      const streams = fixedStreams.flatMap((bytes) => [
        { bytes, cuts: [] },
        { bytes, cuts: randomCuts(prng, bytes.length) },
      ]);
      expect((await compareStreams(real, atoll, streams)).join("\n\n")).toBe("");
    });

    test(`random streams of seed ${seed}`, async () => {
      const reports = await compareStreams(
        real,
        atoll,
        randomStreams(seed, effort(100, orSoak(200, 1500))),
      );
      expect(reports.join("\n\n"), `ATOLL_SEED=${seed}`).toBe("");
    });
  });
}
