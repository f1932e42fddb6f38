import { expect, test } from "bun:test";
import { memoize } from "../../../src/base/memoize.ts";

test("each key is computed once, also if its result is zero", () => {
  const computed: string[] = [];
  const indexOf = memoize((key: string) => computed.push(key) - 1);
  expect(["a", "b", "a", "b"].map(indexOf)).toEqual([0, 1, 0, 1]);
  expect(computed).toEqual(["a", "b"]);
});
