import { expect, test } from "bun:test";
import { keepingOf } from "../../../src/dashboard/keeper.ts";
import { changed, keeperSays, kept, sampleSite } from "../../support/sample-sites.ts";

test("the outlook is that of the own box, or else of one whose process runs", () => {
  const site = kept(sampleSite(), "healthy");
  const split = changed(site, {
    0: { isSelf: false },
    2: { isSelf: true, ...keeperSays("paused") },
  });
  expect(keepingOf(split)).toMatchObject({ state: "paused", isActive: false });
  expect(keepingOf(changed(site, { 0: keeperSays("absent") }))).toMatchObject({
    state: "healthy",
    isActive: true,
  });
  expect(keepingOf(kept(site, "absent"))).toMatchObject({ state: "absent", isActive: false });
  expect(keepingOf(sampleSite())).toBeUndefined();
});
