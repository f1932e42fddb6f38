import { expect, test } from "bun:test";
import { costliestLines, totalLines } from "../../../build/runner/budget.ts";

const measured = (path, processor) => ({ path, processor, elapsed: 1, hasDaemons: true });
const run = (factor) => Array.from({ length: 30 }, (_, at) => measured(`file${at}`, at * factor));

test("the 20 costliest files are named, the costliest first", () => {
  const lines = costliestLines(run(5));
  expect([lines.length, lines[1], lines[20]]).toEqual([
    21,
    "  145.0 s      1.0 s  file29",
    "   50.0 s      1.0 s  file10",
  ]);
});

test("the elapsed time is compared with the budget, whatever the processor time is", () => {
  expect(totalLines(run(100), 30.9, 31).at(-1)).toEndWith("30.9 min, within the budget of 31 min");
  expect(totalLines(run(1), 31.1, 31).at(-1)).toEndWith("31.1 min, OVER the budget of 31 min");
  expect(totalLines(run(2), 2)).toEqual([
    "processor time of the tests: 870 s",
    "elapsed time of the run: 2.0 min",
  ]);
});

test("an incomplete total says so", () => {
  expect(totalLines([{ ...measured("a", 1), hasDaemons: false }], 1)[1]).toContain(
    "leaves out daemons",
  );
});
