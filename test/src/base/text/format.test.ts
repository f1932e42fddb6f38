import { expect, test } from "bun:test";
import {
  durationText,
  exactDurationText,
  parseDuration,
} from "../../../../src/base/text/duration.ts";
import {
  bytesText,
  counted,
  percentText,
  roughText,
  roundedBytesText,
} from "../../../../src/base/text/format.ts";

test("sizes and counts take the next unit before they reach its size", () => {
  expect([0, 1023, 1536, 1024 ** 2 - 1, 4 * 1024 ** 3].map(bytesText)).toEqual([
    "0 B",
    "1023 B",
    "1.5 KiB",
    "1 MiB",
    "4 GiB",
  ]);
  expect([0.25, 999, 999.7, 12_345, 1e7].map(roughText)).toEqual([
    "0.3",
    "999",
    "1 k",
    "12.3 k",
    "10 M",
  ]);
  expect([counted(1, "key"), counted(16_384, "slot")]).toEqual(["1 key", "16,384 slots"]);
  expect([0, 0.004, 1 / 3, 1].map(percentText)).toEqual(["0 %", "0.4 %", "33 %", "100 %"]);
});

test("a duration has at most two units", () => {
  expect([-1, 59.9, 61, 3600, 7500, 90_061].map(durationText)).toEqual([
    "0 s",
    "59 s",
    "1 min",
    "1 h",
    "2 h 5 min",
    "1 d 1 h",
  ]);
});

test.each([
  [0, "0 B", "0 B", "0 B"],
  [2 ** 20 + 1, "1 MiB", "2 MiB", "1 MiB"],
  [153.6 * 2 ** 20, "153.6 MiB", "154 MiB", "153 MiB"],
  [1409 * 2 ** 20, "1.38 GiB", "1.38 GiB", "1.37 GiB"],
  [1025 * 2 ** 20, "1 GiB", "1.01 GiB", "1 GiB"],
])("%d bytes are %s, or %s as a requirement and %s as an allowance", (bytes, ...texts) => {
  const rounded = [roundedBytesText(bytes, "up"), roundedBytesText(bytes, "down")];
  expect([bytesText(bytes), ...rounded]).toEqual(texts);
});

test.each([
  [0, "0 s"],
  [500, "500 ms"],
  [90_000, "1 min 30 s"],
  [86_400_005_000, "1000 d 5 s"],
])("%d ms are exactly %s, which can be typed again", (ms, text) => {
  expect([exactDurationText(ms), parseDuration(text, "ms")]).toEqual([text, ms]);
});
