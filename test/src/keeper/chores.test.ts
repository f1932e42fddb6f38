import { describe, expect, test } from "bun:test";
import { farewells, firstSlots, meetings } from "../../../src/keeper/chores.ts";
import type { KeeperEffect } from "../../../src/keeper/effects.ts";
import type { NodeLine } from "../../../src/resp/node-lines.ts";
import {
  type Boxes,
  type Details,
  line,
  member,
  reportsOf,
  siteOf,
  surveyOf,
  usual,
  viewOf,
} from "./sites.ts";

const textsOf = (effects: KeeperEffect[]): string[] =>
  effects.map((each) => (each.kind === "command" ? `${each.port} ${each.words.join(" ")}` : ""));

/** Runs a chore for the first node of box a, which has these lines instead of the usual ones for `ids`. */
function run(
  chore: typeof meetings,
  boxes: Boxes,
  id: string,
  lines: NodeLine[],
  details: Details = {},
) {
  const reports = reportsOf(boxes, details);
  const view = [...viewOf(reports, "X").filter((each) => each.id !== id), ...lines];
  return textsOf(chore(surveyOf(boxes, details), [{ ...reports[0]!.nodes[0]!, view }]));
}

describe("meetings", () => {
  const there = { host: "10.0.0.2", isConnected: false };

  test.each([
    ["is unknown", []],
    ["refuses the connection at its old address", [line("Y", { isConnected: false })]],
    ["is suspected at its old address", [line("Y", { flags: ["fail?"] })]],
    ["has failed at its old address", [line("Y", { flags: ["fail"] })]],
  ])("a node is met that %s", (_, lines) => {
    expect(run(meetings, usual, "Y", lines)).toEqual(["7000 CLUSTER MEET 10.0.0.2 7000"]);
  });

  test.each([
    ["is reached at another address", [line("Y")]],
    ["is known at its address", [line("Y", there)]],
    ["is being met", [line("other", { ...there, flags: ["handshake"] })]],
  ])("a node is not met that %s", (_, lines) => {
    expect(run(meetings, usual, "Y", lines)).toEqual([]);
  });

  test("a node is not met before its box has recorded ours", () => {
    const survey = surveyOf(usual, {});
    const [own, other] = survey.boxes.map(({ report }) => report);
    other.site = { ...other.site, members: other.site.members.filter(({ id }) => id !== own.id) };
    const view = viewOf(reportsOf(usual, {}), "X").filter(({ id }) => id !== "Y");
    expect(meetings(survey, [{ ...own.nodes[0], view }])).toEqual([]);
  });
});

describe("farewells", () => {
  const lost = line("W", { host: "10.0.0.1", port: 7005, isConnected: false });
  const owner = { ...lost, slots: [{ first: 0, last: 9 }] };
  const founding = { site: { wasWhole: false } };
  const noKeys = { all: { hasKeys: false } };
  const abandoned = { site: { abandoned: ["W"] } };

  test.each([
    ["a node that no box runs", lost, {}],
    ["one on a machine without power", line("W", { flags: ["fail"] }), {}],
    ["one with slots that the operator has given up", owner, abandoned],
    ["one with slots during the founding", owner, { ...founding, nodes: noKeys }],
  ])("forget %s", (_, each, details) => {
    expect(run(farewells, usual, "W", [each], details)).toEqual(["7000 CLUSTER FORGET W"]);
  });

  test.each([
    ["a node that is reached", usual, line("W")],
    ["a new node of a box that is not known yet", usual, { ...lost, host: "10.0.0.5" }],
    [
      "a new node on a port for which the report still has the old one",
      usual,
      { ...lost, port: 7001 },
    ],
    [
      "a node that another box may have started since its report",
      usual,
      { ...lost, host: "10.0.0.2" },
    ],
    ["a handshake", usual, { ...lost, flags: ["handshake"] }],
    ["a node that a box runs", usual, { ...lost, id: "Y" }],
    ["a node with slots", usual, owner],
    ["a node with a replica", { ...usual, b: "Y x w?" }, lost],
    ["any node while a box is silent", { ...usual, d: "silent -" }, lost],
    ["any node while one is down", { ...usual, b: "Y x down" }, lost],
  ])("keep %s", (_, boxes, each) => {
    expect(run(farewells, boxes, each.id, [each])).toEqual([]);
  });

  test("keep a node with slots during the founding, once clients have written", () => {
    expect(run(farewells, usual, "W", [owner], founding)).toEqual([]);
  });
});

describe("the first slots", () => {
  const empty = { b: "- -", a: "- -", c: "- -" };
  const claims = (boxes: Boxes, site = {}, first = 0): string[] => {
    const nodes = { all: { unowned: [{ first, last: 16_383 }] } };
    return textsOf(firstSlots(surveyOf(boxes, { site: { wasWhole: false, ...site }, nodes })));
  };

  test("follow from the box's seat", () => {
    expect(claims(empty)).toEqual(["7000 CLUSTER ADDSLOTSRANGE 5461 10922"]);
    expect(claims({ ...empty, a: "witness -" })).toEqual(["7000 CLUSTER ADDSLOTSRANGE 0 8191"]);
    expect(claims(empty, { shape: { shards: 5 } })).toEqual([
      "7000 CLUSTER ADDSLOTSRANGE 3277 6553",
      "7001 CLUSTER ADDSLOTSRANGE 13107 16383",
    ]);
  });

  test("are only those without an owner", () => {
    expect(claims(empty, {}, 6000)).toEqual(["7000 CLUSTER ADDSLOTSRANGE 6000 10922"]);
    expect(claims(empty, {}, 11_000)).toEqual([]);
  });

  test("are not taken before all are there, after a loss, or after the founding", () => {
    const members = [..."abc"].map((id) => member(id));
    expect(claims({ ...empty, c: "- starting" })).toEqual([]);
    expect(claims(empty, { members: members.slice(0, 2) })).toEqual([]);
    expect(claims(empty, { members: [...members, member("d", { state: "gone" })] })).toEqual([]);
    expect(claims(empty, { wasWhole: true })).toEqual([]);
  });
});

test("a new box of a small site meets no node until the voting box has recorded it", () => {
  const site = { small: { boxId: "a", shards: 1 } };
  const commands = (a) =>
    meetings(surveyOf({ b: "-", a: "X" }, { site, boxes: { a } }), [
      { port: 7000, view: [line("b0")] },
    ]);
  expect(commands({ site: siteOf({ a: "X" }, site) })).toEqual([]);
  expect(commands({})).toHaveLength(1);
});
