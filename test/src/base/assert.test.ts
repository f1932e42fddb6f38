import { expect, test } from "bun:test";
import { AssertionError, assert, unreachable } from "../../../src/base/assert.ts";

test("a failed assertion has its own type of error, and says what failed", () => {
  expect(() => assert(true, "holds")).not.toThrow();
  expect(() => assert(false, "broken")).toThrow(AssertionError);
  expect(() => assert(false, "broken")).toThrow("broken");
  expect(() => unreachable("ping" as never)).toThrow("unreachable: ping");
});
