import { expect, test } from "bun:test";
import { MemoryKills } from "../../../src/box/memory-kills.ts";

function watch() {
  const kernel = { count: 7 };
  const kills = new MemoryKills({ killCount: () => kernel.count, nodeTimeoutMs: 1000 });
  const kill = (port, nowMs) => {
    kernel.count++;
    return kills.onDeath(port, nowMs);
  };
  return { kernel, kills, kill };
}

test("a death counts only if the kernel has just killed a process", () => {
  const { kernel, kills } = watch();
  expect(kills.onDeath(7000, 0)).toBe(false);
  kernel.count++;
  kills.poll(1000);
  expect(kills.onDeath(7000, 20_000)).toBe(false);
  kernel.count++;
  kills.poll(21_000);
  expect([kills.onDeath(7000, 21_100), kills.onDeath(7001, 21_200)]).toEqual([true, false]);
});

test("one kill is reported for a while, and keeps no node down", () => {
  const { kills, kill } = watch();
  kill(7000, 0);
  expect(kills.report(59_000)).toEqual({ port: 7000, isRepeated: false });
  expect([kills.isStarved(7000), kills.report(60_000)]).toEqual([false, undefined]);
});

test("after a second kill, the node waits until much more memory is free", () => {
  const { kills, kill } = watch();
  kill(7000, 0);
  kill(7001, 5000);
  const isStarvedWith = (freeBytes) => {
    kills.onMeasured(freeBytes, 500, 6000);
    return kills.isStarved(7001);
  };
  expect([300, 200, 249, 250].map(isStarvedWith)).toEqual([true, true, true, false]);
});

test("without more memory, the attempts become rarer, up to a limit", () => {
  const { kills, kill } = watch();
  kill(7000, 0);
  let nowMs = 2000;
  const minutes = Array.from({ length: 5 }, () => {
    const startMs = nowMs;
    kill(7000, nowMs);
    while (kills.isStarved(7000)) {
      nowMs += 1000;
      kills.onMeasured(100, 500, nowMs);
    }
    return (nowMs - startMs) / 60_000;
  });
  expect(minutes).toEqual([0.5, 1, 2, 4, 4]);
});

test("two nodes that are killed at once both restart", () => {
  const { kills, kill } = watch();
  kill(7000, 0);
  kill(7001, 100);
  expect(kills.isStarved(7001)).toBe(false);
});

test("two nodes do not take turns at running out of memory", () => {
  const { kills, kill } = watch();
  kill(7001, 0);
  kill(7000, 5000);
  kills.onMeasured(20, 500, 6000);
  kill(7001, 7000);
  kills.onMeasured(480, 500, 8000);
  expect([7000, 7001].map((port) => kills.isStarved(port))).toEqual([true, true]);
});
