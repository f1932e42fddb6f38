/** Damaged append-only files. `npm run soak` loads more of them. */

import { test } from "bun:test";
import { effort, orSoak } from "../../support/run/effort.ts";
import { testSeed } from "../../support/run/seed.ts";
import { loadDamaged } from "./simulation-process.ts";

test("damaged append-only files are loaded or refused", async () => {
  await loadDamaged(testSeed, effort(100, orSoak(250, 500)));
});
