import { expect, test } from "bun:test";
import { layoutOf, lengthText } from "../../../../../src/dashboard/page/keys/series-layout.ts";

/** Each curve is its values by time. */
function drawingOf(samples: Record<string, number>[], bucket = 0n, count = 1) {
  const curves = samples.map((each) => ({
    bucket,
    points: Object.entries(each).map(([time, low]) => ({
      time: BigInt(time),
      low,
      high: low,
      count,
    })),
  }));
  const times = curves[0].points.map(({ time }) => time);
  return layoutOf({ curves, from: times[0], to: times.at(-1) }).drawing;
}

/** `x` is a value, `_` a gap, and `.` the time of another curve. */
const shapesOf = ({ columns }) =>
  columns
    .filter((_, at) => at % 2 === 0)
    .map((column) =>
      column.map((it) => (it === null ? "_" : it === undefined ? "." : "x")).join(""),
    );

test("NaN and long pauses are gaps, and the times of other curves are not", () => {
  const values = { 0: 1, 10: NaN, 20: 1, 70: 1, 80: 1, 131: 1 };
  expect(shapesOf(drawingOf([values, { 5: 1, 15: 1 }]))).toEqual(["x._..xxx_x", ".x.x_....."]);
});

test("one missing bucket is a gap only if the samples are dense", () => {
  const values = { 0: 1, 100: 1, 200: 1, 400: 1 };
  expect(shapesOf(drawingOf([values], 100n, 50))).toEqual(["xxx_x"]);
  expect(shapesOf(drawingOf([values], 100n, 1))).toEqual(["xxxx"]);
});

test.each([
  [[19.2, 23.4], "19 20 21 22 23 24"],
  [[-0.1, 0.3], "-0.1 0 0.1 0.2 0.3"],
  [[5, 5], "4.5 5 5.5"],
  [[0, 0], "-1 0 1"],
  [[1, 1 + 2 ** -52], "1 1.000000000002"],
  [[-1.4e308, 1.4e308], "-1.5e+308 -1e+308 -5e+307 0 5e+307 1e+308 1.5e+308"],
  [[0, 5e-324], "0 1e-300"],
  [[0, 6e9], "0 1e+9 2e+9 3e+9 4e+9 5e+9 6e+9"],
])("the axis for %p is %s", ([low, high], texts) => {
  const { ticks, tickText, columns } = drawingOf([{ 1: low, 2: high }]);
  expect(ticks.map(tickText).join(" ")).toBe(texts);
  for (const height of columns[0]) expect(height).toBeWithin(0, ticks.at(-1) + 0.001);
});

test("times are dates, small numbers, or distances from a huge beginning", () => {
  const midnight = new Date(2026, 2, 1).getTime();
  const dates = drawingOf([{ [midnight]: 1 }]);
  expect(dates.timeRange).toEqual([midnight / 1000 - 1, midnight / 1000 + 1]);
  const textAt = (seconds: number, step: number) => dates.timeText(midnight / 1000 + seconds, step);
  expect([textAt(0, 60), textAt(60, 60), textAt(5, 5)]).toEqual([
    "2026-03-01",
    "00:01",
    "00:00:05",
  ]);
  expect(drawingOf([{ 1798691252: 1 }]).timeText(1798691252, 1)).toBe("1798691252");
  const huge = drawingOf([{ "1798000000000000001": 1, "1798000000000000003": 2 }]);
  expect([huge.timeRange, huge.timeText(2, 1)]).toEqual([[0, 2], "+2"]);
});

test("retentions and buckets are not rounded", () => {
  expect([90_000, 1500].map(lengthText)).toEqual(["1 min 30 s", "1,500 ms"]);
});
