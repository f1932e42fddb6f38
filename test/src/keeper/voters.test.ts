import { expect, test } from "bun:test";
import { mergeSites } from "../../../src/keeper/site.ts";
import { firstVoterId, ownVoterId, voterIdsOf, withBoxVoters } from "../../../src/keeper/voters.ts";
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

/** A single shard on four boxes. Its list of voters has the three boxes with a copy. */
function nextVoterless({ boxes = {}, site = {}, nodes = {}, reports = {} } = {}) {
  const survey = surveyOf(
    { a: "X", b: "x", c: "x", d: "-", ...boxes },
    {
      site: {
        shape: { shards: 1 },
        members: members({ a: "X", b: "b0", c: "c0", d: "d0" }),
        ...site,
      },
      nodes: { all: { site: { voterCount: 3, keepsVoters: "voterlessIds" in site } }, ...nodes },
      boxes: reports,
    },
  );
  return withBoxVoters(survey)?.voterlessIds;
}

test("a single shard's record takes over the present voters, and then adds the other boxes", () => {
  expect(nextVoterless()).toEqual(["d"]);
  expect(voters(three, { site: { shape: { shards: 1 }, voterlessIds: ["c"] } })).toEqual([
    "X",
    "Y",
  ]);
  expect(nextVoterless({ site: { voterlessIds: ["d"] } })).toEqual([]);
  expect(nextVoterless({ site: { voterlessIds: [] } })).toBeUndefined();
});

const begun = { voterlessIds: ["d"] };

test.each([
  ["a box runs the previous release", { reports: { c: { release: "0.5.0" } } }],
  ["a box is silent", { boxes: { d: "silent -" } }],
  ["the site is durable", { site: { isDurable: true } }],
  ["the primary counts other voters", { nodes: { "a:7000": { site: { voterCount: 4 } } } }],
  ["a box has not stored the record", { site: begun, reports: { c: { site: siteOf(usual) } } }],
  [
    "a node has not stored the voters",
    { site: begun, nodes: { "c:7000": { site: { voterCount: 3 } } } },
  ],
  ["a replica is not synchronized", { site: begun, boxes: { c: "x?" } }],
])("the voters of a single shard stay as they are while %s", (_, details) => {
  expect(nextVoterless(details)).toBeUndefined();
});

test("merging records never takes a vote away", () => {
  const [before, first, second] = [undefined, ["b", "c"], ["c"]].map((voterlessIds) =>
    siteOf(usual, { voterlessIds }),
  );
  expect([mergeSites(before, first), mergeSites(first, second)]).toEqual([first, second]);
  expect(mergeSites(first, before)).toBe(first);
  expect(mergeSites(second, first)).toBe(second);
});
