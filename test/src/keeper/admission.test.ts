import { expect, test } from "bun:test";
import { mayJoin } from "../../../src/keeper/admission.ts";
import { decide } from "../../../src/keeper/decide.ts";
import { healthOf } from "../../../src/keeper/health.ts";
import { Membership } from "../../../src/keeper/membership.ts";
import { answer, emptyReport, member, siteOf, surveyOf, usual } from "./sites.ts";

const alone = { a: "X", b: "silent x", c: "silent x" };
const recovery = { rank: 1, presentIds: ["a"], admittedIds: ["c2"] };

test("an empty box needs a majority or an admission", () => {
  expect(mayJoin(surveyOf({ ...alone, b: "x" }), "c2")).toBe(true);
  expect(mayJoin(surveyOf(alone), "c2")).toBe(false);
  expect(mayJoin(surveyOf(alone, { site: { recovery } }), "c2")).toBe(true);
  expect(mayJoin(surveyOf(alone, { site: { recovery } }), "b2")).toBe(false);
});

test("a new box does not remove the old one while the primary may lack its writes", () => {
  const replaced = { a: "X", b: "x", c: "silent x", c2: "-" };
  const stepWith = (node, site = {}) =>
    decide(surveyOf(replaced, { site, nodes: { "a:7000": node } })).action?.kind;
  const durable = { state: "refusing", memberIds: ["X", "b0", "c0"], currentIds: [] };
  expect(stepWith({})).toBe("dismiss");
  expect(stepWith({ isOk: false })).not.toBe("dismiss");
  expect(stepWith({ isOk: false }, { recovery })).toBe("dismiss");
  expect(stepWith({ durable }, { recovery })).not.toBe("dismiss");
});

test("the survivor waits for the admitted boxes, and does not shrink the site", () => {
  const survey = surveyOf({ a: "X Y Z" }, { site: { recovery } });
  expect(decide(survey).text).toContain("waits for the new boxes");
  expect(healthOf(survey).reason).toContain("fewer than three boxes");
});

test("a removed box does not bring back its configuration", () => {
  const site = siteOf(usual, {
    recovery,
    members: [member("a"), member("b", { state: "gone" }), member("c")],
  });
  const membership = new Membership({ id: "a", site, nodeCount: 1, hasEnded: false });
  const version = { number: 5, runId: "old" };
  const shared = { promised: version, version, content: { text: "timeout 1\n", editIds: [] } };
  membership.learnConfig([answer(emptyReport("b", { site, shared }))]);
  expect(membership.shared.text).toBe("");
  membership.learnConfig([answer(emptyReport("c", { site, shared }))]);
  expect(membership.shared.text).toBe("timeout 1\n");
});
