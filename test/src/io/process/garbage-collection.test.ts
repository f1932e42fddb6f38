import { expect, mock, spyOn, test } from "bun:test";
import {
  GarbageWatch,
  GrowthGarbage,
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
  // A full node affords less.
  garbage.spareBytes = 4 * 2 ** 20;
  expect([turn([4, 3]), turn([12, 12])]).toEqual([["young"], ["all"]]);
});

const MB = 2 ** 20;

/** A process whose sizes the test sets. `run` checks once a second, and returns the seconds of the collections. */
function watchedProcess() {
  const use = { heapTotal: 5 * MB, rss: 50 * MB };
  const measure = mock(() => use);
  let seconds = 0;
  let young: number[] = [];
  const garbage = new GrowthGarbage(measure, () => young.push(seconds));
  const run = (count: number, isLight = true, spareBytes = Infinity) => {
    const all: number[] = [];
    young = [];
    using _ = spyOn(Bun, "gc").mockImplementation(() => void all.push(seconds));
    for (let left = count; left > 0; left--) garbage.check(1000 * ++seconds, isLight, spareBytes);
    return { young, all };
  };
  return { use, measure, run };
}

test("a process that does not grow collects ever more rarely, and measures every four seconds", () => {
  const { run, measure } = watchedProcess();
  expect(run(1100)).toEqual({ young: [1], all: [10, 42, 162, 462, 762, 1062] });
  measure.mockClear();
  run(100);
  expect(measure).toHaveBeenCalledTimes(25);
});

test.each(["heapTotal", "rss"])(
  "young objects are collected when %s has grown from its lowest value",
  (size) => {
    const { use, run } = watchedProcess();
    run(500);
    const collections = [0.125, 0.125, 0.125, -1, 0.25].map((megabytes) => {
      use[size] += megabytes * MB;
      return run(10).young.length;
    });
    expect(collections).toEqual([0, 1, 0, 0, 1]);
  },
);

test("growth that stays has all objects collected, at most twice a minute", () => {
  const { use, run } = watchedProcess();
  run(500);
  const collections = [0.5, 0.5, 1, 1, 0, 0].map((megabytes) => {
    use.rss += megabytes * MB;
    return run(12).all.length;
  });
  expect(collections).toEqual([0, 1, 0, 1, 0, 0]);
});

test("a heavy load has only young objects collected, and full collections follow it", () => {
  const { use, run } = watchedProcess();
  run(500);
  use.rss += 31 * MB;
  expect(run(500, false)).toEqual({ young: [502], all: [] });
  expect(run(200).all).toEqual([1001, 1033, 1153]);
});

test("old garbage is bounded under a heavy load that never ends", () => {
  const { use, run } = watchedProcess();
  run(500);
  use.rss += 32 * MB;
  expect(run(500, false).all).toEqual([502]);
});

test("a full node collects its old garbage early, whatever its load", () => {
  const { use, run } = watchedProcess();
  run(500);
  const collections = [3, 1, 4].map((megabytes) => {
    use.rss += megabytes * MB;
    return run(4, false, 4 * MB).all.length;
  });
  expect(collections).toEqual([0, 1, 1]);
});

test("a process that cannot measure its memory collects by the clock", () => {
  const { run, measure } = watchedProcess();
  measure.mockImplementation(() => {
    throw new Error("EMFILE");
  });
  expect(run(10)).toEqual({ young: [1, 2, 3, 4, 5, 6, 7, 8, 9], all: [10] });
});

test("the runtime's size of the heap grows with new objects, without a collection", async () => {
  const script = `const before = process.memoryUsage().heapTotal;
    for (let at = 0; at < 40_000; at++) globalThis.last = { at };
    console.log(String(process.memoryUsage().heapTotal - before));`;
  await using child = Bun.spawn([process.execPath, "-e", script], { env: { BUN_JSC_useGC: "0" } });
  expect(Number(await child.stdout.text())).toBeGreaterThan(MB / 2);
});

test("the runtime collects at once when asked, either the young objects or all", async () => {
  const script = `Bun.gc(true);
    console.error("begin");
    require("bun:jsc").edenGC();
    console.error("between");
    Bun.gc(true);
    console.error("end");`;
  const env = { BUN_JSC_logGC: "1" };
  await using child = Bun.spawn([process.execPath, "-e", script], { env, stderr: "pipe" });
  expect(await child.stderr.text()).toMatch(
    /begin\n.*EdenCollection.*between\n.*FullCollection.*end\n/s,
  );
});
