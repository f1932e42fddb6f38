import { expect, test } from "bun:test";
import { judgeSite } from "../../../../src/deployment/sites/row.ts";
import { healthOf } from "../../../../src/keeper/health.ts";
import { Judge } from "../../../../src/keeper/judge.ts";
import { planMemory } from "../../../../src/keeper/memory-plan.ts";
import { megabyte, next, surveyOf } from "../sites.ts";

const small = { site: { shape: { shards: 1 }, small: { boxId: "a", shards: 1 } } };

test.each([
  [{ a: "X" }, "healthy one-box"],
  [{ a: "X", b: "witness -" }, "healthy one-box"],
  [{ a: "X", b: "x" }, "healthy one-voter"],
  [{ a: "X", b: "x?" }, "at-risk replica-behind one-voter"],
  [{ a: "X", b: "silent x" }, "at-risk box-silent one-voter"],
  [{ a: "x", b: "X" }, "at-risk primary-away one-voter"],
  [{ a: "X", b: "x", c: "x" }, "at-risk failover-pending one-voter"],
  [{ b: "x", a: "silent X", c: "x" }, "down voter-missing box-silent one-voter"],
])("%j is %s", (boxes, wanted) => {
  const { level, causes, notes } = healthOf(surveyOf(boxes, small));
  expect([level, ...[...causes, ...notes].map(({ code }) => code)].join(" ")).toBe(wanted);
});

test.each([
  [{ a: "x", b: "X" }, "let a:7000 take over from b:7000"],
  [{ a: "restart X", b: "silent x" }, "restart a"],
  [{ a: "X", b: "leaving x" }, "empty the spare replica b:7000"],
  [{ a: "X", b: "leaving -" }, "let b leave"],
])("the next step of %j is to %s", (boxes, step) => {
  expect(next(boxes, small)).toBe(step);
});

test("a paused keeper restarts the first box while the second is off", () => {
  const nodes = { "a:7000": { isPaused: true } };
  const survey = surveyOf({ a: "restart X", b: "silent x" }, { ...small, nodes });
  const judge = new Judge(0);
  expect(judge.judge(survey, healthOf(survey), 0).due?.text).toBe("restart a");
  expect(judge.isPaused).toBe(true);
});

test("a smaller second box lowers the limit only if it can hold the data", () => {
  const withSecond = (megabytes) => {
    const box = (size) => ({ memory: { totalBytes: size * megabyte, swapBytes: 0 } });
    return surveyOf({ a: "X", b: "-" }, { ...small, boxes: { a: box(2048), b: box(megabytes) } });
  };
  const limitWith = (megabytes) => planMemory(withSecond(megabytes)).shards.get("X").limitBytes;
  expect(limitWith(512)).toBeLessThan(limitWith(2048));
  expect(limitWith(128)).toBe(limitWith(2048));
  expect(healthOf(withSecond(128)).causes[0].code).toBe("box-too-small");
});

test("a centre lists a small site as ok, and says that it is small", () => {
  const health = { verdict: "healthy", causes: [], small: "one-box", release: "0.5.0" };
  const report = { periodMs: 1000, state: "current", reason: "", lagSeconds: 0, health };
  expect(judgeSite("shop:", { report, heardAtMs: 0 }, 0)).toMatchObject({
    status: "ok",
    small: "one-box",
    text: expect.stringContaining("small by choice"),
  });
});

test("the note asks for a third box only until one joins", () => {
  const remediesOf = (boxes) => healthOf(surveyOf(boxes, small)).notes[0].remedies;
  expect(remediesOf({ a: "X", b: "x" })).toMatchObject([{ code: "join-third-box" }]);
  expect(remediesOf({ a: "X", b: "x", c: "-" })).toEqual([]);
});

test("a single box that is almost full is at risk, unless it evicts keys", () => {
  const causesOf = (evicts) => {
    const all = { usedBytes: 995 * megabyte, limitBytes: 1000 * megabyte, evicts };
    return healthOf(surveyOf({ a: "X" }, { ...small, nodes: { all } })).causes;
  };
  expect(causesOf(false)).toMatchObject([{ code: "almost-full" }]);
  expect(causesOf(true)).toEqual([]);
});
