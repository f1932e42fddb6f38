/** Servers on disks that lose power. `npm run soak` does this with thousands of seeds. */

import { test } from "bun:test";
import { effort, orSoak } from "../../support/run/effort.ts";
import { testSeed } from "../../support/run/seed.ts";
import { failSyncs, interruptSaves, losePower } from "./simulation-process.ts";

test("after a power loss, files are whole and have what was promised", async () => {
  await losePower(testSeed, effort(2, orSoak(3, 6)));
});

test("cutting at the gap that a failed sync and a power loss have left loses no promised write", async () => {
  await losePower(1642708555, 1);
});

test("nodes.conf and mounted files are whole after a power loss at any point, also on a full disk", async () => {
  await interruptSaves(testSeed, effort(30, orSoak(60, 120)));
});

test("a failed sync is noticed by all that overlap with it, and a manifest in doubt keeps its files", async () => {
  await failSyncs();
});
