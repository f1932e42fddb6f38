/** A few crashes under writes. `npm run soak` does hundreds of them. */

import { expect, test } from "bun:test";
import { effort } from "../../support/run/effort.ts";
import { testSeed as seed } from "../../support/run/seed.ts";
import { runCrashes } from "./crash-rounds.ts";

for (const policy of ["always", "everysec"] as const) {
  test(`kill -9 under writes, appendfsync ${policy}`, async () => {
    const { answered } = await runCrashes({ policy, rounds: effort(2, 4), seed, writeMsMax: 100 });
    expect(answered).toBeGreaterThan(0);
  });
}
