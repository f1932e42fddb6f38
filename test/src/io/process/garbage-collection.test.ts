import { expect, spyOn, test } from "bun:test";
import {
  GarbageWatch,
  IdleGarbage,
  TrafficGarbage,
} from "../../../../src/io/process/garbage-collection.ts";

test("garbage is collected after each 5000 connections", () => {
  using collect = spyOn(Bun, "gc").mockImplementation(() => undefined);
  let connections = 0;
  const watch = new GarbageWatch(() => connections);
  const collections = [4999, 5000, 5000, 9999, 10_000].map((count) => {
    connections = count;
    watch.check();
    return collect.mock.calls.length;
  });
  expect(collections).toEqual([0, 1, 1, 1, 2]);
});

test("traffic has young objects collected after 8 MB, and all after 64 MB of buffers", () => {
  const done: string[] = [];
  using _ = spyOn(Bun, "gc").mockImplementation(() => void done.push("all"));
  const due: (() => void)[] = [];
  const garbage = new TrafficGarbage(
    (action) => due.push(action),
    () => done.push("young"),
  );
  const turn = (...megabytes: [number, number][]) => {
    for (const [all, buffers] of megabytes) garbage.add(all * 2 ** 20, buffers * 2 ** 20);
    for (const action of due.splice(0)) action();
    return done.splice(0);
  };
  expect(turn([7, 0])).toEqual([]);
  expect(turn([1, 0], [63, 63])).toEqual(["young"]);
  expect(turn([8, 1])).toEqual(["all"]);
  expect(turn([8, 1])).toEqual(["young"]);
});

test("a process with little work collects at intervals, and one without work never", () => {
  const done: string[] = [];
  using _ = spyOn(Bun, "gc").mockImplementation(() => void done.push("all"));
  const garbage = new IdleGarbage({ youngEveryMs: 2, allEveryMs: 6 }, () => done.push("young"));
  for (let nowMs = 0; nowMs < 100; nowMs++) garbage.check(Math.min(nowMs, 8), nowMs);
  expect(done).toEqual(["young", "young", "all", "young"]);
});

test("little work waits for more before its garbage is collected", () => {
  let collections = 0;
  const garbage = new IdleGarbage(
    { youngEveryMs: 10, allEveryMs: 1000, workMin: 500 },
    () => void collections++,
  );
  const counts = [499, 500, 999].map((work, at) => {
    garbage.check(work, 100 * (at + 1));
    return collections;
  });
  expect(counts).toEqual([0, 1, 1]);
});
