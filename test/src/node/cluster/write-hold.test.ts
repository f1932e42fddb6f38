import { expect, test } from "bun:test";
import { WriteHold } from "../../../../src/node/cluster/write-hold.ts";

function watch() {
  const calls = [];
  const begin = (_, mode, untilMs) => calls.push(`${mode} until ${untilMs}`);
  return { calls, hold: new WriteHold({ begin, end: () => calls.push("end") }) };
}

test("writes wait above the threshold, until it rises or is lifted", () => {
  const { calls, hold } = watch();
  hold.check(100, 100, 0);
  hold.check(101, 100, 1);
  hold.check(101, 100, 2);
  hold.check(101, 110, 3);
  hold.check(111, 110, 4);
  hold.check(111, undefined, 5);
  expect(calls).toEqual(["write until 10001", "end", "write until 10004", "end"]);
});

test("a hold that has run out does not begin again while the data stays near the threshold", () => {
  const { calls, hold } = watch();
  hold.check(101, 100, 0);
  for (const usedBytes of [101, 99, 101]) hold.check(usedBytes, 100, 10_000);
  expect([hold.hasRunOut, calls.length]).toEqual([true, 1]);
  hold.check(80, 100, 11_000);
  expect(hold.hasRunOut).toBe(false);
});
