import { expect, test } from "bun:test";
import { Prng } from "../../../../src/base/prng.ts";
import { Session, startVerifyEngine } from "../../../support/engine/harness.ts";
import { testEngines } from "../../../support/engine/transcript.ts";
import { entry } from "../../../support/engine/unit-module.ts";
import { effort, orSoak } from "../../../support/run/effort.ts";
import { testSeed } from "../../../support/run/seed.ts";
import { fill, run } from "./support.ts";

const names = ["avg", "twa", "std.s", "countnan", "last"];

testEngines("late samples give the same bits together as one by one", (session) => {
  for (let round = 0; round < effort(1, orSoak(4, 40)); round++) {
    const prng = new Prng(testSeed + round);
    const retention = round % 2 === 0 ? 500_000 : 0;
    let newest = 999_000;
    const samples = Array.from({ length: 200 }, () => {
      const isNew = prng.chance(0.1);
      if (isNew) newest += 500 * prng.below(60);
      const time = isNew ? newest : newest - 500 * prng.below(prng.pick([5, 1100]));
      return ["k", time, prng.chance(0.1) ? "nan" : prng.below(1e6) / 7];
    });
    const read = () => names.map((name) => session.call("TS.RANGE", name, "-", "+", "LATEST"));
    const resultOf = (write) => {
      run(session, "FLUSHALL", `TS.CREATE k RETENTION ${retention} DUPLICATE_POLICY LAST`);
      for (const name of names)
        run(
          session,
          `TS.CREATE ${name}`,
          `TS.CREATERULE k ${name} AGGREGATION ${name} 200000`,
          `TS.MARK ${name} ADD a b`,
        );
      fill(session, "k", 1000);
      return [write(), session.engine.debug.digest()];
    };
    const addEach = () => {
      for (const sample of samples) session.call("TS.ADD", ...sample);
      return read();
    };
    const addTogether = () => {
      session.call("TS.MADD", ...samples.flat());
      return read();
    };
    const addInTransaction = () => {
      session.call("MULTI");
      addEach();
      return session.call("EXEC").slice(samples.length);
    };
    const expected = resultOf(addEach);
    expect(resultOf(addTogether)).toEqual(expected);
    expect(resultOf(addInTransaction)).toEqual(expected);
  }
});

test("late samples between new ones sum up their bucket only twice", async () => {
  const verify = await startVerifyEngine();
  const session = new Session(verify);
  const countSums = entry(verify.build, "countBucketSums");
  for (const name of ["avg", "twa"]) {
    run(
      session,
      "FLUSHALL",
      "TS.CREATE k RETENTION 500000",
      "TS.CREATE d",
      `TS.CREATERULE k d AGGREGATION ${name} 200000`,
    );
    fill(session, "k", 610);
    const words = Array.from({ length: 50 }, (_, at) => `k ${450_001 + at} 1 k ${610_000 + at} 2`);
    const before = countSums();
    run(session, `TS.MADD ${words.join(" ")}`);
    expect(countSums() - before).toBe(2);
  }
});

testEngines("twa follows a change of the last number when only NaN comes after it", (session) => {
  const bucketsAfter = (...commands) => {
    run(session, "FLUSHALL", "TS.CREATE k", "TS.CREATE d", "TS.CREATERULE k d AGGREGATION twa 10");
    run(session, "TS.ADD k 1 0", ...commands, "TS.ADD k 28 50", "TS.ADD k 35 0");
    return session.call("TS.RANGE", "d", "-", "+");
  };
  const inOrder = bucketsAfter("TS.ADD k 12 100", "TS.ADD k 22 nan");
  expect(inOrder).toHaveLength(3);
  expect(bucketsAfter("TS.ADD k 22 nan", "TS.ADD k 12 100")).toEqual(inOrder);
  expect(
    bucketsAfter("TS.ADD k 12 100", "TS.ADD k 15 7", "TS.ADD k 22 nan", "TS.DEL k 15 15"),
  ).toEqual(inOrder);
});
