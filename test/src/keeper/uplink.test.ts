import { expect, test } from "bun:test";
import { cause } from "../../../src/health/cause.ts";
import { UplinkDuty } from "../../../src/keeper/uplink.ts";
import { statusOf } from "../../support/tools/uplink-status.ts";
import { type Boxes, surveyOf, usual } from "./sites.ts";

function threeBoxes(having = "abc") {
  const all = { a: new UplinkDuty(), b: new UplinkDuty(), c: new UplinkDuty() };
  for (const id of having) all[id].follow(true);
  /** Returns the tasks. All look at the same moment; a silent box hears nobody. */
  const round = (seconds: number, changes: Boxes = {}, staleId = ""): string => {
    const site = { ...usual, ...changes };
    const boxes = Object.fromEntries(
      [..."abc"].map((id) => [id, { uplink: all[id].report, isStale: id === staleId }]),
    );
    const running = [..."abc"].filter((id) => !site[id].includes("silent") && id !== staleId);
    for (const id of running)
      all[id].round(surveyOf({ [id]: "", ...site }, { boxes }), seconds * 1000);
    return running.flatMap((id) => (all[id].task ? `${id} ${all[id].task}` : [])).join();
  };
  return { ...all, round };
}

/** "a" runs the tool, which has reported this state in the tenth second. */
function siteWith(state, changes: Boxes = {}) {
  const site = threeBoxes();
  site.round(0);
  site.round(5);
  site.a.onStatus(statusOf(state), 10_000);
  site.round(10, changes);
  return site;
}

const gone = { a: "X z silent" };

const refusal = (error) => cause("uplink-misconfigured", { error });

test("the lowest ID takes the uplink after a wait, another when it is gone, and that one keeps it", () => {
  const { round, a } = threeBoxes();
  expect([round(0), round(4), round(5), round(6)]).toEqual(["", "", "a run", "a run"]);
  expect([round(7, gone), round(11, gone), round(12, gone)]).toEqual(["", "", "b run"]);
  a.follow(false);
  a.follow(true);
  expect([round(13), round(60), a.runner]).toEqual(["b run", "b run", "b"]);
});

test("a short silence moves nothing, and of two claims one stays", () => {
  const { round } = siteWith("current");
  expect([round(11, gone), round(15), round(16, gone), round(20)]).toEqual([
    "",
    "a run",
    "",
    "a run",
  ]);
  round(21, gone);
  expect([round(26, gone), round(27)]).toEqual(["b run", "a run"]);
});

test("a box that is held up loses the uplink", () => {
  const { round } = siteWith("current");
  expect([round(11, {}, "a"), round(16, {}, "a")]).toEqual(["", "b run"]);
});

test("a witness and a box without the uplink's settings do not run it; the witness knows how it goes", () => {
  const { round, b, c } = threeBoxes("bc");
  const site = { b: "- witness" };
  expect([round(0, site), round(5, site)]).toEqual(["", "c run"]);
  c.onStatus(statusOf("offline"), 5000);
  expect([round(6, site), round(66, site)]).toEqual(["c run", "c run"]);
  expect(b.statusAt(6000)).toEqual(statusOf("offline"));
});

test("while the centre is down, the others try it every five minutes", () => {
  const { round, a, b, c } = siteWith("offline");
  expect([round(69), round(70)]).toEqual(["a run", "a run,b check,c check"]);
  for (const box of [b, c]) box.onEnded(false, refusal("refused"), 71_000);
  expect([round(370), round(371)]).toEqual(["a run", "a run,b check,c check"]);
  b.onEnded(true, refusal(""), 372_000);
  a.onStatus(statusOf("behind"), 400_000);
  expect([round(400), round(500)]).toEqual(["a run", "a run"]);
  a.onStatus(statusOf("offline"), 501_000);
  expect([round(501), round(560)]).toEqual(["a run", "a run"]);
});

