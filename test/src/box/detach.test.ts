import { expect, test } from "bun:test";
import { isWorthWaiting } from "../../../src/box/detach.ts";
import { surveyOf, usual } from "../keeper/sites.ts";

const loading = { ...usual, a: "X loading" };

test.each([
  ["a founding that all boxes are about to begin", undefined, "forming", true, 0, true],
  ["a founding that does not begin", undefined, "forming", true, 15_000, false],
  ["an absent founder", undefined, "forming", false, 0, false],
  ["the first replicas", usual, "forming", true, 0, true],
  ["a founder that has gone again", usual, "forming", false, 0, false],
  ["a node that loads, with a former box in the list", loading, "waiting", false, 0, true],
  ["a node that loads for long", loading, "waiting", true, 30_000, false],
  ["a node that has died", { ...usual, a: "X down" }, "waiting", true, 0, false],
  ["a silent member", { ...usual, c: "silent Z y" }, "waiting", false, 0, false],
  ["the keeper's work on a served cluster", usual, "working", true, 0, false],
])("whether --detach waits for %s", (_, site, state, isAnswered, waitedMs, waits) => {
  const boxes = site ? surveyOf(site).lines() : [];
  expect(isWorthWaiting({ outlook: { state, text: "" }, boxes, isAnswered }, waitedMs)).toBe(waits);
});

test("--detach waits for a founder's slow handshake, but not for one that stays silent", () => {
  const state = { outlook: { state: "forming", text: "" }, boxes: [], isAnswered: false };
  expect([300, 5000].map((ms) => isWorthWaiting(state, ms, ms))).toEqual([true, false]);
});
