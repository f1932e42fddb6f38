import { expect, test } from "bun:test";
import { mergeSites } from "../../../src/keeper/site.ts";
import { firstVoterId, ownVoterId, voterIdsOf } from "../../../src/keeper/voters.ts";
import { member, reportsOf, siteOf, surveyOf, usual, viewOf } from "./sites.ts";

const facts = { site: { hasVote: true, voterCount: 3, currentIds: [] } };
const members = (voters) => Object.entries(voters).map(([id, voterId]) => member(id, { voterId }));
const three = { a: "X", b: "Y", c: "Z" };

function voters(ids, { boxes = usual, site = {}, nodes = { all: facts } } = {}) {
  return voterIdsOf(surveyOf(boxes, { site: { members: members(ids), ...site }, nodes }));
}

test("each member has a vote, also a silent one", () => {
  expect(voters(three, { boxes: { ...usual, c: "silent Z y" } })).toEqual(["X", "Y", "Z"]);
});

test("a new box gets its vote with its first node, and then takes that of its predecessor", () => {
  expect(firstVoterId(siteOf(usual, { members: members(three) }), member("d"))).toBe("");
  expect(firstVoterId(siteOf(usual), member("d"))).toBeUndefined();
  expect(voters({ ...three, c2: "" })).toEqual(["X", "Y", "Z"]);
  expect(voters({ ...three, c2: "W" })).toEqual(["X", "Y", "W"]);
});

test.each([
  ["during the founding", three, { site: { wasWhole: false } }],
  ["with one shard", three, { site: { shape: { shards: 1 } } }],
  ["while a member has not recorded its voter", { ...three, c: undefined }, {}],
])("the nodes vote as in any cluster %s", (_, ids, details) => {
  expect(voters(ids, details)).toBeUndefined();
});

test("a first node becomes a voter when it knows all others", () => {
  const reports = reportsOf(usual);
  const first = { ...reports[0].nodes[0], ...facts, view: viewOf(reports, "X") };
  expect(ownVoterId(surveyOf(usual), [first])).toBe("X");
  expect(ownVoterId(surveyOf(usual), [{ ...first, view: first.view.slice(0, 3) }])).toBeUndefined();
});

test("a voter that the first release has dropped from an entry comes back", () => {
  const whole = siteOf(usual, { members: members(three) });
  const dropped = siteOf(usual);
  expect([mergeSites(dropped, whole), mergeSites(whole, dropped)]).toEqual([whole, whole]);
});
