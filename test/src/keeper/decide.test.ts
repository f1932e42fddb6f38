import { describe, expect, test } from "bun:test";
import { decide, isWhole } from "../../../src/keeper/decide.ts";
import { megabyte, next, surveyOf, usual } from "./sites.ts";

test.each([
  ["three boxes", usual, {}],
  ["two boxes and a witness", { a: "X y", b: "Y x", c: "witness -" }, {}],
  ["one shard", { a: "X", b: "x", c: "x" }, { shards: 1 }],
  ["one shard on four boxes", { a: "X", b: "x", c: "x", d: "-" }, { shards: 1 }],
  ["no replicas", { a: "X", b: "Y", c: "Z" }, { replicas: 0 }],
  ["two replicas", { a: "X y z", b: "Y x z", c: "Z x y" }, { replicas: 2 }],
  ["shares that differ a little", { ...usual, a: "X=5490 z" }, {}],
])("a healthy site takes no step: %s", (_, boxes, shape) => {
  expect(next(boxes, { site: { shape } })).toBeUndefined();
  expect(isWhole(surveyOf(boxes, { site: { shape } }))).toBe(true);
});

test.each([
  ["a replica is missing", { ...usual, b: "Y -" }],
  ["a replica synchronizes", { ...usual, b: "Y x?" }],
  ["a replica is on the box of its primary", { ...usual, a: "X z x", b: "Y" }],
  ["a node is down", { ...usual, a: "X z down" }],
])("a site is not whole while %s", (_, boxes) => {
  expect(isWhole(surveyOf(boxes))).toBe(false);
});

describe("no step is taken", () => {
  const uneven = { a: "X Z", b: "Y x", c: "z y" };

  test("without the majority", () => {
    const boxes = { a: "X -", b: "silent x", c: "silent x", d: "-" };
    expect(next(boxes)).toBe("the keeper cannot act without the majority of the boxes");
  });

  test.each([
    [{ isMoving: true }, "b:7000 is migrating slots"],
    [{ hasOpenSlots: true }, "b:7000 has an unfinished slot migration; run atoll cluster fix"],
    [{ isOk: false }, "the cluster is not ok for b:7000 yet"],
    [{ layout: 2 }, "the nodes do not agree about the slots yet"],
    [
      { slots: [{ first: 0, last: 12_000 }] },
      "two primaries claim the same slots, until one learns of the other",
    ],
    [{ slots: [] }, undefined],
  ])("while a node has %j", (change, text) => {
    const boxes = text === undefined ? { a: { ownerIds: [] } } : {};
    const slots = "the slots [5461-10922] are moving to another primary";
    expect(next(uneven, { boxes, nodes: { "b:7000": change } })).toBe(text ?? slots);
  });
});

test.each([
  ["need the majority", { a: "X -", b: "silent x", c: "silent x", d: "-" }],
  ["replace a box", { a: "X Z", b: "Y x", c: "silent -", c2: "- -" }],
  ["report the loss", { a: "restart X z", b: "Y -", c: "silent Z y" }],
  ["await a starting node", { a: "X Z", b: "Y x starting", c: "z y" }],
  ["spread the primaries", { a: "X Z", b: "Y x loading", c: "z y" }],
  ["await a loading node", { a: "X -", b: "Y x loading", c: "Z y" }],
  ["add a missing replica", { a: "restart X Z", b: "Y -", c: "z y" }],
  ["restart a box", { a: "restart X Z", b: "Y x", c: "z y" }],
  ["spread the primaries", { a: "X Z", b: "Y x?", c: "z y" }],
  ["await a synchronization", { a: "X z W=0", b: "Y x? w", c: "Z y" }],
  ["release a stray replica", { a: "X z W=0", b: "Y x w", c: "Z y x" }],
  ["relocate a copy", { a: "X=9000 z", b: "Y x", c: "Z y x" }],
  ["even out the slots", { a: "X=9000 z", b: "Y x", c: "Z y -" }],
  ["stop a spare node", { ...usual, c: "Z y -", d: "leaving - -" }],
])("the rule '%s' comes before the others that apply to %j", (rule, boxes) => {
  expect(decide(surveyOf(boxes)).rule).toBe(rule);
});

