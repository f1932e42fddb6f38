import { expect, test } from "bun:test";
import { RepeatedKeys } from "../../../../src/cli/check/repeated-keys.ts";

test("distinct keys need no second pass, and that pass finds only the second occurrence", () => {
  const keys = Array.from({ length: 5000 }, (_, at) => ({ database: at % 2, key: `k${at >> 1}` }));
  const repeats = new RepeatedKeys(0);
  for (const key of keys) repeats.note(key);
  expect(repeats.hasSuspects).toBe(false);
  repeats.note(keys[7]);
  expect([...keys, keys[7]].findIndex((key) => repeats.isRepeat(key))).toBe(keys.length);
});
