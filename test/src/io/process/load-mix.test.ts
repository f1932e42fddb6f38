import { expect, mock, test } from "bun:test";
import { LoadMix } from "../../../../src/io/process/load-mix.ts";

/** `run` applies rates per second, with a compiler that follows the mix. It returns the seconds for which that ran. */
function watchedLoad() {
  const counts = new Map<string, number>();
  const workCounts = mock(() => new Map(counts));
  const mix = new LoadMix(workCounts, 0.05);
  let nowMs = 0;
  const run = (seconds: number, rates: Record<string, number>): number => {
    let compiledSeconds = 0;
    for (let left = seconds; left > 0; left--) {
      for (const [kind, rate] of Object.entries(rates))
        counts.set(kind, (counts.get(kind) ?? 0) + rate);
      nowMs += 1000;
      mix.check(
        nowMs,
        counts.values().reduce((sum, count) => sum + count, 0),
        mix.hasNewWork,
      );
      compiledSeconds += Number(mix.hasNewWork);
    }
    return compiledSeconds;
  };
  return { run, counts, workCounts };
}

test("each frequent kind of work is compiled for 30 seconds, once", () => {
  const { run, counts } = watchedLoad();
  expect(run(600, { get: 100 })).toBe(30);
  expect(run(600, { get: 90, set: 10 })).toBe(30);
  expect(run(1200, {})).toBe(0);
  expect(run(600, { get: 10, set: 90 })).toBe(0);
  // CONFIG RESETSTAT does this.
  counts.clear();
  expect(run(600, { get: 100 })).toBe(0);
});

test("short bursts share the 30 seconds", () => {
  const { run } = watchedLoad();
  const bursts = [1, 2, 3, 4].map(() => run(15, { get: 100 }) + run(60, {}));
  expect(bursts).toEqual([10, 10, 10, 0]);
});

test("neither rare work nor a rate that varies a little starts the compiler", () => {
  const { run } = watchedLoad();
  run(60, { get: 100, set: 3 });
  expect(run(600, { get: 100, set: 6, info: 4 })).toBe(0);
});

test("a quiet server does not even count its work", () => {
  const { run, workCounts } = watchedLoad();
  expect(run(600, { get: 40 })).toBe(0);
  expect(workCounts).not.toHaveBeenCalled();
});