describe("replicas and primaries", () => {
  test("a primary gets a replica on another box", () => {
    expect(next({ ...usual, a: "X z -", b: "Y -" })).toBe("make b:7001 a replica of a:7000");
  });

  test("but not while a node has old news: it may be that replica", () => {
    const nodes = { "b:7001": { primaryId: "c1", layout: 2 } };
    expect(next(usual, { nodes })).toBe("the nodes do not agree about the slots yet");
  });

  test("a box without a free node starts one", () => {
    expect(next({ ...usual, b: "Y" })).toBe("start another node on b");
  });

  test("a node with keys is not free", () => {
    const nodes = { "b:7001": { hasKeys: true } };
    expect(next({ ...usual, b: "Y -" }, { nodes })).toBe("start another node on b");
  });

  test("one replica synchronizes at a time", () => {
    expect(next({ a: "X -", b: "Y x?", c: "Z y" })).toBe("b:7001 synchronizes with a:7000");
  });

  test("a primary moves back after a failure", () => {
    expect(next({ a: "X Z", b: "Y x", c: "z y" })).toBe("let c:7000 take over from a:7001");
  });

  test("but not to a replica that lacks data", () => {
    expect(next({ a: "X Z", b: "Y x", c: "z? y?" })).toMatch(/^c:700. synchronizes/);
  });

  test("a missing replica comes before the spread of primaries", () => {
    expect(next({ a: "X Z", b: "Y -", c: "z y" })).toBe("make b:7001 a replica of a:7000");
  });

  test("a replica that is too many is emptied, and its node stops", () => {
    expect(next({ ...usual, c: "Z y x" })).toBe("empty the spare replica c:7002");
    expect(next({ ...usual, c: "Z y -" })).toBe("stop the spare node c:7002");
  });

  test("only the last node of a box can stop", () => {
    expect(next({ ...usual, c: "Z - y" })).toBeUndefined();
  });

  test("a replica on the box of its primary stays until another is synchronized", () => {
    const boxes = { ...usual, a: "X z x" };
    expect(next({ ...boxes, b: "Y -" })).toBe("make b:7001 a replica of a:7000");
    expect(next({ ...boxes, b: "Y x?" })).toBe("b:7001 synchronizes with a:7000");
    expect(next(boxes)).toBe("empty the spare replica a:7002");
  });

  test("the replica of a primary without slots is emptied", () => {
    expect(next({ ...usual, a: "X z W=0", b: "Y x w" })).toBe("empty the spare replica b:7002");
  });

  const tiny = { site: { configuredBytes: megabyte } };
  test.each([
    ["free memory", { boxes: { b: { freeBytes: 150 * megabyte }, c: { freeBytes: 0 } } }],
    ["maxmemory", { nodes: { "b:7001": tiny, "c:7000": tiny } }],
  ])("a replica must fit into a box's %s", (_, details) => {
    expect(next({ ...usual, b: "Y -" }, details)).toBe(
      "no box has enough memory for a replica of a:7000",
    );
  });
});

