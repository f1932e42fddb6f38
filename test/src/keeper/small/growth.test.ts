import { expect, test } from "bun:test";
import { Membership } from "../../../../src/keeper/membership.ts";
import { noConfig } from "../../../../src/keeper/shared-state.ts";
import { Growth, startingVoterOf } from "../../../../src/keeper/small/growth.ts";
import { member, surveyOf } from "../sites.ts";

const three = { a: "X", b: "x", c: "x" };
const members = Object.entries({ a: "X", b: "b0", c: "c0" }).map(([id, voterId]) =>
  member(id, { voterId }),
);
const site = { shape: { shards: 1 }, small: { boxId: "a", shards: 1 }, members };
const newer = { ...noConfig, version: { number: 1, runId: "a" } };

function round(growth, voterCount, boxes = three, ofThird = {}) {
  const report = { shared: newer };
  const survey = surveyOf(boxes, {
    site,
    boxes: { a: report, b: report, c: { ...report, ...ofThird } },
    nodes: { "a:7000": { site: { voterCount, currentIds: ["b0", "c0"] } } },
  });
  return growth.round(new Membership({ id: survey.own.id, site: survey.site }), survey);
}

test("the site has grown only when the first box's own nodes count the new voters", () => {
  const growth = new Growth();
  expect(round(growth, 3)).toBe(false);
  expect(growth.voterIds(site)).toBeUndefined();
  expect(round(growth, 1)).toBe(false);
  expect(round(growth, 3)).toBe(true);
});

test.each([
  ["is off", "silent x", {}],
  ["is behind", "x?", {}],
  ["wants the turn", "x", { wantsTurn: true }],
  ["lacks the configuration", "x", { shared: noConfig }],
  ["has not saved it", "x", { shared: { ...newer, isUnsaved: true } }],
])("the first box votes alone again if the third %s", (_, c, ofThird) => {
  const growth = new Growth();
  round(growth, 1);
  expect(round(growth, 3, { ...three, c }, ofThird)).toBe(false);
  expect(growth.voterIds(site)).toEqual(["X"]);
});

test("only the nodes of the other boxes start with the single voter", () => {
  expect(["a", "b"].map((id) => startingVoterOf({ id, site }))).toEqual([undefined, "X"]);
});
