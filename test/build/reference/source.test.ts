import { expect, test } from "bun:test";
import { constantIn, sentencesIn } from "../../../build/reference/source.ts";
import { luaBytesMax } from "../../../src/base/limits.ts";

const sentence = sentencesIn(`
const NAME = "by-constant";
  /** The port. */
  port: integer(),
  bare: integer(),
  /**
   * A sentence on
   * two lines.
   */
  ["in-tuple", check],
  /** Named by a constant. */
  [NAME, check],
  /** One sentence. And another. */
  wordy: integer(),
  /** a fragment */
  fragment: integer(),
`);

test("a directive's sentence is the comment on its row", () => {
  expect(["port", "in-tuple", "by-constant"].map(sentence)).toEqual([
    "The port.",
    "A sentence on two lines.",
    "Named by a constant.",
  ]);
});

test.each(["bare", "wordy", "fragment"])(
  "the directive %s is refused for lack of one sentence",
  (name) => {
    expect(() => sentence(name)).toThrow(`"${name}" needs a doc comment`);
  },
);

test("a constant has the value that the program sees, and a missing one is an error", () => {
  expect(constantIn("src/base/limits.ts", "luaBytesMax")).toBe(luaBytesMax);
  expect(() => constantIn("src/base/limits.ts", "luaBytes")).toThrow("no numeric constant");
});
