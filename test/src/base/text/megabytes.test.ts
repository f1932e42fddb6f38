import { expect, test } from "bun:test";
import { megabytes } from "../../../../src/base/text/megabytes.ts";

test.each([
  [0, "0.0 MB", "0 MB"],
  [2 ** 20, "1.0 MB", "1 MB"],
  [2 ** 20 + 1, "1.0 MB", "2 MB"],
  [1.26 * 2 ** 20, "1.3 MB", "2 MB"],
])("%d bytes are %s, or rounded up %s", (bytes, tenths, whole) => {
  expect([megabytes(bytes), megabytes(bytes, "rounded up")]).toEqual([tenths, whole]);
});
