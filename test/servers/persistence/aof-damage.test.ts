/** Damaged append-only files. `npm run soak` loads more of them. */

import { test } from "bun:test";
import { effort } from "../../support/effort.ts";
import { testSeed } from "../../support/seed.ts";
import { loadDamaged } from "./simulation-process.ts";

test("damaged append-only files are loaded or refused", async () => {
  await loadDamaged(testSeed, effort(100, 500));
});
