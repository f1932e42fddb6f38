import { expect, test } from "bun:test";
import { inWholeMegabytes, maxmemoryText } from "../../../../src/base/text/megabytes.ts";

test("a suggested maxmemory is rounded down", () => {
  const bytes = 153.6 * 2 ** 20;
  expect([inWholeMegabytes(bytes), maxmemoryText(bytes)]).toEqual([153 * 2 ** 20, "153mb"]);
});