test("a box with a better line takes over, and gets the whole time to connect", () => {
  const { round, b, c } = siteWith("offline");
  round(70);
  b.onEnded(false, refusal("refused"), 70_000);
  c.onEnded(true, refusal(""), 70_000);
  expect([round(114), round(115), round(116)]).toEqual(["a run", "a run,c run", "c run"]);
  c.onStatus(statusOf("offline", { reason: "again" }), 117_000);
  expect([round(117), round(176), round(177)]).toEqual(["c run", "c run", "a check,b check,c run"]);
});

test("keys that fail are no reason to move, but a box without nodes is", () => {
  expect(siteWith("failing").round(900)).toBe("a run");
  const empty = { a: "down down" };
  expect(siteWith("failing", empty).round(70, empty)).toBe("a run,b check,c check");
});

test("a tool that dies starts again after growing pauses, and the others try at once", () => {
  const { round, a, b } = siteWith("current");
  a.onEnded(false, refusal("no such file"), 10_000);
  expect(round(10)).toBe("b check,c check");
  expect(b.statusAt(10_000)).toEqual(
    statusOf("stopped", { reason: "no such file", causes: [refusal("no such file")] }),
  );
  let second = 10;
  const pause = (): number => {
    const from = second;
    while (!round(second).includes("a run")) second++;
    return second - from;
  };
  const pauses = Array.from({ length: 8 }, () => {
    const seconds = pause();
    a.onEnded(false, refusal("no such file"), second * 1000);
    return seconds;
  });
  expect(pauses).toEqual([1, 2, 4, 8, 16, 32, 60, 60]);
  expect(a.statusAt(second * 1000)).toMatchObject({ state_seconds: second - 10 });
  pause();
  second += 3600;
  a.onEnded(false, refusal("killed"), second * 1000);
  expect(pause()).toBe(1);
});

test("reports change only with the status, which ages on each box", () => {
  const { round, a, b } = siteWith("behind");
  const before = structuredClone([a.report, b.report]);
  round(30);
  expect([a.report, b.report]).toEqual(before);
  expect(b.statusAt(30_000)).toMatchObject({ state: "behind", state_seconds: 20 });
  expect(b.statusAt(70_000)).toMatchObject({ state: "stopped" });
});

test("new settings leave the uplink with its box, and their removal ends it", () => {
  const { round, a, b, c } = siteWith("current");
  a.follow(true);
  expect(round(11)).toBe("a run");
  for (const box of [a, b, c]) box.follow(false);
  expect([round(12), round(60), a.report, b.statusAt(60_000)]).toEqual([
    "",
    "",
    undefined,
    undefined,
  ]);
});

test("a new tool continues the ages of an outage, until it sends", () => {
  const { round, a, b } = siteWith("offline");
  const told = (state, figures) => ({ ...statusOf(state), waiting: 5, sent: 0, ...figures });
  a.onStatus(told("offline", { state_seconds: 4000, lag_seconds: 3900 }), 11_000);
  for (const second of [11, 12, 17]) round(second, second > 11 ? gone : {});
  b.onStatus(told("offline", {}), 21_000);
  expect(b.statusAt(21_000)).toMatchObject({ state_seconds: 4010, lag_seconds: 3910 });
  b.onEnded(false, refusal("killed"), 21_500);
  for (let ms = 22_000; ms <= 31_000; ms += 500) b.onStatus(told("offline", { waiting: ms }), ms);
  expect(b.statusAt(31_000)).toMatchObject({ state_seconds: 4020, lag_seconds: 3920 });
  b.onStatus(told("behind", { sent: 1, lag_seconds: 2 }), 32_000);
  expect(b.statusAt(32_000)).toMatchObject({ state_seconds: 0, lag_seconds: 2 });
});

test("the uplink of a silent box counts as stopped until that box or its successor reports", () => {
  const { round, b } = siteWith("current");
  const stateAt = (second, changes) => {
    round(second, changes);
    return b.statusAt(second * 1000).state;
  };
  expect([stateAt(11, gone), stateAt(12, {})]).toEqual(["stopped", "current"]);
  for (const second of [13, 18, 19]) expect(stateAt(second, gone)).toBe("stopped");
  b.onStatus(statusOf("current"), 20_000);
  expect(stateAt(20, gone)).toBe("current");
});
