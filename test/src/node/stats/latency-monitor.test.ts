import { expect, test } from "bun:test";
import { LatencyMonitor } from "../../../../src/node/stats/latency-monitor.ts";

function recorded(thresholdMs: number, delays: [atMs: number, tookMs: number][]): LatencyMonitor {
  let nowMs = 0;
  const monitor = new LatencyMonitor(() => nowMs);
  monitor.thresholdMs = thresholdMs;
  for (const [atMs, tookMs] of delays) {
    nowMs = atMs;
    monitor.add("command", tookMs);
  }
  return monitor;
}

test("each second keeps its longest delay that reaches the threshold", () => {
  const { events } = recorded(10, [
    [0, 9.9],
    [1000, 20],
    [1500, 30],
    [1999, 25],
    [2000, 10],
  ]);
  expect(events.get("command")).toEqual({
    samples: [
      { seconds: 1, milliseconds: 30 },
      { seconds: 2, milliseconds: 10 },
    ],
    worst: 30,
  });
  expect(recorded(0, [[0, 500]]).events.size).toBe(0);
});

test("160 samples are kept, and the worst delay until a reset", () => {
  const monitor = recorded(
    1,
    Array.from({ length: 200 }, (_, at) => [at * 1000, 500 - at]),
  );
  const series = monitor.events.get("command");
  expect([series?.samples.length, series?.samples[0]?.seconds, series?.worst]).toEqual([
    160, 40, 500,
  ]);
  expect([monitor.reset("other"), monitor.reset("COMMAND"), monitor.reset()]).toEqual([0, 1, 0]);
});
