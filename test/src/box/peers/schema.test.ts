import { expect, test } from "bun:test";
import { boxListLengthMax, boxTextLengthMax } from "../../../../src/box/peers/limits.ts";
import { reportSchema, siteSchema } from "../../../../src/box/peers/schema.ts";
import { fullReport } from "./reports.ts";

const read = (changes) => reportSchema.safeParse(fullReport(changes)).data;
const { site, nodes } = fullReport();

test("every field passes, and optional ones may be missing", () => {
  expect(read({})).toEqual(fullReport());
  expect(siteSchema.parse(site)).toEqual(site);
  const { name, proposal, site: _, backs, doing, problem, ...bare } = fullReport({ shape: {} });
  expect(reportSchema.parse(bare)).toEqual(bare);
});

test("what a later release has added is ignored", () => {
  expect(
    read({ zone: "a", site: { ...site, motto: 1 }, nodes: [{ ...nodes[0], cores: 2 }] }),
  ).toEqual(fullReport());
  expect(read({ absent: [{ port: 1, reason: "asleep" }] }).absent).toEqual([
    { port: 1, reason: "down" },
  ]);
});

test("a sentence is cut, and loses its control characters", () => {
  expect(read({ doing: "a\x1b[2J\nb\u009bc\u202ed" }).doing).toBe("a_[2J_b__c___d");
  expect(read({ problem: "x".repeat(100_000) }).problem).toHaveLength(boxTextLengthMax);
});

test.each([
  ["a name with a control character", { name: "a\x1b:7000" }],
  ["a name that reverses the text", { list: ["a\u202e:7000"] }],
  ["an ID of two lines", { site: { ...site, id: "a\nb" } }],
  ["a long name", { name: "a".repeat(boxTextLengthMax + 1) }],
  ["a long list", { list: new Array(boxListLengthMax + 1).fill("a:1") }],
  ["a port that does not exist", { port: 65_536 }],
  ["a slot that does not exist", { nodes: [{ ...nodes[0], slots: [{ first: 0, last: 16_384 }] }] }],
  ["a reversed range", { nodes: [{ ...nodes[0], unowned: [{ first: 2, last: 1 }] }] }],
  ["a size that is no number", { freeBytes: Number.NaN }],
  ["a missing field", { wantsTurn: undefined }],
])("%s is refused", (_, changes) => {
  expect(read(changes)).toBeUndefined();
});

test("a status of the uplink that cannot be read does not silence its box", () => {
  const { standing: status } = fullReport().uplink;
  const uplinkWith = (changes) =>
    read({ uplink: { term: 1, standing: { ...status, ...changes } } }).uplink;
  expect(uplinkWith({ waiting: -1 })).toEqual({ term: 1 });
  expect(uplinkWith({ warnings: 2 }).standing.warnings).toBe(2);
  expect(uplinkWith({ state: "asleep" }).standing.state).toBe("failing");
});