describe("while a box is missing", () => {
  test("its replicas are made again, if it stays away", () => {
    const verdict = decide(surveyOf({ a: "X z -", b: "Y Z x y", c: "silent -" }));
    expect(verdict).toMatchObject({ text: "make a:7002 a replica of b:7000", isForAbsence: true });
  });

  test("but not while a node starts, or loads its data", () => {
    expect(next({ a: "X z", b: "Y starting", c: "Z y -" })).toBeUndefined();
    expect(next({ a: "X z", b: "Y loading", c: "Z y -" })).toBeUndefined();
    expect(next({ a: "X z", b: "Y down", c: "Z y -" })).toBe("make c:7002 a replica of a:7000");
  });

  test("primaries are spread over the others", () => {
    const boxes = { a: "W X Y", b: "Z w x", c: "y z", d: "silent -" };
    expect(next(boxes)).toBe("let c:7000 take over from a:7002");
    expect(next(boxes, { nodes: { "b:7000": { layout: 2 } } })).toBeUndefined();
  });

  test("no slot moves, and no replica is given up", () => {
    expect(next({ a: "X=9000 z y", b: "Y x", c: "Z y", d: "silent -" })).toBeUndefined();
  });
});

describe("a new box", () => {
  test("gets a shard with a replica first, and then slots", () => {
    expect(next({ ...usual, d: "- -" })).toMatch(/^make d:7001 a replica of/);
    const boxes = { a: "X z", b: "Y w", c: "Z y", d: "W=0 x" };
    expect(next({ ...boxes, b: "Y w?" })).toBe("b:7001 synchronizes with d:7000");
    expect(next(boxes)).toMatch(/^move 136[56] slots from [abc]:7000 to d:7000$/);
  });

  test("gets nothing if its share does not fit", () => {
    expect(next({ ...usual, d: "- -" }, { boxes: { d: { freeBytes: 100 * megabyte } } })).toBe(
      "d needs 212 MB of memory for its share of the data, but has 100 MB free",
    );
  });

  test("gets only copies if the number of shards is fixed", () => {
    const site = { shape: { shards: 3 } };
    expect(next({ ...usual, d: "- -" }, { site })).toMatch(/^make d:7000 a replica of/);
    expect(next({ ...usual, a: "X -", d: "z -" }, { site })).toBeUndefined();
  });
});

describe("a box that leaves", () => {
  const four = { a: "X z", b: "Y w", c: "Z y" };

  test("gives away its slots, then its replicas, and then goes", () => {
    expect(next({ ...four, d: "leaving W x" })).toMatch(/^move 136[56] slots from d:7000 to/);
    expect(next({ ...four, b: "Y -", d: "leaving - x" })).toBe("make b:7001 a replica of a:7000");
    expect(next({ ...usual, d: "leaving - x" })).toBe("empty the spare replica d:7001");
    expect(next({ ...usual, d: "leaving - -" })).toBe("let d leave");
  });

  test("hands over the only shard", () => {
    const boxes = { a: "leaving X", b: "x", c: "x", d: "x" };
    expect(next(boxes, { site: { shape: { shards: 1 } } })).toMatch(/take over from a:7000$/);
  });

  test("keeps a copy for which no other box has room", () => {
    const boxes = { b: { freeBytes: 0 }, c: { freeBytes: 0 } };
    expect(next({ ...usual, b: "Y -", d: "leaving - x" }, { boxes })).toBe(
      "no other box has enough memory for the data of d",
    );
  });

  test("stays if too few would remain", () => {
    expect(next({ ...usual, c: "leaving Z y" })).toBe(
      "c cannot leave before another box has joined",
    );
    expect(next({ ...usual, c: "leaving Z y", d: "leaving - -" })).toMatch(/d:7000/);
  });
});

describe("a box restarts", () => {
  test("when each shard has its replicas", () => {
    expect(next({ ...usual, a: "restart X z" })).toBe("restart a");
  });

  test("not before", () => {
    expect(next({ a: "restart X z", b: "Y x?", c: "Z y" })).toBe("b:7001 synchronizes with a:7000");
    expect(next({ a: "restart X z", b: "Y x", c: "Z y down" })).toBeUndefined();
    const boxes = { b: { freeBytes: 0 }, c: { freeBytes: 0 } };
    expect(next({ a: "restart X z", b: "Y -", c: "Z y" }, { boxes })).toBe(
      "a will restart once every shard has its replicas",
    );
  });
});

