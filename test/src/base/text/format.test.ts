import { expect, test } from "bun:test";
import { durationText } from "../../../../src/base/text/duration.ts";
import { bytesText, counted, percentText, roughText } from "../../../../src/base/text/format.ts";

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
