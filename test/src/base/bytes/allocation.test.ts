import { expect, test } from "bun:test";
import { unlessRefused } from "../../../../src/base/bytes/allocation.ts";

test("the runtime's refusal of memory becomes undefined, and other errors pass", () => {
  expect(unlessRefused(() => "x".repeat(3))).toBe("xxx");
  expect(unlessRefused(() => new ArrayBuffer(2 ** 52))).toBeUndefined();
  expect(() => unlessRefused(() => new ArrayBuffer(-1))).toThrow(RangeError);
});
