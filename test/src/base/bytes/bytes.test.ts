import { expect, test } from "bun:test";
import {
  concat,
  equal,
  fromByteText,
  latin1,
  latin1Part,
  latin1Text,
  toByteText,
  untilZero,
  writeLatin1,
} from "../../../../src/base/bytes/bytes.ts";

test.each([0, 64, 65, 256])("%d bytes become text and bytes again", (length) => {
  const bytes = Uint8Array.from({ length }, (_, at) => 255 - at);
  expect(latin1Text(bytes)).toBe(String.fromCharCode(...bytes));
  expect(latin1(latin1Text(bytes))).toEqual(bytes);
});

test("UTF-8 is held as one character per byte", () => {
  expect(toByteText("\u20ac")).toBe("\xe2\x82\xac");
  expect(fromByteText("\xe2\x82\xac")).toBe("\u20ac");
});

test("reads and writes stay inside a view", () => {
  const whole = latin1("abcdef");
  const view = whole.subarray(1, 5);
  writeLatin1(view, "XYZ", 2);
  expect([latin1Text(whole), latin1Part(view, 1, 3)]).toEqual(["abcXYf", "cX"]);
});

test("joining, comparing, and cutting at a zero byte", () => {
  const joined = concat(["a", "", "bc"].map(latin1));
  expect(["abc", "ab", "abd"].map((text) => equal(joined, latin1(text)))).toEqual([
    true,
    false,
    false,
  ]);
  expect(["a\0b\0", "ab"].map(untilZero)).toEqual(["a", "ab"]);
});
