/** Servers on disks that lose power. `npm run soak` does this with thousands of seeds. */
import { test } from "bun:test";
import { testSeed } from "../support/seed.ts";
import { losePower } from "./simulation-process.ts";

test("after a power loss, files are whole and have what was promised", async () => {
  await losePower(testSeed, 6);
}, 30_000);
