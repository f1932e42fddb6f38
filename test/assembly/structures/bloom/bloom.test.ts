/** The bits of a Bloom filter. */
import { expect } from "bun:test";
import { effort } from "../../../support/run/effort.ts";
import { chunksOf, headerOf, items, sample, testFilters } from "../../types/bloom/support.ts";

testFilters("the error rate holds, and no item is forgotten", (session) => {
  const count = effort(3000, 20_000);
  const share = (names) => session.call("BF.MEXISTS", "k", ...names).filter(Boolean).length / count;
  for (const [rate, ...options] of [
    [0.05, count, "NONSCALING"],
    [0.05, 200],
    [0.01, 500, "EXPANSION", 1],
  ]) {
    session.call("DEL", "k");
    session.call("BF.RESERVE", "k", rate, ...options);
    session.call("BF.MADD", "k", ...items(count));
    expect(share(items(count))).toBe(1);
    // Three standard deviations of the sample.
    expect(share(items(count, "other"))).toBeWithin(rate / 2, rate + 3 * Math.sqrt(rate / count));
  }
});

testFilters("the chunks are those of Redis, bit for bit", (session) => {
  session.call("BF.RESERVE", "k", 0.1, 10);
  session.call("BF.ADD", "k", "item1");
  expect(chunksOf(session, "k")).toEqual([
    [1, headerOf()],
    [9, sample.bits],
  ]);
  for (const cursor of [9, 10, -1])
    expect(session.call("BF.SCANDUMP", "k", cursor)).toEqual([0, ""]);
});
