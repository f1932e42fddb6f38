import { expect, test } from "bun:test";
import fc from "fast-check";
import { Session, sound, startEngines } from "../../../support/engine/harness.ts";
import { signed } from "../../../support/engine/payload.ts";
import { between, forAll, listOf, weighted } from "../../../support/property.ts";
import { bitsOf, seriesValue } from "../../types/series/format.ts";

const instances = await startEngines();

test("any times and any bits return from our chunks, in the bytes that Redis's format prescribes", () => {
  const bits = weighted(
    [1, fc.bigInt(0n, 2n ** 64n - 1n)],
    [
      1,
      fc
        .constantFrom(
          0,
          -0,
          Number.NaN,
          2 ** 53,
          -(2 ** 53),
          1e22,
          1e-22,
          5e-324,
          Number.MAX_VALUE,
          0.1 + 0.2,
        )
        .map(bitsOf),
    ],
    [6, between(-9999, 9999).map((number) => bitsOf(number / 100))],
  );
  const step = weighted(
    [6, fc.constant(1000n)],
    [2, fc.bigInt(1n, 70_000n)],
    [1, fc.bigInt(1n, 2n ** 54n)],
  );
  forAll(
    40,
    fc.tuple(listOf(fc.tuple(step, bits), 400), fc.boolean(), fc.boolean()),
    ([steps, isPlain, isLate]) => {
      let time = isLate ? 2n ** 63n - 1n - steps.reduce((total, [each]) => total + each, 0n) : -1n;
      const samples = steps.map(([each, value]) => {
        time += each;
        return [time, value];
      });
      const payload = signed(seriesValue({ isPlain, chunks: [samples] }));
      for (const instance of instances) {
        const session = new Session(instance);
        expect(session.call("RESTORE", "k", 0, payload, "REPLACE")).toBe("OK");
        expect(session.call("DUMP", "k")).toBe(payload.toString("latin1"));
        session.free();
      }
    },
  );
  expect(instances.map(sound)).toEqual([true, true]);
});
