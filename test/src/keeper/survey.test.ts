import { expect, test } from "bun:test";
import { decide } from "../../../src/keeper/decide.ts";
import type { Answer } from "../../../src/keeper/report.ts";
import { Survey } from "../../../src/keeper/survey.ts";
import { answer, emptyReport, member, reportsOf, siteOf, surveyOf, usual } from "./sites.ts";

const [a, b, c] = reportsOf(usual);
const surveyWith = (...answers: Answer[]): Survey =>
  new Survey(a!.site!, a!, [answer(a!), answer(b!), ...answers]);

test.each([
  [[], "does not answer"],
  [[{ contact: "c:7000", silence: "has another secret" }], "has another secret"],
  [[answer(emptyReport("c2"))], "has come back with an empty disk"],
  [[answer(b!, "c:7000")], "is now the address of a different box"],
  [[answer({ ...c!, site: siteOf(usual, { id: "other" }) })], "belongs to another site"],
])("a missing box is explained (%#)", (answers, silence) => {
  const survey = surveyWith(...answers);
  expect(survey.absences()).toEqual(["2 of 3 boxes", `c ${silence}`]);
  expect(survey.isComplete).toBe(false);
});

test("missing nodes and founders are explained", () => {
  const site = { wasWhole: false, members: [member("a"), member("b")] };
  expect(surveyOf({ ...usual, b: "down loading starting" }, { site }).absences()).toEqual([
    "2 of 3 boxes",
    "c has not joined yet",
    "node b:7000 is down",
    "node b:7001 is loading its data",
    "node b:7002 is starting",
  ]);
});

test("the majority counts founders that have not joined, but no replaced boxes", () => {
  const site = { wasWhole: false, members: [member("a")] };
  expect(surveyOf(usual, { site }).isMajority()).toBe(false);
  const silent = { a: "-", b: "silent -", c: "silent -" };
  expect(surveyOf({ ...silent, d: "-" }).isMajority()).toBe(false);
  expect(surveyOf({ ...silent, b2: "-" }).isMajority()).toBe(true);
});

test("two boxes with one ID stop all steps, but one box with two names does not", () => {
  expect(decide(surveyWith(answer(c!), answer(c!, "d:7000")))).toEqual({ kind: "idle" });
  const twin = { ...answer({ ...c!, runId: "twin" }, "d:7000"), ip: "10.0.0.4" };
  expect(decide(surveyWith(answer(c!), twin))).toEqual({
    kind: "wait",
    rule: "stop for twins",
    text: "10.0.0.4 and 10.0.0.3 run copies of the same folder; stop one, and start it with an empty folder",
  });
});
