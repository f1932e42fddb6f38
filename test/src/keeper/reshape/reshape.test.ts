import { expect, test } from "bun:test";
import { nodeDataBytes } from "../../../../build/reference/limits.ts";
import { decide } from "../../../../src/keeper/decide.ts";
import { searchSite } from "../../../../src/keeper/founding.ts";
import { removalProblem, staying } from "../../../../src/keeper/membership.ts";
import { planMemory } from "../../../../src/keeper/memory-plan.ts";
import { outdatedOptionsText } from "../../../../src/keeper/reshape/record.ts";
import { rehearse } from "../../../../src/keeper/reshape/rehearsal.ts";
import { requestReshape, shapeStatus } from "../../../../src/keeper/reshape/request.ts";
import { advanceReshaping } from "../../../../src/keeper/reshape/stages.ts";
import { reshapingLines } from "../../../../src/keeper/reshape/texts.ts";
import { mergeSites } from "../../../../src/keeper/site.ts";
import { answersOf, emptyReport, megabyte, siteOf, surveyOf, usual } from "../sites.ts";

const single = { a: "X", b: "x", c: "x" };
const facts = { hasVote: true, voterCount: 3, keepsVoters: true, configuredBytes: 0 };

function change(stage, target, more = {}) {
  return { version: 1, boxId: "a", stage, target, replicasMin: 1, voterlessIds: [], ...more };
}

/** Boxes of 512 MB, on which each shard has this many megabytes. `box` describes the box "b". */
function survey(boxes, size, { site = {}, box = {}, node = {}, nodeFacts = {}, member = {} } = {}) {
  const ids = Object.keys(boxes);
  const report = { memory: { totalBytes: 512 * megabyte, swapBytes: 0 }, nodeCountMax: 10 };
  const members = siteOf(boxes).members.map((each) => ({ ...each, voterId: each.id, ...member }));
  const currentIds = ids.flatMap((id) => [0, 1, 2].map((index) => id + index));
  const all = { usedBytes: size * megabyte, site: { ...facts, currentIds, ...nodeFacts }, ...node };
  return surveyOf(boxes, {
    site: { shape: boxes === single ? { shards: 1 } : {}, members, ...site },
    boxes: Object.fromEntries(ids.map((id) => [id, { ...report, ...(id === "b" && box) }])),
    nodes: { all },
  });
}

const ask = (seen, wanted) => requestReshape(seen, seen.site, wanted);
const inMegabytes = (bytes) => Math.round(bytes / megabyte);

test("half-full boxes get from one shard to three", () => {
  const { preview } = ask(survey(single, 166), { shards: 3 });
  expect(preview.present).toEqual({ shards: 1, replicas: 2 });
  expect(preview.target).toEqual({ shards: 3, replicas: 1 });
  expect([preview.capacityAfterBytes, preview.movedBytes].map(inMegabytes)).toEqual([461, 111]);
});

test.each([5, 77])("three shards of %d MB end as one, on the first port of each box", (size) => {
  const start = survey(usual, size);
  const { end } = rehearse(start, ask(start, { shards: 1 }).site);
  expect(end.nodes.map(({ port }) => port)).toEqual([7000, 7000, 7000]);
  expect(end.owners.map(({ limitBytes }) => inMegabytes(limitBytes))).toEqual([333]);
});

test("the shard on the lowest ports remains", () => {
  const start = survey({ a: "X z y", b: "x Y z", c: "x y Z" }, 55, {
    site: { shape: { replicas: 2 } },
  });
  expect(rehearse(start, ask(start, { shards: 1 }).site).end.nodes).toHaveLength(3);
});

test("the present target changes nothing", () => {
  const start = survey(usual, 10);
  expect(ask(start, { shards: 3 }).site).toBe(start.site);
});

test.each([
  ["has enough memory", single, 310, { shards: 3 }, {}],
  ["has too little memory", usual, 120, { shards: 1 }, {}],
  ["has too little memory", usual, 120, { shards: 1 }, { node: { evicts: true } }],
  ["the maxmemory of", usual, 50, { shards: 1 }, { nodeFacts: { configuredBytes: 1e8 } }],
  ["b has too little disk space", usual, 50, { shards: 1 }, { box: { diskFreeBytes: 1e8 } }],
  ["b has ports for only 1", single, 10, { shards: 3 }, { box: { nodeCountMax: 1 } }],
  ["must answer", { ...usual, c: "Z y silent" }, 10, { shards: 1 }, {}],
  ["c is leaving", { ...usual, c: "Z y leaving" }, 10, { shards: 1 }, {}],
  ["is paused", usual, 10, { shards: 1 }, { node: { isPaused: true } }],
  ["about the voters", single, 10, { shards: 3 }, { nodeFacts: { voterCount: 4 } }],
  [
    "memory for 2 nodes",
    single,
    1,
    { shards: 3 },
    { box: { memory: { totalBytes: 1e8, swapBytes: 0 } } },
  ],
  ["needs 4 boxes", single, 10, { replicas: 3 }, {}],
  ["must run release 0.6.0", single, 10, { replicas: 1 }, { site: { isDurable: true } }],
])("a refusal says: %s", (text, boxes, size, wanted, details) => {
  expect(ask(survey(boxes, size, details), wanted).reason).toContain(text);
});

test("two changes merge alike in both orders, and no box loses its vote", () => {
  const one = siteOf(usual, { reshaping: change("slots", { shards: 1 }), shape: { shards: 1 } });
  const reshaping = change("proposed", { shards: 5 }, { boxId: "b", voterlessIds: ["c"] });
  const other = siteOf(usual, { reshaping });
  const merged = mergeSites(one, other);
  expect(merged).toEqual({ ...other, reshaping: { ...reshaping, voterlessIds: [] } });
  expect(mergeSites(other, one)).toEqual(merged);
  expect(mergeSites(merged, siteOf(usual))).toBe(merged);
});

