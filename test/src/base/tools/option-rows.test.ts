import { expect, test } from "bun:test";
import { count, duration, repeated, withDefault } from "../../../../src/base/tools/option-rows.ts";

test("a count is a whole number within its bounds", () => {
  const { read } = count("N", "", 1, 9);
  expect([read([], "--n"), read(["1", "9"], "--n")]).toEqual([undefined, 9]);
  for (const text of ["0", "10", "1.5", ""])
    expect(() => read([text], "--n")).toThrow("--n must be a whole number from 1 to 9");
});

test("a duration has bounds, and its help names the default and the bare unit", () => {
  const { read, about } = withDefault("3s", duration("wait", { bareUnit: "ms", maxMs: 600_000 }));
  expect([[], ["20"], ["10m"]].map((texts) => read(texts, "--wait"))).toEqual([3000, 20, 600_000]);
  expect(about).toBe("wait; a bare number means milliseconds (default 3s)");
  for (const text of ["0", "11m", "soon"])
    expect(() => read([text], "--wait")).toThrow("--wait needs a time from 1ms to 10m");
});

test("a repeated option keeps all its values", () => {
  expect(repeated("KEY", "").read(["a", "b"], "--key")).toEqual(["a", "b"]);
});
