import { expect, test } from "bun:test";
import { keepingOf, stepText } from "../../../src/deployment/keeper.ts";
import {
  changed,
  judged,
  keeperSays,
  kept,
  sampleFleet,
} from "../../support/dashboard/sample-fleets.ts";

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

test("the verdict comes from the same box", () => {
  const says = (state, level) => ({
    facts: judged(sampleFleet(), level, "", state).nodes[0].facts,
  });
  const levelOf = (fleet, own) =>
    keepingOf(changed(fleet, { 0: { isSelf: false }, 2: { isSelf: true, ...own } })).health?.level;
  const down = judged(sampleFleet(), "down");
  expect(levelOf(down, says("idle", "at-risk"))).toBe("at-risk");
  expect(levelOf(down, says("absent", "at-risk"))).toBe("down");
});

test("an idle keeper still undoes changes that are made by hand", () => {
  expect(keepingOf(kept(sampleFleet(), "idle")).isActive).toBe(true);
});

test("the keeper's text does not repeat the reason of the verdict", () => {
  const next = "2 of 3 boxes; c is silent; next: start a node";
  const health = {
    level: "at-risk",
    causes: [],
    reason: "b has a full disk; 2 of 3 boxes; c is silent",
  };
  expect(stepText({ next, health })).toBe("next: start a node");
  expect(stepText({ next, health: undefined })).toBe(next);
});