test("a proposal waits until all have stored it", () => {
  const site = { reshaping: change("proposed", { shards: 3 }) };
  const next = (details) => advanceReshaping(survey(single, 10, { site, ...details }));
  expect(next({}).shape).toEqual({ shards: 3, replicas: 1 });
  expect(next({ box: { site: siteOf(single) } })).toBeUndefined();
  expect(next({ box: { shared: { isUnsaved: true } } })).toBeUndefined();
  expect(next({ nodeFacts: { keepsVoters: false } })).toBeUndefined();
});

test("a durable site may get several shards", () => {
  const site = { isDurable: true, modeVersion: 1 };
  expect(ask(survey(single, 10, { site }), { shards: 3 }).kind).toBe("granted");
});

const shrinking = { shape: { shards: 1, replicas: 1 }, reshaping: change("slots", { shards: 1 }) };

test("the status counts the slots that are left", () => {
  const seen = survey({ a: "X z", b: "Y=100 x", c: "Z=200 y" }, 10, { site: shrinking });
  expect(shapeStatus(seen, seen.site).reshaping.slotsLeft).toBe(300);
  const lines = reshapingLines(shapeStatus(seen, seen.site).reshaping);
  expect(lines.join()).toMatch(/to 1 shard.*300.*old numbers/);
});

test("a silent box limits the shards that it has recorded", () => {
  const limitWith = (heldSlots) => {
    const member = { heldSlots, memoryBytes: 256 * megabyte };
    const seen = survey({ a: "X", b: "x", c: "x silent" }, 10, { site: shrinking, member });
    return inMegabytes(planMemory(seen).shards.get("X").limitBytes);
  };
  expect([limitWith([]), limitWith([0])]).toEqual([333, 102]);
});

test("idle nodes that cannot stop lower the limit", () => {
  const site = { shape: { shards: 1 }, reshaping: change("done", { shards: 1 }) };
  const seen = survey({ ...single, c: "- - x" }, 10, { site });
  expect(inMegabytes(planMemory(seen).shards.get("X").limitBytes)).toBe(304);
});

test("only a cache keeps moving slots once it is full", () => {
  const kindWith = (evicts) =>
    decide(survey(usual, 153, { site: shrinking, node: { evicts, limitBytes: 153 * megabyte } }))
      .kind;
  expect([kindWith(false), kindWith(true)]).toEqual(["wait", "task"]);
});

test("a box joins with the old options", () => {
  const own = emptyReport("d", { shape: { shards: 3 } });
  const { site } = searchSite(own, answersOf(usual, { site: shrinking }));
  expect(outdatedOptionsText(site, own.shape)).toContain("ignores its options --shards 3");
  expect(outdatedOptionsText(site, {})).toBeUndefined();
});

test("the plan says what cannot be taken back", () => {
  const planOf = (site) => ask(survey(usual, 10, { site }), { shards: 1 }).preview;
  expect(planOf({})).toMatchObject({ replacesDefault: true, isUnderWay: false });
  expect(planOf(shrinking)).toMatchObject({
    replacesDefault: false,
    isUnderWay: true,
  });
});

test("a reshaped site can do without its fourth box", () => {
  const four = (d, shape) =>
    survey({ ...usual, d }, 10, { site: { shape, reshaping: change("slots", shape) } });
  expect(removalProblem(four("- silent", { shards: 4 }), "d")).toBeUndefined();
  expect(removalProblem(four("- silent", { replicas: 3 }), "d")).toBeUndefined();
  expect(removalProblem(four("-", { replicas: 3 }), "d")).toContain("needs 4 boxes");
  expect(removalProblem(four("-", { shards: 4 }), "c", "d")).toContain("three boxes");
  expect(staying(four("- leaving", { shards: 4 }))).toHaveLength(3);
});

test("no box gets a vote while the durable mode begins", () => {
  const reshaping = change("proposed", { shards: 1 }, { voterlessIds: ["d"] });
  const next = (isDurable) =>
    advanceReshaping(survey({ ...single, d: "-" }, 10, { site: { reshaping, isDurable } }));
  expect(next(false).reshaping.voterlessIds).toEqual([]);
  expect(next(true)).toBeUndefined();
});

test("a last box reports its change as postponed, with the target that was chosen", () => {
  const seen = survey({ a: "X Y" }, 10, {
    site: { ...shrinking, small: { boxId: "a", shards: 2 } },
  });
  expect(reshapingLines(shapeStatus(seen, seen.site).reshaping)).toEqual([
    expect.stringContaining("1 shard with 2 replicas is postponed"),
  ]);
});

test("on large boxes, the plan promises what a node can hold", () => {
  const seen = survey(usual, 10);
  for (const { report } of seen.boxes) report.memory.totalBytes = 2 ** 36;
  const { capacityAfterBytes } = ask(seen, { shards: 1 }).preview;
  expect(capacityAfterBytes).toBeWithin(nodeDataBytes() - 2 * megabyte, nodeDataBytes());
});

test("only the number of shards from before an unfinished change is its way back", () => {
  const { reshaping } = ask(survey(usual, 10), { shards: 1 }).site;
  const again = (shards) => ask(survey(usual, 10, { site: { reshaping } }), { shards });
  expect([3, 6].map((shards) => again(shards).preview.isWayBack)).toEqual([true, false]);
  expect(again(6).site.reshaping.formerShards).toBe(3);
});
