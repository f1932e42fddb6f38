import { expect } from "bun:test";
import { Prng } from "../../../../src/base/prng.ts";
import { expectReplies, testEngines } from "../../../support/engine/transcript.ts";
import { testSeed } from "../../../support/run/seed.ts";
import { aggregators, expectedRange, expectRows } from "./model.ts";
import { rows, run } from "./support.ts";

function expectInAllCommands(session, query: string, text: string): void {
  expectReplies(session, [
    [`TS.RANGE k ${query}`, rows(text)],
    [`TS.REVRANGE k ${query}`, rows(text).reverse()],
    [`TS.MRANGE ${query} FILTER a=b`, [["k", [], rows(text)]]],
    [`TS.MREVRANGE ${query} FILTER a=b`, [["k", [], rows(text).reverse()]]],
  ]);
}

testEngines("EMPTY includes the buckets of NaN at the ends of a series", (session) => {
  run(session, "TS.CREATE k LABELS a b", "TS.MADD k 5 20 k 15 nan k 25 nan");
  expectInAllCommands(session, "- + AGGREGATION count 10 EMPTY", "0 1, 10 0, 20 0");
  run(session, "TS.DEL k 5 5");
  expectInAllCommands(session, "16 24 AGGREGATION max 10 EMPTY", "10 NaN, 20 NaN");
});

testEngines("twa and last reach across a NaN that another aggregator counts", (session) => {
  run(session, "TS.CREATE k LABELS a b", "TS.MADD k 0 100 k 5 150 k 15 nan k 20 300");
  expectInAllCommands(session, "- + AGGREGATION twa 10", "0 150, 20 300");
  expectInAllCommands(session, "- + AGGREGATION countall,twa 10", "0 2 150, 10 1 250, 20 1 300");
  expectInAllCommands(session, "- + AGGREGATION countnan,last 10", "0 0 150, 10 1 150, 20 0 300");
  run(session, "TS.ADD k 17 9000");
  expectInAllCommands(
    session,
    "- + FILTER_BY_TS 0 15 20 AGGREGATION twa 10 EMPTY",
    "0 150, 10 250, 20 300",
  );
});

testEngines("twa reaches across more NaNs than one slice reads", (session) => {
  run(session, "TS.ADD k 0 0 LABELS a b");
  for (let first = 65_536; first < 125_000; first += 10_000)
    session.call(
      "TS.MADD",
      ...Array.from({ length: 10_000 }, (_, at) => ["k", first + at, "nan"]).flat(),
    );
  run(session, "TS.ADD k 131072 4");
  expectInAllCommands(session, "- + AGGREGATION twa 65536 EMPTY", "0 1, 65536 3, 131072 4");
});

testEngines("among many NaNs, each aggregator follows the model alone and in a list", (session) => {
  const prng = new Prng(testSeed);
  for (let round = 0; round < 40; round++) {
    const nanShare = prng.pick([0.3, 0.7, 0.98]);
    const samples = Array.from({ length: prng.pick([3, 12, 12, 700]) }, (_, at) => [
      20 + at * 8 + prng.below(8),
      prng.chance(nanShare) ? Number.NaN : prng.below(100),
    ]);
    run(session, "DEL k", "TS.CREATE k");
    session.call("TS.MADD", ...samples.flatMap((sample) => ["k", ...sample]));
    const from = prng.below(60);
    const to = from + prng.below(samples.length * 16);
    const length = samples.length > 12 ? 200 : prng.pick([3, 10]);
    for (const name of aggregators) {
      const names = [name, ...prng.pick([[], ["countall"], [prng.pick(aggregators)]])];
      const showsEmpty = prng.chance(0.5);
      const options = { from, to, name, length, alignment: 0, showsEmpty };
      const times = names.flatMap((each) =>
        expectedRange(samples, { ...options, name: each }).map(([time]) => time),
      );
      const expected = expectedRange(samples, { ...options, showsEmpty: true }).filter(([time]) =>
        times.includes(time),
      );
      expect(expected).toHaveLength(new Set(times).size);
      const words = ["k", from, to, "AGGREGATION", names.join(), length];
      if (showsEmpty) words.push("EMPTY");
      expectRows(session.call("TS.RANGE", ...words), expected, false, words);
      expectRows(session.call("TS.REVRANGE", ...words).reverse(), expected, false, words);
    }
  }
});
