import { expect, test } from "bun:test";
import { aloneProblem } from "../../../../src/cli/recover/boxes.ts";
import { dismissal } from "../../../../src/keeper/dismissal.ts";
import { removalProblem } from "../../../../src/keeper/membership.ts";
import { mergeSites, soleVoterOf } from "../../../../src/keeper/site.ts";
import { surveyOf } from "../sites.ts";

const last = { a: "X Z", b: "silent Y x", c: "silent z y" };
const survey = (boxes, site = {}) =>
  surveyOf(boxes, { site, boxes: { a: { nodeCountMax: 10, applicants: [] } } });
const carryOn = (from) =>
  dismissal(
    from,
    "b",
    true,
    from.silent.map(({ member }) => member.name),
    0,
    true,
  );

test("the last box gets the only vote, whatever older records say", () => {
  const before = survey(last, { small: { boxId: "b", shards: 1, hasGrown: true } });
  const { site } = carryOn(before);
  expect(site.small).toEqual({ boxId: "a", shards: 2, intended: { version: 1, boxCount: 3 } });
  expect(soleVoterOf(mergeSites(site, before.site)).id).toBe("a");
  expect(soleVoterOf(mergeSites(before.site, site)).id).toBe("a");
});

test.each([
  ["a witness", { a: "witness -", b: "silent X", c: "silent x" }, {}],
  ["a majority", { a: "X", b: "silent x", c: "x" }, {}],
  ["half of the boxes", { ...last, d: "-" }, {}],
])("%s is not offered this, and the box refuses it", (_, boxes, site) => {
  const from = survey(boxes, site);
  expect(aloneProblem({ ...site, boxes: from.lines() })).toBeString();
  expect(carryOn(from).kind).toBe("refused");
});

test("the last box of a durable site may carry on, too", () => {
  const from = survey(last, { isDurable: true });
  expect(aloneProblem({ boxes: from.lines() })).toBeUndefined();
  expect(soleVoterOf(carryOn(from).site).id).toBe("a");
});

test("any box but the one that votes may leave a small site", () => {
  const pair = survey({ a: "X", b: "x" }, { small: { boxId: "a", shards: 1 } });
  expect(removalProblem(pair, "a")).toContain("depends on that box");
  expect(removalProblem(pair, "b")).toBeUndefined();
});

test("the loss of a box is stored although a remaining node is down", () => {
  const small = { boxId: "a", shards: 1 };
  const { site } = dismissal(survey({ a: "X down", b: "silent x" }, { small }), "b", false, [], 0);
  expect(site.small.intended.boxCount).toBe(2);
});
