import { expect, test } from "bun:test";
import { keepingOf } from "../../../src/dashboard/keeper.ts";
import { changed, keeperSays, kept, sampleFleet } from "../../support/sample-fleets.ts";

test("the outlook is that of the own box, or else of one whose process runs", () => {
  const fleet = kept(sampleFleet(), "healthy");
  const split = changed(fleet, {
    0: { isSelf: false },
    2: { isSelf: true, ...keeperSays("paused") },
  });
  expect(keepingOf(split)).toMatchObject({ state: "paused", isActive: false });
  expect(keepingOf(changed(fleet, { 0: keeperSays("absent") }))).toMatchObject({
    state: "healthy",
    isActive: true,
  });
  expect(keepingOf(kept(fleet, "absent"))).toMatchObject({ state: "absent", isActive: false });
  expect(keepingOf(sampleFleet())).toBeUndefined();
});
