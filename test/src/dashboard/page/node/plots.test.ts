import { expect, test } from "bun:test";
import { plotsOf, pointsOf, ticksOf } from "../../../../../src/dashboard/page/node/plots.ts";

const plotsWith = (values: object) => plotsOf([{ atMs: 0, values }], true);

test.each([
  [
    "Memory",
    { memoryBytes: 100 << 20, ceilingBytes: 256 << 20 },
    "0 B, 64 MiB, 128 MiB, 192 MiB, 256 MiB",
  ],
  ["Memory", { memoryBytes: 5 << 20, ceilingBytes: 2 ** 32 }, "0 B, 2 MiB, 4 MiB, 6 MiB"],
  ["Commands", { commands: 12_345 }, "0/s, 5 k/s, 10 k/s, 15 k/s"],
  ["Connections", { clients: 9 }, "0, 5, 10"],
  ["Hit rate", { hits: 0, misses: 0 }, "0 %, 25 %, 50 %, 75 %, 100 %"],
  ["Processor", { processorSeconds: 0.001 }, "0 %, 1 %, 2 %, 3 %, 4 %"],
])("the axis of %s with %j has round values", (title, values, expected) => {
  const plot = plotsWith(values).find((each) => each.title === title);
  expect(ticksOf(plot).map(plot.unit.text).join(", ")).toBe(expected);
});

test("rare things get a curve when they happen", () => {
  const titles = (evictions: number) => plotsWith({ evictions }).map(({ title }) => title);
  expect(titles(1)).toEqual([...titles(0), "Evicted keys"]);
});

test("the curves of a node with a wrong date end now", () => {
  const curves = { nowMs: 25_000, lastMs: 20_000, stepMs: 10_000, series: { commands: [null, 4] } };
  expect(pointsOf(curves, 1_000_000)).toEqual([
    { atMs: 985_000, values: { commands: null } },
    { atMs: 995_000, values: { commands: 4 } },
  ]);
});

test("the first rate reaches back to the first point, but other gaps stay", () => {
  const points = [null, 4, null, 6].map((commands, atMs) => ({ atMs, values: { commands } }));
  expect(plotsOf(points, false)[0].columns).toEqual([[4, 4, null, 6]]);
});
