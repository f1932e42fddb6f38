import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { Prng } from "../../../../src/base/prng.ts";
import { Session, sound, startEngines } from "../../../support/engine/harness.ts";
import { signed } from "../../../support/engine/payload.ts";
import { between, forAll, listOf, weighted } from "../../../support/run/property.ts";
import { bitsOf, seriesValue } from "../../types/series/format.ts";

const instances = await startEngines();

test("any times and any bits return from our chunks, in the bytes that Redis's format prescribes", async () => {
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
  await forAll(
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
  expect(instances.map(sound)).toEqual(instances.map(() => true));
});

const floatForms = [
  ["rounded to a float", (integer) => Math.fround(integer / 100)],
  ["scaled as a float", (integer) => Math.fround(integer * Math.fround(0.01))],
];

test.each(floatForms)("a reading that was %s takes as little as its decimal", (_, toFloat) => {
  const session = new Session(instances[0]);
  const bytesOf = (convert) => {
    const words = Array.from({ length: 4000 }, (_, at) => [
      "k",
      at,
      convert(Math.round(900 * Math.sin(at / 90))),
    ]);
    session.call("DEL", "k");
    session.call("TS.CREATE", "k");
    session.call("TS.MADD", ...words.flat());
    return session.call("MEMORY", "USAGE", "k", "SAMPLES", 0);
  };
  expect(bytesOf(toFloat)).toBeLessThan(1.1 * bytesOf((integer) => integer / 100));
  session.free();
});

const levelForms = [
  ["levels of a converter", (integer) => (integer >> 2) / 409.5],
  ["levels of a converter, as floats", (integer) => Math.fround((integer >> 2) / 409.5)],
];

test.each(levelForms)("%s take less than 1.5 bytes each", (_, toLevel) => {
  const prng = new Prng(1);
  const session = new Session(instances[0]);
  const values = Array.from({ length: 10_000 }, () => toLevel(prng.below(100)));
  const samples = values.map((value, at) => [BigInt(at), bitsOf(value)]);
  session.call(
    "RESTORE",
    "k",
    0,
    signed(seriesValue({ isPlain: true, chunks: [samples] })),
    "REPLACE",
  );
  expect(session.call("MEMORY", "USAGE", "k", "SAMPLES", 0)).toBeLessThan(1.5 * values.length);
  expect(session.call("TS.RANGE", "k", "-", "+").map(([, value]) => Number(value))).toEqual(values);
  session.free();
});

test.each([...floatForms, ...levelForms])(
  "readings that were %s return exactly, among other values",
  (_, toFloat) => {
    const others = [
      "-0",
      "nan",
      "0.1",
      "1e300",
      "5e-324",
      "16777217",
      Math.fround(Math.PI),
      toFloat(4e6),
    ];
    for (const instance of instances) {
      const prng = new Prng(1);
      const session = new Session(instance);
      const expected = [];
      session.call("DEL", "k");
      while (expected.length < 1500) {
        const value = prng.chance(0.03) ? prng.pick(others) : toFloat(prng.below(200) - 50);
        const isNew = expected.length < 9 || value === "nan" || prng.chance(0.9);
        const time = expected.length - (isNew ? 0 : prng.pick([1, 9]));
        session.call("TS.ADD", "k", time, value, "ON_DUPLICATE", "LAST");
        expected[time] = Number(value);
      }
      expect(session.call("TS.RANGE", "k", "-", "+").map(([, value]) => Number(value))).toEqual(
        expected,
      );
      expect(sound(instance)).toBe(true);
      session.free();
    }
  },
);
