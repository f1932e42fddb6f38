import { expect, test } from "bun:test";
import { attempt, messageOf } from "../../../src/base/attempt.ts";

test("an attempt returns its result, or undefined if it throws", () => {
  expect(["0", "{"].map((text) => attempt(() => JSON.parse(text)))).toEqual([0, undefined]);
});

test("anything that is thrown has a message", () => {
  expect([new TypeError("bad"), "text", null].map(messageOf)).toEqual(["bad", "text", "null"]);
});
