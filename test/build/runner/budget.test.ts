import { expect, test } from "bun:test";
import {
  costliestLines,
  grownLines,
  machineFactor,
  normalized,
  totalLines,
} from "../../../build/runner/budget.ts";

const measured = (path, processor) => ({ path, processor, elapsed: 1, hasDaemons: true });
const run = (factor) => Array.from({ length: 30 }, (_, at) => measured(`file${at}`, at * factor));
const recorded = normalized(run(1), 1);

test("the 20 costliest files are named, the costliest first", () => {
  const lines = costliestLines(run(5));
  expect([lines.length, lines[1], lines[20]]).toEqual([
    21,
    "  145.0 s      1.0 s  file29",
    "   50.0 s      1.0 s  file10",
  ]);
});

test("on a slower machine, only the files that have really grown are named", () => {
  const slower = [...run(2), measured("new", 10), measured("new and cheap", 1)];
  slower[10] = measured("file10", 40);
  slower[1] = measured("file1", 4);
  expect(grownLines(normalized(slower, machineFactor(slower, recorded)), recorded)).toEqual([
    "grown: file10 costs 20.0 s; recorded: 10.0 s",
    "grown: new costs 5.0 s; recorded: none",
  ]);
});

test("the growth of a file that runs alone is not taken for a slower machine", () => {
  expect(machineFactor([measured("file10", 40)], recorded)).toBe(1);
});

test("the total is compared with the budget at the recorded speed", () => {
  expect(totalLines(run(2), 2, 440).at(-1)).toEndWith("435 s, within the budget of 440 s");
  expect(totalLines(run(2), 2, 430).at(-1)).toEndWith("435 s, OVER the budget of 430 s");
  expect(totalLines(run(2), 2)).toEqual(["processor time of the tests: 870 s"]);
});

test("an incomplete total says so", () => {
  expect(totalLines([{ ...measured("a", 1), hasDaemons: false }], 1)[1]).toContain(
    "leaves out daemons",
  );
});
