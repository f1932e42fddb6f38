import { expect, test } from "bun:test";
import { usualCause } from "../../../src/health/cause.ts";
import { dismissal } from "../../../src/keeper/dismissal.ts";
import { durablePlanOf } from "../../../src/keeper/durable.ts";
import { searchSite } from "../../../src/keeper/founding.ts";
import { healthOf } from "../../../src/keeper/health.ts";
import { Watch } from "../../../src/keeper/watch.ts";
import { answer, answersOf, emptyReport, member, next, surveyOf } from "./sites.ts";

const three = { a: "X", b: "x", c: "x" };
const ids = ["X", "b0", "c0"];
const site = { shape: { shards: 1 }, isDurable: true };
const stalled = {
  state: "refusing",
  currentIds: [],
  causes: [usualCause("durable-late", { nodes: "b" })],
};
const tight = { memberIds: [...ids, "lost"] };

/** `facts` are those of the primary. */
function durable(facts = {}, nodes = {}) {
  const none = { state: "none", memberIds: ids, currentIds: [], trouble: "", waitUs: 0 };
  const primary = { ...none, state: "confirming", currentIds: ids, ...facts };
  return { site, nodes: { all: { durable: none }, "a:7000": { durable: primary }, ...nodes } };
}

test("founders must agree", () => {
  const reports = [..."abc"].map((id) => emptyReport(id, { wantsDurable: id !== "c" }));
  const answers = reports.map((report) => answer(report));
  expect(searchSite(reports[0], answers).text).toBe("this box has --durable, but c does not");
});

test.each([
  [{ isWitness: true }, site, "must run release 0.6.0"],
  [{ lacksLog: true }, site, "appendonly"],
  [{ wantsDurable: true }, { shape: { shards: 1 } }, "atoll durable"],
  [{ wantsDurable: true }, {}, "without --durable, and switch the site with atoll durable"],
])("a box with %j does not join", (own, site, text) => {
  expect(searchSite(emptyReport("d", own), answersOf(three, { site })).text).toContain(text);
});

function planOf(boxes, more, soleVoterIds) {
  const members = Object.entries(boxes).map(([id, text]) =>
    member(id, { voterId: `${id}0`, isWitness: text.includes("witness") }),
  );
  const details = { site: { ...site, members, modeVersion: 1, ...more } };
  return durablePlanOf(surveyOf(boxes, details), soleVoterIds);
}

test("each box votes, and only a site with fewer than three copies may confirm on one disk", () => {
  const voterIds = ["a0", "b0", "c0"];
  const plan = { voterIds, membersMin: 3, hasReplicas: true };
  expect(planOf(three)).toEqual(plan);
  expect(planOf({ ...three, c: "x silent" })).toEqual(plan);
  expect(planOf({ ...three, c: "- witness" })).toEqual({ ...plan, membersMin: 1 });
  expect(planOf(three, { shape: { shards: 3, replicas: 0 } }).hasReplicas).toBeUndefined();
  expect(planOf(three, { shape: { shards: 1, replicas: 1 } }).membersMin).toBe(1);
  expect(planOf({ a: "X", b: "x" }, {}, ["a0"])).toEqual({ voterIds: ["a0"], membersMin: 1 });
});

test("only a site that is durable by default plans reads under a lease", () => {
  expect(planOf(three, { isDurableByDefault: true }).hasLeaseReads).toBe(true);
  expect(planOf(three).hasLeaseReads).toBeUndefined();
});

test("the survivors of a recovery get no plan, and a site in an upgrade no voters", () => {
  expect(planOf({ a: "X", b: "x" })).toBeUndefined();
  expect(planOf(three, { modeVersion: undefined })).toEqual({ membersMin: 3 });
});

test("the only copy of a site without replicas may restart", () => {
  const details = durable({ memberIds: ["X"], currentIds: ["X"] });
  const bare = { ...details, site: { ...site, shape: { shards: 1, replicas: 0 } } };
  expect(next({ a: "X restart", b: "-", c: "-" }, bare)).toBe("restart a");
});

test("one of two members may restart", () => {
  const two = { memberIds: ["X", "b0"], currentIds: ["X", "b0"] };
  expect(next({ a: "X", b: "x restart", c: "- witness" }, durable(two))).toBe("restart b");
});

test.each([
  ["healthy", "", durable()],
  [
    "at-risk",
    "c:7000 is not running in durable mode",
    durable({}, { "c:7000": { durable: undefined } }),
  ],
  ["at-risk", "c:7000 holds no current copy", durable({ currentIds: ["X", "b0"] })],
  ["at-risk", "too few copies would be left", durable(tight)],
  ["down", "confirms no writes; the last writes are not on enough disks", durable(stalled)],
])("the verdict: %s %s", (level, reason, details) => {
  expect(healthOf(surveyOf(three, details))).toMatchObject({
    level,
    reason: expect.stringContaining(reason),
  });
});

test("a primary without a majority gets its second replica at once, and neither is overdue", () => {
  const boxes = { a: "X", b: "x?", c: "-" };
  for (const more of [{}, { d: "- silent" }])
    expect(next({ ...boxes, ...more }, durable(stalled))).toBe("make c:7000 a replica of a:7000");
  expect(next(three, durable(stalled))).toBe("a:7000 confirms no writes yet");
  const watch = new Watch(1);
  for (const nowMs of [0, 1e6]) watch.observe(surveyOf(boxes, durable(stalled)), [], nowMs);
  expect(watch.overdue.size).toBe(0);
});

test("damaged files are set aside only while writes are confirmed, or after LOSE-DATA", () => {
  const absent = [{ port: 7000, reason: "down", damage: { reason: "", command: "check-aof" } }];
  const step = (facts) =>
    next({ ...three, c: "down" }, { ...durable(facts), boxes: { c: { absent } } });
  expect(step({})).toContain("aside");
  // A second copy on that box would make it a majority.
  expect(step(stalled)).toBeUndefined();
  expect(step({ ...stalled, memberIds: [] })).toContain("aside");
  const survey = surveyOf(
    { ...three, c: "down" },
    { ...durable(stalled), boxes: { c: { absent } } },
  );
  expect(healthOf(survey).reason).toEndWith("on c, run check-aof");
});

test("a box that the majority needs does not restart", () => {
  const boxes = { ...three, b: "x restart" };
  expect(next(boxes, durable())).toBe("restart b");
  expect(next(boxes, durable(tight))).toContain("will restart once");
});

test("a box that may have the last writes is given up only with --lose-data", () => {
  const survey = surveyOf({ ...three, c: "x silent", d: "-" }, durable(stalled));
  expect([false, true].map((loses) => dismissal(survey, "c", loses).kind)).toEqual([
    "refused",
    "granted",
  ]);
  const orphaned = surveyOf({ b: "x?", a: "X silent", c: "-", d: "-" }, durable());
  expect(dismissal(orphaned, "a", true).reason).toContain("run atoll recover");
});