describe("after the loss of a disk", () => {
  const emptied = { a: "X z", b: "Y x", c: "silent Z y", c2: "- -" };
  const slots = "the slots [10923-16383]";
  const unowned = [{ first: 10_923, last: 16_383 }];
  const electing = `${slots} have no primary; a:7001 will take over if it is a current copy`;
  const takeover = "atoll recover";
  const overdue = ["election"];

  test("a wait for the newest data says so, and names the command that ends it", () => {
    const boxes = { ...usual, c: "silent Z y" };
    expect(next(boxes, { overdue })).toEndWith(
      `the missing primary may have newer data; bring it back, or give that data up with ${takeover}`,
    );
    expect(next({ ...boxes, a: "X -" }, { overdue })).toContain("lost for good, atoll recover");
    const ahead = { overdue, nodes: { "b:7002": { offset: 9 } } };
    expect(next({ ...boxes, b: "Y x z" }, ahead)).toContain("b:7002 was not elected");
  });

  test("the old nodes stay until their replicas are elected", () => {
    expect(next(emptied)).toBe(electing);
    expect(next(emptied, { overdue })).toBe(
      `${slots} have no primary, and a:7001 was not elected; the missing primary may have newer data; bring it back, or give that data up with ${takeover}`,
    );
    expect(next({ ...emptied, a: "X Z", c: "silent -" })).toBe(
      "let c replace the lost box of the same name",
    );
  });

  test("lost slots are named, with what the operator can do", () => {
    expect(next({ ...emptied, a: "X -" })).toBe(
      `no answering node has a copy of ${slots}; if the missing data is lost for good, atoll recover brings those slots back empty`,
    );
  });

  test("no such advice is given at once while a box may return", () => {
    expect(next({ ...usual, c: "silent Z y" })).toBe(electing);
    expect(next({ ...usual, a: "X -", c: "silent Z y" })).toBe(
      `no answering node has a copy of ${slots}`,
    );
  });

  test("a replica without keys is emptied once its primary is given up", () => {
    const nodes = { "c:7000": { id: "new", slots: [], hasKeys: false } };
    const site = { abandoned: ["Z"] };
    expect(next({ ...usual, a: "X z?" }, { nodes, site })).toBe("empty the spare replica a:7001");
    expect(next({ ...usual, a: "X z?" }, { nodes })).toContain("those slots back empty");
    expect(next(usual, { nodes, site, overdue })).toContain("atoll recover promotes it");
  });

  test("slots without an owner go to the smallest primary, if no node knows one", () => {
    const nodes = { all: { unowned }, "c:7000": { slots: [] } };
    expect(next(usual, { nodes })).toBe("give a:7000 5461 slots that have no owner");
    expect(next(usual, { nodes: { ...nodes, "b:7001": { unowned: [] } } })).not.toContain("give");
    expect(next({ ...usual, d: "silent -" }, { nodes })).not.toContain("give");
  });

  test("a founding continues by itself only while no client has written", () => {
    const boxes = { ...emptied, a: "X -" };
    const site = { wasWhole: false };
    const nodes = { all: { hasKeys: false } };
    expect(next(boxes, { site, nodes })).toBe("let c replace the lost box of the same name");
    expect(next(boxes, { site })).toContain("those slots back empty");
  });

  test("during the founding the boxes take their own slots", () => {
    const details = { site: { wasWhole: false }, nodes: { all: { unowned } } };
    expect(next({ a: "- -", b: "- -", c: "- -" }, details)).toBe(
      "the boxes are claiming their initial slots",
    );
  });
});

test("while copies differ, a missing replica is added, but no copy or slot is moved", () => {
  const nodes = { "a:7000": { comparison: { isOn: true, nodeCount: 2, differs: true } } };
  expect(next({ ...usual, d: "- -" }, { nodes })).toContain("the copies of a:7000 differ");
  const lacking = { ...usual, b: "Y -" };
  expect(next(lacking, { nodes })).toEqual(next(lacking));
});
