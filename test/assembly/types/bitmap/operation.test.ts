/** DIFF, DIFF1, ANDOR and ONE of BITOP, and their forms in the journal. */
import { expect } from "bun:test";
import { Prng } from "../../../../src/base/prng.ts";
import {
  err,
  expectSteps,
  testJournaled,
  testSteps,
  verbatim,
  writes,
} from "../../../support/engine/journal-steps.ts";

const or = (bytes: number[]): number => bytes.reduce((all, byte) => all | byte, 0);
const models: Record<string, (bytes: number[]) => number> = {
  DIFF: ([x = 0, ...rest]) => x & ~or(rest),
  DIFF1: ([x = 0, ...rest]) => ~x & or(rest),
  ANDOR: ([x = 0, ...rest]) => x & or(rest),
  ONE: (bytes) => or(bytes.map((byte, at) => byte & ~or(bytes.toSpliced(at, 1)))),
};

testJournaled("the result is that of a model, and old commands repeat it", (session) => {
  const prng = new Prng(8);
  const keys = ["a", "b", "c", "d"];
  for (let round = 0; round < 160; round++) {
    const lengths = round % 10 === 0 ? [8191, 8193, 9000] : [0, 1, 15, 40, 200];
    const values = keys.map(() => {
      if (prng.chance(0.2)) return Buffer.from(String(prng.below(1e6)));
      return Buffer.from(Array.from({ length: prng.pick(lengths) }, () => prng.below(256)));
    });
    const fill = (): void => {
      session.call("DEL", ...keys);
      for (const [at, value] of values.entries())
        if (value.length > 0) session.call("SET", keys[at]!, value);
      session.journalText();
    };
    const [name, model] = prng.pick(Object.entries(models));
    const target = prng.pick(keys);
    const chosen = Array.from({ length: 2 + prng.below(3) }, () => prng.below(keys.length));
    const length = Math.max(...chosen.map((at) => values[at]!.length));
    const bytes = Array.from({ length }, (_, i) => model(chosen.map((at) => values[at]![i] ?? 0)));
    const expected = length === 0 ? null : Buffer.from(bytes).toString("latin1");
    fill();
    expect(session.call("BITOP", name, target, ...chosen.map((at) => keys[at]!))).toBe(length);
    const journal = session.journalText();
    expect(session.call("GET", target), name).toBe(expected);
    expect(journal).not.toContain(`\n${name}\r`);
    fill();
    session.feed(Buffer.from(journal, "latin1")).replies();
    expect(session.call("GET", target), `the journal of ${name}`).toBe(expected);
  }
});

testJournaled("a long result is journaled only if necessary, and then in pieces", (session) => {
  const length = 2 ** 20 + 3;
  session.call("SETRANGE", "x", length - 1, "a");
  writes(session);
  expectSteps(session, [
    ["BITOP DIFF d x y", length, "BITOP OR d y; BITOP AND d d x; BITOP XOR d d x"],
  ]);
  session.call("BITOP", "DIFF", "x", "x", "y");
  const [first = "", ...rest] = writes(session);
  expect([first.length, rest]).toEqual(["SET x ".length + 2 ** 20, ["APPEND x \0\0a"]]);
});

testSteps("too few sources, and an empty result", [
  ...["DIFF", "DIFF1", "ANDOR"].map(
    (name) =>
      [
        `BITOP ${name} d x`,
        err(`BITOP ${name} must be called with at least two source keys.`),
      ] as const,
  ),
  verbatim("SET d v", "OK"),
  ["BITOP ONE d x", 0, "DEL d"],
]);
