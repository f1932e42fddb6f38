import { expect, test } from "bun:test";
import { healthOf } from "../../../src/keeper/health.ts";
import { surveyOf, usual } from "./sites.ts";

test.each([
  [["1", "2", "3"], []],
  [["1", undefined, undefined], []],
  [["1", "2", "1"], ["a and c"]],
  [["1", "1", "1"], ["a, b and c"]],
])("boxes with the boot IDs %j are healthy, with notes about %j", (ids, subjects) => {
  const [a, b, c] = ids.map((bootId) => ({ bootId }));
  expect(healthOf(surveyOf(usual, { boxes: { a, b, c } }))).toMatchObject({
    level: "healthy",
    notes: subjects.map((subject) => ({ code: "machine-shared", subject })),
  });
});
