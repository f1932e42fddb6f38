import { expect } from "bun:test";
import { Setting } from "../../../../assembly/settings.ts";
import { Prng } from "../../../../src/base/prng.ts";
import { sound } from "../../../support/engine/harness.ts";
import { testEngines } from "../../../support/engine/transcript.ts";

const REGISTERS = 16384;

/** Returns a dense value whose count is outdated. */
function denseValue(registers: readonly number[]): Buffer {
  const value = Buffer.alloc(16 + (REGISTERS * 6) / 8);
  value.write("HYLL");
  value[15] = 0x80;
  for (let at = 0; at < REGISTERS; at += 4) {
    const four = registers.slice(at, at + 4).reduceRight((bits, each) => (bits << 6) | each);
    value.writeUIntLE(four, 16 + (at / 4) * 3, 3);
  }
  return value;
}

/** The estimate when no register is 0 or above 50. */
function estimateOf(registers: readonly number[]): number {
  const sum = registers.reduce((total, each) => total + 2 ** -each, 0);
  return Math.round(REGISTERS ** 2 / (2 * Math.LN2) / sum);
}

testEngines("PFMERGE keeps the larger of any two registers", (session) => {
  const prng = new Prng(22);
  const one = Array.from({ length: REGISTERS }, () => prng.below(64));
  const other = one.map(() => prng.below(64));
  session.call("SET", "one", denseValue(one));
  session.call("SET", "other", denseValue(other));
  session.call("PFMERGE", "one", "other");
  const larger = one.map((each, at) => Math.max(each, other[at] as number));
  expect(session.call("GET", "one")).toBe(denseValue(larger).toString("latin1"));
  expect(sound(session.instance)).toBe(true);
});

testEngines("PFCOUNT counts every register, also when all are equal", (session) => {
  const prng = new Prng(23);
  for (const [least, range] of [
    [1, 50],
    [12, 20],
    [19, 1],
  ] as const) {
    const registers = Array.from({ length: REGISTERS }, () => least + prng.below(range));
    session.call("SET", "k", denseValue(registers));
    expect(session.call("PFCOUNT", "k", "missing")).toBe(estimateOf(registers));
    expect(session.call("PFCOUNT", "k")).toBe(estimateOf(registers));
  }
});

testEngines(
  "a union of dense and sparse values has the registers of all their elements",
  (session) => {
    session.engine.setSetting(Setting.HllSparseMaxBytes, 3000);
    const keys = [4000, 900, 5000, 30].map((count) => {
      const elements = Array.from({ length: count }, (_, index) => `${count}:${index}`);
      for (const key of ["all", `k${count}`]) session.call("PFADD", key, ...elements);
      return `k${count}`;
    });
    expect(session.call("PFDEBUG", "ENCODING", "k900")).toBe("sparse");
    session.call("PFMERGE", "union", ...keys);
    expect(session.call("GET", "union")).toBe(session.call("GET", "all"));
    expect(session.call("PFCOUNT", ...keys)).toBe(session.call("PFCOUNT", "all"));
    expect(session.call("PFCOUNT", "missing", "absent")).toBe(0);
  },
);
