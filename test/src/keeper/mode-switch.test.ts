import { expect, test } from "bun:test";
import { decide } from "../../../src/keeper/decide.ts";
import { modeToTell, requestMode, withFirstMode } from "../../../src/keeper/mode-switch.ts";
import { mergeSites } from "../../../src/keeper/site.ts";
import { siteOf, surveyOf, usual } from "./sites.ts";

const three = { a: "X", b: "x", c: "x" };
const oneShard = { shape: { shards: 1 } };
const on = { ...oneShard, isDurable: true, modeVersion: 2 };
const off = { ...oneShard, modeVersion: 3 };
const durable = { state: "none", memberIds: [], currentIds: ["X", "b0", "c0"] };
const older = { boxes: { c: { release: "0.5.0" } } };

function ask(isDurable, boxes, details) {
  const survey = surveyOf({ ...three, ...boxes }, { site: oneShard, ...details });
  return requestMode(survey, survey.site, isDurable);
}

test("the later switch wins, and of two with one version that to durable writes", () => {
  const merged = (left, right) =>
    [
      mergeSites(siteOf(three, left), siteOf(three, right)),
      mergeSites(siteOf(three, right), siteOf(three, left)),
    ].map(({ isDurable }) => isDurable === true);
  expect(merged({}, { isDurable: true })).toEqual([true, true]);
  expect(merged(on, off)).toEqual([false, false]);
  expect(merged({ isDurable: true }, off)).toEqual([false, false]);
  expect(merged({ ...on, modeVersion: 3 }, off)).toEqual([true, true]);
});

test.each([
  ["granted", {}, {}],
  ["granted", { c: "- witness" }, {}],
  ["granted", { d: "-", e: "-" }, { site: { ...oneShard, reshaping: { stage: "done" } } }],
  ["granted", usual, { site: {} }],
  ["still arranging its shards", {}, { site: {} }],
  ["still arranging its shards", usual, { site: {}, nodes: { "b:7000": { isMoving: true } } }],
  ["c does not answer", { c: "x silent" }, {}],
  ["b has appendonly no", {}, { nodes: { "b:7000": { lacksLog: true } } }],
  ["all its replicas current", { c: "x?" }, {}],
  ["must run release 0.6.0", {}, older],
  ["c:7000 has not finished the previous switch", {}, { nodes: { "c:7000": { durable } } }],
])("the switch to durable writes: %s", (text, boxes, details) => {
  expect(ask(true, boxes, details).reason ?? "granted").toContain(text);
});

test("the switch back raises the version, and a repeated request changes nothing", () => {
  const details = { site: on, nodes: { all: { durable } } };
  expect(ask(false, {}, details).site).toMatchObject({ isDurable: undefined, modeVersion: 3 });
  expect(ask(true, { c: "x silent" }, details).site).toMatchObject(on);
  expect(ask(false, { c: "x silent" }, details).reason).toContain("must answer");
});

test("the switch back is refused while a shard confirms no writes", () => {
  const nodes = { all: { durable: { ...durable, state: "refusing", memberIds: ["b0"] } } };
  expect(ask(false, {}, { site: on, nodes }).reason).toContain("could lose its data");
});

const firstMode = (details, sharedText = "") =>
  withFirstMode(surveyOf(three, { site: oneShard, ...details }), sharedText);

test("a durable site of the previous release keeps its reads when all boxes are upgraded", () => {
  const site = { ...oneShard, isDurable: true };
  expect(firstMode({ site, ...older })).toBeUndefined();
  expect(firstMode({ site })).toEqual(siteOf(three, { ...site, modeVersion: 1 }));
});

test("any other site becomes durable by default", () => {
  expect(withFirstMode(surveyOf(usual), "").isDurable).toBe(true);
  expect(firstMode({}, "appendfsync always\nmaxmemory-policy volatile-lru\n")).toMatchObject({
    isDurable: true,
    isDurableByDefault: true,
    modeVersion: 1,
  });
});

const own = (name, value) => ({ boxes: { b: { ownSettings: [{ name, value }] } } });
test.each([
  ["a box has the previous release", older, ""],
  ["its slots are about to move", { site: {} }, ""],
  ["it was switched off", { site: off }, ""],
  ["a box sets appendfsync", own("appendfsync", "everysec"), ""],
  ["a box has no log", own("appendonly", "no"), ""],
  ["it is a cache", {}, "maxmemory 1gb\nmaxmemory-policy allkeys-lru\n"],
  ["it prefers old data to an outage", {}, "cluster-replica-validity-factor 0\n"],
  ["a node has such a setting", { nodes: { "c:7000": { site: { isAsynchronous: true } } } }, ""],
])("the default does not apply if %s", (_, details, sharedText) => {
  expect(firstMode(details, sharedText)).toBeUndefined();
});

test("a request for the present mode still overrides the default", () => {
  const byDefault = { ...on, modeVersion: 1, isDurableByDefault: true };
  expect(ask(true, {}, { site: byDefault, nodes: { all: { durable } } }).site).toMatchObject({
    isDurable: true,
    isDurableByDefault: undefined,
    modeVersion: 2,
  });
  const declined = ask(false, {}, {}).site;
  expect(mergeSites(siteOf(three, byDefault), declined).isDurable).toBeUndefined();
});

test("the primaries are switched last, in both directions", () => {
  const told = (site, nodes, boxes = three) => modeToTell(surveyOf(boxes, { site, nodes }));
  const primary = { "a:7000": { durable } };
  const halfway = { "b:7000": { durable } };
  expect(told(on, halfway)).toEqual({ isDurable: true, primariesKeepMode: true });
  expect(told(off, { ...primary, ...halfway })).toEqual({
    isDurable: false,
    primariesKeepMode: true,
  });
  expect(told(on, { ...halfway, "c:7000": { durable } })).toEqual({ isDurable: true });
  expect(told(off, primary)).toEqual({ isDurable: false });
  const replicas = Object.fromEntries([..."abc"].map((box) => [`${box}:7001`, { durable }]));
  expect(told({ ...on, shape: {} }, {}, usual).primariesKeepMode).toBe(true);
  expect(told({ ...on, shape: {} }, replicas, usual)).toEqual({ isDurable: true });
});

test("no node leaves the mode on the word of a box without the majority, or while slots move", () => {
  const alone = { b: "x", a: "X silent", c: "x silent" };
  expect(modeToTell(surveyOf(alone, { site: off }))).toEqual({});
  const nodes = { "a:7000": { durable, isMoving: true } };
  expect(modeToTell(surveyOf(three, { site: off, nodes }))).toEqual({});
});

test("no slots move until all nodes have the site's mode", () => {
  const uneven = { a: "X=100 z", b: "Y x", c: "Z y" };
  expect(decide(surveyOf(uneven)).action.kind).toBe("move");
  expect(decide(surveyOf(uneven, { site: { isDurable: true } })).text).toContain(
    "is changing the way",
  );
});
