import { expect, test } from "bun:test";
import { TopCounts } from "../../../../src/node/stats/top-counts.ts";

function counted(capacity: number, names: Iterable<string>): TopCounts {
  const counts = new TopCounts(capacity);
  for (const name of names) counts.add(name);
  return counts;
}
const shown = (counts: TopCounts): string =>
  counts
    .estimates()
    .map(({ name, count }) => `${name}=${count}`)
    .join(" ");

test("counts are exact while each name has a counter", () => {
  expect(shown(counted(3, "abcbcc"))).toBe("c=3 b=2 a=1");
});

test("a new name takes the lowest counter, with half of its count", () => {
  expect(shown(counted(2, "aaaabbc"))).toBe("a=4 c=2");
});

test("a frequent name is found among many rare ones", () => {
  const names = Array.from({ length: 3000 }, (_, at) => (at % 3 === 2 ? "hot" : `cold${at}`));
  expect(counted(8, names).estimates()[0]).toEqual({ name: "hot", count: 1000 });
});

test("a removed name frees its counter", () => {
  const counts = counted(2, "aaab");
  counts.remove((name) => name === "a");
  for (const name of "cc") counts.add(name);
  expect(shown(counts)).toBe("c=2 b=1");
});
