import { expect, test } from "bun:test";
import { Readiness } from "../../../src/keeper/readiness.ts";
import { type Boxes, type Details, surveyOf, usual } from "./sites.ts";

function problemAfter(...rounds: (Boxes | [Boxes, Details])[]) {
  const readiness = new Readiness();
  for (const round of rounds)
    readiness.observe(surveyOf(...(Array.isArray(round) ? round : [round])), 0);
  return readiness.problemAt(0);
}

const oneShard = { site: { shape: { shards: 1 } } };

test.each([
  ["whole", usual, undefined],
  ["behind", { ...usual, a: "X z?" }, "replica 7001 is not current"],
  ["loading", { ...usual, a: "X loading" }, "node 7001 is loading"],
  ["with an empty disk", { a: "- x", b: "X Y", c: "Z y" }, "node 7000 has no copy of the data yet"],
  ["with a spare node", { ...usual, a: "X z -" }, undefined],
  [
    "with a spare node, beside a box with a bad disk",
    [{ ...usual, a: "X z -" }, { boxes: { c: { diskTrouble: "has a full disk" } } }],
    undefined,
  ],
  ["as a witness", { a: "witness -", b: "X", c: "-" }, undefined],
  ["beside a box that is behind", { ...usual, b: "Y x?" }, undefined],
  ["beside a silent box", { a: "X z", b: "silent", c: "Z Y" }, undefined],
  [
    "as the replica of a silent box",
    { ...usual, a: "X z?", c: "silent Z y" },
    "replica 7001 is not current",
  ],
  [
    "as a replaced primary",
    { a: "X z", b: "Y X", c: "Z y" },
    "primary 7000 is not serving clients yet",
  ],
  [
    "with a primary that waits",
    [usual, { nodes: { "a:7000": { isOk: false } } }],
    "primary 7000 is not serving clients yet",
  ],
  ["where no shard needs it", [{ a: "-", b: "X", c: "x", d: "x" }, oneShard], undefined],
])("a box that starts %s", (_, boxes, problem) => {
  expect(problemAfter(boxes)).toBe(problem);
});

test("a replica is current only when its primary says so", () => {
  const nodes = { "c:7000": { site: { currentIds: [] } } };
  expect(problemAfter([usual, { nodes }])).toBe("replica 7001 is not current");
});

test("lag takes no box out of service that has a primary", () => {
  const nodes = { all: { site: { currentIds: [] } } };
  expect(problemAfter(usual, [usual, { nodes }])).toBeUndefined();
  const single = { a: "x", b: "X", c: "x" };
  expect(problemAfter(single, [single, { nodes }])).toBe("replica 7000 is not current");
});

test("a replica with a bad disk is no current copy", () => {
  const full = [{ a: "x", b: "X", c: "x" }, { boxes: { a: { diskTrouble: "has a full disk" } } }];
  expect(problemAfter(full[0], full)).toBe("replica 7000 cannot write its files");
});

test("a box that sees all slots served needs no majority of the boxes", () => {
  const boxes = { a: "x", b: "X", c: "silent x", d: "silent -" };
  expect(problemAfter(boxes)).toBeUndefined();
  expect(problemAfter([boxes, { nodes: { all: { isOk: false } } }])).toContain("majority");
});

test("a verdict that is no longer renewed lapses", () => {
  const readiness = new Readiness();
  expect(readiness.problemAt(60_000)).toBe("the box has not joined its site yet");
  readiness.observe(surveyOf(usual), 1000);
  expect(readiness.problemAt(5000)).toBeUndefined();
  expect(readiness.problemAt(60_000)).toBe("the box has not been able to check its nodes recently");
});

test.each([
  ["its replica's primary fails", { a: "X z?", b: "Y x", c: "silent Z y" }, undefined],
  ["it makes a copy in place of another box", { a: "X Z y?", b: "Y x z?", c: "silent" }, undefined],
  ["the node for that starts", { a: "X Z starting", b: "Y x", c: "silent" }, undefined],
  ["its replica falls behind", { ...usual, a: "X z?" }, "replica 7001 is not current"],
  ["its node ends", { ...usual, a: "down z" }, "node 7000 is down"],
  [
    "it is cut off",
    { a: "X z", b: "silent Y x", c: "silent Z y" },
    "the box does not reach the majority of the boxes",
  ],
])("a ready box, after %s", (_, boxes, problem) => {
  expect(problemAfter(usual, boxes)).toBe(problem);
});

test("a new copy counts once it has been current", () => {
  const third = (word: string) => ({ a: `X Z ${word}`, b: "Y x z", c: "silent" });
  expect(problemAfter(usual, third("y"), third("y?"))).toBe("replica 7002 is not current");
  expect(problemAfter(usual, third("y"), third("-"), third("y?"))).toBeUndefined();
});
