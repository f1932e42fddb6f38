import { expect, test } from "bun:test";
import {
  parseReading,
  pointsMax,
  valuesOf,
  withReading,
} from "../../../../../src/dashboard/page/node/readings.ts";

const reading = (atMs: number, commands: number, run = "a") =>
  parseReading(
    `# Server|run_id:${run}|server_time_usec:${atMs * 1000}|listener0:bind=::1||# Stats|total_commands_processed:${commands}
    maxmemory:0|total_system_memory:4096||# Keyspace|db0:keys=2,expires=0|db5:keys=30,expires=1|`.replace(
      /\||\n */g,
      "\r\n",
    ),
    atMs,
  );

test("levels come from one reading and rates from two; what a node lacks is null", () => {
  expect(reading(0, 0).fields.get("listener0")).toBe("bind=::1");
  expect(valuesOf(reading(3000, 110), reading(1000, 10))).toMatchObject({
    commands: 50,
    keys: 32,
    ceilingBytes: 4096,
    diskBytes: null,
    memoryBytes: null,
  });
});

test("there is no rate at first, after a reset of the counters, or after a restart", () => {
  const earlier = [undefined, reading(1000, 500), reading(1000, 10, "other")];
  expect(earlier.map((before) => valuesOf(reading(3000, 110), before).commands)).toEqual([
    null,
    null,
    null,
  ]);
});

test("a long break is a gap, and the points are bounded and in order", () => {
  let watched = withReading(withReading(undefined, reading(0, 0)), reading(60_000, 600));
  expect(watched.points.map(({ values }) => values.commands)).toEqual([null, undefined, 10]);
  watched = withReading(watched, reading(30_000, 700));
  expect(watched.points.map(({ atMs }) => atMs)).toEqual([0, 1, 30_000]);
  const points = Array(pointsMax).fill(watched.points[0]);
  expect(withReading({ ...watched, points }, reading(32_000, 0)).points).toHaveLength(pointsMax);
});
