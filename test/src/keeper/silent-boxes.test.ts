import { expect, test } from "bun:test";
import { SilentBoxes } from "../../../src/keeper/silent-boxes.ts";
import { surveyOf, usual } from "./sites.ts";

const away = surveyOf({ ...usual, c: "silent Z y" });
const { runId, nodes } = surveyOf(usual).boxes[2].report;
const ids = nodes.map(({ id }) => id);

function afterAnswers() {
  const boxes = new SilentBoxes();
  boxes.observe(surveyOf(usual), 0);
  return boxes;
}

test("a box is silent 2.5 s after its last sign of life, but only if a call has failed", () => {
  const boxes = afterAnswers();
  expect(boxes.nodeIdsAt(9000)).toBeUndefined();
  boxes.hear(runId, 9000);
  boxes.observe(away, 11_000);
  expect([boxes.nodeIdsAt(11_499), boxes.pauseMsMax(11_000)]).toEqual([undefined, 500]);
  expect([boxes.nodeIdsAt(11_500), boxes.pauseMsMax(11_500)]).toEqual([ids, Infinity]);
  boxes.hear(runId, 11_600);
  expect(boxes.nodeIdsAt(11_600)).toBeUndefined();
});

test("the time without a majority does not count", () => {
  const boxes = afterAnswers();
  boxes.observe(surveyOf({ a: usual.a, b: "silent Y x", c: "silent Z y" }), 4000);
  boxes.observe(away, 5000);
  expect([boxes.nodeIdsAt(5000), boxes.nodeIdsAt(6500)]).toEqual([undefined, ids]);
});

test("a node that was missing from the last report is named too", () => {
  const boxes = afterAnswers();
  boxes.observe(surveyOf({ ...usual, c: "Z loading" }), 1000);
  boxes.observe(away, 4000);
  expect(boxes.nodeIdsAt(4000)).toEqual(ids);
});
