import { expect, test } from "bun:test";
import { Watch } from "../../../src/keeper/watch.ts";
import { surveyOf, usual } from "./sites.ts";

/** With a node timeout of one second. Returns how many seconds it takes until `isDone`, or undefined after 200. */
function watcher() {
  const watch = new Watch(1000);
  let seconds = 0;
  const time = (isDone, boxes, details = {}, failedIds = []) => {
    const survey = surveyOf(boxes, details);
    for (let passed = 0; passed < 200; passed++) {
      watch.observe(survey, failedIds, 1000 * seconds++);
      if (isDone(watch)) return passed;
    }
    return undefined;
  };
  return time;
}

const isOverdue = (key) => (watch) => watch.overdue.has(key);
const once = () => true;
const isTrusted = (watch) => watch.doubtedIds.length === 0;
const behind = { ...usual, b: "Y x?" };
const away = { ...usual, c: "silent Z y" };

test.each([
  ["a replica that does not catch up", "b 7001", behind, {}, 12],
  ["the replica of a new shard", "b 7002", { ...usual, a: "X z W=0", b: "Y x w?" }, {}, 12],
  ["a transfer", "b 7001", behind, { nodes: { all: { isTransferring: true } } }, 120],
  ["a node that loads", "b 7001", { ...usual, b: "Y loading" }, {}, 120],
  ["a broken link", "cut", usual, { boxes: { b: { silentIds: ["c"] } } }, 1],
  ["an election", "election", away, {}, 3],
])("the wait for %s ends", (_, key, boxes, details, seconds) => {
  const time = watcher();
  expect(time(isOverdue(key), boxes, details)).toBe(seconds);
  expect(time((watch) => watch.overdue.size === 0, usual)).toBe(0);
});

test("a box that keeps failing is doubted longer each time, until it has run for long", () => {
  const time = watcher();
  const fallAndReturn = () => {
    time(once, usual);
    time(once, away, {}, ["Z"]);
    return time(isTrusted, usual);
  };
  expect(Array.from({ length: 7 }, fallAndReturn)).toEqual([0, 4, 8, 16, 32, 64, 64]);
  time(() => false, usual);
  expect(fallAndReturn()).toBe(0);
});

test("a disk that fills again and again counts, too", () => {
  const time = watcher();
  const waits = [0, 1, 2].map(() => {
    time(once, usual, { boxes: { c: { diskTrouble: "has a full disk" } } });
    return time(isTrusted, usual);
  });
  expect(waits).toEqual([0, 4, 8]);
});

test.each([
  ["that hands over before it stops", away, []],
  ["that only seems to fail to a box which is cut off", { ...away, b: "silent Y x" }, ["Y", "Z"]],
])("a box %s is not doubted", (_, boxes, failedIds) => {
  const time = watcher();
  for (let count = 0; count < 3; count++) {
    time(once, boxes, {}, failedIds);
    expect(time(isTrusted, usual)).toBe(0);
  }
});
