/** Runs a few seeds of the uplink's model. `test/soak/uplink.soak.ts` runs many. */
import { expect, test } from "bun:test";
import { orSoak } from "../../support/run/effort.ts";
import { seedOr } from "../../support/run/seed.ts";
import { runModel } from "./model-process.ts";

const count = Number(process.env["ATOLL_SEEDS"] ?? orSoak(4, 12));

test("no item is lost without being counted, and no site is falsely ok", async () => {
  expect(await runModel(seedOr(1), count)).toStartWith(`${count} passed, 0 failed`);
}, 300_000);

test.each([
  ["the only key is deleted, and the centre loses the record", 1710056664],
  ["the centre loses writes while the site is down", 1710056085],
])("a site is not falsely ok if %s", async (_, seed) => {
  expect(await runModel(seed, 1)).toStartWith("1 passed, 0 failed");
});

test.each([
  ["early-deletion", 2, "deleted from the outbox too early"],
  ["hidden-lag", 4, "ok despite an old backlog"],
  ["uncounted-loss", 5, "ok despite an uncounted loss"],
  ["no-census", 9, "ok despite an uncounted loss"],
  ["forgotten-key", 10, "ok despite an uncounted loss"],
])("the model finds the planted bug %s", async (bug, seed, message) => {
  expect(await runModel(seed, 1, bug)).toStartWith(`seed ${seed}: ${message}`);
});
